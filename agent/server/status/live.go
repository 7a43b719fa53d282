package status

import (
	"context"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/resources/cluster"
)

// Snapshot is a committed state.
type Snapshot struct {
	Revision       uint64 // of the whole CIB
	ConfigRevision uint64 // of the last change of the configuration
	CIB            *cib.CIB
	// Behind marks the copy of a node that has no vote, or knows that it has missed commits. It may be empty, or of any age.
	Behind bool
	// Pending says that a commit has timed out, and may still change this state.
	Pending bool
}

// Live is a daemon's in-memory state, which is not in the CIB.
type Live struct {
	Node    string // this node's name
	Cluster string // empty: not configured
	Version string

	Coordinator string // empty: none known
	Term        uint64
	Quorum      api.Quorum
	Members     []Member
	Sessions    map[string]bool // by name, including remote nodes; nil unless this node is the coordinator
	Links       []api.Link      // of this node to others, where it has several

	Transition api.Transition
	// Planned is the revision that the scheduler last planned for.
	Planned uint64

	Fencing  []api.FencePending // under way or blocked, oldest first
	Problems []api.Problem      // detected by the daemon, not derived from the CIB
	Stale    string             // if set, why this node's view may be out of date
	// Unchecked has, by target, the fencing devices that have yet to be tried from another node.
	Unchecked map[string][]string
	// Kept are the resources that the coordinator leaves as they are, because plans kept interrupting them.
	Kept []string
	// Premature says that a probe in flight may have looked before maintenance ended, or may not have begun.
	Premature bool
	// Unheard is set until the daemon first reaches a coordinator, and during wait-for-all. Until then, its copy of the resource state is obsolete.
	Unheard bool
	// StillActive lists what is active on this node after it has applied no-quorum-policy, which no coordinator has recorded yet. It is
	// nil while the node has a coordinator or its lease.
	StillActive []string
	// Alone is nil unless this node acts without a coordinator as one of a pair.
	Alone *Alone
	// Sites is the multi-site status; nil if this cluster is not a site, or this node does not know.
	Sites *api.Sites
	// Site is this cluster's site name; OtherSites is the state that the others report.
	Site       string
	OtherSites []cluster.Site
	// Arbitrates is set on an arbitrator.
	Arbitrates bool
	// Alerts is the delivery state of each receiver, on the coordinator.
	Alerts  []api.AlertReceiver
	Missing []Missing          // members not seen since the cluster started
	Awaited map[string]Awaited // nodes whose return the coordinator is waiting for
	// Samples are what agents measure on the nodes. The daemon leaves them out, because other nodes must be asked: GatherSamples does
	// that for the requests that show them. It may be nil.
	Samples       []cluster.Sample
	GatherSamples func(context.Context) []cluster.Sample
	// NodeSamples asks one node for its current samples with a name. It may be nil.
	NodeSamples func(ctx context.Context, node, name string) ([]cluster.Sample, error)
	// Vitals are what the members need in order to stay in the cluster.
	Vitals []settings.Vitals
	// Parameters validates the parameters of built-in agents; nil where there are no agents.
	Parameters ParameterReview
	// Validation is that of the current configuration; nil if Summarize is to make it.
	Validation *Validation
}

// Awaited is the state of an unreachable node, with the reason and the time left. It is empty while a session is being reopened, which is routine.
type Awaited struct {
	State api.NodeState
	Cause string
}

// Missing is a member that the coordinator is waiting for.
type Missing struct {
	Node    string
	Lost    time.Time // when it counts as lost, unless it joins
	Holds   bool      // nothing is started meanwhile
	Powered bool      // a fence device reports that it has power
}

// Member is a node as the membership and the coordinator see it now.
type Member struct {
	Name        string
	ID          string
	Role        string // RoleVoter, RoleMember, RoleWitness
	State       string // MemberAlive, MemberLeft, MemberFailed
	Address     string // host:port of gossip
	Incarnation string
	Version     string
	Since       time.Time // of the last change of State
	Session     bool      // the coordinator has a session to its executor
	StoreFailed bool      // it announces that its store has failed
	// CannotReadLog is set if its release is too old for the log's format, so that it cannot become a voter.
	CannotReadLog bool
}

// States of a Member, as gossip has them.
const (
	MemberAlive  = "alive"
	MemberLeft   = "left"
	MemberFailed = "failed"
)

// withoutSelfStopped removes the instances that this node has stopped by itself. The replicated state still has them active.
func withoutSelfStopped(active []Placement, live Live) []Placement {
	if live.StillActive == nil {
		return active
	}
	return lists.WithoutFunc(active, func(p Placement) bool {
		return p.Node == live.Node && !slices.Contains(live.StillActive, p.Resource) && !slices.Contains(live.StillActive, BaseID(p.Resource))
	})
}
