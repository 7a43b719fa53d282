package scheduler

// awaitVacatedTarget makes a migration wait until an anti-colocated resource has left the target. Its stops on other nodes do not matter,
// and waiting for them would close a loop. Resources that swap nodes share one briefly, because the alternative is a restart.
func (w *world) awaitVacatedTarget(r, other *rsc, migration *action) {
	other.leaves(func(l *rsc) {
		for _, a := range l.stopsAndProbes() {
			switch {
			case a.node != r.assigned:
			case a.task == taskStop && l.migrating:
				w.order(a, migration, yields)
			default:
				w.order(a, migration, 0)
			}
		}
	})
}
