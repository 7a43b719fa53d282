package scheduler

import (
	"cmp"
	"slices"

	"paceline/agent/cib"
)

// actAll lists the actions that would bring every resource where it was placed.
func (w *world) actAll() {
	w.actProbes()
	for _, r := range w.top {
		w.act(r)
	}
}

func (w *world) act(r *rsc) {
	for _, k := range r.kids {
		w.act(k)
	}
	switch r.kind {
	case cib.KindPrimitive:
		w.actPrimitive(r)
	case cib.KindGroup:
		w.actGroup(r)
	case cib.KindClone:
		w.actClone(r)
	case cib.KindBundle:
		w.actBundle(r)
	}
}

// actPrimitive makes the actions of one instance: from the role it has where it is, to the role it shall have.
func (w *world) actPrimitive(r *rsc) {
	n := r.assigned
	stay := n != nil && r.isRunningOn(n) && r.role >= roleStarted
	multi := r.activeTwice()
	if len(r.running) > 1 && r.partialTo != nil {
		if r.assigned != r.partialTo || r.restart { // the migration is given up
			r.partialTo, r.partialFrom = nil, nil
		}
		stay = false
	}
	restart := stay && w.mustRestart(r, n, multi)
	expected := stay && !restart && multi && r.recovery == multiStopUnexpected
	for _, cur := range r.running {
		if stay && cur != n && cur.unclean && r.isDevice() || expected && cur == n {
			continue // the copy of a device there ends with its node; the expected copy is left alone until it is the only one
		}
		w.actLeave(r, cur, n, restart, multi)
	}
	for _, d := range r.dangling {
		if !r.isRunningOn(d) {
			w.needOp(w.action(r, taskStop, d, 0), remainder(r, d))
		}
	}
	if r.role >= roleStarted && len(r.running) == 0 {
		r.role = roleStopped
	}
	if n != nil && r.next >= roleStarted && !(multi && r.recovery == multiStopOnly) {
		w.actArrive(r, n, stay, restart)
	} else if multi && r.recovery == multiStopOnly {
		r.next = roleStopped // it is left stopped, for people to look at
	}
	if expected && slices.ContainsFunc(r.acting(taskStop), (*action).done) {
		start := w.action(r, taskStart, n, 0) // a mark: what comes after it starts anew when the other copies have stopped
		start.pseudo = true
		start.require("its unexpected instances are stopped")
	}
	w.orderPrimitive(r)
	w.actRecurring(r)
	w.actForget(r)
}

// remainder says what is left of a resource on a node where it is not known to run.
func remainder(r *rsc, n *node) string {
	for _, in := range r.fills {
		if in.isRunningOn(n) {
			return in.id + ", which runs inside it, is active there"
		}
	}
	if slices.ContainsFunc(r.hist.on(n), (*record).inconclusive) {
		return "its probe failed there"
	}
	if r.agent.Class == "systemd" {
		return "it was started there outside the cluster"
	}
	return "an incomplete migration left it there"
}

// mustRestart tells whether a resource that stays has to be stopped and started all the same.
func (w *world) mustRestart(r *rsc, n *node, multi bool) bool {
	switch {
	case multi && r.recovery == multiStopUnexpected && !r.restart && !w.forced[r.id] && !n.unclean && !r.failedOn[n] && !r.earlierMemberStops(n) && !guestIsNew(n) &&
		!slices.ContainsFunc(r.fills, r.failedUnder) && // only the stop of all copies ends its guest
		!r.hasFormerName(n) && slices.ContainsFunc(sinceStop(r, n), (*record).started): // not one that a failed migration may have left
		return false // the expected copy goes on, whatever failed elsewhere
	case r.failed && !r.demoteOnly:
		r.restartWhy = "it failed: " + r.failedWhy
		return true
	case multi:
		r.restartWhy = "it is active on multiple nodes"
		return true
	}
	return r.restart || n.unclean && (!r.startPending || r.pendingT != taskStart)
}

// earlierMemberStops reports whether a member before r in its ordered group stops on n.
func (r *rsc) earlierMemberStops(n *node) bool {
	return r.parent.isGroup() && r.parent.ordered && slices.ContainsFunc(r.earlierMembers(), func(k *rsc) bool { return needsAny(k, taskStop, n) })
}

// actLeave makes the stop (and demote) on a node where the instance is now.
func (w *world) actLeave(r *rsc, cur, to *node, restart, multi bool) {
	stop := w.action(r, taskStop, cur, 0)
	here := cur == to
	switch {
	case r.blocked:
		stop.block("it is blocked by a failure: " + r.blockedWhy)
	case r.frozen:
		stop.block("it keeps running without its ticket")
	case stop.futile:
		stop.block("its dependents cannot stop first")
	}
	switch {
	case to == nil || r.next == roleStopped:
		w.needOp(stop, "")
	case !here:
		w.needOp(stop, "")
		stop.why = "it moves to " + to.name
	case restart:
		w.needOp(stop, r.restartWhy)
	case multi && r.recovery == multiStopOnly:
		w.needOp(stop, "it is active on multiple nodes")
	}
	// As in Pacemaker, the unpromoted copies of a former clone are demoted too, but once at most, and not if their state may have changed.
	demoted := slices.ContainsFunc(r.hist.on(cur), func(k *record) bool { return k.task == taskDemote })
	if r.promotedOn.has(cur) || r.role == rolePromoted && !r.stale.has(cur) && !demoted {
		demote := w.action(r, taskDemote, cur, 0)
		switch {
		case stop.need:
			w.needOp(demote, stop.why)
		case r.next != rolePromoted:
			w.needOp(demote, "")
		case r.failed && r.demoteOnly:
			w.needOp(demote, "it failed: "+r.failedWhy)
		}
	}
}

// needOp requires an operation, unless the resource is not ours to touch.
func (w *world) needOp(a *action, why string) {
	if a.rsc.managed {
		a.require(why)
	}
}

// actArrive makes the start (and promote) where the instance shall be.
func (w *world) actArrive(r *rsc, n *node, stay, restart bool) {
	start := w.action(r, taskStart, n, 0)
	switch {
	case r.blocked:
		start.block("it is blocked by a failure: " + r.blockedWhy)
	case r.frozen && (!stay || restart || !holdsGuest(r)): // a guest keeps its connection
		start.block("it keeps running without its ticket")
	case r.guest != nil && r.guest.bundle && (r.container.restart || slices.ContainsFunc(r.container.running, (*node).lost)) && !r.container.managed &&
		len(r.running)+len(r.guest.running) == 0:
		start.block("its container may have to restart first, but is not managed") // it may have been started without a daemon
	}
	if !stay || restart {
		start.blockFor(w.pauses(r, n), w.unconfirmed(r, taskStart))
		w.needOp(start, "")
	}
	if stay && !restart && r.reloadOn.has(n) {
		w.actReload(r, n, start)
	}
	if r.startPending && r.pendingT == taskStart && stay && r.managed {
		// Its start is on the way: it is sent again, which is harmless.
		start.again = start.require("its start has not completed")
	}
	if r.next == rolePromoted {
		promote := w.action(r, taskPromote, n, 0)
		if stay && !restart && (r.role != rolePromoted || r.failed && r.demoteOnly) {
			promote.blockFor(w.pauses(r, n))
		}
		if r.role != rolePromoted || r.failed {
			promote.blockFor(w.promotionPauses(r, n))
		}
		if r.role != rolePromoted || !stay || restart || r.failed && r.demoteOnly {
			promote.blockFor(w.unconfirmed(r, taskPromote))
			w.needOp(promote, "")
		}
	}
}

// orderPrimitive orders the actions of one instance among themselves.
func (w *world) orderPrimitive(r *rsc) {
	starts, stops := r.acting(taskStart), r.acting(taskStop)
	promotes, demotes := r.acting(taskPromote), r.acting(taskDemote)
	for _, stop := range stops {
		for _, start := range starts {
			flags := restarts | forcesThen
			if !r.isRunningOn(stop.node) && len(r.running) > 0 || // the remainder of a migration: nothing that runs depends on it
				r.recovery == multiStopUnexpected && stop.node != r.assigned && r.isRunningOn(start.node) {
				flags = 0
			}
			w.order(stop, start, flags)
		}
		for _, demote := range demotes {
			w.order(demote, stop, flagIf(demote.node == stop.node, forcesFirst|ifPromoted)) // all copies are demoted before any is stopped
		}
	}
	for _, promote := range promotes {
		w.orderBefore(starts, promote, needsFirst)
		w.orderBefore(demotes, promote, flagIf(r.managed, needsFirst)) // an unmanaged primary stays one, even on a node that is offline
	}
	w.orderProbes(r, starts)
}

// orderProbes lets starts wait for the probes of the same instance. What is active nowhere as far as is known may be active
// where one cannot look yet; what is active already is not stopped, or kept from moving, for that.
func (w *world) orderProbes(r *rsc, starts []*action) {
	flags := flagIf(!cmp.Or(r.inClone(), r).active(false), needsFirst)
	for _, n := range w.nodes {
		if r.probed.has(n) {
			w.orderAfter(w.existing(r, taskMonitor, n), starts, flags)
		}
	}
}

// actReload tells a running resource about changed parameters that it can take over without a restart.
func (w *world) actReload(r *rsc, n *node, start *action) {
	a := w.action(r, taskReload, n, 0)
	w.needOp(a, "its parameters changed")
	w.order(start, a, 0)
	w.orderBefore(r.acting(taskMonitor), a, 0)
	a.unless = start
}

// stopsAndProbes lists what must be over before one can rely on a resource having stopped: its stops, and the probes that
// tell whether there is anything to stop.
func (r *rsc) stopsAndProbes() []*action {
	return append(r.acting(taskStop), r.acting(taskMonitor)...)
}

// orderStop puts the stop of first (and its probes) before then.
func (w *world) orderStop(first *rsc, then *action, flags edgeFlag) {
	for _, a := range first.stopsAndProbes() {
		if a.task == taskMonitor {
			kept := flags & sameNode
			local := first.exchangeable() && then.rsc != nil && then.rsc.parent == first.parent // on another node, it would be in another instance
			if flags&forcesFirst != 0 && !local && a.node.pending && a.node.expectedUp {        // a member that has lost its session may run it: wait until it is back or fenced
				kept |= needsFirst
			}
			w.order(a, then, kept)
			continue
		}
		w.order(a, then, flags)
	}
}

// bracket makes the pseudo actions that begin and end a task of a collection.
func (w *world) bracket(r *rsc, task string) (begin, end *action) {
	begin, end = w.action(r, task, nil, 0), w.action(r, ending[task], nil, 0)
	w.order(begin, end, 0)
	return begin, end
}

// actMarks makes the pseudo actions that begin and end the start and the stop of a collection.
func (w *world) actMarks(r *rsc) (start, running, stop, stopped *action) {
	start, running = w.bracket(r, taskStart)
	stop, stopped = w.bracket(r, taskStop)
	w.order(stopped, start, 0)
	return start, running, stop, stopped
}

// actGroup makes the pseudo actions of a group around those of its members.
func (w *world) actGroup(r *rsc) {
	_, running, _, _ := w.actMarks(r)
	promotable := r.promotable()
	if promotable {
		w.pairs(r)
	}
	var prev, up *rsc // up: the last one before that is active
	for i, k := range r.kids {
		w.wrap(r, k, taskStart, needsFirst)
		w.wrap(r, k, taskStop, 0)
		if promotable {
			w.wrap(r, k, taskPromote, needsFirst)
			w.wrap(r, k, taskDemote, 0)
		}
		if len(k.acting(taskStart)) == 0 {
			running.block(k.id + " cannot run")
		}
		if promotable && len(k.acting(taskPromote)) == 0 {
			w.action(r, taskPromoted, nil, 0).block(k.id + " will not be promoted")
		}
		if prev != nil && r.ordered {
			w.orderMembers(prev, k, promotable)
			w.probeBeforeLater(r.kids[:i], k)
			if up != nil && up != prev {
				for _, b := range up.acting(taskStop) {
					w.orderStop(k, b, 0) // what is active stops in reverse order, whatever is missing between
				}
			}
		}
		if prev = k; k.active(false) {
			up = k
		}
	}
}

// probeBeforeLater lets a member stop only when it is known where those before it are: they may have to stop after it.
func (w *world) probeBeforeLater(before []*rsc, k *rsc) {
	for _, stop := range k.acting(taskStop) {
		for _, l := range before {
			w.orderBefore(l.acting(taskMonitor), stop, 0)
		}
	}
}

// wrap puts the actions of a member between the two marks of its collection.
func (w *world) wrap(r, k *rsc, task string, flags edgeFlag) {
	begin, end := w.action(r, task, nil, 0), w.action(r, ending[task], nil, 0)
	w.orderAfter(begin, k.acting(task), forcesFirst|upward)
	w.orderBefore(k.endsOf(task), end, forcesThen|upward|flags)
	if task == taskStop && k.primitive() {
		w.orderBefore(k.acting(taskMonitor), end, 0)
	}
}

// orderMembers orders a group member after the one before it, and the other way round for stops.
func (w *world) orderMembers(prev, k *rsc, promotable bool) {
	w.orderEach(prev.acting(taskStart), k.acting(taskStart), needsFirst|forcesThen)
	if len(prev.acting(taskStart)) == 0 {
		for _, b := range k.acting(taskStart) {
			b.block(prev.id + " cannot run")
		}
	}
	for _, b := range prev.acting(taskStop) {
		w.orderStop(k, b, forcesFirst)
	}
	if !prev.active(false) && k.active(false) && !k.blocked {
		// What runs above a gap has to stop before the gap is filled.
		w.orderEach(k.acting(taskStop), prev.acting(taskStart), forcesFirst)
	}
	if !promotable {
		return
	}
	w.orderEach(prev.acting(taskPromote), k.acting(taskPromote), needsFirst|forcesThen)
	w.orderEach(k.acting(taskDemote), prev.acting(taskDemote), forcesFirst)
}

// pairs makes the marks around promotion and demotion.
func (w *world) pairs(r *rsc) (promote, promoted, demoted *action) {
	promote, promoted = w.bracket(r, taskPromote)
	_, demoted = w.bracket(r, taskDemote)
	return promote, promoted, demoted
}
