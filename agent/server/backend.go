package server

import (
	"context"
	"net/http"
	"net/netip"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/invariants"
	"paceline/agent/scheduler"
	"paceline/agent/server/status"
	"paceline/agent/timeline"
)

// What the server asks of a running daemon. Methods may be called concurrently. Errors may be *api.Error, which reaches the person who
// asked as it is; any other error is reported as failed, an ended context as a time-out.

// Daemon answers whether the node belongs to a cluster or not.
type Daemon interface {
	// Live returns what is known beside the CIB; its Cluster is empty where the node belongs to none. It never waits.
	Live(ctx context.Context) status.Live
	// Changed returns a channel that receives a value (capacity 1, never blocking the sender) soon after State or Live may answer
	// differently. The channel is released when ctx ends.
	Changed(ctx context.Context) <-chan struct{}
	// Init makes this unconfigured node the first of a new cluster.
	Init(ctx context.Context, req api.InitRequest) (api.InitReply, error)
	// Join makes this unconfigured node a member of the cluster that issued the token.
	Join(ctx context.Context, req api.JoinRequest) (api.JoinReply, error)
	// Disks works on shared disks for poison pills. It returns when that is done: a pill takes the message wait.
	Disks(ctx context.Context, r api.DisksRequest) (api.DisksReply, error)
}

// Cluster is what a member of a cluster answers with. Every field is needed.
type Cluster struct {
	State       State
	Peers       Peers
	Membership  Membership
	Fencing     Fencing
	Keys        Keys
	Secrets     Secrets
	Files       Files
	Agents      Agents
	Attributes  Attributes
	Past        Past
	Diagnostics Diagnostics
	Software    Software
	Names       Names
	Jobs        Jobs
	Logs        Logs
	Consoles    Consoles
	Migrations  Migrations
	Alerts      Alerts
	Sites       Sites
	SiteAudit   SiteAudit

	// CannotWait reports whether the node is isolated, and its agents must go on without a coordinator.
	CannotWait func() bool

	local     State // this node's own copy; set by the server, which replaces State with currentState
	committed bool  // the request may have committed a change
}

// State is the replicated state.
type State interface {
	// Snapshot returns the newest committed state this node has; on the coordinator that is the truth. The CIB is
	// immutable.
	Snapshot(ctx context.Context) (status.Snapshot, error)
	// Planned returns the plan by which this node acts as coordinator, and the revision of the whole CIB that it was made for;
	// nil if there is none. A plan that is being made is waited for, for at most a second. It is not to be changed.
	Planned(ctx context.Context) (*scheduler.Result, uint64)
	// Apply commits a change. It returns after the commit. A BaseRevision that is not 0 and not the current
	// configuration revision is refused with CodeConflict.
	Apply(ctx context.Context, cmd Command) (Applied, error)
	// History returns at most n commits of the configuration, newest first.
	History(ctx context.Context, n int) ([]api.Commit, error)
	// At returns the configuration as it was committed at a revision named by History, or CodeNotFound.
	At(ctx context.Context, revision uint64) (*cib.Configuration, error)
}

// Peers are the ways to the other nodes.
type Peers interface {
	// Route says who answers requests now. It waits for an election under way until ctx ends (the server gives it
	// RouteWait), then returns an error of CodeNoCoordinator that says in words why there is none.
	Route(ctx context.Context) (Route, error)
	// Reach returns how to ask a living member; CodeUnreachable if it is not heard.
	Reach(ctx context.Context, node string) (http.RoundTripper, error)
	// Others names the other nodes, and how to reach them; without Transport for those that are not there.
	Others(ctx context.Context) []Route
}

// Membership changes who belongs to the cluster, and who votes.
type Membership interface {
	// Token issues a join token.
	Token(ctx context.Context, req api.TokenRequest) (api.TokenReply, error)
	// Leave takes a node out of the cluster for good. For this node (the default) it first moves its resources away, and
	// forgets the cluster at the end; for another it only removes one that is not online.
	Leave(ctx context.Context, req api.LeaveRequest) (api.LeaveReply, error)
	// ForceQuorum makes this node the only voter, with what its disk holds, on a person's word. It returns when this node coordinates.
	ForceQuorum(ctx context.Context) error
}

// Fencing fences nodes.
type Fencing interface {
	// Fence carries out a fencing that a person ordered, and returns when it has ended. With Confirmed no device is
	// used: the person vouches that the node is off; the success is committed as "manual".
	Fence(ctx context.Context, req api.FenceRequest) (api.FenceReply, error)
}

// Keys are the cluster's key, and the secrets that are made with it.
type Keys interface {
	// RotateKey replaces the cluster's key on all members, or goes on with a rotation that was cut short.
	RotateKey(ctx context.Context, r api.KeyRotateRequest) (api.KeyRotateReply, error)
	// RenewKey fetches the cluster's key for this node with a join token.
	RenewKey(ctx context.Context, token string) (api.KeyRotateReply, error)
	// IssueAccess draws the secret of an access token. It returns the token's text, and the hash by which the secret is recognised.
	IssueAccess(ctx context.Context, expires time.Time) (text, hash string, err error)
	// BrowsersAuthority is the certificate, in PEM, of the authority by which browsers know the cluster's page.
	BrowsersAuthority(ctx context.Context) (string, error)
}

// Agents are the agents of this node, and what they say of themselves.
type Agents interface {
	// Agents names the agents of this node, as "class:provider:type" or "class:type", sorted.
	Agents(ctx context.Context) ([]string, error)
	// Agent returns what the agent of exactly this name says of itself; CodeNotFound if the node does not have it.
	Agent(ctx context.Context, name string) (*api.Agent, error)
}

// Attributes are kept for the agents that the node runs.
type Attributes interface {
	// Set returns when the changes are committed, or taken for later if they are dampened. It goes on trying
	// while there is no coordinator, until ctx ends.
	Set(ctx context.Context, r api.AttributesRequest) error
	// Get returns those that are like want, of which empty fields mean any (Node: this node; "*": all). What this
	// node has taken and not committed yet counts. A private attribute of a node that is not there is none; one with an
	// empty value may stand for an attribute, private or transient, that was deleted.
	Get(ctx context.Context, want api.Attribute) ([]api.Attribute, error)
}

// Past is what this node did as coordinator.
type Past interface {
	// Past returns this node's part of the timeline, oldest first, and what is wrong with it.
	Past(ctx context.Context) ([]timeline.Event, []string, error)
	// Note keeps an event of the API itself. It does not block.
	Note(e timeline.Event)
	// Input returns the saved input of a transition, if this node keeps it; else an error of CodeNotFound.
	Input(ctx context.Context, id timeline.ID) (*timeline.Input, error)
}

// Diagnostics say what happened on this node.
type Diagnostics interface {
	// Report returns this node's part of a report. It holds no secrets.
	Report(ctx context.Context, span api.ReportSpan) ([]api.ReportFile, error)
	// Traces lists what operations of traced resources did. With a file's name it returns that one alone, with its text.
	Traces(ctx context.Context, resource, file string) ([]api.TraceFile, error)
	// AuditPart returns what truly happened on this node.
	AuditPart(ctx context.Context) (*invariants.Part, error)
}

// Software finds other cluster software on the members' machines.
type Software interface {
	// Survey makes the members look now, and returns their answers by node.
	Survey(ctx context.Context) map[string]cib.Software
}

// SiteAudit collects the other sites' parts of an audit.
type SiteAudit interface {
	// Audit returns a part for each other site, also for one that does not answer.
	Audit(ctx context.Context) []invariants.SitePart
}

// Names asks DNS servers.
type Names interface {
	// AskName asks one server, given by address and port, for records of the types. A valid from is the client for whom it is asked.
	AskName(ctx context.Context, server, name string, types []string, from netip.Addr) (records []api.NameRecord, status string, err error)
}

// Route names the coordinator.
type Route struct {
	Coordinator string
	Local       bool              // this node is it
	Transport   http.RoundTripper // reaches its Server.PeerHandler; the URL's host is ignored. Nil when Local
}

// Command is a change to commit.
type Command struct {
	Change cib.Change
	// Derive, if set, replaces Change by what it returns for the state that the command applies to.
	Derive       func(*cib.CIB) []cib.Change
	BaseRevision uint64 // configuration revision the change was made against; 0 = whatever is current
	User         string // "root", "alice (via node2)"
	Message      string
}

// Applied is the outcome of a commit.
type Applied struct {
	Revision       uint64
	ConfigRevision uint64
}
