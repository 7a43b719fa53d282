package api

import (
	"strings"
	"time"

	"paceline/agent/cib"
)

// CIBReply is the whole state.
type CIBReply struct {
	Schema         int      `json:"schema"`
	Revision       uint64   `json:"revision"`
	ConfigRevision uint64   `json:"config_revision"`
	CIB            *cib.CIB `json:"cib"`
}

// ConfigurationReply is the configuration at a revision.
type ConfigurationReply struct {
	Schema        int                `json:"schema"`
	Revision      uint64             `json:"revision"`
	Configuration *cib.Configuration `json:"configuration"`
}

// ChangeRequest asks for a change of the configuration. Exactly one of Change and Configuration is set.
type ChangeRequest struct {
	Change *cib.Change `json:"change,omitempty"`
	// Configuration is wanted as a whole (load replace, rollback).
	Configuration *cib.Configuration `json:"configuration,omitempty"`
	// BaseRevision is the configuration revision that the change was made against; the change is refused if the
	// configuration has moved on. 0 does not check.
	BaseRevision uint64 `json:"base_revision,omitempty"`
	Message      string `json:"message,omitempty"`
	DryRun       bool   `json:"dry_run,omitempty"` // validate and preview only
	// Yes goes on although the change takes the last copy of something down.
	Yes bool `json:"yes,omitempty"`
	// Wait, if not 0, lets the reply come when the cluster has settled, or when this time has passed.
	Wait Duration `json:"wait,omitempty"`
}

// ChangeReply is the result of any change.
type ChangeReply struct {
	Schema         int       `json:"schema"`
	Revision       uint64    `json:"revision"`        // revision of the state after the commit; in a dry run, the current revision
	ConfigRevision uint64    `json:"config_revision"` // revision that identifies the commit in the history
	DryRun         bool      `json:"dry_run,omitempty"`
	Changes        []Change  `json:"changes"`  // changes to the configuration
	Actions        []Action  `json:"actions"`  // actions that the cluster takes as a result
	Problems       []Problem `json:"problems"` // warnings; a change with errors is rejected
	Settled        bool      `json:"settled"`  // with --wait: the cluster has settled
	// Confirm lists, in a dry run, why the change needs confirmation.
	Confirm string `json:"confirm,omitempty"`
	// Failures lists the failures that occurred during the wait.
	Failures []Failure `json:"failures,omitempty"`
	// Unmet lists, after a wait, what the change wanted and did not get.
	Unmet []Unmet `json:"unmet,omitempty"`
	// Goal is what remains to be waited for, if the request had the query parameter detach=true. Commands never print it.
	Goal *Goal `json:"goal,omitempty"`
	// Notes are messages for the user, such as leftover constraints and next steps.
	Notes []string `json:"notes,omitempty"`
	// Purged lists, for a purge, how many pages each node removed.
	Purged []PurgeResult `json:"purged,omitempty"`
}

// Change is one difference between two configurations.
type Change struct {
	Object string `json:"object"`
	Kind   string `json:"kind"` // added, removed, changed or moved
	Text   string `json:"text"`
}

// Commit is one change of the configuration in the history.
type Commit struct {
	Revision uint64    `json:"revision"`
	Time     time.Time `json:"time"`
	User     string    `json:"user"`
	Message  string    `json:"message,omitempty"`
	Changes  []Change  `json:"changes"`
}

// programOn stands between a program and its node in the user of a commit. No name of a user has a space in it.
const programOn = " on "

// Program names the program that made the commit where no person did: "resource db" for that resource's agent, "cibadmin" for a
// script or a handler that called the tool of this name. It is empty for commits of people.
func (c Commit) Program() string {
	program, _, found := strings.Cut(c.User, programOn)
	if !found {
		return ""
	}
	return program
}

// ProgramOn is the user of a commit that a program makes on a node.
func ProgramOn(program, node string) string { return program + programOn + node }

// HistoryReply lists commits, newest first.
type HistoryReply struct {
	Schema  int      `json:"schema"`
	Commits []Commit `json:"commits"`
}

// NodeRequest changes the mode of a node (standby, online, maintenance, ready).
type NodeRequest struct {
	// UntilReboot lets a standby end when the node leaves the cluster or reboots.
	UntilReboot bool `json:"until_reboot,omitempty"`
	// Ask wants to be asked before what runs on the node moves away; without it only what would stop is asked about.
	Ask     bool     `json:"ask,omitempty"`
	Message string   `json:"message,omitempty"`
	DryRun  bool     `json:"dry_run,omitempty"`
	Yes     bool     `json:"yes,omitempty"`
	Wait    Duration `json:"wait,omitempty"`
}

// ResourceRequest acts on a resource.
type ResourceRequest struct {
	Node    string   `json:"node,omitempty"`  // move: where to (empty: away); ban, clear: which node
	Stay    bool     `json:"stay,omitempty"`  // move: keep the preference
	Until   Duration `json:"until,omitempty"` // move, ban: keep the preference for so long
	Off     bool     `json:"off,omitempty"`   // maintenance: end it
	Message string   `json:"message,omitempty"`
	DryRun  bool     `json:"dry_run,omitempty"`
	Yes     bool     `json:"yes,omitempty"`
	Wait    Duration `json:"wait,omitempty"`

	Instance string `json:"instance,omitempty"` // restart: only the instance of a clone on this node
}

// CleanupRequest asks to forget failures. Empty fields mean all.
type CleanupRequest struct {
	Resource string   `json:"resource,omitempty"`
	Node     string   `json:"node,omitempty"`
	DryRun   bool     `json:"dry_run,omitempty"`
	Wait     Duration `json:"wait,omitempty"`
}

// FenceRequest asks for a node to be fenced.
type FenceRequest struct {
	Node string `json:"node"`
	// Action is off, reboot (default: the cluster's fencing action), on, or test: every device that would fence the node is asked
	// whether it could, and its power is not touched.
	Action    string `json:"action,omitempty"`
	Confirmed bool   `json:"confirmed,omitempty"`
	Yes       bool   `json:"yes,omitempty"`
	DryRun    bool   `json:"dry_run,omitempty"` // say what would happen, and cut no power
	// Wait, if not 0, lets the reply come when what ran there is recovered too, or when this time has passed.
	Wait Duration `json:"wait,omitempty"`
	User string   `json:"-"` // set by the server
	// Login makes a test log in once to a BMC that is not configured yet. The reply is the only record.
	Login *BMCLogin `json:"login,omitempty"`
}

// BMCLogin is a fence device with a built-in agent.
type BMCLogin struct {
	Agent  string            `json:"agent"` // ipmi or redfish
	Params map[string]string `json:"params"`
}

// FenceReply is the result of a fencing request.
type FenceReply struct {
	Schema int        `json:"schema"`
	DryRun bool       `json:"dry_run,omitempty"` // nothing was fenced
	Event  FenceEvent `json:"event"`
	// Actions lists, in a dry run, what the cluster would do, including the fencing.
	Actions []Action `json:"actions,omitempty"`
	Confirm string   `json:"confirm,omitempty"` // in a dry run: why confirmation is needed
	Settled bool     `json:"settled"`           // with --wait: the cluster has settled
	Why     string   `json:"why,omitempty"`     // with --wait: what is still pending
	Unmet   []Unmet  `json:"unmet,omitempty"`   // with --wait: the resources that were not recovered
	Goal    *Goal    `json:"goal,omitempty"`    // as in the result of a change
}

// WaitReply says how a wait ended.
type WaitReply struct {
	Schema   int      `json:"schema"`
	Settled  bool     `json:"settled"`
	Revision uint64   `json:"revision"`
	Pending  []Action `json:"pending"`
	Why      string   `json:"why,omitempty"` // not settled: what it waits for
}

// Explanation describes why a resource runs where it does, or why it does not run.
type Explanation struct {
	Schema   int               `json:"schema"`
	Resource string            `json:"resource,omitempty"`
	Node     string            `json:"node,omitempty"` // set if a node is explained
	Revision uint64            `json:"revision"`
	Summary  []string          `json:"summary"` // current state and its reasons, as sentences
	Nodes    []NodeExplanation `json:"nodes"`
	Causes   []Cause           `json:"causes"` // the same reasons in machine-readable form
	// Would lists commands that would change the situation.
	Would []string `json:"would"`
}

// NodeExplanation is the part of an explanation that concerns one node.
type NodeExplanation struct {
	Node    string   `json:"node"`
	Verdict string   `json:"verdict"` // for example "runs here" or "does not run here"; the node's state if a node is explained
	Reasons []string `json:"reasons"`
	Output  string   `json:"output,omitempty"` // of the resource's newest failure on the node; see Failure
}

// InitRequest makes a cluster. Empty fields get defaults: Node the host name, Cluster "paceline", Profile "lan", Address the
// source address of the default route.
type InitRequest struct {
	Cluster string `json:"cluster,omitempty"`
	Node    string `json:"node,omitempty"`
	Address string `json:"address,omitempty"`
	// Links are further IP addresses of this node, on networks of their own, in an order that is the same on all nodes.
	Links      []string `json:"links,omitempty"`
	GossipPort int      `json:"gossip_port,omitempty"`
	PeerPort   int      `json:"peer_port,omitempty"`
	Profile    string   `json:"profile,omitempty"`
	// Watchdog is this machine's, "/dev/watchdog" or "unix:PATH" of a stand-in, and WatchdogTimeout its time-out in seconds.
	Watchdog        string `json:"watchdog,omitempty"`
	WatchdogTimeout int    `json:"watchdog_timeout,omitempty"`
	// SBD are the shared disks for poison pills, as this machine names them.
	SBD []string `json:"sbd,omitempty"`
}

// InitReply describes the new cluster.
type InitReply struct {
	Schema  int       `json:"schema"`
	Cluster string    `json:"cluster"`
	Node    string    `json:"node"`
	Address string    `json:"address"`
	Token   string    `json:"token"` // join token for the next node
	Expires time.Time `json:"expires"`
	// Fencing suggests fencing methods; none of them is configured automatically.
	Fencing FencingProposal `json:"fencing"`
	// ProposedNodeTimeout is a longer node-timeout, suggested because this node is a virtual machine. It is not applied automatically.
	ProposedNodeTimeout Duration `json:"proposed_node_timeout,omitempty"`
}

// JoinRequest joins a cluster. Empty fields get the defaults of InitRequest.
type JoinRequest struct {
	Token      string   `json:"token"`
	Node       string   `json:"node,omitempty"`
	Address    string   `json:"address,omitempty"`
	Links      []string `json:"links,omitempty"` // as in InitRequest
	GossipPort int      `json:"gossip_port,omitempty"`
	PeerPort   int      `json:"peer_port,omitempty"`
	Witness    bool     `json:"witness,omitempty"` // vote, but run nothing
	// Watchdog is this machine's, "/dev/watchdog" or "unix:PATH" of a stand-in, and WatchdogTimeout its time-out in seconds.
	Watchdog        string `json:"watchdog,omitempty"`
	WatchdogTimeout int    `json:"watchdog_timeout,omitempty"`
	// SBD are the shared disks for poison pills, as this machine names them.
	SBD []string `json:"sbd,omitempty"`
}

// JoinReply describes the cluster that the node has joined.
type JoinReply struct {
	Schema  int    `json:"schema"`
	Cluster string `json:"cluster"`
	Node    string `json:"node"`
	Address string `json:"address"`
	Role    string `json:"role"`
}

// TokenRequest asks for a join token.
type TokenRequest struct {
	TTL Duration `json:"ttl,omitempty"` // default TokenTTL
	// RemoteNode has the token make one machine the remote node of that name, and no member.
	RemoteNode string `json:"remote_node,omitempty"`
}

// TokenReply contains a join token, which is a secret.
type TokenReply struct {
	Schema  int       `json:"schema"`
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
}

// LeaveRequest takes a node out of the cluster.
type LeaveRequest struct {
	Node   string `json:"node,omitempty"` // empty: this node
	Yes    bool   `json:"yes,omitempty"`
	DryRun bool   `json:"dry_run,omitempty"` // say what would happen only
}

// LeaveReply confirms that a node has left the cluster.
type LeaveReply struct {
	Schema int    `json:"schema"`
	Node   string `json:"node"`
	DryRun bool   `json:"dry_run,omitempty"` // the node has not left
	// Actions lists, in a dry run, what the cluster would do before the node leaves.
	Actions []Action `json:"actions,omitempty"`
	Confirm string   `json:"confirm,omitempty"` // in a dry run: why confirmation is needed
}

// ForceQuorumRequest makes this node the only voter.
type ForceQuorumRequest struct {
	Yes bool `json:"yes,omitempty"` // the risk is understood
}

// ForceQuorumReply confirms that quorum was forced.
type ForceQuorumReply struct {
	Schema int    `json:"schema"`
	Node   string `json:"node"`
}

// Health is the state of one daemon.
type Health struct {
	Schema      int       `json:"schema"`
	Node        string    `json:"node"`
	Version     string    `json:"version"`
	Cluster     string    `json:"cluster,omitempty"` // empty if the node is not part of a cluster
	Coordinator string    `json:"coordinator,omitempty"`
	Quorate     bool      `json:"quorate"`
	OK          bool      `json:"ok"`
	Arbitrates  bool      `json:"arbitrates,omitempty"` // the node is an arbitrator between sites and is not part of a cluster
	Problems    []Problem `json:"problems"`
}

// WatchEvent is one line of the watch stream: a Status, or (with neither) a heartbeat.
type WatchEvent struct {
	Schema int     `json:"schema"`
	Status *Status `json:"status,omitempty"`
	Error  *Error  `json:"error,omitempty"` // the last line of a stream that failed
}

// Duration is a time.Duration that reads and writes as text ("90s").
type Duration time.Duration

// MarshalText writes the duration as time.Duration does.
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// UnmarshalText reads what time.ParseDuration reads.
func (d *Duration) UnmarshalText(b []byte) error {
	v, err := time.ParseDuration(string(b))
	*d = Duration(v)
	return err
}

// Sections of values that a request may set.
const (
	SectionParam       = "param"
	SectionMeta        = "meta"
	SectionUtilization = "utilization"
)

// ValueRequest sets one named value of a resource or node, or (with a nil Value) deletes it.
type ValueRequest struct {
	Section string `json:"section,omitempty"` // resource: param, meta, utilization; node: attribute (the default), utilization
	// Operation and Interval name an operation of the resource whose parameter it is ("monitor", "10s").
	Operation string  `json:"operation,omitempty"`
	Interval  string  `json:"interval,omitempty"`
	Name      string  `json:"name"`
	Value     *string `json:"value"`
	// Transient is an attribute that a node loses when it leaves the cluster or reboots.
	Transient bool     `json:"transient,omitempty"`
	Message   string   `json:"message,omitempty"`
	DryRun    bool     `json:"dry_run,omitempty"`
	Yes       bool     `json:"yes,omitempty"`
	Wait      Duration `json:"wait,omitempty"`
}

// TicketRequest acts on a ticket at this site: Action is grant, revoke, standby, activate or delete.
type TicketRequest struct {
	Action  string   `json:"action"`
	Message string   `json:"message,omitempty"`
	DryRun  bool     `json:"dry_run,omitempty"`
	Yes     bool     `json:"yes,omitempty"`
	Wait    Duration `json:"wait,omitempty"`
}

// PurgeRequest has pages leave the caches of a resource: a page, all below a path that ends with /, or everything by / alone.
type PurgeRequest struct {
	Path string `json:"path"`
}

// FailcountRequest sets the fail count of a resource on a node, or (with a nil Value) deletes it.
type FailcountRequest struct {
	Node      string   `json:"node,omitempty"` // delete: empty means every node
	Operation string   `json:"operation,omitempty"`
	Interval  string   `json:"interval,omitempty"` // "10s"
	Value     *string  `json:"value"`              // a number, or INFINITY
	DryRun    bool     `json:"dry_run,omitempty"`
	Yes       bool     `json:"yes,omitempty"`
	Wait      Duration `json:"wait,omitempty"`
}
