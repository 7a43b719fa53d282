package scheduler

import "slices"

// holdStorage blocks a stop or demotion under a dependent on the same node that cannot stop, as in maintenance, if either is an instance of a clone
// or bundle, or the dependent is a VM. The ordering alone would not. Under a VM that keeps running, it also blocks a stop that only a
// blocked start has caused, and an instance's while the VM waits for its migration. Nor does a resource start where the instance that it must be with cannot.
// It also abandons migrations to a node whose storage stops, and reports whether it changed anything.
func (w *world) holdStorage() (held bool) {
	for _, o := range w.orderings {
		if !o.ordersStops() || o.flags&forcesFirst == 0 {
			continue
		}
		held = w.endArrivals(o) || held
		if !o.then.hasInstances() && !o.first.hasInstances() && !o.first.anyLeaf((*rsc).isVM) || o.then.lacksTicket() { // another site may be waiting
			continue
		}
		for _, stop := range leafActions(o.first, o.firstTask) {
			unable := stop.stuck() || stop.isBlocked()
			if n := stop.node; n.lost() || !stop.rsc.isRunningOn(n) || !unable && (stop.need || !stop.rsc.isVM()) {
				continue
			}
			for _, under := range leafActions(o.then, o.thenTask) {
				if under.done() && !under.pseudo && under.place() == stop.place() && (unable || stop.rsc.kept != "" && o.then.hasInstances() || under.isForBlockedStart()) &&
					(!under.rsc.failed || under.task == taskStop && stop.task == taskStop) {
					under.block(stop.rsc.id + " still runs there, and cannot be stopped")
					if stop.isBlocked() && under.task == taskStop && under.rsc.assigned == under.node && o.then.hasInstances() { // only its start has required that stop
						w.futile[under.key] = true
					}
					held = true
				}
			}
		}
	}
	for _, c := range w.colocations {
		if c.score < infinity || !c.pri.hasInstances() || c.attr != "#uname" || c.depRole == rolePromoted {
			continue
		}
		for _, start := range leafActions(c.dep, taskStart) {
			lacks := func(under *action) bool {
				return under.isBlocked() && under.rsc.guest == nil && under.place() == start.place() && !under.rsc.isRunningOn(under.node)
			}
			if start.done() && !start.rsc.isRunningOn(start.node) && slices.ContainsFunc(leafActions(c.pri, taskStart), lacks) {
				start.block(c.pri.id + " cannot start on " + start.place().name)
				held = true
			}
		}
	}
	return held
}

// isForBlockedStart reports whether a stop ends a healthy instance that keeps its node, but could not start there now.
func (a *action) isForBlockedStart() bool {
	return a.task == taskStop && !a.rsc.failed && a.rsc.assigned == a.node && slices.ContainsFunc(a.rsc.acting(taskStart), (*action).isBlocked)
}

// endArrivals abandons the half-finished migrations to a node on which an ordering's prerequisite stops, and reports whether there were any.
func (w *world) endArrivals(o *ordering) (ended bool) {
	o.first.leaves(func(r *rsc) {
		if stop := w.existing(r, taskStop, r.partialTo); r.managed && stop != nil && !stop.need {
			for _, under := range leafActions(o.then, taskStop) {
				if under.done() && under.node == stop.node && !under.rsc.migrating && !under.isRemainder() && (!under.rsc.exchangeable() || under.rsc.assigned == under.node) {
					w.requireAction(stop, "", under)
					ended = true
				}
			}
		}
	})
	return ended
}

// isBlocked reports whether an action is needed but cannot run.
func (a *action) isBlocked() bool { return a.need && !a.runnable }

// leafActions returns the actions of one task of all primitives in r.
func leafActions(r *rsc, task string) (out []*action) {
	r.leaves(func(l *rsc) { out = append(out, l.acting(task)...) })
	return out
}
