package scheduler

import (
	"slices"
)

// propagate lets orderings force and block actions until nothing changes any more.
func (w *world) propagate() {
	w.unsettled = slices.Clone(w.actions)
	for _, a := range w.unsettled {
		a.marked = true
	}
	limit := roundsMax * (len(w.actions) + 1)
	for steps := 0; len(w.unsettled) > 0; steps++ {
		a := w.unsettled[0]
		w.unsettled, a.marked = w.unsettled[1:], false
		if steps > limit {
			w.problem("the order constraints keep requiring and blocking each other's actions; the plan may be incomplete")
			return
		}
		w.settleMinimum(a)
		if r := a.rsc; r != nil && a.isBlocked() && a.is(taskStart, taskStop) {
			w.migrationStops(r, a.blocked) // what is left is an ordinary stop, which its dependents must precede
		}
		for _, e := range a.out {
			w.update(e)
		}
		for _, e := range a.in {
			w.update(e)
		}
	}
}

// revisit makes propagate apply the orderings of an action again.
func (w *world) revisit(a *action) {
	if !a.marked {
		a.marked, w.unsettled = true, append(w.unsettled, a)
	}
}

// settleMinimum decides whether enough of the inputs of a mark can be done.
func (w *world) settleMinimum(a *action) {
	if a.minimum == 0 || !a.runnable {
		return
	}
	can, need := 0, false
	for _, e := range a.in {
		if e.flags&anyOf == 0 {
			continue
		}
		if e.first.runnable && !e.first.dead {
			can++
			need = need || e.first.need
		}
	}
	if can < a.minimum {
		a.block("too few instances can run")
		w.revisit(a)
		for _, e := range a.out {
			w.revisit(e.then)
		}
	}
	if need && a.require("") {
		w.revisit(a)
	}
}

// update lets one ordering take effect.
func (w *world) update(e *edge) {
	f, t := e.first, e.then
	if e.apart() {
		return
	}
	if e.flags&anyOf != 0 {
		w.settleMinimum(t)
		if e.flags&upward == 0 {
			return
		}
	}
	if e.flags&oneWay != 0 && satisfiedAlready(t) {
		return
	}
	w.checkMigration(e)
	if e.flags&restarts != 0 {
		w.updateRestart(f, t)
	}
	if e.flags&needsFirst != 0 && !f.runnable && t.runnable {
		w.blockAction(t, f.blockedText())
	}
	if e.flags&forcesFirst != 0 && t.need && (e.flags&upward != 0 || t.forces(f)) &&
		(e.flags&ifPromoted == 0 || t.rsc != nil && t.rsc.role == rolePromoted) {
		if e.flags&upward != 0 {
			if f.follow(t) {
				w.revisit(f)
			}
		} else if !f.need || f.task == taskDemoted && !f.imposed { // one instance may have made the mark needed
			w.requireAction(f, "", t)
		}
		if e.flags&upward == 0 && (f.stuck() || f.need && !f.runnable) {
			w.blockAction(t, f.blockedText())
			w.keepMembers(t, f.rsc)
		}
	}
	if e.flags&forcesThen != 0 && f.need && !f.dead && (e.flags&upward != 0 || f.forces(t)) {
		if e.flags&upward != 0 {
			if t.follow(f) {
				w.revisit(t)
			}
			if !f.runnable && t.is(taskStopped, taskDemoted) && t.runnable {
				w.blockAction(t, f.blockedText())
			}
		} else if (!t.need || t.again || t.rsc != nil && !t.rsc.primitive() && !t.imposed) && e.flags&restarts == 0 {
			if b := f.arrivalFor(t); b != nil && b.runnable {
				b.restartsOthers = true
			}
			w.requireAction(t, "", f)
		}
	}
}

// forces tells whether that an action is needed means something to what other is about. That a clone or bundle starts or promotes an
// instance does, if the other is on the same node or is itself spread over nodes; that it stops or demotes one does not,
// as long as others stay.
func (a *action) forces(other *action) bool {
	if a.rsc == nil || a.imposed {
		return true
	}
	if a.isRemainder() || a.futile && a.task == taskStop {
		return false
	}
	if a.rsc.guest != nil && (a.rsc.container.migrating || a.rsc.guest.isDetached()) && !a.rsc.migrating {
		return other.interval > 0 // what runs in the guest goes along; only its monitors went by the old connection
	}
	if !a.rsc.hasInstances() {
		// What only moves or is told again to start, without ever being down, disturbs nobody.
		return !a.again && (!movesAlong(a) || beginning(a.task) != taskStart && beginning(a.task) != taskStop)
	}
	task := beginning(a.task)
	if raises(task) {
		return a.arrivalFor(other) != nil
	}
	for _, k := range a.rsc.instances() {
		if k.active(true) && (task != taskDemote || instanceRole(k) == rolePromoted && !needsAny(k, taskPromote, nil)) {
			for _, b := range k.acting(task) {
				if !b.need {
					return false
				}
			}
		}
	}
	return true
}

// isRemainder reports whether an action only stops what a migration has left behind, while the resource goes on elsewhere.
func (a *action) isRemainder() bool {
	return a.task == taskStop && slices.Contains(a.rsc.dangling, a.node) && !a.rsc.isRunningOn(a.node)
}

// arrivalFor returns the start or promotion of an instance by which the mark of a clone or bundle concerns another action; nil if there is none.
func (a *action) arrivalFor(other *action) *action {
	n, task := other.place(), beginning(a.task)
	if !a.rsc.hasInstances() || !raises(task) {
		return nil
	}
	for _, k := range a.rsc.instances() {
		for _, b := range leafActions(k, task) {
			if b.done() && !b.again && !b.futile && !k.anyLeaf(func(l *rsc) bool { return l.assigned == nil }) && (n == nil || b.place() == n) {
				return b
			}
		}
		for _, b := range k.acting(taskStart) {
			if b.alone && task == taskStart && b.place() == n && slices.ContainsFunc(k.acting(taskStop), (*action).done) {
				return b // the order that stops this instance reaches what comes after it on its node
			}
		}
	}
	return nil
}

// place is the node that an action is about: its own, the host of its bundle's container, or that of the group that it marks.
func (a *action) place() *node {
	if a.node == nil && a.rsc.isGroup() {
		return a.rsc.assigned
	}
	return hostFor(a.node, a.task)
}

// satisfiedAlready tells whether what an action wants is the case now.
func satisfiedAlready(a *action) bool {
	if a.need || a.rsc == nil {
		return false
	}
	switch beginning(a.task) {
	case taskStart:
		return a.rsc.active(false)
	case taskStop:
		return !a.rsc.active(false)
	case taskPromote:
		return a.rsc.role == rolePromoted
	case taskDemote:
		return a.rsc.role != rolePromoted
	}
	return false
}

// stuck tells whether an action would have to be done but must not be: its resource is not managed.
func (a *action) stuck() bool {
	if a.rsc == nil || !a.rsc.primitive() || a.rsc.managed || a.need || a.interval != 0 {
		return false
	}
	switch a.task {
	case taskStop:
		return slices.Contains(a.rsc.copies(), a.node)
	case taskDemote:
		return a.rsc.role == rolePromoted
	}
	return false
}

func (a *action) blockedText() string {
	who := ""
	if a.rsc != nil {
		who = a.rsc.id + " "
	}
	if a.blocked != "" {
		return who + beginning(a.task) + " is blocked: " + a.blocked
	}
	if a.rsc != nil && !a.rsc.managed {
		return a.rsc.id + " is not managed"
	}
	return who + beginning(a.task) + " is blocked"
}

// updateRestart ties a stop to the start of the same resource.
func (w *world) updateRestart(stop, start *action) {
	if start.need && !stop.need && start.rsc.managed && !start.again {
		if stop.rsc.partialTo == nil || stop.node != start.node {
			w.requireAction(stop, start.why, start)
		}
	}
	if !start.runnable && !stop.need && start.rsc.managed && !start.dead {
		w.requireAction(stop, start.blocked, nil)
	}
	if stop.need && start.again {
		start.again = false
		w.revisit(start)
	}
	if stop.need && !start.need && start.rsc.managed && !start.dead {
		w.requireAction(start, stop.why, stop)
	}
	if stop.need && !stop.runnable && start.runnable {
		w.blockAction(start, stop.blockedText())
	}
}

// requireAction makes an action needed because of another; in a collection that holds for all members.
func (w *world) requireAction(a *action, why string, because *action) {
	if why == "" && because != nil {
		why = because.describe()
	}
	if a.rsc != nil && a.rsc.primitive() && !a.rsc.managed && a.interval == 0 {
		return
	}
	if a.task == taskStop && a.node != nil && a.node == a.rsc.partialTo {
		w.migrationStops(a.rsc, why)
	}
	changed := a.require(why)
	if a.again {
		a.again, a.why = false, why
		changed = true
	}
	if a.rsc != nil && !a.rsc.primitive() && !a.imposed {
		a.imposed = true
		changed = true
		w.impose(a, a.rsc, beginning(a.task), why)
	}
	if changed {
		w.revisit(a)
	}
}

// impose requires an action of every member of a collection.
func (w *world) impose(a *action, r *rsc, task, why string) {
	for _, k := range r.kids {
		for _, b := range k.acting(task) {
			w.requireAction(b, why, nil)
			if b.stuck() || b.isBlocked() && (task == taskStop || task == taskDemote && !k.primitive()) {
				w.blockAction(a, b.blockedText())
			}
		}
	}
}

// blockAction makes an action impossible; the start of a collection blocks those of its members.
func (w *world) blockAction(a *action, why string) {
	if !a.runnable {
		return
	}
	a.block(why)
	w.revisit(a)
	if a.rsc == nil || a.rsc.primitive() || !raises(a.task) {
		return
	}
	for _, k := range a.rsc.kids {
		for _, b := range k.acting(a.task) {
			w.blockAction(b, why)
		}
	}
}

// keepMembers keeps a healthy group running, like a primitive, if a dependent blocks its stop. Of a group that is active twice, it keeps the healthy
// copy. Another site may be waiting for one without its ticket, and the other instances of a dependent clone would stop for nothing.
func (w *world) keepMembers(stop *action, dependent *rsc) {
	if g := stop.rsc; g.isGroup() && stop.task == taskStop && !g.uber().lacksTicket() && dependent != nil && !dependent.hasInstances() {
		for _, b := range leafActions(g, taskStop) {
			if healthy := !anyFailed(g) || b.rsc.activeTwice() && !b.rsc.failedOn[b.node]; healthy && !b.pseudo && !b.rsc.lacksTicket() {
				w.blockAction(b, stop.blocked)
			}
		}
	}
}

// lacksTicket reports whether a ticket that r depends on is revoked or in standby.
func (r *rsc) lacksTicket() bool {
	return slices.ContainsFunc(r.tickets, func(t *rscTicket) bool { return !t.ticket.granted || t.ticket.standby })
}

// describe names an action for reasons: "db start".
func (a *action) describe() string {
	if a.rsc == nil {
		if a.fenceOp == "on" {
			return a.node.name + " is unfenced"
		}
		return a.key
	}
	if a.is(taskPromoted, taskDemoted) {
		return a.rsc.id + " is " + a.task
	}
	return a.rsc.id + " " + beginning(a.task) + "s"
}
