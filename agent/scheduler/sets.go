package scheduler

import (
	"cmp"
	"slices"
	"strconv"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// unpackColocation makes the pairs of a colocation, with or without sets.
func (w *world) unpackColocation(c *cib.Colocation) {
	score, err := cib.ParseScore(c.Score)
	if err != nil && c.Score != "" {
		w.problemf("constraint %s: %v; using 0", c.ID, err)
	}
	if len(c.Sets) > 0 {
		if c.Score == "" {
			score = infinity
		}
		w.colocateSets(c, score)
		return
	}
	if c.Score == "" || score == 0 {
		return
	}
	deps, pris := w.lookup(c.Resource, c.ID), w.lookup(c.With, c.ID)
	if len(deps) > 1 && len(pris) > 1 {
		w.problem("constraint " + c.ID + ": only one side of a colocation may be a tag or template; it is ignored")
		return
	}
	// A tag stands for each of its resources.
	for _, d := range deps {
		for _, p := range pris {
			w.colocate(c, score, d, p, parseRole(c.Role), parseRole(c.WithRole))
		}
	}
}

// bind adds an implicit colocation.
func (w *world) bind(id string, score int, dep, pri *rsc, influence bool) {
	w.colocate(&cib.Colocation{ID: id, Influence: strconv.FormatBool(influence)}, score, dep, pri, roleUnknown, roleUnknown)
}

// colocate adds one pair of a constraint.
func (w *world) colocate(c *cib.Colocation, score int, dep, pri *rsc, depRole, priRole role) {
	if dep == pri || score == 0 || depRole == rolePromoted && !dep.hasInstances() && dep.inClone() == nil { // it is never promoted
		return
	}
	k := &colocation{id: c.ID, dep: dep, pri: pri, depRole: dep.roleMeant(depRole), priRole: pri.roleMeant(priRole), score: score,
		attr: cmp.Or(c.NodeAttribute, "#uname"), influence: settings.True(c.Influence, dep.critical)}
	w.colocations = append(w.colocations, k)
	dep.with = append(dep.with, k)
	pri.dependents = append(pri.dependents, k)
}

// roleMeant is the role that a colocation names, or roleUnknown for any: what is started is there in either role, and the instances of a
// clone that is not promotable have none.
func (r *rsc) roleMeant(ro role) role {
	if ro == roleStarted || r.isClone() && !r.clone.promotable {
		return roleUnknown
	}
	return ro
}

// sortColocations puts the constraints of each resource into the order in which they are honoured: important ones first.
func (w *world) sortColocations() {
	for _, r := range w.all {
		slices.SortStableFunc(r.with, byPrimary)
		slices.SortStableFunc(r.dependents, byDependent)
	}
}

func byPrimary(a, b *colocation) int   { return compareColocations(a, b, a.pri, b.pri) }
func byDependent(a, b *colocation) int { return compareColocations(a, b, a.dep, b.dep) }

// compareColocations orders by the other resource: higher priority first; then clones before others, promotable ones
// first of all; then by ID. Of two with the same resource, what draws comes before what repels.
func compareColocations(a, b *colocation, x, y *rsc) int {
	return cmp.Or(y.priority-x.priority, cloneRank(y)-cloneRank(x), cmp.Compare(x.id, y.id), b.score-a.score)
}

func cloneRank(r *rsc) int {
	switch {
	case r.isClone() && r.clone.promotable:
		return 2
	case r.isClone():
		return 1
	}
	return 0
}

// setMembers is a resource set with its resources.
type setMembers struct {
	conf       *cib.ResourceSet
	rscs       []*rsc
	sequential bool
	role       role
}

// first returns the resources with which a set begins: all of them, unless it is sequential.
func (m *setMembers) first() []*rsc {
	if m.sequential && len(m.rscs) > 0 {
		return m.rscs[:1]
	}
	return m.rscs
}

// last returns those with which it ends.
func (m *setMembers) last() []*rsc { return m.rscs[len(m.rscs)-len(m.first()):] }

func (w *world) members(sets []cib.ResourceSet, where string) []setMembers {
	var out []setMembers
	for i := range sets {
		s := w.set(&sets[i])
		m := setMembers{conf: s, sequential: settings.True(s.Sequential, true), role: parseRole(s.Role)}
		for _, id := range s.Resources {
			m.rscs = append(m.rscs, w.lookup(id, where)...)
		}
		out = append(out, m)
	}
	return out
}

func (w *world) colocateSets(c *cib.Colocation, score int) {
	sets := w.members(c.Sets, c.ID)
	for i := range sets {
		w.colocateWithin(c, &sets[i], score)
	}
	for i := 0; i+1 < len(sets); i++ {
		// Each set is placed with the one after it.
		for _, dep := range sets[i].first() {
			for _, pri := range sets[i+1].last() {
				w.colocate(c, score, dep, pri, sets[i].role, sets[i+1].role)
			}
		}
	}
}

func (w *world) colocateWithin(c *cib.Colocation, s *setMembers, score int) {
	local := score
	if s.conf.Score != "" {
		if n, err := cib.ParseScore(s.conf.Score); err == nil {
			local = n
		}
	}
	if local == 0 || !s.sequential {
		return
	}
	for i := 1; i < len(s.rscs); i++ {
		switch r, earlier := s.rscs[i], s.rscs[:i]; {
		case s.conf.Ordering != "" && s.conf.Ordering != "group":
			w.colocate(c, local, earlier[i-1], r, s.role, s.role)
		case local > 0:
			w.colocate(c, local, r, earlier[i-1], s.role, s.role)
		default: // apart from each other: every pair counts
			for _, other := range earlier {
				w.colocate(c, local, r, other, s.role, s.role)
			}
		}
	}
}
