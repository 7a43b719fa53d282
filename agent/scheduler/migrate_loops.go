package scheduler

import (
	"slices"
)

// A live migration needs its target before it releases its source, whereas a clone stops instances before it starts any. A resource that is ordered
// after cloned storage therefore waits for itself if the storage stops on one node and starts on another in the same transition.

// awaitsOtherNodes reports whether an edge makes a migration wait for a clone that starts nothing on the migration's target.
func (e *edge) awaitsOtherNodes() bool {
	f, t := e.first, e.then
	if !f.rsc.hasInstances() || f.task != taskRunning || t.rsc == nil || t.rsc.assigned == nil {
		return false
	}
	return t.is(taskMigrateTo, taskMigrateFrom, taskStart) && movesAlong(t) && !needsAny(f.rsc, taskStart, t.rsc.assigned)
}

// protectsSource reports whether an edge that follows the stop of a migrating resource keeps what it needs running on its source until it has left.
func (e *edge) protectsSource(stop *action) bool {
	t := e.then
	switch {
	case stop.rsc.partialTo != nil || t.rsc == nil: // it has left already
		return false
	case t.task == taskStopped && t.rsc == e.first.rsc.parent:
		return slices.ContainsFunc(t.out, func(next *edge) bool { return next.protectsSource(stop) })
	}
	return e.flags&forcesFirst != 0 && beginning(t.task) == taskStop && !movesAlong(t) && needsAny(t.rsc, taskStop, stop.node)
}

// isOfMigratingGroup reports whether an action belongs to a group that moves only by live migration. Such a group is running, and has stopped, only
// after the stops on its source, so other migrations must wait for those of its members instead.
func (a *action) isOfMigratingGroup() bool {
	return a.rsc.isGroup() && movesAlong(a)
}

// giveUpMigrations records the migrations that are part of a loop, so that they are planned again as a stop and a start. One that has
// begun is completed without the weakest ordering. It reports whether there were any.
func (w *world) giveUpMigrations(loop []*edge) (found bool) {
	for _, e := range loop {
		if e.flags&halves != 0 {
			w.circular[e.first.rsc.id], found = true, true
		}
	}
	return found
}
