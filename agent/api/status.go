package api

import (
	"cmp"
	"time"

	"paceline/resources"
)

// Schema is the version of all replies. It changes only if a field would change its meaning.
const Schema = 1

// Status is the state of the cluster.
type Status struct {
	Schema         int       `json:"schema"`
	Cluster        string    `json:"cluster"`
	Node           string    `json:"node"` // node that responded
	Version        string    `json:"version,omitempty"`
	Time           time.Time `json:"time"`
	Stale          bool      `json:"stale"`
	StaleReason    string    `json:"stale_reason,omitempty"`
	Coordinator    string    `json:"coordinator,omitempty"` // empty if there is none
	Term           uint64    `json:"term,omitempty"`
	Quorum         Quorum    `json:"quorum"`
	Protected      Protected `json:"protected"`
	Revision       uint64    `json:"revision"`
	ConfigRevision uint64    `json:"config_revision"`
	LastChange     *Commit   `json:"last_change,omitempty"`
	Maintenance    bool      `json:"maintenance"` // the whole cluster is in maintenance mode
	// NetworkMaintenance says that this maintenance also suspends self-fencing. The problem self-fencing lists the exceptions.
	NetworkMaintenance bool `json:"network_maintenance,omitempty"`

	// Health reports whether the services are running. A coordinator of an older release omits it.
	Health ServiceHealth `json:"health,omitzero"`

	Nodes      []Node       `json:"nodes"`
	Links      []Link       `json:"links,omitempty"` // links from the responding node to each node with which it has redundant links
	Resources  []Resource   `json:"resources"`
	Counts     Counts       `json:"counts"`
	Failures   []Failure    `json:"failures"`
	Fencing    Fencing      `json:"fencing"`
	Transition Transition   `json:"transition"`
	Leftovers  []Constraint `json:"leftovers"` // constraints left over from a move or ban
	Tickets    []Ticket     `json:"tickets,omitempty"`
	Sites      *Sites       `json:"sites,omitempty"` // multi-site setup that this cluster is part of
	Balancers  []Balancer   `json:"balancers,omitempty"`
	Data       []Data       `json:"data,omitempty"`       // replication state of promotable clones whose agents report it
	Zones      []Zone       `json:"zones,omitempty"`      // DNS zones whose records follow resources
	Edges      []Edge       `json:"edges,omitempty"`      // the sites, if DNS names or cache purges span all of them
	Lockspaces []Lockspace  `json:"lockspaces,omitempty"` // of the distributed lock manager
	Jobs       []Job        `json:"jobs,omitempty"`
	// Alerts is the delivery state of each alert recipient.
	Alerts   []AlertReceiver `json:"alerts,omitempty"`
	Problems []Problem       `json:"problems"`
}

// LacksState reports whether the node has neither a copy of the cluster state nor a coordinator, so that the status omits what is configured.
func (s *Status) LacksState() bool { return s.Stale && s.Revision == 0 }

// Quorum reports whether this partition has quorum, and why.
type Quorum struct {
	Quorate bool   `json:"quorate"`
	Reason  string `json:"reason"`
	Votes   int    `json:"votes"`  // votes present
	Total   int    `json:"total"`  // number of voters
	Needed  int    `json:"needed"` // votes needed for quorum
	// Changing is true while the coordinator adds or removes a voter; until it finishes, other nodes may count differently.
	Changing bool   `json:"changing,omitempty"`
	Witness  string `json:"witness,omitempty"`
}

// States of links.
const (
	LinkUp     = "up"
	LinkDown   = "down"   // it does not answer, and another link to the same node does
	LinkSilent = "silent" // no link to the node answers
)

// Link is one of the redundant network links between two nodes, as seen by one of them.
type Link struct {
	Node      string    `json:"node"`    // the other node
	Link      int       `json:"link"`    // link number, starting at 0
	From      string    `json:"from"`    // local address
	Address   string    `json:"address"` // address of the other node
	State     string    `json:"state"`
	Since     time.Time `json:"since"`                // time of the last state change
	RoundTrip Duration  `json:"round_trip,omitempty"` // round-trip time of the last successful probe
}

// Protected reports whether the cluster's guarantee (never run a resource twice, recover from failures) currently holds.
type Protected struct {
	Yes     bool     `json:"yes"`
	Because []string `json:"because"` // reasons, most serious first
}

// NodeState is the state of a node in one word.
type NodeState string

// The states of nodes. Where several hold, the first of this list is shown.
const (
	NodeUnclean     NodeState = "unclean"     // must be fenced before its resources are recovered
	NodeRestarting  NodeState = "restarting"  // its daemon starts anew, as it announced; what runs there runs on
	NodePending     NodeState = "pending"     // not ready for orders: it is joining, or is unreachable and still waited for
	NodeLeaving     NodeState = "leaving"     // asked to leave; its resources move away first
	NodeLeft        NodeState = "left"        // stopped in good order
	NodeOffline     NodeState = "offline"     // gone, and known to be down
	NodeMaintenance NodeState = "maintenance" // resources run on, unattended
	NodeStandby     NodeState = "standby"     // runs no resources
	NodeOnline      NodeState = "online"
)

// Roles of nodes.
const (
	RoleVoter   = "voter"
	RoleMember  = "member"  // runs resources, has no vote
	RoleWitness = "witness" // votes, runs no resources
	RoleRemote  = "remote"
)

// IsFullMember reports whether the node is neither a witness nor a remote node.
func (n Node) IsFullMember() bool { return n.Role != RoleWitness && n.Role != RoleRemote }

// RoleUnknown is the role of a resource of which this node cannot know where it runs: it has heard nobody since it started.
const RoleUnknown = "Unknown"

// Node is the state of one node.
type Node struct {
	Name        string    `json:"name"`
	ID          string    `json:"id"`
	State       NodeState `json:"state"`
	Online      bool      `json:"online"` // the node is up, regardless of its state
	Role        string    `json:"role"`
	Coordinator bool      `json:"coordinator,omitempty"`
	Address     string    `json:"address,omitempty"`
	Version     string    `json:"version,omitempty"`
	Incarnation string    `json:"incarnation,omitempty"`
	Session     bool      `json:"session"` // the coordinator has a session with it and can run operations on it
	Since       time.Time `json:"since,omitzero"`
	Cause       string    `json:"cause,omitempty"`
	Resources   []string  `json:"resources"` // IDs of the instances that are active on it
}

// Resource is a primitive instance, or a group, clone or bundle with its children.
type Resource struct {
	ID      string   `json:"id"`
	Kind    string   `json:"kind"`            // primitive, group, clone or bundle
	Agent   string   `json:"agent,omitempty"` // class:provider:type
	Role    string   `json:"role"`            // for a primitive: Started, Stopped, Promoted, Unpromoted or Unknown; for a collection: the highest role among its children
	Nodes   []string `json:"nodes"`           // nodes where it is active
	Managed bool     `json:"managed"`
	// Disabled is true if an operator stopped it (target-role).
	Disabled    bool   `json:"disabled,omitempty"`
	Maintenance bool   `json:"maintenance,omitempty"`
	Promotable  bool   `json:"promotable,omitempty"` // clones only
	Failed      bool   `json:"failed"`
	Blocked     string `json:"blocked,omitempty"` // why the cluster cannot act on it
	Why         string `json:"why,omitempty"`     // primitives only: why it is not running, unless it is disabled
	// Absent maps nodes to the agent's reason why a cloned primitive cannot run there, as found by a probe.
	Absent map[string]string `json:"absent,omitempty"`
	Orphan bool              `json:"orphan,omitempty"` // it is running but no longer configured
	// Pending is the operation in progress ("start on node2").
	Pending    string     `json:"pending,omitempty"`
	TargetRole string     `json:"target_role,omitempty"`
	Instances  []Instance `json:"instances,omitempty"` // primitives only: one entry for each node where it is active or failed
	Children   []Resource `json:"children,omitempty"`
	// Health is set for services: the top-level resources other than fence devices.
	Health HealthState `json:"health,omitempty"`
}

// Instance is a primitive on one node.
type Instance struct {
	Name string `json:"name"` // for example "ip", or "ip:1" in a globally unique clone
	Node string `json:"node"`
	Role string `json:"role"`
	// Pending is the role-changing operation in progress: start, stop, promote, demote, migrate_to or migrate_from.
	Pending string `json:"pending,omitempty"`
	// Failed instances have a record in Failures.
	Failed bool `json:"failed,omitempty"`
}

// PendingRole is the word for what an operation under way makes of an instance; empty for one that changes no role.
func PendingRole(operation string) string { return pendingRoles[operation] }

var pendingRoles = map[string]string{
	"start": "Starting", "stop": "Stopping", "promote": "Promoting", "demote": "Demoting", "migrate_to": "Migrating", "migrate_from": "Migrating",
}

// State is the role of an instance, or the word for what is being done to it: Promoting, not Promoted, while its promote runs.
func (i Instance) State() string { return cmp.Or(PendingRole(i.Pending), i.Role) }

// Counts summarizes the status.
type Counts struct {
	Nodes     int `json:"nodes"`
	Online    int `json:"online"`
	Resources int `json:"resources"` // number of configured primitive instances
	Active    int `json:"active"`
	Disabled  int `json:"disabled"`
	Blocked   int `json:"blocked"`
	Failed    int `json:"failed"`
}

// Failure is a failed operation that has not been cleaned up and has not expired.
type Failure struct {
	Resource   string    `json:"resource"`
	Node       string    `json:"node"`
	Operation  string    `json:"operation"`
	IntervalMS int64     `json:"interval_ms"`
	RC         int       `json:"rc"`
	RCText     string    `json:"rc_text"`
	Status     string    `json:"status"` // done, timeout, error, ...
	Reason     string    `json:"reason,omitempty"`
	When       time.Time `json:"when,omitzero"`
	Count      string    `json:"count,omitempty"` // fail count on that node: a number, or INFINITY
	// Output is the last lines that the service or its agent wrote, with secrets masked. It requires full read access.
	Output string `json:"output,omitempty"`
}

// Fencing is the state of fencing.
type Fencing struct {
	Enabled bool           `json:"enabled"`
	Devices []string       `json:"devices"` // IDs of the fence devices
	Pending []FencePending `json:"pending"`
	Last    []FenceEvent   `json:"last"` // newest first
	// Tested lists when fencing of each node was last tested; a node that is not listed was never tested.
	Tested []FenceTest `json:"tested"`
	// Blocked lists the reasons why recovery is blocked.
	Blocked []string `json:"blocked"`
	// Watchdog is the state of watchdog self-fencing; null if it is not used.
	Watchdog *WatchdogFencing `json:"watchdog,omitempty"`
	// Pills is the state of poison-pill (SBD) fencing; null if no device uses it.
	Pills *PillFencing `json:"pills,omitempty"`
}

// PillFencing is fencing by poison pills over shared disks.
type PillFencing struct {
	Reached     []string `json:"reached"`
	Unreached   []string `json:"unreached"` // nodes that do not read the disks
	MessageWait Duration `json:"message_wait,omitempty"`
	Useless     string   `json:"useless,omitempty"` // why poison pills cannot fence any node
	Only        bool     `json:"only,omitempty"`    // there is no other fence device
}

// WatchdogFencing is self-fencing without a device: after a known time, an unreachable node has been reset by its own watchdog.
type WatchdogFencing struct {
	Armed   []WatchdogNode `json:"armed"`
	Unarmed []string       `json:"unarmed"`           // nodes that cannot be assumed to self-fence
	Useless string         `json:"useless,omitempty"` // why no node can be assumed to self-fence
	// Why maps each unarmed node to the reason.
	Why map[string]string `json:"why,omitempty"`
}

// WatchdogNode is a node whose watchdog is armed.
type WatchdogNode struct {
	Node         string   `json:"node"`
	PresumedDead Duration `json:"presumed_dead"` // time after its last session by which the node is guaranteed to be down
}

// FencePending is a fencing operation that is in progress or blocked.
type FencePending struct {
	Target  string    `json:"target"`
	Action  string    `json:"action"`
	Since   time.Time `json:"since"`
	Attempt int       `json:"attempt,omitempty"`
	Device  string    `json:"device,omitempty"`
	Detail  string    `json:"detail,omitempty"` // why the last attempt failed
	// Blocked is why no further attempt can succeed without intervention; empty otherwise.
	Blocked string `json:"blocked,omitempty"`
	// SelfFenced is when the target's watchdog will have reset it; omitted without watchdog fencing.
	SelfFenced time.Time `json:"self_fenced,omitzero"`
}

// WatchdogWait describes the time that is left until SelfFenced, as a clause; it is empty if there is none.
func (p FencePending) WatchdogWait(now time.Time) string {
	if !p.SelfFenced.After(now) {
		return ""
	}
	return "; its watchdog will have reset it in " + p.SelfFenced.Sub(now).Round(time.Second).String()
}

// FenceEvent is one finished fencing operation.
type FenceEvent struct {
	Target    string    `json:"target"`
	Action    string    `json:"action"`
	Device    string    `json:"device,omitempty"`
	Executor  string    `json:"executor,omitempty"`
	Origin    string    `json:"origin,omitempty"`
	OK        bool      `json:"ok"`
	Detail    string    `json:"detail,omitempty"`
	Started   time.Time `json:"started"`
	Completed time.Time `json:"completed,omitzero"`
}

// Transition is the plan that the cluster is executing.
type Transition struct {
	Running bool `json:"running"`
	// Idle is true if the last planned revision needed no actions and none is running or awaited. Only the coordinator knows this: it is false in
	// a stale status.
	Idle     bool     `json:"idle"`
	Graph    uint64   `json:"graph,omitempty"`
	Revision uint64   `json:"revision,omitempty"` // revision that it was planned for
	Done     int      `json:"done"`
	Total    int      `json:"total"`
	Pending  []Action `json:"pending"` // running actions, then waiting ones
}

// Action is one step of a plan.
type Action struct {
	Operation string    `json:"operation"`
	Resource  string    `json:"resource,omitempty"`
	Node      string    `json:"node,omitempty"`
	Reason    string    `json:"reason,omitempty"`
	InFlight  bool      `json:"in_flight,omitempty"`
	Since     time.Time `json:"since,omitzero"`
}

// Label names an action: "start web on node2".
func (a Action) Label() string {
	text := a.Operation
	if a.Resource != "" {
		text += " " + a.Resource
		if a.Node != "" {
			text += " on"
		}
	}
	if a.Node != "" {
		text += " " + a.Node
	}
	return text
}

// Constraint describes a constraint that a command created.
type Constraint struct {
	ID       string    `json:"id"`
	Resource string    `json:"resource"`
	Node     string    `json:"node,omitempty"`
	Text     string    `json:"text"`
	Expires  time.Time `json:"expires,omitzero"`
}

// Ticket is the state of a multi-site ticket at this site.
type Ticket struct {
	ID      string `json:"id"`
	Granted bool   `json:"granted"`
	Standby bool   `json:"standby,omitempty"`
}

// Severities of problems.
const (
	SeverityError   = "error"
	SeverityWarning = "warning"
)

// ProblemRival is the name of what is found where something else than the cluster starts a resource.
const ProblemRival = "starts-at-boot"

// Problem is a problem with the configuration or the running cluster.
type Problem struct {
	Name      string    `json:"name"` // stable problem code, such as "no-fencing-device", "node-unclean" or "clock-skew"
	Severity  string    `json:"severity"`
	Object    string    `json:"object,omitempty"`
	Attribute string    `json:"attribute,omitempty"`
	What      string    `json:"what"`
	Hint      string    `json:"hint,omitempty"`
	Since     time.Time `json:"since,omitzero"`
}

// RCText puts an exit status of an agent into words.
func RCText(rc int) string {
	return cmp.Or(map[int]string{3: "unimplemented feature"}[rc], resources.ExitCode(rc).String())
}

// FenceTest is the most recent evidence of whether fencing of a node works.
type FenceTest struct {
	Node   string    `json:"node"`
	When   time.Time `json:"when"`
	Real   bool      `json:"real,omitempty"` // the node was actually fenced; otherwise its devices were only queried (paceline fence test)
	OK     bool      `json:"ok"`
	Device string    `json:"device,omitempty"`
	Detail string    `json:"detail,omitempty"` // why it failed
}
