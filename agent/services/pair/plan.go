package pair

import (
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/resources"
)

// Resource is a declared primitive: its state on this node, and what the committed configuration wants of it here.
type Resource struct {
	settings.Duplicable
	Local
	Params    map[string]string
	Unmanaged bool
	// Wanted says that the scheduler places it on this node when the peer is offline. Why says why not.
	Wanted bool
	Why    string
	// Start is nil if it is active or cannot start. After names the resources whose starts the scheduler orders before it.
	Start    *transition.Action
	After    []string
	Monitors []*transition.Action
}

// Local is the state of a resource on this node.
type Local struct {
	Active bool // or may be
	Failed bool
	Busy   bool // an operation is in flight
	// Intervals are those of its running monitors, in milliseconds.
	Intervals []int64
}

// localView returns the committed state as it is for a node that is alone: with the attributes that it could not commit, and with its peer
// lost. An empty value removes an attribute.
func localView(c *cib.CIB, id, boot string, attributes map[string]string) *cib.CIB {
	view := *c
	view.Status = cib.Status{}
	var changes []cib.Change
	for _, n := range c.Configuration.Nodes {
		st := &cib.NodeState{ID: n.ID, Uname: n.Uname, InCCM: "false", CRMD: "offline", Join: "down", Expected: "member"}
		view.Status.Nodes = append(view.Status.Nodes, st)
		if known := c.NodeState(n.ID); known != nil && (n.ID != id || known.Boot == boot) {
			st.Attributes = known.Attributes
		}
		if n.ID != id {
			continue
		}
		st.InCCM, st.CRMD, st.Join = "true", "online", "member"
		changes = append(changes, cib.TransientChange(id, "shutdown", nil)) // of an earlier daemon
		for _, name := range lists.SortedKeys(attributes) {
			set := &cib.SetTransient{NodeID: id, Name: name}
			if value := attributes[name]; value != "" {
				set.Value = &value
			}
			changes = append(changes, cib.Change{SetTransient: set})
		}
	}
	return applied(&view, changes)
}

// applied skips a change that is invalid: one bad attribute must not prevent a takeover.
func applied(c *cib.CIB, changes []cib.Change) *cib.CIB {
	for _, change := range changes {
		if next, err := cib.Apply(c, change); err == nil {
			c = next
		}
	}
	return c
}

// makePlan runs the scheduler on a localView in which only the declared resources exist. They are returned in an order in which they can
// start.
func makePlan(view *cib.CIB, declared settings.Pair, id string, local map[string]Local, now time.Time) []Resource {
	node, ids := view.NodeByID(id).Uname, declared.IDs()
	c := schedulerInput(view, ids, id, local)
	result := scheduler.Plan(c, now)
	params, unmanaged := scheduler.ReadParameters(c, now), settings.Unmanaged(c, node)
	plan, configured := make([]Resource, len(ids)), c.Configuration.ResourcesByID()
	for i, d := range declared.Resources {
		r := Resource{Duplicable: d, Local: local[d.ID], Params: params.On(configured[d.ID], node), Unmanaged: slices.Contains(unmanaged, d.ID)}
		r.Wanted = slices.ContainsFunc(result.Placements, func(p scheduler.Placement) bool { return cib.BaseID(p.Resource) == d.ID && p.Node == node })
		if !r.Wanted {
			r.Why = whyNot(result, d.ID, node)
		}
		for _, a := range result.Graph.Actions {
			if a.Kind != transition.KindResource || a.Node != node || outcome.HistoryName(a) != d.ID {
				continue
			}
			own := *a
			own.Resource = d.ID
			switch {
			case a.Operation == resources.Start && !r.Active:
				r.Start = &own
				for _, before := range result.Graph.RealBefore(a) {
					if before.Operation == resources.Start {
						r.After = append(r.After, outcome.HistoryName(before))
					}
				}
			case a.Operation == resources.Monitor && a.IntervalMS > 0 && a.TargetRC == int(resources.OK):
				r.Monitors = append(r.Monitors, &own)
			}
		}
		plan[i] = r
	}
	return inStartOrder(plan)
}

func whyNot(result *scheduler.Result, id, node string) string {
	for _, w := range result.Why(id) {
		if w.Node == "" || w.Node == node {
			return "it is not allowed there (" + w.Text + ")"
		}
	}
	return "it is not allowed there"
}

// schedulerInput returns a state with quorum in which the peer is cleanly offline, and undeclared resources are disabled. The active
// resources have a start in their history, so that stickiness counts.
func schedulerInput(view *cib.CIB, declared []string, id string, local map[string]Local) *cib.CIB {
	c := *view
	c.Header.HaveQuorum, c.Header.DCUUID = "true", id
	c.Configuration.Resources = disableOthers(c.Configuration.Resources, declared)
	var changes []cib.Change
	for _, st := range view.Status.Nodes {
		if st.ID != id {
			changes = append(changes, cib.Change{NodeStatus: &cib.NodeStatus{ID: st.ID, Expected: "down"}})
			continue
		}
		changes = append(changes, clearFailCounts(st)...)
		for _, name := range declared {
			if local[name].Active {
				started := transition.Result{
					Node: st.Uname, Resource: name, Operation: resources.Start, CallID: outcome.NewestCall(st, name) + 1, Status: cib.OpDone,
					Agent: settings.Of(&c.Configuration).Agent(c.Resource(name)),
				}
				changes = append(changes, outcome.Changes(&c, st, started, time.Time{})...)
			}
		}
	}
	return applied(&c, changes)
}

// clearFailCounts lifts the bans that follow from failures. A cleanup needs a commit, and there is no other node to prefer.
func clearFailCounts(st *cib.NodeState) (changes []cib.Change) {
	for p := range cib.Pairs(st.Attributes) {
		if strings.HasPrefix(p.Name, "fail-count-") || strings.HasPrefix(p.Name, "last-failure-") {
			changes = append(changes, cib.TransientChange(st.ID, p.Name, nil))
		}
	}
	return changes
}

func disableOthers(list []*cib.Resource, declared []string) []*cib.Resource {
	stopped := cib.NVSet{Score: "INFINITY", Pairs: []cib.NVPair{{Name: "target-role", Value: "Stopped"}}}
	var out []*cib.Resource
	for _, r := range list {
		x := *r
		x.Children = disableOthers(r.Children, declared)
		if r.Kind == cib.KindBundle || r.Kind == cib.KindPrimitive && !slices.Contains(declared, r.ID) {
			x.Meta = append([]cib.NVSet{stopped}, r.Meta...)
		}
		out = append(out, &x)
	}
	return out
}

// inStartOrder puts each resource after those that start before it.
func inStartOrder(plan []Resource) []Resource {
	out, seen := make([]Resource, 0, len(plan)), map[string]bool{}
	var add func(id string)
	add = func(id string) {
		i := slices.IndexFunc(plan, func(r Resource) bool { return r.ID == id })
		if i < 0 || seen[id] {
			return
		}
		seen[id] = true
		for _, before := range slices.Concat(plan[i].Needs, plan[i].After) {
			add(before)
		}
		out = append(out, plan[i])
	}
	for _, r := range plan {
		add(r.ID)
	}
	return out
}
