package scheduler

import (
	"cmp"
	"fmt"
	"slices"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// This file applies safety rule 1 to all types of resources. holdExcess blocks what cannot become safe in this transition, and
// orderExclusion orders the rest.

// activates reports whether an action of the transition makes a primitive active or promoted on a node.
func (a *action) activates() bool {
	return a.done() && !a.pseudo && (a.task == taskStart && !a.again || a.is(taskPromote, taskMigrateTo, taskMigrateFrom))
}

// rivals returns the instances that compete with an action's own, which is among them, and how many of them may have the role at once.
func (a *action) rivals() (list []*rsc, limit int) {
	switch r := a.rsc; {
	case a.task == taskPromote && r.promotable():
		return r.likes(), r.inClone().clone.promotedMax
	case r.exchangeable():
		return r.likes(), r.inClone().clone.max
	}
	return []*rsc{a.rsc}, 1
}

// will reports whether the transition has a task of a primitive on a node.
func (w *world) will(r *rsc, task string, n *node) bool {
	return w.existing(r, task, n).done()
}

// holdExcess blocks the starts and promotions that would exceed a limit, because another instance cannot be stopped, demoted or probed now. It
// reports whether it blocked any.
func (w *world) holdExcess() (held bool) {
	for _, a := range w.actions {
		if a.activates() && !a.rsc.isDevice() {
			if why := cmp.Or(w.excess(a), w.unreportedRemote(a)); why != "" {
				a.block(why)
				held = true
			}
		}
	}
	return held
}

// excess returns why a start or promotion would exceed the limit, or "".
func (w *world) excess(a *action) (why string) {
	rivals, free := a.rivals()
	promotes := a.task == taskPromote
	if promotes && a.rsc.role == rolePromoted && a.rsc.isRunningOn(a.node) && !w.will(a.rsc, taskDemote, a.node) {
		return "" // an ordering has it repeated
	}
	for _, l := range rivals {
		occupies := l != a.rsc && w.will(l, a.task, l.assigned)
		for _, n := range l.copies() {
			unprobed := l.stale.has(n) && n.holdsLease() && !n.online && !w.isNeededToReach(n, l) // it is drained or fenced within a lease
			if w.will(l, taskStop, n) || promotes && (!l.mayBePromoted() && !unprobed || w.will(l, taskDemote, n)) || l == a.rsc && n == a.node {
				continue
			}
			occupies, why = true, fmt.Sprintf("%s cannot be stopped on %s", l.id, n.name)
			if promotes {
				why = fmt.Sprintf("%s cannot be demoted on %s", l.id, n.name)
			}
			if l == a.rsc || n == a.node && !promotes {
				return why
			}
		}
		if occupies {
			free--
		}
		for _, p := range l.acts {
			if p.isProbe() && p.need && !p.runnable && w.mayBeOn(l, p.node) {
				free, why = free-1, fmt.Sprintf("%s cannot be probed on %s: %s", l.id, p.node.name, p.blocked)
			}
		}
	}
	for n, fence := range w.eachFence {
		if !fence.runnable && slices.ContainsFunc(rivals, func(l *rsc) bool { return (promotes || l == a.rsc) && w.mayBeOn(l, n) }) {
			free, why = free-1, fmt.Sprintf("it may be active on %s, which cannot be fenced: %s", n.name, fence.blocked)
		}
	}
	if free > 0 {
		return ""
	}
	return why
}

// keepEndMarks puts the blocked marks around the stops and demotions of collections back into the transition, once they have blocked what they must.
// The members that do stop, while others cannot, are ordered through them.
func (w *world) keepEndMarks() {
	for _, a := range w.actions {
		if task := beginning(a.task); a.rsc != nil && !a.rsc.primitive() && lowers(task) {
			a.runnable = true
		}
	}
}

// orderExclusion makes each start, promotion and migration wait for the probes, stops and demotions of its rivals.
func (w *world) orderExclusion() {
	remotes := lists.WithoutFunc(w.nodes, func(n *node) bool { return n.conn == nil })
	for _, a := range w.actions {
		if !a.activates() {
			continue
		}
		rivals, _ := a.rivals()
		if a.task == taskStart && len(w.fences) == 0 {
			rivals = []*rsc{a.rsc} // a clone's start follows all probes and stops, with fewer edges
		}
		migrates := a.is(taskMigrateTo, taskMigrateFrom)
		for _, l := range rivals {
			for _, b := range l.acts {
				if b.done() && (b.isProbe() || lowers(b.task) && (!migrates || b.node == a.rsc.assigned)) {
					w.order(b, a, guards)
				}
			}
			for _, n := range remotes {
				if (l == a.rsc || a.task == taskPromote) && w.unsearched(l, n) && !w.probes(l, n) {
					w.awaitUnprobed(l, n, a)
				}
			}
		}
	}
}

// probes reports whether the transition probes a node for a primitive, under any of its instance numbers.
func (w *world) probes(r *rsc, n *node) bool {
	return slices.ContainsFunc(r.equivalents(), func(l *rsc) bool { return w.will(l, taskMonitor, n) })
}

// awaitUnprobed makes an action wait for what stands in for the probe of r on a remote or guest node: the end of its container, and the probes that
// show whether the node is in use.
func (w *world) awaitUnprobed(r *rsc, n *node, then *action) {
	flags := yields
	if w.mayBeOn(r, n) {
		flags = guards
	}
	if c := n.conn.container; c != nil {
		w.orderBefore(c.stopsAndProbes(), then, flags)
		flags = yields // the connection is probed after the container's start
	}
	if !n.online {
		w.orderBefore(n.conn.acting(taskMonitor), then, flags)
	}
}

// protects reports whether safety rule 1 or 2 needs an ordering, or an action could not reach its node without it. Of the fencings, only that of a
// guest waits for a resource, and so can be in a loop.
func (w *world) protects(e *edge) bool {
	f, t := e.first, e.then
	switch {
	case f.endsGuest():
		return t.node == f.node || t.activates() && w.mayBeOn(t.rsc, f.node)
	case t.endsGuest():
		return true
	}
	return e.flags&guards != 0 || f.task == taskStart && t.node != nil && t.node.conn == f.rsc
}

// endsGuest reports whether an action is the fencing of a guest node.
func (a *action) endsGuest() bool { return a.pseudo && a.fenceOp != "" }

// isSpeculative reports whether an edge waits for the probe of a node that is not connected yet, although it is fenced first, or nothing
// suggests that the resource runs there. The connection itself may have to wait for the resource.
func (w *world) isSpeculative(e *edge) bool {
	p := e.first
	return p.isProbe() && p.node.remote() && e.then.node != p.node && (!w.mayBeOn(p.rsc, p.node) || w.needsFencing(p.node))
}

// isInternal reports whether an edge belongs to the structure of one clone, or of one primitive.
func (e *edge) isInternal() bool {
	f, t := e.first.rsc, e.then.rsc
	return f != nil && t != nil && (f == t && f.kind == cib.KindPrimitive || f.inClone() != nil && f.inClone() == t.inClone())
}
