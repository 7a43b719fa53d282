package coordinator

import (
	"maps"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
)

// Whenever the cluster resumes responsibility for a node or a resource, it marks the recorded states as stale, so that it probes before it acts.

// rejoined returns the changes for a node that joins again without a reboot. A node whose session was only interrupted, or whose daemon returns
// from an announced restart in time, was never given up.
func (c *Core) rejoined(st *cib.NodeState, s *session) []cib.Change {
	if st == nil || st.Boot != s.Boot || st.InCCM == "true" && st.Incarnation == s.Incarnation || lifecycle.Restarting(st) {
		return nil
	}
	return outcome.Resumed(c.snap.CIB, st, nil)
}

// recallUnwatched adds what the nodes' policies leave alone to what the last plan did. The policies are committed, and shrink only after a plan, so
// the end of maintenance is noticed even across an election. A node counts only if the previous policy left something else alone there: its
// record shrinks when the probes have answered, which would never happen if every policy asked for them again.
func (c *Core) recallUnwatched(previous map[string]string) {
	for _, st := range c.snap.CIB.Status.Nodes {
		if was, known := previous[st.Uname]; st.InCCM != "true" || known && was == c.leftAlone(st.Uname) {
			continue
		}
		alone := facts.LeftAlone.Of(st)
		names := strings.Fields(alone)
		if alone == settings.Everything {
			active := outcome.StillActive(st)
			for _, name := range active { // a reboot may erase them before the first plan
				c.unwatched.Instances[scheduler.Hosted{Primitive: cib.BaseID(name), Node: st.Uname}] = true
			}
			if c.leftAlone(st.Uname) != alone {
				c.unwatched.Nodes[st.Uname], names = true, active
			}
		}
		for _, name := range names {
			if id := cib.BaseID(name); !settings.IsLeftAlone(c.leftAlone(st.Uname), id) {
				c.unwatched.Primitives[id] = true
			}
		}
	}
}

// probeResumed marks as stale what a plan manages again, and reports whether that invalidates the plan. A primitive is probed on all nodes,
// because it may have been moved. What stays unwatched is probed on a node that is about to leave, because that is the last chance.
// The nodes in maintenance are probed before anything is recovered, started or promoted. A node's standby is committed, so that its end is
// noticed across an election.
func (c *Core) probeResumed(plan *scheduler.Result) bool {
	before, now := c.unwatched, plan.Unwatched()
	for _, r := range c.remoteNodes() {
		if c.plan == nil && len(r.Via) == 0 && r.Guest == nil { // as after a cold start: no coordinator was left to record its departure
			before.Nodes[r.Name] = true
		}
	}
	maps.DeleteFunc(before.Primitives, func(id string, _ bool) bool {
		return now.Primitives[id] && (now.Maintained[id] || !before.Maintained[id])
	})
	for x := range before.Instances {
		if !now.Instances[x] && !now.Maintained[x.Primitive] {
			before.Primitives[x.Primitive] = true
		}
	}
	for _, st := range c.snap.CIB.Status.Nodes {
		var batch []cib.Change
		woken := woken(before, now, st)
		leaves, watchedAgain := now.Leaving[st.Uname] && !before.Leaving[st.Uname], before.Nodes[st.Uname] && !now.Nodes[st.Uname]
		if len(before.Primitives)+len(woken) > 0 || watchedAgain || leaves && len(now.Primitives)+len(now.Nodes) > 0 {
			c.resumed = c.snap.Revision
		}
		if st.InCCM != "true" || outcome.IsAway(st) {
			continue // it is probed when it joins
		}
		switch {
		case watchedAgain, leaves && now.Nodes[st.Uname]:
			batch = outcome.Resumed(c.snap.CIB, st, nil)
		case leaves:
			batch = append(outcome.Resumed(c.snap.CIB, st, before.Primitives), outcome.Resumed(c.snap.CIB, st, now.Primitives)...)
		case len(before.Primitives) > 0:
			batch = outcome.Resumed(c.snap.CIB, st, before.Primitives)
		}
		if len(woken) > 0 {
			batch = append(batch, outcome.Resumed(c.snap.CIB, st, woken)...)
		}
		if batch = append(batch, facts.Standby.Update(st, now.Standby[st.Uname])...); len(batch) > 0 { // one entry for each node keeps entries small
			c.commit(nil, batch...)
		}
	}
	if len(c.commits) == 0 { // until then, a commit that fails is repeated
		c.unwatched = now
	}
	return len(c.commits) > 0
}

// woken returns the primitives that an operator may have started or promoted on a node, and that a plan is the first to start or promote elsewhere.
// So are those that an interrupted migration may have brought there. When the node's standby ends, those are all that it does not run.
// It adds the containers that have just gone missing. An offline node keeps its committed standby until it joins.
func woken(before, now scheduler.Unwatched, st *cib.NodeState) map[string]bool {
	out, node := map[string]bool{}, st.Uname
	ended := facts.Standby.Has(st) && !now.Standby[node] || before.Drained[node] && !now.Drained[node]
	for i := 0; st.InCCM == "true" && ended && i < len(st.Resources); i++ {
		if h := st.Resources[i]; !mayBeActive(h) {
			out[cib.BaseID(h.ID)] = true
		}
	}
	for x := range now.Arriving { // the rules for maintenance and for a node that leaves rely on its own record
		if x.Node == node && !before.Arriving[x] {
			out[x.Primitive] = true
		}
	}
	for id := range now.Missing { // its guest counts as off only after these probes
		if !before.Missing[id] {
			out[id] = true
		}
	}
	for v := range now.Filled {
		if now.Nodes[node] && !before.Filled[v] && (v.Promoted || !now.Instances[scheduler.Hosted{Primitive: v.Primitive, Node: node}]) {
			out[v.Primitive] = true
		}
	}
	return out
}

// isPremature reports whether a probe may have looked before the cluster resumed responsibility, so that its answer must be confirmed. An earlier
// coordinator's probe may have, if the instance is stale or has no record.
func (c *Core) isPremature(st *cib.NodeState, r transition.Result) bool {
	if !outcome.Probe(r) || r.Unasked || r.Agent == settings.RemoteAgent || r.Agent.Class == "stonith" {
		return false
	}
	if r.Numbers.Term != c.term {
		f := instance.On(st, r.Resource)
		return f.Stale || f.Latest() == nil
	}
	return r.Numbers.Revision < c.resumed
}
