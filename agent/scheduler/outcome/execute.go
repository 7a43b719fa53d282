package outcome

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/transition"
	"paceline/resources"
)

// Verdict is how a played action ends. The zero value is success.
type Verdict struct {
	Failed bool
	Stays  bool   // of a failed migrate_to: the resource runs on where it was
	RC     int    // exit code of the failed operation; 0 means generic error
	Why    string // for people
}

// Done is how one action of a played transition ended. Actions that did not run, because what they come after failed, have
// Skipped.
type Done struct {
	Action  *transition.Action `json:"action"`
	RC      int                `json:"rc"`
	Failed  bool               `json:"failed,omitempty"`
	Skipped bool               `json:"skipped,omitempty"`
	Why     string             `json:"why,omitempty"`
}

// Execute plays a graph on a copy of c, with the machine that the coordinator advances graphs with: action by action, in
// the order in which the graph allows them and smallest ID first among those ready, each ending as judge says (nil: all
// succeed) and recorded as the coordinator would. After a failure it goes on with what does not come after it. The result
// lists the real actions, first those that ran in their order, then those that did not.
func Execute(c *cib.CIB, g *transition.Graph, now time.Time, judge func(*transition.Action) Verdict) (*cib.CIB, []Done, error) {
	m, err := transition.NewMachine(g, 1, 1, 1, transition.Limits{Batch: 1, PerNode: 1})
	if err != nil {
		return c, nil, fmt.Errorf("simulate a transition: %w", err)
	}
	var done []Done
	l := ledger{c, map[string]*histories{}}
	for orders := m.Ready(now); len(orders) > 0; orders = m.Ready(now) {
		for _, o := range orders {
			a := o.Action
			var v Verdict
			if judge != nil {
				v = judge(a)
			}
			d, err := l.play(a, now, v)
			if err != nil {
				return l.state(), done, fmt.Errorf("simulate %s of %s on %s: %w", a.Operation, a.Resource, a.Node, err)
			}
			done = append(done, d)
			if d.Failed {
				m.Fail(a.ID)
			} else {
				m.Confirm(a.ID)
			}
		}
	}
	_, _, skipped := m.Outcome()
	for _, a := range skipped {
		done = append(done, Done{Action: a, Skipped: true, Why: "an action it depends on failed"})
	}
	return l.state(), done, nil
}

// end plays the end of one action. call is the number of an operation; 0 stands for NextCall.
func end(c *cib.CIB, a *transition.Action, now time.Time, v Verdict, call int64) (*cib.CIB, Done, error) {
	d := Done{Action: a, RC: a.TargetRC, Failed: v.Failed, Why: v.Why}
	if v.Failed {
		d.RC = cmp.Or(v.RC, int(resources.GenericError))
	}
	c = known(c, a.Node)
	st := c.NodeState(a.Node)
	var changes []cib.Change
	switch a.Kind {
	case transition.KindFence:
		if !v.Failed {
			changes = Fenced(c, st, a.Operation, now)
		}
	case transition.KindCluster:
		if !v.Failed {
			changes, _ = ClusterChanges(st, a, now)
			if a.Operation == Shutdown { // the membership sees it go; what is known of it stays until it joins again
				changes = append(changes, cib.Change{NodeStatus: &cib.NodeStatus{ID: st.ID, InCCM: "false"}})
			}
		}
	case transition.KindResource:
		if call == 0 {
			call = NextCall(st)
		}
		r := ResultOf(a, transition.Numbers{Graph: 1, Action: a.ID})
		r.CallID, r.RC, r.StartedMS, r.Stays = call, d.RC, now.UnixMilli(), v.Stays
		changes = Changes(c, st, r, now)
	}
	if len(changes) == 0 {
		return c, d, nil
	}
	next, err := cib.Apply(c, cib.Change{Batch: changes})
	if err == nil && a.Kind == transition.KindResource && !v.Failed {
		next, err = connection(next, a)
	}
	return next, d, err
}

// known returns the CIB with a state for the node: remote and guest nodes have none until something is known of them.
func known(c *cib.CIB, node string) *cib.CIB {
	if node == "" || c.NodeState(node) != nil {
		return c
	}
	st := &cib.NodeState{ID: node, Uname: node, RemoteNode: "true"}
	if n := c.NodeByName(node); n != nil {
		if st.ID = n.ID; n.Type != cib.NodeRemote {
			st.RemoteNode = ""
		}
	}
	out := *c
	out.Status.Nodes = append(slices.Clip(c.Status.Nodes), st)
	return &out
}

// ResultOf returns what the result of an action repeats from its order. The caller adds how the action ended.
func ResultOf(a *transition.Action, n transition.Numbers) transition.Result {
	return transition.Result{
		Numbers: n, Node: a.Node, Resource: HistoryName(a), Operation: a.Operation, IntervalMS: a.IntervalMS, Status: cib.OpDone,
		TargetRC: a.TargetRC, Agent: a.Agent, Digest: a.Digest, RestartDigest: a.RestartDigest,
		MigrateSource: a.Meta["migrate_source"], MigrateTarget: a.Meta["migrate_target"],
		StopTimeoutMS: a.StopTimeoutMS, DemoteTimeoutMS: a.DemoteTimeoutMS, Definition: a.Definition,
	}
}

// NextCall is the number that the next operation of a node would have.
func NextCall(st *cib.NodeState) int64 {
	var newest int64
	for _, h := range st.Resources {
		for _, op := range h.Ops {
			if id, err := strconv.ParseInt(op.CallID, 10, 64); err == nil {
				newest = max(newest, id)
			}
		}
	}
	return newest + 1
}

// connection lets a remote or guest node appear with its connection, fresh, and go with it.
func connection(c *cib.CIB, a *transition.Action) (*cib.CIB, error) {
	if a.Agent != settings.RemoteAgent {
		return c, nil
	}
	c = known(c, a.Resource)
	id := c.NodeState(a.Resource).ID
	switch a.Operation {
	case resources.Start:
		return cib.Apply(c, cib.Change{Batch: []cib.Change{
			{ClearNode: &cib.ClearNode{ID: id}}, {NodeStatus: &cib.NodeStatus{ID: id, InCCM: "true"}},
		}})
	case resources.Stop:
		return cib.Apply(c, cib.Change{NodeStatus: &cib.NodeStatus{ID: id, InCCM: "false"}})
	}
	return c, nil
}
