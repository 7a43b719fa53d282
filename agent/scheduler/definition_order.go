package scheduler

import (
	"slices"

	"paceline/agent/sys/lists"
	"paceline/agent/transition"
)

// orderAsStarted orders stops and demotions by the recorded dependencies from and on outdated instances.
func (w *world) orderAsStarted() {
	if !slices.ContainsFunc(w.all, (*rsc).outdated) {
		return
	}
	outdated, instances := w.activeRefs(), w.instancesByRef()
	for _, r := range w.all {
		for _, n := range r.running {
			seen := map[transition.Dependency]bool{}
			for todo := r.runsWith(n).Dependencies; len(todo) > 0; todo = todo[1:] {
				if d := todo[0]; !seen[d] && (r.outdated() || outdated[d.On]) {
					seen[d] = true
					todo = append(todo, w.orderDependency(r, n, d, instances)...)
				}
			}
		}
	}
}

// orderDependency applies one dependency of r on n. It returns the indirect ones that lead through instances which may keep running.
func (w *world) orderDependency(r *rsc, n *node, d transition.Dependency, instances map[transition.Ref][]*rsc) (indirect []transition.Dependency) {
	task := func(promoted transition.DependencyFlags) string {
		if d.Flags&promoted != 0 {
			return taskDemote
		}
		return taskStop
	}
	first := w.existing(r, task(transition.DependencyOfPromoted), n)
	for _, on := range instances[d.On] {
		if first == nil || !on.removed && slices.Contains(r.dependencies, d) { // the configuration still has it
			continue
		}
		for _, m := range on.running {
			if m != n && d.Flags&transition.DependencyLocal != 0 || m.idx >= n.idx && d.Flags&transition.DependencyOnEarlierNodes != 0 {
				continue
			}
			if m.conn == r { // that copy stops through r
				continue
			}
			flags := asStarted
			if d.Flags&transition.DependencyLapsed != 0 {
				flags = yields
			} else if d.Flags&transition.DependencyMandatory != 0 && (m == n || on.inClone() == nil) && w.stillNeeds(r, on, m, instances) {
				flags |= forcesFirst
			}
			w.order(first, w.existing(on, task(transition.DependencyOnPromoted), m), flags)
			if on.losesRoles() {
				w.order(w.existing(on, taskDemote, m), w.existing(r, taskStart, r.assigned), asStarted)
			}
			if on.outdated() {
				continue
			}
			for _, next := range on.runsWith(m).Dependencies {
				indirect = append(indirect, through(d, next))
			}
		}
	}
	return indirect
}

// stillNeeds reports whether a former prerequisite may stop on n only if r does. A resource that remains configured is released from a
// deleted prerequisite, but not from a renamed one or a former primary. A removed resource that is left running holds only other removed ones.
func (w *world) stillNeeds(r, on *rsc, n *node, instances map[transition.Ref][]*rsc) bool {
	if r.outdated() {
		return r.managed || r.blocked || on.removed
	}
	return on.losesRoles() || on.removed && slices.ContainsFunc(r.dependencies, func(d transition.Dependency) bool {
		surplusPrimary := on.role == rolePromoted && d.On == on.ref() && d.Flags&transition.DependencyOnPromoted != 0 // its clone has shrunk
		return surplusPrimary || slices.ContainsFunc(instances[d.On], func(next *rsc) bool {
			due := next.inClone() == nil || next.assigned == n || next.probed.has(n)
			replaces := next.running == nil && next.managed && next.inClone() == nil && d.Flags&transition.DependencyMandatory != 0 // r has to stop anyway
			return due && !next.removed && next.agent == on.agent && !w.ranBeside(next, on) &&
				(replaces || next.isFirstProbedOn(n) || !next.uniqueInstance() && w.sameService(next, on, n))
		})
	})
}

// aliases returns the names under which the service of an instance may be active on n.
func (r *rsc) aliases(n *node) []transition.Ref {
	return append(r.runsWith(n).Origins, transition.RefOf(r.nameOn(n)))
}

// sharesService reports whether two instances may be one service on n.
func sharesService(a, b *rsc, n *node) bool { return lists.Overlap(a.aliases(n), b.aliases(n)) }

// hasFormerName reports whether the service of r is also active on n as a removed resource.
func (r *rsc) hasFormerName(n *node) bool {
	return slices.ContainsFunc(n.running, func(old *rsc) bool { return old.removed && sharesService(r, old, n) })
}

// orderRenamed restarts a service that is active under both its new and its removed name, because the stop of either ends it. The new name
// stops first, so that no plan finds it recorded as running afterwards. If the removed name waits for the maintenance of another node, the new
// one takes the service over.
func (w *world) orderRenamed() {
	type hosted struct {
		name transition.Ref
		node *node
	}
	removed := map[hosted][]*rsc{}
	formerNames := func(r *rsc, n *node) (out []*rsc) {
		for _, name := range r.aliases(n) {
			out = append(out, lists.Without(removed[hosted{name, n}], out...)...)
		}
		return out
	}
	for _, r := range w.all {
		for i := 0; r.removed && i < len(r.running); i++ {
			n := r.running[i]
			for _, other := range formerNames(r, n) {
				w.orderNames(r, other, n)
			}
			for _, name := range r.aliases(n) {
				removed[hosted{name, n}] = append(removed[hosted{name, n}], r)
			}
		}
	}
	for _, r := range w.all {
		if r.removed || len(removed) == 0 {
			continue
		}
		for _, n := range r.running {
			for _, old := range formerNames(r, n) {
				w.orderNames(r, old, n)
				held := slices.ContainsFunc(old.running, func(m *node) bool { return m.maintenance })
				if held && r.spreads() && r.managed && !old.blocked && n.checked() { // the other instances of a clone do not wait for that maintenance
					w.forget(old, n, "it was renamed to "+r.id)
				}
				for _, a := range slices.Concat(r.acting(taskStop), r.acting(taskDemote)) {
					if old.blocked || held || old.leftOn != nil { // the old name's stop is still due, and would end the service under the new one
						a.block(w.formerCopyText(old, n))
					}
				}
				if guest := w.byName[r.meta["remote-node"]]; guest != nil && guest.conn != nil {
					w.order(w.existing(guest.conn, taskStop, n), w.existing(r, taskStop, n), asStarted)
				}
				w.order(w.existing(old, taskStop, n), w.existing(r, taskStart, r.assigned), guards)
				for _, k := range sinceStop(old, n) {
					if k.interval > 0 && r.managed && !n.lost() { // it would report the first stop as a failure
						cancel := w.cancel(old, n, k.task, k.interval, "it was renamed to "+r.id, false)
						cancel.beforeStop = nil
						w.order(cancel, w.existing(r, taskDemote, n), 0)
						w.order(cancel, w.existing(r, taskStop, n), 0)
					}
				}
			}
		}
	}
}

// orderNames serializes the demotions and stops of a service that has two names on a node.
func (w *world) orderNames(first, then *rsc, n *node) {
	flags := asStarted | flagIf(len(first.runsWith(n).Origins) > 1 || len(then.runsWith(n).Origins) > 1, yields) // it may be another service
	stop, demote := w.existing(first, taskStop, n), w.existing(then, taskDemote, n)
	w.order(w.existing(first, taskDemote, n), demote, flags|forcesFirst)
	w.order(demote, stop, flags)
	last := w.existing(then, taskStop, n)
	for _, e := range last.in {
		if e.first.task == taskStop && (e.first.rsc == nil || !sharesService(e.first.rsc, then, n)) { // of a dependent, or of its guest's connection
			w.order(e.first, stop, e.flags|flags)
		}
	}
	w.order(stop, last, flags|forcesFirst)
	w.order(last, stop, needsFirst|hidden) // both names stop, or neither does
}

func (e *edge) isAsStarted() bool { return e.flags&asStarted != 0 }

// skipLateProbes lets the dependents of an outdated instance stop without the probes that wait for its stop, such as that of its new name.
func (w *world) skipLateProbes() {
	var todo []*action
	late, seen := map[*action]bool{}, map[*action]bool{}
	for _, a := range w.actions {
		if endsRole(a) && a.rsc != nil && a.rsc.outdated() && a.done() {
			todo = append(todo, a)
			for _, e := range a.out {
				late[e.then] = e.then.isProbe()
			}
		}
	}
	for ; len(todo) > 0; todo = todo[1:] {
		for _, e := range todo[0].in {
			switch task := beginning(e.first.task); {
			case late[e.first]:
				e.cut = true
			case (lowers(task) || task == taskNotify) && e.first.done() && !seen[e.first]:
				seen[e.first], todo = true, append(todo, e.first)
			}
		}
	}
}

// addRemovedBefore holds the removed resources that should have stopped before a probe which is in flight already. It may find one of them under a new name.
func (h hold) addRemovedBefore(actions []*action) {
	for _, a := range actions {
		for _, e := range a.in {
			if old := e.first.rsc; a.isProbe() && old != nil && old.removed && old.agent == a.rsc.agent {
				h.add(old, endsRole)
			}
		}
	}
}
