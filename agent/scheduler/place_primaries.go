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
		if !r.primitive() || r.assigned != nil || r.inClone() != nil || r.target == roleStopped || w.opts.placement != "default" {
			continue
		}
		with := lists.WithoutFunc(r.withListOfGroup(), func(c *colocation) bool { return c.score < infinity || !goesOn(c.pri, false) })
		for _, c := range with {
			if len(with) > 1 && plan.world.all[i].assigned == nil && tries < joinTriesMax {
				tries++
				l := newLessons()
				l.leading = append(slices.Clip(plan.world.leading), c.pri.uber().id)
				if next := planFrom(l, w.cib, w.now); service(next) > service(plan) {
					plan = next
				}
			}
		}
	}
	return plan
}
