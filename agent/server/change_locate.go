package server

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
)

// The waits of locateRedefined, for one plan and two rounds of probes, must end within api.RequestMax.
const (
	planWait   = 3 * time.Second
	locateWait = 12 * time.Second
)

// locateRedefined probes the unmanaged primitives that a change removes, redefines or reorders, on the nodes where they are recorded as stopped or migrated away.
// On a remote node whose connection changes, it probes all of them. An operator may have started one there, and only the outgoing definition
// can find and stop it. It returns notes for the operator. If the probe of a removed or redefined one fails or its node is lost, it asks for
// confirmation, and without an answer it refuses the change. For a managed one, it only waits for the probes that are due.
func (s *handler) locateRedefined(ctx context.Context, q *request, p status.Preview, confirmed bool) (notes []string, _ error) {
	if p.Before.Made == nil {
		return nil, nil
	}
	unwatched := p.Before.Made.Unwatched()
	ids, reordered := redefined(p.Old, p.Next), losesOrder(p.Old, p.Next)
	changes := func(name, node string) bool { return ids[cib.BaseID(name)] || ids[node] }
	covered := func(name, node string) bool {
		return (reordered || changes(name, node)) && (unwatched.Primitives[cib.BaseID(name)] || unwatched.Nodes[node])
	}
	// If the previous commit has ended a maintenance, its probes are due only once the coordinator has planned.
	if _, err := s.waitUntil(ctx, planWait, func(status.Live) bool {
		plan, _ := s.State.Planned(ctx)
		return plan == nil || len(ids) == 0 && !reordered || reflect.DeepEqual(plan.Unwatched(), unwatched)
	}); err != nil {
		return nil, err
	}
	// A probe that is due, as after a rejoin, needs the outgoing definition too. One in flight may have looked before the operator's work.
	c, err := s.awaitProbes(ctx, q, covered, ids,
		func(name, node string) bool { return changes(name, node) && (covered(name, node) || !confirmed) })
	if err != nil {
		return nil, err
	}
	var marks []cib.Change
	probed := map[scheduler.Hosted]bool{}
	for _, st := range c.Status.Nodes {
		passive := *st
		passive.Resources = lists.WithoutFunc(st.Resources, func(h *cib.ResourceHistory) bool {
			f := instance.Of(h)
			return st.InCCM != "true" || !covered(h.ID, st.Uname) || f.MayBeActive() && !f.MigratedAway()
		})
		marks = append(marks, outcome.Resumed(c, &passive, nil)...)
		for _, h := range passive.Resources {
			probed[scheduler.Hosted{Primitive: h.ID, Node: st.Uname}] = true
		}
	}
	if len(marks) > 0 {
		if _, err = s.State.Apply(ctx, Command{Change: cib.Change{Batch: marks}, User: q.who.user, Message: "probe unmanaged resources before they change"}); err == nil {
			c, err = s.awaitProbes(ctx, q, covered, nil, changes)
		}
		if err != nil {
			return nil, err
		}
	}
	unknown := append(outOfReach(c, p.Before.Nodes, changes), failedProbes(c, probed, changes)...)
	if left := slices.DeleteFunc(lists.SortedKeys(ids), func(id string) bool { return !unwatched.Primitives[id] }); len(left) > 0 {
		notes = append(notes, "do not move "+status.List(left)+" by hand now: the previous definition is stopped only where it runs at this commit")
	}
	if confirmed {
		return notes, nil
	}
	return notes, confirm(q, unknown)
}

// failedProbes describes the changing primitives whose probe has failed just now, or on a node that leaves, where no stop follows.
func failedProbes(c *cib.CIB, probed map[scheduler.Hosted]bool, changes func(name, node string) bool) (out []string) {
	for _, st := range c.Status.Nodes {
		for _, h := range st.Resources {
			if !changes(h.ID, st.Uname) {
				continue
			}
			if f := instance.Of(h); f.Unanswered || f.State == instance.Failed && probed[scheduler.Hosted{Primitive: h.ID, Node: st.Uname}] {
				out = append(out, "the probe of "+h.ID+" has failed on "+st.Uname+": if you have started it there, it would keep running unnoticed")
			}
		}
	}
	return out
}

// outOfReach describes the nodes that were lost or disconnected while a changing primitive was left to the operator there.
// states are those of a plan.
func outOfReach(c *cib.CIB, states map[string]string, changes func(name, node string) bool) (out []string) {
	s, primitives := settings.Of(&c.Configuration), c.Primitives()
	for _, st := range c.Status.Nodes {
		away := slices.Contains([]api.NodeState{api.NodeOffline, api.NodeUnclean, api.NodePending}, api.NodeState(states[st.Uname]))
		if !away && settings.InMembership(st) || st.Expected == "down" {
			continue
		}
		if at := slices.IndexFunc(primitives, func(r *cib.Resource) bool {
			return changes(r.ID, st.Uname) && settings.IsLeftAlone(facts.LeftAlone.Of(st), r.ID) &&
				s.Agent(r).Class != "stonith" && s.Agent(r) != settings.RemoteAgent && !instance.On(st, r.ID).MayBeActive()
		}); at >= 0 {
			out = append(out, primitives[at].ID+" cannot be probed on "+st.Uname+", which is unreachable: if you have started it there, it would keep running unnoticed")
		}
	}
	return out
}

// awaitProbes waits until no probe is due that is covered or for one of ids, for at most locateWait, and returns the state at that time. It fails if
// a required one is still due. For ids, a first probe only has to begin: if it hangs, the stop that follows needs the corrected parameters.
func (s *handler) awaitProbes(ctx context.Context, q *request, covered func(name, node string) bool, ids map[string]bool, required func(name, node string) bool) (*cib.CIB, error) {
	var snap status.Snapshot
	var failure error
	_, err := s.waitUntil(ctx, locateWait, func(live status.Live) bool {
		if snap, failure = s.State.Snapshot(ctx); failure != nil {
			return true
		}
		plan, answered := s.planOf(ctx, snap, time.Now()).Made, true
		if plan == nil { // the scheduler has failed, and the change may repair that
			return true
		}
		for _, a := range plan.Graph.Actions {
			st := snap.CIB.NodeState(a.Node)
			begun := func(b api.Action) bool { return b.InFlight && b.Resource == a.Resource && b.Node == a.Node }
			if !a.IsProbe() || !settings.InMembership(st) || !covered(a.Resource, a.Node) &&
				(!ids[cib.BaseID(a.Resource)] || !live.Premature && instance.History(st, outcome.HistoryName(a)) == nil && slices.ContainsFunc(live.Transition.Pending, begun)) {
				continue
			}
			if answered = false; required(a.Resource, a.Node) {
				failure = q.refusal("%s may have been started by hand on %s, where its probe has not answered within %v", a.Resource, a.Node, locateWait).
					WithHint("try again when the node is idle, or change fewer resources at once; outside maintenance, --yes accepts the risk")
				break
			}
		}
		return answered
	})
	return snap.CIB, cmp.Or(err, failure)
}

// redefined returns the primitives that a change removes, or gives another agent, other parameters or other instance numbers. Those with rules may depend on any node attribute.
func redefined(old, next *cib.Configuration) map[string]bool {
	after, was, is := next.ResourcesByID(), settings.Of(old), settings.Of(next)
	rules := func(r *cib.Resource) []cib.NVSet {
		return lists.WithoutFunc(r.Params, func(set cib.NVSet) bool { return set.Rule == nil })
	}
	ids, hadNumbers, hasNumbers := map[string]bool{}, numbered(old), numbered(next)
	for id, a := range old.ResourcesByID() {
		if b := after[id]; a.Kind == cib.KindPrimitive && (b == nil || hadNumbers[id] != hasNumbers[id] || was.Agent(a) != is.Agent(b) || !maps.Equal(was.Params(a), is.Params(b)) ||
			len(rules(a))+len(rules(b)) > 0 && (!reflect.DeepEqual(rules(a), rules(b)) || !reflect.DeepEqual(old.Nodes, next.Nodes))) {
			ids[id] = true
		}
	}
	return ids
}

// numbered returns the primitives of globally unique clones, with a text that changes with their number of instances.
func numbered(c *cib.Configuration) map[string]string {
	out, s := map[string]string{}, settings.Of(c)
	s.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		if count, _ := s.Meta(r, ancestors, "clone-max"); s.MetaTrue(r, ancestors, "globally-unique", false) {
			out[r.ID] = ":" + count
		}
	})
	return out
}

// losesOrder reports whether a change removes or alters an order constraint or a group.
func losesOrder(old, next *cib.Configuration) bool {
	orders, after := map[string]*cib.Order{}, next.ResourcesByID()
	for _, k := range next.Constraints {
		if k.Order != nil {
			orders[k.Order.ID] = k.Order
		}
	}
	for id, a := range old.ResourcesByID() {
		if b := after[id]; a.Kind == cib.KindGroup && (b == nil || !slices.EqualFunc(a.Children, b.Children, func(x, y *cib.Resource) bool { return x.ID == y.ID })) {
			return true
		}
	}
	return slices.ContainsFunc(old.Constraints, func(k *cib.Constraint) bool { return k.Order != nil && !reflect.DeepEqual(k.Order, orders[k.Order.ID]) })
}
