package scheduler

import (
	"slices"
	"strings"
)

// withoutReaders returns the node scores of a clone with the preferences of its dependents, except those that want to be with an unpromoted
// instance, or away from the promoted one (one member of a group is enough); nil if there are none. Their preference for a node is no reason to promote there: they would have
// to leave, their stickiness would then favor the next node, and the roles would swap forever.
func (w *world) withoutReaders(r *rsc) []int {
	reader := func(c *colocation) bool {
		return c.score > 0 && slices.ContainsFunc(firstLeaf(c.dep).withListOfGroup(), func(k *colocation) bool {
			return k.pri == c.pri && k.priRole >= roleUnpromoted && (k.priRole == roleUnpromoted) == (k.score > 0)
		})
	}
	if !r.clone.promotable || !slices.ContainsFunc(r.dependentList(), reader) {
		return nil
	}
	scores := slices.Clone(r.scores)
	for _, c := range r.dependentList() {
		if !reader(c) && c.influences() {
			scores = w.merge(scores, c.dep, r, c, float64(c.score)/infinity, true)
		}
	}
	return scores
}

// unreadable says whether an instance reports that it accepts no queries where it is placed, for example while it copies its data: the word
// reads=no in its node's attribute copy-NAME (resources/cluster.Copy).
func unreadable(instance *rsc) bool {
	n := instance.assigned
	return n != nil && instance.anyLeaf(func(l *rsc) bool {
		words, _, _ := strings.Cut(n.attrs["copy-"+l.base], "note=")
		return slices.Contains(strings.Fields(words), "reads=no")
	})
}
