package scheduler

import (
	"slices"
)

// orderAll turns the orderings between resources into edges between their actions.
func (w *world) orderAll() {
	gaps := map[*rsc][]*ordering{}
	for _, o := range w.orderings {
		if w.expandOrdering(o); o.inverse && o.mandatory && o.firstTask == taskStop && (!o.first.active(false) || !firstLeaf(o.first).managed) {
			gaps[o.first] = append(gaps[o.first], o)
		}
	}
	for _, o := range w.orderings {
		if gaps[o.then] != nil && o.inverse && o.mandatory && o.first.active(false) {
			w.orderAcross(o, o.then, gaps, map[*rsc]bool{})
		}
	}
}

// orderAcross continues a chain of stops through a resource that is inactive or unmanaged. gaps has the stop orderings of all such resources.
func (w *world) orderAcross(o *ordering, gap *rsc, gaps map[*rsc][]*ordering, seen map[*rsc]bool) {
	seen[gap] = true
	firsts := o.first.endsOf(o.firstTask)
	if o.first.isGroup() { // if the order yields to the migration of one member, it still holds for the others
		firsts = append(firsts, leafActions(o.first, o.firstTask)...)
	}
	for _, next := range gaps[gap] {
		w.orderEach(firsts, w.beginsOf(next.then, next.thenTask), yields)
		if !seen[next.then] {
			w.orderAcross(o, next.then, gaps, seen)
		}
	}
}

// repromote makes an instance that restarts be promoted again in the same transition. What is ordered after the promotion would not wait for the next.
func (w *world) repromote(l *rsc) {
	w.order(w.existing(l, taskDemote, l.assigned), w.existing(l, taskPromote, l.assigned), forcesThen)
}

func (w *world) expandOrdering(o *ordering) {
	if o.firstTask == taskPromote && o.first != nil && o.flags&needsFirst != 0 && !o.inverse {
		o.first.leaves(w.repromote)
	}
	switch {
	case o.gateThen != nil:
		w.orderBefore(o.first.endsOf(o.firstTask), o.gateThen, anyOf)
		return
	case o.gate != nil:
		w.orderAfter(o.gate, w.beginsOf(o.then, o.thenTask), o.flags)
		return
	}
	if raises(o.firstTask) {
		if gate := w.minimumGate(o); gate != nil {
			w.orderAfter(gate, w.beginsOf(o.then, o.thenTask), needsFirst)
			return
		}
	}
	if o.isInterleaved() {
		w.interleave(o)
		return
	}
	firsts := o.first.endsOf(o.firstTask)
	thens := w.beginsOf(o.then, o.thenTask)
	if len(firsts) == 0 {
		firsts = w.placeholder(o)
	}
	for _, b := range thens {
		w.orderBefore(firsts, b, o.flags)
		if o.firstTask == taskStop && o.first.primitive() {
			w.orderStop(o.first, b, o.flags)
		}
		if o.firstTask == taskStop && o.thenTask == taskStop && o.first.isGroup() {
			w.orderBefore(leafActions(o.first, taskMonitor), b, 0) // the group's own stop orders nothing if no member is known to be active
		}
	}
}

// endsOf are the actions whose completion means that the task of a resource is complete.
func (r *rsc) endsOf(task string) []*action {
	if !r.primitive() {
		task = ending[task]
	}
	return r.acting(task)
}

// beginsOf are the actions with which the task of a resource begins.
func (w *world) beginsOf(r *rsc, task string) []*action {
	if r.primitive() {
		return r.acting(task)
	}
	if a := w.existing(r, task, nil); a != nil {
		return []*action{a}
	}
	return nil
}

var ending = map[string]string{taskStart: taskRunning, taskStop: taskStopped, taskPromote: taskPromoted, taskDemote: taskDemoted}

func beginning(task string) string {
	switch task {
	case taskRunning:
		return taskStart
	case taskStopped:
		return taskStop
	case taskPromoted:
		return taskPromote
	case taskDemoted:
		return taskDemote
	}
	return task
}

// placeholder stands for the start of a resource that is not going to be started: what needs it cannot go on.
func (w *world) placeholder(o *ordering) []*action {
	if o.flags&needsFirst == 0 || !raises(o.firstTask) {
		return nil
	}
	a := w.action(o.first, o.firstTask, nil, 0)
	a.block(o.first.id + " has no " + o.firstTask + " scheduled")
	a.dead = true
	return []*action{a}
}

// orderApart lets a resource that must not share a node with another start there only after that has stopped. The marks of
// collections are on no node: with one of those, all of it counts.
func (w *world) orderApart() {
	for _, c := range w.colocations {
		if c.score > banned {
			continue
		}
		w.apart(c.dep, c.depRole, c.pri, c.priRole)
		w.apart(c.pri, c.priRole, c.dep, c.depRole)
	}
}

func (w *world) apart(first *rsc, firstRole role, then *rsc, thenRole role) {
	_, ends := roleTasks(firstRole)
	begins, _ := roleTasks(thenRole)
	for _, begin := range begins {
		for _, b := range w.beginsOf(then, begin) {
			for _, end := range ends {
				if end == taskStop && first.primitive() {
					w.orderStop(first, b, sameNode)
					continue
				}
				w.orderBefore(first.endsOf(end), b, sameNode)
			}
		}
	}
}

// roleTasks are the tasks with which an instance may take a role, and give it up.
func roleTasks(ro role) (begin, end []string) {
	switch ro {
	case rolePromoted:
		return []string{taskPromote}, []string{taskDemote}
	case roleUnpromoted:
		return []string{taskStart, taskDemote}, []string{taskPromote, taskStop}
	}
	return []string{taskStart}, []string{taskStop}
}

// followBlocked stops what must be with a resource that cannot start: where the one cannot go, the other cannot stay.
// A resource that waits for a migration apart from its primary is not affected.
func (w *world) followBlocked() {
	for _, c := range w.colocations {
		if c.score < infinity || c.id == groupMembers {
			continue
		}
		task, depTask := taskStart, taskStart
		if c.priRole == rolePromoted {
			task = taskPromote
		}
		if c.depRole == rolePromoted {
			depTask = taskPromote
		}
		for _, a := range c.pri.endsOf(task) {
			c.dep.leaves(func(l *rsc) {
				if !l.managed || leftWith(c.pri, l) || l.kept != "" && !w.meets(l.current(), c) {
					return
				}
				w.orderAfter(a, l.acting(depTask), needsFirst|hidden)
			})
		}
	}
}

// leftWith tells whether a part of r is left as it is on the node where l runs: then l can stay there, too.
func leftWith(r, l *rsc) bool {
	return r.anyLeaf(func(p *rsc) bool { return (p.blocked || p.frozen) && slices.ContainsFunc(p.running, l.isRunningOn) })
}

// dropIdleProbes drops the probes of connections into containers that are not there and will not be, and those in a guest that ends before
// it can answer.
func (w *world) dropIdleProbes() {
	for _, p := range w.actions {
		if p.isProbe() && p.node != nil && p.node.kind == kindGuest && !p.node.bundle && !w.isEarly(p) && p.node.isEnding() {
			p.need = false
		}
		if !p.isProbe() || p.rsc == nil || p.rsc.guest == nil || p.rsc.container == nil {
			continue
		}
		if c := p.rsc.container; len(c.running) == 0 && !slices.ContainsFunc(c.acting(taskStart), (*action).done) {
			p.need = false
		}
	}
}

// orderRestartsAfterProbes lets what is restarted because of a resource wait until it is known where that resource is. If it is
// stopped, its start waits for the stops of those dependents.
func (w *world) orderRestartsAfterProbes() {
	w.dropIdleProbes()
	for _, r := range w.all {
		if r.bundle != nil {
			w.orderReplicasAfterProbes(r.bundle)
		}
	}
	forced := map[*rsc][]*action{} // the same for the probes on all nodes
	for _, p := range w.actions {
		fills := p.task == taskStart && !p.pseudo && !p.rsc.uber().active(false)
		if !p.isProbe() && !fills || !p.done() {
			continue
		}
		stops, known := forced[p.rsc]
		if !known {
			stops = forcedStops(p.rsc)
			forced[p.rsc] = stops
		}
		for _, s := range stops {
			if fills { // a later plan could not tell that the dependent has yet to restart
				w.order(s, p, yields)
			} else {
				w.order(p, s, 0)
			}
		}
	}
}

// forcedStops returns the stops and demotions of the other resources that restart when r starts.
func forcedStops(r *rsc) (stops []*action) {
	seen := map[*action]bool{}
	for x := r; x != nil; x = x.parent {
		for _, start := range x.acts {
			if beginning(start.task) == taskStart && start.interval == 0 { // also one that only stands for what does not start
				collectForcedStops(r, start, seen, &stops)
			}
		}
	}
	return stops
}

func collectForcedStops(r *rsc, start *action, seen map[*action]bool, stops *[]*action) {
	if seen[start] {
		return
	}
	seen[start] = true
	for _, e := range start.out {
		t := e.then
		if e.flags&upward != 0 && t.rsc != nil && !t.rsc.primitive() {
			collectForcedStops(r, t, seen, stops)
			continue
		}
		if e.flags&forcesThen == 0 || e.flags&(upward|restarts) != 0 || t.rsc == nil || t.rsc == r ||
			t.task != taskStart {
			continue
		}
		t.rsc.leaves(func(l *rsc) {
			for _, s := range append(l.acting(taskStop), l.acting(taskDemote)...) {
				if s.need {
					*stops = append(*stops, s)
				}
			}
			for _, s := range l.acting(taskStart) {
				collectForcedStops(r, s, seen, stops)
			}
		})
	}
}

// isInterleaved reports whether two clones are ordered instance by instance, because the later one asks for it.
func (o *ordering) isInterleaved() bool {
	inter := o.then
	if o.inverse && lowers(o.firstTask) {
		inter = o.first
	}
	return !o.loose && o.first.hasInstances() && o.then.hasInstances() && inter.clone != nil && inter.clone.interleave
}
