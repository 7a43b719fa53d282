package metrics

import (
	"cmp"
	"strconv"
	"time"

	"paceline/agent/api"
	"paceline/resources/cluster"
	"paceline/resources/extension"
)

// Facts are the input from which metrics are computed.
type Facts struct {
	Node, Cluster, Version string
	Coordinator            string // empty if none is reachable
	Term                   uint64
	Revision               uint64 // of this node's latest state
	Quorum                 api.Quorum
	Members                map[string]int // count by gossip state
	Links                  []api.Link
	Problems               []api.Problem // of this node
	CutOff                 bool          // the node is isolated and its lease has expired
	StoreBroken            bool          // its disk is not writable, or its copy of the log is corrupt
	Past                   Tally
	Timings                []Timing
	Samples                []cluster.Sample // of this node, for extension.NodeMetric
	// Status is the cluster's status; nil unless this node is the coordinator.
	Status *api.Status
}

// Tally counts what this daemon did as coordinator.
type Tally struct {
	Elections, Transitions, Failures, Failovers uint64
	FailoverTime, LastFailover                  time.Duration // of all failovers, and of the last one
}

type kind string

const (
	gauge   kind = "gauge"
	counter kind = "counter"
)

// metric defines one metric. All get the label cluster; node metrics also get the label node.
type metric struct {
	name    string // without paceline_
	kind    kind
	help    string
	labels  []string
	collect func(f *Facts, emit extension.Emit)
}

// sites returns the multi-site status, which is empty if the cluster is not a site.
func (f *Facts) sites() *api.Sites {
	return cmp.Or(f.Status.Sites, &api.Sites{})
}

// scalar defines a metric without labels of its own.
func scalar[N int | uint64 | float64](name string, k kind, help string, value func(f *Facts) N) metric {
	return metric{name, k, help, nil, func(f *Facts, emit extension.Emit) { emit(float64(value(f))) }}
}

// perRecipient defines a gauge for each alert recipient that has a value.
func perRecipient(name, help string, value func(api.AlertReceiver) (float64, bool)) metric {
	return metric{name, gauge, help, []string{"alert", "recipient", "recipient_id"}, func(f *Facts, emit extension.Emit) {
		for _, a := range f.Status.Alerts {
			if v, has := value(a); has {
				emit(v, a.Alert, a.Recipient, a.ID)
			}
		}
	}}
}

func severities(list []api.Problem, emit extension.Emit) {
	for _, s := range []string{api.SeverityError, api.SeverityWarning} {
		n := 0
		for _, p := range list {
			if p.Severity == s {
				n++
			}
		}
		emit(float64(n), s)
	}
}

var coreNodeMetrics = []metric{
	{"member_info", gauge, "Always 1; the version label is the paceline version of this node.", []string{"version"},
		func(f *Facts, emit extension.Emit) { emit(1, f.Version) }},
	flag("member_coordinates", "Whether this node is the coordinator.", func(f *Facts) bool { return f.Coordinator == f.Node }),
	flag("member_has_coordinator", "Whether this node is the coordinator or can reach it.", func(f *Facts) bool { return f.Coordinator != "" }),
	flag("member_cut_off", "Whether this node is isolated and acts on its own, because no coordinator renewed its lease.", func(f *Facts) bool { return f.CutOff }),
	flag("member_quorate", "Whether this node's partition has quorum.", func(f *Facts) bool { return f.Quorum.Quorate }),
	scalar("member_votes", gauge, "Number of voters that this node can reach, including itself.", func(f *Facts) int { return f.Quorum.Votes }),
	{"member_heard", gauge, "Number of nodes in each gossip state, as seen by this node.", []string{"state"}, func(f *Facts, emit extension.Emit) {
		for _, s := range []string{"alive", "failed", "left"} {
			emit(float64(f.Members[s]), s)
		}
	}},
	{"member_link_up", gauge, "Whether a link to another node is up, if the nodes have redundant links.", []string{"peer", "link"}, func(f *Facts, emit extension.Emit) {
		for _, l := range f.Links {
			emit(extension.Bool(l.State == api.LinkUp), l.Node, strconv.Itoa(l.Link))
		}
	}},
	{"member_link_round_trip_seconds", gauge, "Round-trip time of the last probe of a link.", []string{"peer", "link"}, func(f *Facts, emit extension.Emit) {
		for _, l := range f.Links {
			if l.State == api.LinkUp && l.RoundTrip > 0 {
				emit(time.Duration(l.RoundTrip).Seconds(), l.Node, strconv.Itoa(l.Link))
			}
		}
	}},
	flag("member_store_ok", "Whether this node's copy of the cluster state is writable.", func(f *Facts) bool { return !f.StoreBroken }),
	scalar("member_revision", gauge, "Latest revision of the cluster state on this node; voters differ only briefly.",
		func(f *Facts) uint64 { return f.Revision }),
	{"member_problems", gauge, "Problems that this node has detected locally.", []string{"severity"},
		func(f *Facts, emit extension.Emit) { severities(f.Problems, emit) }},
	scalar("elections_total", counter, "Elections won by this node since its daemon started.", func(f *Facts) uint64 { return f.Past.Elections }),
	scalar("transitions_total", counter, "Transitions executed by this node as coordinator.", func(f *Facts) uint64 { return f.Past.Transitions }),
	scalar("operation_failures_total", counter, "Failed operations reported to this node as coordinator.",
		func(f *Facts) uint64 { return f.Past.Failures }),
}

// coreClusterMetrics may assume that Facts.Status is set.
var coreClusterMetrics = []metric{
	scalar("coordinator_term", gauge, "Raft term of the coordinator. If two nodes report one, the higher term is current.",
		func(f *Facts) uint64 { return f.Term }),
	flag("protected", "Whether a failed node will be fenced and its resources recovered.", func(f *Facts) bool { return f.Status.Protected.Yes }),
	flag("quorum", "Whether the cluster has quorum.", func(f *Facts) bool { return f.Status.Quorum.Quorate }),
	scalar("votes", gauge, "Number of reachable voters.", func(f *Facts) int { return f.Status.Quorum.Votes }),
	scalar("voters", gauge, "Number of voters in the cluster, reachable or not.", func(f *Facts) int { return f.Status.Quorum.Total }),
	scalar("votes_needed", gauge, "Number of votes needed for quorum.", func(f *Facts) int { return f.Status.Quorum.Needed }),
	scalar("votes_spare", gauge, "Number of voters that can fail at the same time without losing quorum.",
		func(f *Facts) int { return f.Status.Quorum.Votes - f.Status.Quorum.Needed }),
	flag("maintenance", "Whether the whole cluster is in maintenance mode.", func(f *Facts) bool { return f.Status.Maintenance }),
	scalar("config_revision", gauge, "Latest revision of the configuration.", func(f *Facts) uint64 { return f.Status.ConfigRevision }),
	{"node_state", gauge, "State of each node: 1 for its current state.", []string{"node", "state"}, func(f *Facts, emit extension.Emit) {
		for _, n := range f.Status.Nodes {
			for _, s := range nodeStates {
				emit(extension.Bool(n.State == s), n.Name, string(s))
			}
		}
	}},
	{"resource_active", gauge, "Node and role in which each primitive is active; 0 with an empty node if it is not active.",
		[]string{"resource", "node", "role"}, active},
	scalar("resources", gauge, "Number of configured primitives and clone instances.", func(f *Facts) int { return f.Status.Counts.Resources }),
	scalar("resources_failed", gauge, "Number of resources with a failure that has not been cleaned up.",
		func(f *Facts) int { return f.Status.Counts.Failed }),
	scalar("resources_blocked", gauge, "Number of resources that need an action that the cluster cannot run.",
		func(f *Facts) int { return f.Status.Counts.Blocked }),
	{"resource_failed", gauge, "1 for each resource with a failure that has not been cleaned up.", []string{"resource"}, func(f *Facts, emit extension.Emit) {
		for _, r := range extension.Primitives(f.Status.Resources...) {
			if r.Failed {
				emit(1, r.ID)
			}
		}
	}},
	{"resource_blocked", gauge, "1 for each resource that needs an action that the cluster cannot run.", []string{"resource"}, func(f *Facts, emit extension.Emit) {
		for _, r := range extension.Primitives(f.Status.Resources...) {
			if r.Blocked != "" {
				emit(1, r.ID)
			}
		}
	}},
	flag("transition_running", "Whether a transition is in progress.", func(f *Facts) bool { return f.Status.Transition.Running }),
	scalar("fencings_pending", gauge, "Number of nodes waiting to be fenced.", func(f *Facts) int { return len(f.Status.Fencing.Pending) }),
	scalar("fencings_blocked", gauge, "Number of nodes that cannot be fenced, which blocks failover of their resources.",
		func(f *Facts) int { return len(f.Status.Fencing.Blocked) }),
	{"fencing_last_timestamp_seconds", gauge, "Time of the last fencing attempt on each node, by result.", []string{"node", "result"}, func(f *Facts, emit extension.Emit) {
		seen := map[string]bool{}
		for _, e := range f.Status.Fencing.Last { // newest first
			result := "failed"
			if e.OK {
				result = "ok"
			}
			if key := e.Target + " " + result; !seen[key] && e.Action != "test" && !e.Completed.IsZero() {
				seen[key] = true
				emit(float64(e.Completed.Unix()), e.Target, result)
			}
		}
	}},
	{"fencing_tested_timestamp_seconds", gauge, "Time when fencing of each node was last verified to work.", []string{"node"}, func(f *Facts, emit extension.Emit) {
		for _, x := range f.Status.Fencing.Tested {
			if x.OK {
				emit(float64(x.When.Unix()), x.Node)
			}
		}
	}},
	{"problems", gauge, "Number of problems that need attention, by severity.", []string{"severity"},
		func(f *Facts, emit extension.Emit) { severities(f.Status.Problems, emit) }},
	{"problem", gauge, "1 for each problem, by problem code.", []string{"name", "severity", "object"}, func(f *Facts, emit extension.Emit) {
		for _, p := range f.Status.Problems[:min(len(f.Status.Problems), problemsMax)] {
			emit(1, p.Name, p.Severity, p.Object)
		}
	}},
	{"ticket_granted", gauge, "Whether a ticket is granted to this site.", []string{"ticket"}, func(f *Facts, emit extension.Emit) {
		for _, t := range f.Status.Tickets {
			emit(extension.Bool(t.Granted), t.ID)
		}
	}},
	{"ticket_held", gauge, "Holder of each automatically managed ticket, as seen by this site: 1 with the site's name, or 0 with an empty name if no site holds it.", []string{"ticket", "site"}, func(f *Facts, emit extension.Emit) {
		for _, t := range f.sites().Tickets {
			emit(extension.Bool(t.Holder != ""), t.Name, t.Holder)
		}
	}},
	{"ticket_seconds_left", gauge, "Time left on a ticket's lease, unless it is renewed.", []string{"ticket"}, func(f *Facts, emit extension.Emit) {
		for _, t := range f.sites().Tickets {
			emit(time.Duration(t.Left).Seconds(), t.Name)
		}
	}},
	{"ticket_taken_over", gauge, "Whether a ticket fails over automatically if the site that holds it fails.", []string{"ticket"}, func(f *Facts, emit extension.Emit) {
		for _, t := range f.sites().Tickets {
			emit(extension.Bool(t.Holder != "" && t.Stays == ""), t.Name)
		}
	}},
	{"site_up", gauge, "Whether another site or an arbitrator responded to this site's last request.", []string{"site"}, func(f *Facts, emit extension.Emit) {
		for _, m := range f.sites().Members {
			if !m.Self {
				emit(extension.Bool(m.Fault == ""), m.Name)
			}
		}
	}},
	{"site_round_trip_seconds", gauge, "Round-trip time of the last request to another site or an arbitrator.", []string{"site"}, func(f *Facts, emit extension.Emit) {
		for _, m := range f.sites().Members {
			if !m.Self && m.Fault == "" {
				emit(time.Duration(m.RoundTrip).Seconds(), m.Name)
			}
		}
	}},
	perRecipient("alert_waiting", "Number of events queued for an alert recipient.",
		func(a api.AlertReceiver) (float64, bool) { return float64(a.Waiting), true }),
	perRecipient("alert_failing", "Whether the last delivery to an alert recipient failed.",
		func(a api.AlertReceiver) (float64, bool) { return extension.Bool(a.Failure != ""), true }),
	perRecipient("alert_delivered_timestamp_seconds", "Time of the last successful delivery to an alert recipient.",
		func(a api.AlertReceiver) (float64, bool) { return float64(a.Delivered.Unix()), !a.Delivered.IsZero() }),
}

// problemsMax bounds the series of the problem metric. More than that usually have one cause.
const problemsMax = 200

var nodeStates = []api.NodeState{
	api.NodeOnline, api.NodeStandby, api.NodeMaintenance, api.NodePending, api.NodeRestarting, api.NodeLeaving, api.NodeLeft, api.NodeOffline, api.NodeUnclean,
}

func active(f *Facts, emit extension.Emit) {
	for _, r := range extension.Primitives(f.Status.Resources...) {
		if len(r.Instances) == 0 {
			emit(0, r.ID, "", r.Role)
		}
		for _, i := range r.Instances {
			emit(1, r.ID, i.Node, i.Role)
		}
	}
}

// flag is a gauge that is 1 or 0.
func flag(name, help string, holds func(*Facts) bool) metric {
	return scalar(name, gauge, help, func(f *Facts) float64 { return extension.Bool(holds(f)) })
}
