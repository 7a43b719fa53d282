package scheduler

import (
	"cmp"
	"slices"

	"paceline/agent/sys/lists"
)

// A healthy resource that can migrate is not stopped for an obstacle that will pass: a target has rejected it, a clone has yet to
// start there, or a backoff applies there. It waits on its node, even in standby, and so does everything that it needs there. Only virtual
// machines wait for a clone or a backoff; other resources restart, as in Pacemaker.

// migrationWait is a lesson: resources that keep their node in this plan.
type migrationWait struct {
	held          []string
	why           string
	clone, target string // the start that is awaited, if any
}

// placeAllButWaiting places the resources. Those that wait are placed like unmanaged ones, but orderings still apply to them.
func (w *world) placeAllButWaiting() {
	for _, r := range w.all {
		wait := w.waiting[r.id]
		if len(wait.held) == 0 {
			continue
		}
		for _, x := range w.all {
			if x.managed && x.next != roleStopped && slices.Contains(wait.held, x.id) {
				x.managed, x.kept = false, cmp.Or(w.waiting[x.id].why, r.id+" waits there for its live migration")
				defer func() { x.managed = true }()
			}
		}
	}
	w.placeAll()
}

// staysOnDrainedNode reports whether a primitive is assigned to a node in standby or in bad health, because it or its company has yet to migrate,
// or it is frozen.
func (r *rsc) staysOnDrainedNode() bool {
	return (r.kept != "" || r.keptForHandover || r.frozen) && r.assigned != nil && (r.assigned.standby || r.assigned.health < 0)
}

// learnFromRestarts finds the resources that wait in vain. It follows the lessons that may remove the reason for their restart.
func (w *world) learnFromRestarts() {
	known := w.count()
	for _, r := range w.all {
		if wait, waits := w.waiting[r.id]; waits && (needsAny(r, taskStop, r.current()) || wait.clone != "" && !w.startsInstance(wait.clone, w.byName[wait.target])) {
			w.inVain[r.id] = true
		} else if slices.ContainsFunc(wait.held, w.restartsBehindItsGroup) {
			w.inVain[r.id] = true
		}
	}
	if w.count() > known {
		clear(w.waiting) // a wait that is in vain is no reason for another
	}
}

// restartsBehindItsGroup reports whether a primitive starts again on a node that the first member of its group leaves.
func (w *world) restartsBehindItsGroup(id string) bool {
	r := w.byRsc[id]
	return r != nil && r.parent.isGroup() && firstLeaf(r.parent).assigned != r.assigned && needsAny(r, taskStart, r.assigned)
}

// findWaits finds the resources that this plan stops although they could migrate later.
func (w *world) findWaits() {
	for _, r := range w.all {
		if w.waiting[r.id].why != "" || w.inVain[r.id] || !r.primitive() || !r.migratable || r.migrating || r.isRemote || r.inClone() != nil || r.assigned == r.current() {
			continue
		}
		var wait migrationWait
		for _, x := range w.neededToStay(r) {
			wait.held = append(wait.held, x.id)
			if r.assigned == nil {
				wait.why = cmp.Or(wait.why, w.awaitedMigration(x, map[*rsc]bool{}))
			} else if c := x.uber(); r.isVM() && c.hasInstances() && w.startsInstance(c.id, r.assigned) {
				wait.clone, wait.target, wait.why = c.id, r.assigned.name, r.id+" migrates when "+c.id+" has started on "+r.assigned.name
			} else if r.isVM() && !x.isRunningOn(r.assigned) {
				wait.why = cmp.Or(wait.why, w.pauses(x, r.assigned), w.pausedPrimary(r))
			}
		}
		if wait.why != "" {
			w.waiting[r.id] = wait
		}
	}
}

// pausedPrimary names the backoff on the target of a rejected resource that delays something with which it must run, if any.
func (w *world) pausedPrimary(r *rsc) (why string) {
	r.anyPrimary(func(c *colocation) bool {
		return r.refused != nil && c.score >= infinity && c.pri.anyLeaf(func(l *rsc) bool {
			if pause := w.pauses(l, r.assigned); pause != "" {
				why = "it needs " + l.base + ", and " + pause
			}
			return why != ""
		})
	})
	return why
}

// awaitedMigration names the migration that keeps r from any node for the moment: its own, or that of something with which it must run,
// directly or not. It returns "" if there is none.
func (w *world) awaitedMigration(r *rsc, seen map[*rsc]bool) (why string) {
	r.leaves(func(l *rsc) {
		if seen[l] || why != "" {
			return
		}
		if seen[l], why = true, w.awaitedRetry(l); why == "" && l.migratable && (l.kept != "" || l.keptForHandover) {
			why = l.id + " waits for its live migration"
		}
		for _, c := range l.withList() {
			if c.score >= infinity {
				why = cmp.Or(why, w.awaitedMigration(c.pri, seen))
			}
		}
	})
	return why
}

// startsInstance reports whether the plan brings an instance of a clone to a node.
func (w *world) startsInstance(clone string, n *node) bool {
	return slices.ContainsFunc(w.actions, func(a *action) bool {
		return a.task == taskStart && a.node == n && a.done() && a.rsc.uber().id == clone
	})
}

// neededToStay returns r, and the primitives on its node that it is colocated with or ordered after, directly or not. It returns nil if
// one of them must not stay. After a rejection, a primary on another node is included, because its demotion would stop r.
func (w *world) neededToStay(r *rsc) []*rsc {
	n, list := r.current(), []*rsc{r}
	if !n.operable() || n.shutdown || w.opts.stopAll {
		return nil
	}
	add := func(needed *rsc) (here bool) {
		if needed.anyLeaf(func(l *rsc) bool {
			if l.isRunningOn(n) {
				return l.parent.isGroup() && l.role < instanceRole(l.parent)
			}
			return l.assigned != nil && needed.isGroup()
		}) {
			return false // a group has begun to move, or to be demoted
		}
		needed.leaves(func(l *rsc) {
			primary := l.role == rolePromoted && r.refused != nil && l.current().usable() && !l.failed && needed.isPromotedAway(n)
			dispensable := l.failed && needed.isPromotedAway(n)                                        // if an order does need this replica, the wait proves to be in vain
			if primary || l.isRunningOn(n) && !dispensable && (len(l.running) == 1 || !l.migratable) { // not one in the middle of a migration
				here, list = true, lists.AppendNew(list, l)
			}
		})
		return here
	}
	for chain, i := []*rsc{r}, 0; i < len(chain); i++ { // also through what already runs elsewhere
		for _, c := range chain[i].withList() {
			if next := firstLeaf(c.pri); c.score >= infinity && c.pri.active(false) && !slices.Contains(chain, next) {
				chain = append(chain, next)
				add(c.pri)
			}
		}
	}
	for i := 0; i < len(list); i++ {
		x := list[i]
		if x.failed || (x.managed || x == r) && (len(x.running) != 1 || x.removed || x.target == roleStopped) { // what is unmanaged stays anyway
			return nil
		}
		for p := x; p != nil; p = p.parent {
			if p.lacksTicket() {
				return nil
			}
			for _, c := range p.with {
				// Resources that belong together move one by one, so they may be apart. Only an ordering restarts r with its primary.
				alone := c.score >= infinity && (c.pri.failed || !add(c.pri) && w.awaitedMigration(c.pri, map[*rsc]bool{}) == "") && len(spread(c.pri)) == 0
				if alone || c.score <= banned && c.depRole <= x.role && w.meets(n, c) {
					return nil
				}
			}
			for _, o := range w.orderings {
				if o.first == p && o.ordersStops() && o.flags&forcesFirst != 0 {
					add(o.then)
				}
			}
		}
	}
	return list
}
