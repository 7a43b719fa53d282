package scheduler

import (
	"slices"

	"paceline/agent/sys/lists"
)

// joinTriesMax bounds the additional plans of joinPrimaries.
const joinTriesMax = 6

// joinPrimaries plans again if a resource gets no node because those that it must run with are on different ones. The primary that is placed
// first draws the others, so each gets that turn. With a placement strategy, the order decides who gets capacity, and is kept.
func joinPrimaries(plan *Result) *Result {
	w, tries := plan.world, 0
	for i, r := range w.all {
		if !r.primitive() || r.assigned != nil || r.inClone() != nil || r.target == roleStopped || w.opts.byCapacity {
			continue
		}
		rivals := r.rivalPrimaries()
		for _, c := range rivals {
			if plan.world.all[i].assigned == nil && tries < joinTriesMax && !slices.ContainsFunc(rivals, (*colocation).isHalfRestarted) {
				tries++
				l := newLessons()
				l.leading = append(slices.Clip(plan.world.leading), c.pri.uber().id)
				if next := planFrom(l, w.cib, w.now); service(next) > service(plan) && !next.world.all[i].anyPrimary((*colocation).losesScore) {
					plan = next
				}
			}
		}
	}
	return plan
}

// rivalPrimaries returns the mandatory colocations of r if it has several, and otherwise those of the resource that it follows.
func (r *rsc) rivalPrimaries() []*colocation {
	for seen := map[*rsc]bool{}; !seen[r]; {
		seen[r] = true
		with := lists.WithoutFunc(r.withListOfGroup(), func(c *colocation) bool { return c.score < infinity || !goesOn(c.pri, false) })
		if len(with) != 1 {
			return with
		}
		r = firstLeaf(with[0].pri)
	}
	return nil
}

// isHalfRestarted reports whether the primary is the promoted role of a clone whose restart has begun. The instances that still run are
// then the only ones with a promotion score, which is no reason to call off what restarts them.
func (c *colocation) isHalfRestarted() bool {
	return c.priRole == rolePromoted && instanceRole(c.pri) != rolePromoted && needsAny(c.pri, taskStop, nil) &&
		c.pri.anyLeaf(func(l *rsc) bool { return l.assigned != nil && l.running == nil })
}

// losesScore reports whether the primary restarts before its promotion. The next plan finds no promotion score, and no reason to join the primaries.
func (c *colocation) losesScore() bool {
	return c.priRole == rolePromoted && c.pri.anyLeaf(func(l *rsc) bool { return l.next == rolePromoted && needsAny(l, taskStop, nil) })
}

// anyPrimary reports whether a colocation of r, or of a resource that r must run with, directly or not, passes a test.
func (r *rsc) anyPrimary(test func(*colocation) bool) bool {
	for i, queue := 0, []*rsc{r}; i < len(queue); i++ {
		for _, c := range queue[i].withList() {
			if test(c) {
				return true
			}
			if c.score >= infinity {
				queue = lists.AppendNew(queue, c.pri)
			}
		}
	}
	return false
}
