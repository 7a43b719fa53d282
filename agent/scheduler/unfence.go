package scheduler

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/transition"
)

// Some devices fence by taking away access to shared storage. A node must be given it ("on") before anything that
// needs the storage may run there: that is unfencing.

// findUnfencing tells whether some device of the configuration provides unfencing: by its meta attributes, or by what is known
// of its agent.
func (w *world) findUnfencing() bool {
	if !w.opts.fencing {
		return false
	}
	w.fenceAgents = w.cib.FenceAgents()
	for _, c := range w.cib.Configuration.Primitives() {
		if a := w.agentOf(c); a.Class == "stonith" && (w.takesAccess(a) || w.ownMeta(c)["provides"] == "unfencing") {
			return true
		}
	}
	return false
}

// takesAccess tells whether an agent is known to fence by taking access away.
func (w *world) takesAccess(a cib.Agent) bool {
	how := w.fenceAgents[a.Type]
	return how == cib.UnfencedByAny || how == cib.UnfencedByTarget
}

// hasAccess tells whether a node was given its access since it came up.
func (n *node) hasAccess() bool {
	v := n.attrs[facts.Unfenced.Name]
	return v != "" && v != "0"
}

// applyAccess keeps what needs access off the nodes that were not given it yet, so that nothing stops elsewhere for a node on
// which it could not start. What runs there stays. In a cluster that does not know its agents the start waits for the access instead.
func (w *world) applyAccess() {
	if !w.unfencing || len(w.fenceAgents) == 0 {
		return
	}
	for _, n := range w.nodes {
		if n.kind != kindMember || !n.usable() || n.hasAccess() {
			continue
		}
		why := "unfencing (granting access to the shared storage) is in progress"
		if failed := w.unfencingFailed(n); failed != "" {
			why = "unfencing (granting access to the shared storage) failed: " + failed
		}
		for _, r := range w.top {
			r.closeTo(n, why)
		}
	}
}

// closeTo forbids a node to those that need access and do not run there.
func (r *rsc) closeTo(n *node, why string) {
	if !r.anyLeaf(func(l *rsc) bool { return l.isRunningOn(n) || l.requires != requireUnfencing }) {
		r.excludeFor(n, why)
		return
	}
	for _, k := range r.kids {
		k.closeTo(n, why)
	}
}

// unfencingFailed returns why a node could not be given its access since it came up; "" if nothing failed.
func (w *world) unfencingFailed(n *node) string {
	if n.stat == nil {
		return ""
	}
	for _, e := range slices.Backward(w.cib.Status.Fencing) {
		if e.Target != n.name || e.Action != "on" || e.Started < n.stat.Since {
			continue
		}
		if e.State == "failed" {
			return e.Detail
		}
		if e.State == "ok" {
			break
		}
	}
	return ""
}

// actUnfencing unfences the nodes that were not since they came up, before what needs it.
func (w *world) actUnfencing() {
	if !w.unfencing {
		return
	}
	for _, n := range w.nodes {
		if n.kind != kindMember || !n.operable() {
			continue
		}
		changed := w.changedDevice(n)
		if n.hasAccess() && changed == nil {
			continue
		}
		w.unfenceNode(n, changed)
	}
}

// changedDevice returns a device that has given a node its access with other parameters than it is configured with now.
func (w *world) changedDevice(n *node) *rsc {
	for _, r := range w.all {
		if w.unfences(r) && r.isRunningOn(n) && r.restart && (r.changedOn.has(n) || slices.Contains(r.otherAgent, n)) {
			return r
		}
	}
	return nil
}

// unfences tells whether it is a device that gives nodes access.
func (w *world) unfences(r *rsc) bool {
	return r.primitive() && r.isDevice() && (r.meta["provides"] == "unfencing" || w.takesAccess(r.agent))
}

// unfenceNode gives a node access before what needs it; again, if a device has changed: then what runs there is restarted.
func (w *world) unfenceNode(n *node, changed *rsc) {
	var on *action
	begin := func() {
		on = w.actionVariant(nil, "on", n, 0, "unfence")
		on.kind, on.fenceOp, on.key = transition.KindFence, "on", "unfence-"+n.name
	}
	if len(w.fenceAgents) > 0 && changed == nil {
		begin() // it gets its access before anything is placed there
		on.require("it started without access to the shared storage")
	}
	failed := w.unfencingFailed(n) != ""
	for _, a := range w.actions {
		r := a.rsc
		if a.node != n || r == nil || !r.primitive() || a.task != taskStart && !a.isProbe() {
			continue
		}
		if r.requires != requireUnfencing && !w.unfences(r) {
			continue
		}
		if failed && a.task == taskMonitor {
			continue // everybody waits for probes: one node without access must not hold up the others
		}
		if on == nil {
			begin()
		}
		if changed != nil {
			on.require("the definition of " + changed.id + " changed")
		}
		if a.need {
			on.require("it is required by " + r.id)
		}
		if changed == nil || a.task == taskMonitor {
			w.order(on, a, needsFirst)
			continue
		}
		w.order(on, a, needsFirst|forcesThen)
		if !w.unfences(r) {
			w.order(w.existing(r, taskStop, n), on, 0)
		}
	}
}
