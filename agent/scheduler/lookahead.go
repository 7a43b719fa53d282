package scheduler

import (
	"cmp"
	"maps"
	"slices"
)

// A healthy resource gives up its node or its promotion only for a reason that lasts. Some reasons do not: the stickiness or the promotion score
// of something that the move stops, capacity that it frees, or the maintenance of another resource. Consecutive plans would then undo each other.

// promotionPin follows the ID of a primitive in the key of a lesson about its promotion.
const promotionPin = " promoted"

// outlook is a state that may follow the current one.
type outlook int

const (
	allManaged outlook = iota // maintenance has ended, and nothing else has changed
	firstStops                // the plan has stopped only what has no active dependent, and started the dependents that wait for nothing
	begun                     // the plan has run its stops, but not those of the voluntary changes
	overtaking                // the plan has run its stops, but not those of what it displaces to a worse node
	halfway                   // the plan has run its stops, and none of its starts
	unstarved                 // halfway, for a plan in which no blocked start changes the order of placement
	finished                  // the plan has run
)

// changesFreely reports whether the plan moves a healthy primitive from a node where it may stay, or demotes it.
func (r *rsc) changesFreely() bool {
	n := r.current()
	return n.usable() && r.assigned != nil && !r.failed && r.managed &&
		(r.assigned != n && (r.mayStay || r.at(n) >= 0) || r.role == rolePromoted && r.next == roleUnpromoted)
}

// voluntary reports whether a primitive changes freely, and other resources may be the reason.
func (w *world) voluntary(r *rsc) bool {
	return r.changesFreely() && (w.opts.byCapacity || len(r.dependentList()) > 0 || w.inMaintenance || len(forcedStops(r)) > 0)
}

// learnFromOutlooks places the resources again for each outlook, and pins the voluntary changes that one of them would undo.
// Demotions are judged last: a move that is called off may be what stops the next primary.
func (w *world) learnFromOutlooks() {
	promotions, known := map[string]string{}, w.count()
	followsPromotion := func(c *colocation) bool { return c.priRole == rolePromoted && c.depRole != rolePromoted } // it has other scores once the plan has run
	for o := allManaged; o <= finished && slices.ContainsFunc(w.all, w.voluntary); o++ {
		next := w.settledIn(o)
		for i, r := range w.all {
			switch then := next.all[i]; {
			case !w.voluntary(r) || then.assigned == nil || then.assigned.name != r.current().name && (o != begun || !r.losesAppeal(then)):
			case o == allManaged && cmp.Or(then.container, then).isReplacedOn(next.nodes[r.assigned.idx]): // the reason lasts, and the instance that would serve it cannot move
			case r.assigned != r.current() && (o != finished || !then.isRunningOn(then.assigned)):
				if !r.promotable() || !r.parent.isGroup() || r.parent.active(true) { // else its move has begun, and the next plan would begin it again
					w.pinned[r.id] = cmp.Or(w.pinned[r.id], "the reason for a move would not last")
				}
			case r.assigned == r.current() && then.next == rolePromoted && !needsAny(r, taskStop, nil) && (o != finished || !slices.ContainsFunc(r.dependentList(), followsPromotion)):
				promotions[r.id+promotionPin] = "the reason for a demotion would not last"
			}
		}
	}
	if w.count() == known {
		maps.Copy(w.pinned, promotions)
	}
}

// startsAtOnce reports whether the plan starts a colocated primitive that is stopped, and that waits for no action outside its group.
func (r *rsc) startsAtOnce() bool {
	unit := r
	if r.uber().isGroup() {
		unit = r.uber()
	}
	awaits := func(e *edge) bool {
		return e.flags&hidden == 0 && e.first.done() && (unit == r || !inside(e.first.rsc, unit))
	}
	isFree := func(a *action) bool { return !slices.ContainsFunc(a.in, awaits) }
	return r.primitive() && r.running == nil && len(unit.with) > 0 && slices.ContainsFunc(r.acting(taskStart), isFree) && slices.ContainsFunc(unit.acting(taskStart), isFree)
}

func (r *rsc) isDisplaced() bool { return r.assigned != nil && r.at(r.assigned) < r.at(r.current()) }

// losesAppeal reports whether a voluntary move restarts what draws r to its target, so that r goes elsewhere in an outlook, or has no reason left to go there.
func (r *rsc) losesAppeal(then *rsc) bool {
	to := r.assigned
	lost := (then.assigned.name != to.name || then.at(to) <= 0) && then.at(to) < r.at(to)
	if r.at(r.current()) < 0 { // by its dependents
		lost = then.at(r.current()) >= then.at(then.assigned)
	}
	return to != r.current() && lost && len(forcedStops(r)) > 0
}

// settledIn returns the world of an outlook, placed so that nothing is evicted for capacity that a plan would keep.
func (w *world) settledIn(o outlook) *world {
	l := w.lessons
	if o == allManaged {
		if !w.inMaintenance {
			return w
		}
		l = newLessons()
		l.managesAll = true
		return planFrom(l, w.cib, w.now).world
	}
	if o == unstarved {
		if len(l.starved) == 0 {
			return w
		}
		l.starved = nil
	}
	for l.crowding = map[[2]string]bool{}; ; { // the next plan begins without them
		known, next := l.count(), w.placedIn(o, l)
		if next.learnFromEvictions(); l.count() == known {
			return next
		}
	}
}

func (w *world) placedIn(o outlook, l lessons) *world {
	next := l.unpack(w.cib, w.now)
	for _, n := range next.nodes {
		n.running, n.instances = nil, nil
	}
	for i, r := range w.all {
		then := next.all[i]
		then.running = nil
		if o == finished || o == firstStops && r.startsAtOnce() {
			for _, p := range w.activeAfter(r) {
				then.role, then.failed = parseRole(p.Role), false
				then.runOn(next.byName[p.Node])
			}
			continue
		}
		for _, n := range r.running {
			stays := func(k *rsc) bool { return currentOf(k) == n && !needsAny(k, taskStop, n) }
			losesPrimary := func(c *colocation) bool {
				return c.score >= infinity && needsAny(c.pri, taskStop, n) && !slices.ContainsFunc(c.pri.turns, stays)
			}
			runs := func(c *colocation) bool { return c.dep.active(false) }
			moves := w.voluntary(r) || r.guest != nil && r.container != nil && w.voluntary(r.container) // a connection stops just before its VM
			if o == firstStops && slices.ContainsFunc(r.dependentList(), runs) || (o == begun || o == overtaking && r.isDisplaced()) && moves ||
				!needsAny(r, taskStop, n) && !slices.ContainsFunc(r.withListOfGroup(), losesPrimary) {
				then.runOn(next.nodes[n.idx])
			} else {
				then.role, then.failed = roleStopped, false
				delete(next.nodes[n.idx].attrs, "master-"+r.historyName())
			}
		}
	}
	next.applyConstraints()
	next.placeAll()
	return next
}
