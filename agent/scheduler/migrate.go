package scheduler

import (
	"slices"
	"strconv"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/transition"
)

// Live migration has two halves: migrate_to on the source, migrate_from on the target; a stop on the source ends it.
// The history of one half is told on each node, and either may be missing, under way or failed.

// histories returns the records of a resource on a node, which may be nil, for each name that it has there.
func histories(r *rsc, n *node) (out [][]*record) {
	if n == nil || n.stat == nil {
		return nil
	}
	for _, h := range n.stat.Resources {
		if h.ID == r.id || h.ID == r.base {
			out = append(out, interpret(n, h))
		}
	}
	return out
}

// latest returns the last record of a task of a resource on a node, and those that follow it.
func (w *world) latest(r *rsc, n *node, task string) (found *record, after []*record) {
	for _, list := range histories(r, n) {
		for i, k := range list {
			if k.task == task {
				k.rsc = r
				found, after = k, list[i+1:]
			}
		}
	}
	return found, after
}

// newerOn tells whether something that happened on n after the migration k says what is there now.
func (w *world) newerOn(r *rsc, n *node, k *record) bool {
	return slices.ContainsFunc(slices.Concat(histories(r, n)...), func(o *record) bool {
		// A failed probe and a failed monitor replace each other in the history, so they must mean the same.
		if o.status == cib.OpPending || o.task == taskMonitor && o.rc != rcNotRunning && o.rc != rcOK && o.rc != rcPromoted {
			return false
		}
		newer := o.follows(k)
		if n == k.node && k.call > 0 && o.call > 0 {
			newer = o.call > k.call // clocks may be set; a node counts what it does
		}
		return newer && (o.task == taskStop || o.task == taskStart || o.task == taskMonitor || o.task == taskMigrateTo)
	})
}

// bootedAfter reports whether n has booted after k, which has erased its history.
func (w *world) bootedAfter(n *node, k *record) bool {
	if n.container() == nil {
		return n.online && instance.JoinedAfter(n.stat, k.op) && !isReported(k.rsc, n)
	}
	start, _ := w.latest(n.conn.container, n.conn.container.current(), taskStart)
	return start != nil && start.follows(k)
}

// stoppedAfter tells whether a stop followed on the node.
func stoppedAfter(after []*record) bool {
	return slices.ContainsFunc(after, func(k *record) bool { return k.task == taskStop && k.status == cib.OpDone && k.rc == rcOK })
}

// mayKeep reports whether a migration may have left something on a node that no fencing will end. A remote node keeps running without its connection.
func (w *world) mayKeep(n *node) bool {
	return n != nil && (n.online || n.kind == kindRemote && !n.fencedOnce && !w.silent(n))
}

// migrateToPending decides where a resource is that was on its way when its source was last heard. Where the source is
// lost, nobody says how far it came: it may be active on the target as well, and has to be stopped there before it is
// started on a third node.
func (w *world) migrateToPending(s *replayed, k *record) {
	s.role = max(s.role, roleStarted)
	if target := w.byName[k.op.MigrateTarget]; w.mayKeep(target) && !w.newerOn(s.r, target, k) &&
		(s.n.unclean || !s.n.online && heardOf(s.r, target)) {
		if target.maintenance || !target.online {
			s.also = target
			return
		}
		s.r.dangling = append(s.r.dangling, target)
	}
}

func (w *world) migrateFromPending(s *replayed, k *record) {
	s.role = roleStarted
	if source := w.byName[k.op.MigrateSource]; source != nil {
		s.r.partialTo, s.r.partialFrom = s.n, source
	}
}

// migrateToDone decides where a resource is after its source has let it go.
func (w *world) migrateToDone(s *replayed, k *record) {
	r := s.r
	target := w.byName[k.op.MigrateTarget]
	from, after := w.latest(r, target, taskMigrateFrom)
	if from != nil && from.op.MigrateSource != "" && from.op.MigrateSource != s.n.name {
		from = nil
	}
	if from != nil && stoppedAfter(after) && k.follows(from) { // the failure of an earlier migration
		from = nil
	}
	if from == nil && target != nil && (w.newerOn(r, target, k) || w.bootedAfter(target, k)) {
		// The target has been heard of since: what it says counts. The source may still hold a remainder.
		s.role = roleStarted
		if w.newerOn(r, s.n, k) {
			return
		}
		s.role = roleStopped
		s.dangling = true
		return
	}
	s.role = roleStarted
	switch {
	case from != nil && from.rc == rcOK && from.status == cib.OpDone:
		// It is there; only the remainder on the source has to be stopped.
		s.role = roleStopped
		s.dangling = true
	case from != nil && from.status != cib.OpPending:
		s.fail, s.failure = max(s.fail, failRestart), k
		if w.mayKeep(target) && !stoppedAfter(after) {
			s.also = target
		}
	case r.isRemote && (target == nil || !target.online): // the remote node has not failed, and is connected to again
		s.role, s.dangling = roleStopped, true
	default:
		if target == nil || !target.online {
			s.fail, s.failure = max(s.fail, failRestart), k
			r.failedTask = taskMigrateTo
			w.migrateToFailed(s, k)
			if !w.opts.fencing && target != nil && (target.expectedUp || target.kind == kindRemote && !target.fencedOnce) && r.managed {
				s.also, r.leftOn, r.arrived = target, target, true // the target does not stop what it was never told of
			}
			return
		}
		if !heardOf(r, target) && target.kind != kindGuest {
			r.stale.add(target)
			return // a probe will tell, but a guest that has just booted is not probed
		}
		w.activate(r, target, roleStarted)
		r.partialTo, r.partialFrom = target, s.n
	}
}

// migrateToFailed decides where a resource is after its source could not let it go: still there, or on the way.
func (w *world) migrateToFailed(s *replayed, k *record) {
	s.role = roleStarted
	target := w.byName[k.op.MigrateTarget]
	if target == nil {
		return
	}
	if from, after := w.latest(s.r, target, taskMigrateFrom); from != nil && !k.follows(from) && stoppedAfter(after) || w.newerOn(s.r, target, k) {
		return
	}
	if w.mayKeep(target) && heardOf(s.r, target) { // where nothing was ever heard of it, a probe will tell
		s.also = target
	}
}

// heardOf tells whether anything is known of a resource on a node, or no probe will add to that because it is removed.
func heardOf(r *rsc, n *node) bool { return r.removed || isReported(r, n) }

// isReported reports whether the history of a node says anything about a resource.
func isReported(r *rsc, n *node) bool {
	return slices.ContainsFunc(slices.Concat(histories(r, n)...), (*record).tells)
}

// tells tells whether the record says anything of where the resource is: a search that is under way does not, nor what would end it there.
func (h *record) tells() bool {
	return h.status != cib.OpPending || h.task != taskMonitor && !lowers(h.task)
}

// stoppedOn tells whether the last thing known of a node is that the resource was stopped, or not found, there.
func stoppedOn(r *rsc, n *node) bool {
	lists := histories(r, n)
	if len(lists) == 0 || len(lists[0]) == 0 {
		return n.stat == nil
	}
	k := lists[0][len(lists[0])-1]
	return k.task == taskStop && k.rc == rcOK || k.probe() && k.rc == rcNotRunning
}

// migrateFromFailed decides where a resource is after its target could not take it: maybe there, maybe still at home.
func (w *world) migrateFromFailed(s *replayed, k *record) {
	s.role = roleStarted
	source := w.byName[k.op.MigrateSource]
	if source == nil {
		return
	}
	to, after := w.latest(s.r, source, taskMigrateTo)
	if to != nil && !stoppedAfter(after) && !stoppedOn(s.r, source) && w.mayKeep(source) {
		s.also = source
	}
}

// planMigrations marks what may move by migration, before orderings have their say.
func (w *world) planMigrations() {
	for _, r := range w.all {
		if !r.primitive() || !r.migratable || !r.managed || r.failed || r.next < roleStarted || r.restart {
			continue
		}
		if r.partialTo != nil && r.partialTo == r.assigned {
			r.migrating = r.partialFrom != nil && !r.partialFrom.lost()
			continue
		}
		if len(r.running) != 1 || r.assigned == nil || r.running[0] == r.assigned || len(r.dangling) > 0 {
			continue
		}
		from, to := r.running[0], r.assigned
		stop, start := w.existing(r, taskStop, from), w.existing(r, taskStart, to)
		if stop == nil || start == nil || !stop.runnable || !start.runnable || stop.pseudo || from.lost() {
			continue
		}
		if g := guestIn(r); r.inClone() != nil && r.role == rolePromoted || g != nil && g.needsReset { // only a stop fences its guest
			continue
		}
		if n := w.byName[r.id]; n != nil && n.conn == r && n.needsReset { // the migration would fail, and get the node fenced again
			continue
		}
		if slices.ContainsFunc(to.running, func(old *rsc) bool { return old.removed && w.sameService(r, old, to) }) { // its former name must stop first
			continue
		}
		if w.circular[r.id] {
			r.stayWhy = "it would have to wait for a resource that waits for it to leave"
			continue
		}
		r.migrating = true
	}
}

// migrationStops is called when an ordering makes a live migration impossible.
func (w *world) migrationStops(r *rsc, why string) {
	if !r.migrating {
		return
	}
	r.migrating = false
	r.stayWhy = why
	for _, a := range r.acts {
		w.revisit(a)
		for _, e := range a.out {
			w.revisit(e.then)
		}
		for _, e := range a.in {
			w.revisit(e.first)
		}
	}
}

// checkMigration ends the migration of a resource that has to stop before (or to start after) another that does not
// migrate with it.
func (w *world) checkMigration(e *edge) {
	f, t := e.first, e.then
	if e.flags&hidden != 0 {
		return
	}
	// then starts after first has: first must stay where it is, or migrate too.
	if t.rsc != nil && t.rsc.migrating && t.task == taskStart && f.rsc != t.rsc && e.flags&(forcesThen|needsFirst) != 0 &&
		e.flags&upward == 0 {
		if !f.runnable || f.need && beginning(f.task) == taskStart && !movesAlong(f) && !t.node.hangsOn(f.rsc) && f.forces(t) &&
			(!startsOnTargetOf(f.rsc, t.rsc) || needsAny(f.rsc, taskStop, nil)) {
			w.migrationStops(t.rsc, f.describe())
		}
	}
	// first stops before then does: then must not stop for good.
	if f.rsc != nil && f.rsc.migrating && f.task == taskStop && t.rsc != f.rsc && e.flags&forcesFirst != 0 && e.flags&upward == 0 {
		if t.need && beginning(t.task) == taskStop && !movesAlong(t) && (t.forces(f) || startsOnTargetOf(t.rsc, f.rsc)) {
			w.migrationStops(f.rsc, t.describe())
		}
	}
}

// hangsOn tells whether a remote node is there by a resource: its connection, or the container that it is a guest in.
func (n *node) hangsOn(r *rsc) bool {
	return n.conn != nil && r != nil && (r == n.conn || r == n.conn.container)
}

// movesAlong tells whether an action belongs to resources that all migrate.
func movesAlong(a *action) bool {
	if a.rsc == nil {
		return false
	}
	if a.rsc.primitive() {
		return a.rsc.migrating
	}
	return !slices.ContainsFunc(leafActions(a.rsc, beginning(a.task)), func(b *action) bool { return b.need && !b.rsc.migrating && !b.isRemainder() })
}

// actMigrations replaces the stop and start of what migrates.
func (w *world) actMigrations() {
	for _, r := range w.all {
		if r.primitive() && r.migrating {
			w.actMigration(r)
		}
	}
}

func (w *world) actMigration(r *rsc) {
	to := r.assigned
	from := r.current()
	if r.partialTo == to {
		from = r.partialFrom
	}
	stop, start := w.existing(r, taskStop, from), w.existing(r, taskStart, to)
	if !stop.done() || !start.done() {
		r.migrating = false
		return
	}
	mf := w.action(r, taskMigrateFrom, to, 0)
	mf.require("it migrates live from " + from.name)
	var first *action
	if r.partialTo != to {
		mt := w.action(r, taskMigrateTo, from, 0)
		mt.require("it migrates live to " + to.name)
		w.order(mt, mf, needsFirst|halves)
		first = mt
	} else {
		first = mf
		for _, n := range r.running { // a refresh waits, because its answer would replace the record that calls for migrate_from
			if probe := w.existing(r, taskMonitor, n); probe != nil && !instance.On(n.stat, r.nameOn(n)).Resumed {
				probe.need = false
				r.markKnown(n) // it counts as active there
			}
		}
	}
	for _, a := range []*action{first, mf} {
		a.extraMeta = map[string]string{"migrate_source": from.name, "migrate_target": to.name}
	}
	w.order(mf, stop, halves)
	w.order(mf, start, 0)
	start.pseudo = true
	w.migrationInputs(r, first, stop, start)
	for _, c := range r.withList() { // else a VM would move ahead at every attempt of one that is rejected
		c.pri.leaves(func(l *rsc) {
			if r.isVM() && first != mf && c.score >= infinity && l.migrating {
				w.order(w.action(l, taskMigrateFrom, l.assigned, 0), first, yields)
			}
		})
	}
}

// migrationInputs lets a migration wait for what its start would wait for, and for the stops of what cannot migrate.
func (w *world) migrationInputs(r *rsc, first, stop, start *action) {
	for _, e := range slices.Concat(start.in, r.inheritedStartInputs()) {
		f := e.first
		if f.rsc == r && f.task != taskMonitor && f.task != taskCancel || e.flags&(upward|hidden) != 0 {
			continue
		}
		if e.flags == sameNode && f.rsc != nil && beginning(f.task) == taskStop {
			w.awaitVacatedTarget(r, f.rsc, first)
			continue
		}
		if f.task == taskRunning && f.isOfMigratingGroup() || f.rsc != nil && f.rsc.migrating && f.task == taskStart {
			f.rsc.leaves(func(l *rsc) {
				if l.migrating { // its migration may be made later
					w.order(w.action(l, taskMigrateFrom, l.assigned, 0), first, 0)
				}
			})
			continue
		}
		w.order(f, first, 0)
	}
	for _, e := range slices.Clone(stop.in) {
		f := e.first
		if f.rsc == nil || f.rsc == r || f.rsc.migrating && f.task != taskMonitor || e.flags&(upward|hidden) != 0 {
			continue
		}
		if f.task == taskStopped && f.isOfMigratingGroup() {
			continue // its members migrate too, and wait for this one
		}
		w.order(f, first, yields)
	}
}

// inheritedStartInputs returns the edges by which r's group or clone waits for other resources, such as its storage. A migration cannot wait for
// that start itself, which follows the stops of all members.
func (r *rsc) inheritedStartInputs() (out []*edge) {
	for p := r.parent; p != nil; p = p.parent {
		for _, start := range p.acting(taskStart) {
			for _, e := range start.in {
				if f := e.first.rsc; f != nil && f.uber() != r.uber() {
					out = append(out, e)
				}
			}
		}
	}
	return out
}

// endPartial abandons a migration without a migrate_from if its source is lost, its target has failed, or its agent has changed. The state on
// the target is then unknown.
func (r *rsc) endPartial() {
	from, to := r.partialFrom, r.partialTo
	if to == nil || !from.lost() && r.isRunningOn(from) && !r.failedOn[to] && len(r.otherAgent) == 0 {
		return
	}
	r.partialTo, r.partialFrom = nil, nil
	r.restart, r.restartWhy = true, "its migration from "+from.name+" did not complete"
}

// hasArrived reports whether a migration has brought r to a node that was never told of it, and whose source has forgotten it.
func (n *node) hasArrived(r *rsc) bool {
	last := instance.On(n.stat, r.nameOn(n)).Last
	return last != nil && instance.Transition(last)[0] == 0 && transition.DefinitionOf(last).MigratedAt > 0
}

// settleHistory puts the finishing touches on what the histories of several nodes mean together.
func (w *world) settleHistory() {
	for _, r := range w.all {
		if !r.primitive() {
			continue
		}
		for _, n := range r.running {
			if r.managed && w.opts.fencing && n.hasLeft() { // only the history of all nodes shows whether a maintenance holds r
				w.mark(n, r.id+" may still be active there")
			}
		}
		w.probeMigrationTarget(r)
		r.endPartial()
		if len(r.running) > 1 && r.partialTo == nil && r.recovery == multiBlock {
			r.blocked, r.managed = true, false
			r.blockedWhy = "it is active on " + strconv.Itoa(len(r.running)) + " nodes, and multiple-active is block"
			if p := r.parent; p.isGroup() && p.recovery == multiBlock {
				for _, k := range p.kids {
					k.managed = false
				}
			}
		}
	}
}
