package scheduler

import (
	"cmp"
	"math"
	"slices"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
)

// withList returns the colocations in which r is the dependent, those of what holds it included.
func (r *rsc) withList() []*colocation {
	if r.withAll == nil {
		r.withAll = append(append([]*colocation{}, r.with...), r.parentWith()...)
		slices.SortStableFunc(r.withAll, byPrimary)
	}
	return r.withAll
}

// withListOfGroup is withList with the colocations that the first member of r's group has for all members.
func (r *rsc) withListOfGroup() []*colocation {
	if g := r.parent; g.isGroup() && g.colocated && g.kids[0] != r {
		return slices.Concat(r.withList(), g.kids[0].withList())
	}
	return r.withList()
}

func (r *rsc) parentWith() []*colocation {
	p := r.parent
	if p == nil {
		return nil
	}
	switch p.kind {
	case cib.KindGroup:
		// Where members stay together, the first goes where the group should.
		if !p.colocated {
			break
		}
		if p.kids[0] != r {
			if !afterUnmanaged(r) {
				return nil
			}
			break
		}
		list := slices.Concat(p.with, p.parentWith())
		for _, k := range p.kids[1:] {
			for _, c := range k.with {
				if c.id != groupMembers && c.mandatory() {
					list = append(list, c)
				}
			}
		}
		return list
	case cib.KindBundle:
		// Containers go where the bundle should; the promoted role is that of the clone inside.
		return lists.Filter(p.with, func(c *colocation) bool {
			return (c.depRole == rolePromoted) == r.isClone() && (r.isClone() || r.container == nil &&
				r.guest == nil)
		})
	}
	return slices.Concat(p.with, p.parentWith())
}

// afterUnmanaged tells whether a member before r is not managed: that one stays wherever it is, so that what follows it has
// to obey the colocations of the group itself.
func afterUnmanaged(r *rsc) bool {
	return slices.ContainsFunc(r.earlierMembers(), func(k *rsc) bool { return !k.managed })
}

// dependentList returns the colocations in which r is the primary, those of what holds it included.
func (r *rsc) dependentList() []*colocation {
	if r.dependentAll == nil {
		r.dependentAll = append(append([]*colocation{}, r.dependents...), r.parentDependents()...)
		slices.SortStableFunc(r.dependentAll, byDependent)
	}
	return r.dependentAll
}

func (r *rsc) parentDependents() []*colocation {
	p := r.parent
	if p == nil {
		return nil
	}
	switch p.kind {
	case cib.KindGroup:
		// What is placed with the group is placed with its last member, which comes last to life.
		if p.colocated && p.kids[len(p.kids)-1] != r {
			return nil
		}
	case cib.KindBundle:
		return lists.Filter(p.dependents, func(c *colocation) bool {
			return (c.priRole == rolePromoted) == r.isClone() && (r.isClone() || r.guest == nil)
		})
	}
	return slices.Concat(p.dependents, p.parentDependents())
}

// groupMembers is the ID of the colocations within groups.
const groupMembers = "#group-members"

// groupColocations ties each member of a group to the one before it.
func (w *world) groupColocations() {
	for _, g := range w.all {
		if !g.isGroup() || !g.colocated {
			continue
		}
		for i := 1; i < len(g.kids); i++ {
			w.bind(groupMembers, infinity, g.kids[i], g.kids[i-1], g.kids[i].critical)
		}
	}
}

func (w *world) placePrimaries(r *rsc) {
	for _, c := range r.withList() {
		w.place(c.pri, nil)
	}
}

// followPrimaries places what r is to be placed with, and applies where that is to the scores of r: what must be, or
// what should be.
func (w *world) followPrimaries(r *rsc, must bool) {
	for _, c := range r.withList() {
		if c.mandatory() != must {
			continue
		}
		w.place(c.pri, nil)
		var saved []int
		if c.depRole == rolePromoted || !c.mandatory() {
			saved = slices.Clone(r.scores)
		}
		w.applyColocation(r, c.pri, c)
		if saved != nil && !w.leavesNode(r, r.scores) {
			r.scores = saved
		}
		if !must && !r.managed && len(r.running) == 1 && places(c.pri, r.current(), c.attr) {
			r.ifManaged = add(r.ifManaged, c.score)
		}
	}
}

func (c *colocation) mandatory() bool { return c.score >= infinity || c.score <= banned }

// dependentIsPlaced reports whether a mandatory dependent, its group or one of its instances got a node and its role, or may get them when the
// starting instances of a clone have set their promotion scores. Until then, a planned promotion is provisional.
func (c *colocation) dependentIsPlaced() bool {
	if d := firstLeaf(c.dep); c.score >= infinity && d.content && d.current() == currentOf(c.pri) && !d.merging && d.inClone() == nil && len(d.withList()) == 1 { // it only follows
		d.merging = true
		defer func() { d.merging = false }()
		return d.assigned != nil && slices.ContainsFunc(d.dependentList(), (*colocation).dependentIsPlaced)
	}
	promoted := func(l *rsc) bool { return l.next == rolePromoted }
	getsRole := c.depRole != rolePromoted || c.dep.anyLeaf(promoted) || needsAny(c.dep, taskStart, nil) ||
		slices.ContainsFunc(firstLeaf(c.dep).dependencies, func(d transition.Dependency) bool { return d.Flags&transition.DependencyOnPromoted != 0 })
	benefits := c.score >= infinity || c.score <= banned && places(c.dep, currentOf(c.pri), c.attr)
	return benefits && (getsRole && goesOn(cmp.Or(c.dep.parent, c.dep), false) || c.dep.anyPrimary(func(k *colocation) bool {
		return k.priRole == rolePromoted && (!k.pri.anyLeaf(promoted) || instanceRole(k.pri) != rolePromoted) &&
			k.pri.anyLeaf(func(l *rsc) bool { return needsAny(l, taskStart, nil) && !needsAny(l, taskStop, nil) }) // the move itself may restart the others
	}))
}

// awaitsScores reports whether the dependent must also be with the primary of a clone that has none yet, and whose instances are starting.
func (c *colocation) awaitsScores() bool {
	return c.dep.anyPrimary(func(k *colocation) bool {
		return k.priRole == rolePromoted && instanceRole(k.pri) != rolePromoted && k.pri.anyLeaf(func(l *rsc) bool { return l.startPending })
	})
}

// applyColocation changes the scores of the dependent r by where the primary is.
func (w *world) applyColocation(r, pri *rsc, c *colocation) {
	switch pri.kind {
	case cib.KindGroup:
		w.applyGroupPrimary(r, pri, c)
		return
	case cib.KindClone, cib.KindBundle:
		w.applyClonePrimary(r, pri, c)
		return
	}
	if !pri.placed || !w.colocationCounts(r, pri, c) {
		return
	}
	if pri.assigned == nil {
		if c.score < 0 {
			return
		}
		work := slices.Clone(r.scores)
		for i, s := range work {
			if s != absent {
				work[i] = add(s, -c.score)
			}
		}
		w.adopt(r, work, c)
		return
	}
	w.applyNodes(r, []*node{pri.assigned}, c)
}

// colocationCounts tells whether a colocation that names roles is about the roles that the two will have.
func (w *world) colocationCounts(r, pri *rsc, c *colocation) bool {
	keepsOff := c.depRole == roleUnpromoted && c.score <= banned && r.next == roleUnknown // what is placed is not promoted yet
	if c.depRole != roleUnknown && c.depRole != roleStarted && r.next != c.depRole && !keepsOff {
		return false
	}
	return c.priRole == roleUnknown || pri.next == c.priRole
}

// applyNodes adds the score of a colocation for the nodes that match where its primary is.
func (w *world) applyNodes(r *rsc, at []*node, c *colocation) {
	work := slices.Clone(r.scores)
	values := map[string]bool{}
	for _, n := range at {
		values[c.valueOn(n)] = true
	}
	for _, n := range w.nodes {
		s := work[n.idx]
		if s == absent {
			continue
		}
		if values[c.valueOn(n)] {
			if c.score < infinity {
				work[n.idx] = add(s, c.score)
			}
		} else if c.score >= infinity {
			work[n.idx] = banned
		}
	}
	w.adopt(r, work, c)
}

func (w *world) adopt(r *rsc, work []int, c *colocation) {
	if c.mandatory() || w.leavesNode(r, work) {
		r.scores = work
	}
}

// valueOn is the node attribute by which a colocation tells places apart.
func (c *colocation) valueOn(n *node) string {
	n = hostOf(n)
	if c.attr == "#uname" {
		return n.name
	}
	return n.attrs[c.attr]
}

// applyGroupPrimary colocates with a group: with its last member, or with every one where they do not stay together.
func (w *world) applyGroupPrimary(r, g *rsc, c *colocation) {
	switch {
	case len(g.kids) == 0 || !g.placed:
	case g.colocated && c.score >= infinity:
		w.applyColocation(r, g.kids[len(g.kids)-1], c)
	case g.colocated:
		w.applyColocation(r, g.kids[0], c)
	case c.score < infinity:
		for _, k := range g.kids {
			w.applyColocation(r, k, c)
		}
	}
}

// heedDependents lets what will be placed with r have its say about where r goes.
func (w *world) heedDependents(r *rsc, must bool) {
	own := r.scores
	for _, c := range r.dependentList() {
		if c.mandatory() != must || !c.influences() || w.pinned[r.id] != "" {
			continue
		}
		// An instance is not driven away by a dependent that cannot go along: the dependent alone stays behind.
		r.scores = w.merge(r.scores, c.dep, r, c, float64(c.score)/infinity, must && r.uber().hasInstances())
	}
	if c := r.inClone(); c != nil && c.clone.nodeMax > 1 && r.current() != nil && len(c.dependents) > 0 {
		for _, l := range r.likes() { // one instance on a node is enough for them, so they attract no second one
			if n := l.assigned; n != nil && n != r.current() {
				r.scores[n.idx] = min(r.scores[n.idx], own[n.idx])
			}
		}
	}
}

// influences reports whether the dependent's preferences count. With influence=false they count only while neither resource is active: a stopped
// dependent that drew its primary to a node could not keep it there.
func (c *colocation) influences() bool {
	return c.influence || !c.dep.active(false) && !c.pri.active(false)
}

// merge adds the preferences of src, which is placed in relation to target, to scores, and returns the sum. What
// depends on src is asked in turn. Where nothing would be left to choose, scores are returned as they were.
func (w *world) merge(scores []int, src, target *rsc, c *colocation, factor float64, positive bool) []int {
	if src.merging || src.givenUp() || c.depRole == rolePromoted && firstLeaf(src).target == roleUnpromoted || c.score < 0 && (src.mustFollow(target) || src.mustFollow(c.pri)) || c.isOverruled() {
		return scores
	}
	if g := src.parent; g.isGroup() && g.colocated && c.score >= infinity && !g.merging && !inside(c.pri, g) { // a member takes its group along
		src = g
	}
	if src.isGroup() {
		return w.mergeGroup(scores, src, target, c, factor, positive)
	}
	src.merging = true
	defer func(own []int) { src.merging, src.scores = false, own }(src.scores)
	// A promotion score yields to the other primaries of a dependent only in joinPrimaries, which checks that more services run for it.
	if c.score >= infinity && factor > 0 && (!w.rating || w.leading != nil) { // target keeps one of the nodes for which it has INFINITY
		fits := func() bool {
			return slices.ContainsFunc(w.required(scores), func(n *node) bool { return src.at(n) >= 0 })
		}
		own, fitted := src.scores, fits()
		if w.narrowToPlaced(src, target); fitted && !fits() {
			src.scores = own
		}
	}
	work := w.mergeScores(scores, src, c, factor, positive)
	// A dependent that could run beside no instance must not erase the other scores for a promotion.
	if w.rating && slices.Max(work) <= banned || !w.rating && (!w.leavesNode(target, work) || positive && !w.anyAvailable(w.mergeScores(scores, src, c, factor, false))) {
		return scores
	}
	for _, k := range src.dependentList() {
		// What only prefers to be with a stopped resource does not follow it, so it is no reason for target to move.
		if !k.influences() || !k.influence && target.active(false) || k.dep == target || src.target == roleStopped && !k.mandatory() {
			continue
		}
		next := math.Copysign(1, factor) * float64(k.score) / infinity // its own bond counts, not how firm the others are
		if k.id == groupMembers {
			next = factor // a group is bound as a whole
		}
		if k.attr == "#uname" && c.attr != k.attr { // it is no closer to target than src is
			k = new(*k)
			k.attr = c.attr
		}
		if merged := w.merge(work, k.dep, target, k, next, positive); w.leavesNode(src, merged) || !w.leavesNode(src, work) || w.rating {
			work = merged
		}
	}
	return work
}

// narrowToPlaced replaces the scores of a dependent of target by a copy that bans the nodes where its other primaries are not placed, or
// cannot be. Otherwise the primaries could choose different nodes, and leave it none.
func (w *world) narrowToPlaced(r, target *rsc) {
	for _, c := range r.withListOfGroup() {
		if c.score < infinity || c.depRole != roleUnknown || c.pri.uber() == target.uber() || c.pri.merging || r.next == roleStopped {
			continue
		}
		own, nodes := r.scores, w.nodesInRole(c.pri, c.priRole)
		if !c.pri.placed && c.pri.hasInstances() {
			nodes = lists.Filter(w.nodes, func(n *node) bool { // unlike promotion scores, bans outlast a restart
				return c.pri.anyLeaf(func(l *rsc) bool { return l.at(n) > banned }) && (c.priRole != rolePromoted || !w.bansPromotion(c.pri, n))
			})
		} else if !c.pri.placed {
			if nodes = w.required(firstLeaf(c.pri).scores); nodes == nil {
				nodes = lists.WithoutFunc(w.nodes, func(n *node) bool {
					return firstLeaf(c.pri).at(n) <= banned || c.pri.anyLeaf(func(l *rsc) bool { return w.isBoundAway(l, target, n) })
				})
			}
		}
		if first := firstLeaf(c.pri); first.target == roleStopped { // it may be restarting
			nodes = lists.WithoutFunc(w.nodes, func(n *node) bool { return first.bannedWhy(n) != "" })
		}
		if w.applyNodes(r, nodes, c); !w.anyAvailable(r.scores) {
			r.scores = own
		}
	}
}

// bansPromotion reports whether a location constraint bans the promoted role of r from n.
func (w *world) bansPromotion(r *rsc, n *node) bool {
	return slices.ContainsFunc(w.promotedAt[r], func(i int) bool { return w.locations[i].scores[n] <= banned })
}

// isPromotedAway reports whether r has promoted instances on usable nodes, but none on n.
func (r *rsc) isPromotedAway(n *node) bool {
	var nodes []*node
	r.leaves(func(l *rsc) {
		if l.role == rolePromoted && l.current().usable() {
			nodes = append(nodes, l.current())
		}
	})
	return nodes != nil && !slices.Contains(nodes, n)
}

// isSettledAway reports whether all instances of a clone run where they may stay, and none on n. None would move there for a promotion.
// A clone with several colocations is never settled: another one may move it after its primary has followed.
func (r *rsc) isSettledAway(n *node) bool {
	settled := 0
	for _, k := range r.kids {
		switch at := currentOf(k); {
		case at == n:
			return false
		case at.usable() && r.at(at) >= r.at(n):
			settled++
		}
	}
	return r.isClone() && len(r.with) == 1 && settled >= r.clone.max
}

// isBoundAway reports whether r must run with a resource that is placed, promoted or only allowed on other nodes than n, or has a dependent that must be elsewhere.
// A promotion does not count if a move of target would end it.
func (w *world) isBoundAway(r, target *rsc, n *node) bool {
	return slices.ContainsFunc(r.withList(), func(c *colocation) bool {
		at := c.pri.current()
		return c.score >= infinity && c.depRole == roleUnknown && (c.pri.placed && !places(c.pri, n, c.attr) ||
			!c.pri.placed && c.attr == "#uname" && (at != n && at.usable() && c.pri.at(at) >= infinity || firstLeaf(c.pri).at(n) <= banned ||
				c.priRole == rolePromoted && c.pri.isPromotedAway(n) && !slices.Contains(w.prerequisitesOf(c.pri), target.uber())))
	}) || slices.ContainsFunc(r.dependentList(), func(c *colocation) bool {
		d := firstLeaf(c.dep)
		return c.score >= infinity && c.attr == "#uname" && c.influences() && !d.merging && // the scores of a dependent that is being merged count anyway
			(d.at(n) <= banned && slices.Max(d.scores) >= 0 || d.managed && d.at(n) < infinity && w.required(d.scores) != nil)
	})
}

// required returns the usable nodes that have a score of INFINITY.
func (w *world) required(scores []int) []*node {
	return lists.Filter(w.nodes, func(n *node) bool { return scores[n.idx] >= infinity && n.usable() })
}

// givenUp tells whether r is left stopped until somebody looks at it: then what it prefers is no reason for others to stay or to move.
func (r *rsc) givenUp() bool {
	return !r.placed && (r.failed && r.next == roleStopped || r.recovery == multiStopOnly && r.activeTwice())
}

// mergeGroup asks a group for its preferences: its first member, and through it the others.
func (w *world) mergeGroup(scores []int, g, target *rsc, c *colocation, factor float64, positive bool) []int {
	if len(g.kids) == 0 {
		return scores
	}
	g.merging = true
	defer func() { g.merging = false }()
	return w.merge(scores, g.kids[0], target, c, factor, positive)
}

// mergeScores adds factor times the scores of src, node by node (or by the attribute of the colocation).
func (w *world) mergeScores(scores []int, src *rsc, c *colocation, factor float64, positive bool) []int {
	work := slices.Clone(scores)
	for _, n := range w.nodes {
		s := work[n.idx]
		if s == absent || s < 0 && !c.influence { // its influence ends with the start, and the primary would stop again
			continue
		}
		at := n
		if w.rating {
			at = hostOf(n) // what is with a promoted replica runs beside its container
		}
		have := w.bestMatching(src, at, c)
		draws := c.attr != "#uname" || c.priRole != rolePromoted && firstLeaf(c.pri).promotable() // more instances, or a promotion that it does not need
		if math.Abs(factor) < 1 || src.managed && draws && c.pri.hasInstances() {                 // the primary is optional, or a pin would draw too much
			have = w.attraction(src, have)
		}
		if factor < 0 && have < 0 && (have > banned || !c.mandatory() || src.clone != nil || !w.allowedOnOne(src)) {
			continue // what src avoids does not become attractive for what avoids src, unless src has nowhere else to go
		}
		delta := scale(have, factor)
		sum := add(s, delta)
		if positive && sum < 1 && s > 0 {
			sum = 1
		} else if positive && sum < 0 && s == 0 {
			sum = 0
		}
		work[n.idx] = sum
	}
	return work
}

// attraction returns what a score of r means to others. The INFINITY that it has for being unmanaged or pinned does not attract them.
func (w *world) attraction(r *rsc, score int) int {
	if score >= infinity && (!r.managed || w.pinned[r.id] != "") && len(r.running) == 1 {
		return r.ifManaged
	}
	return score
}

// bestMatching is the best score that src has on a usable node of the same attribute value as n.
func (w *world) bestMatching(src *rsc, n *node, c *colocation) int {
	unhealthy := func(n *node) bool { return c.score >= infinity && n.health < 0 && src.at(n) < 0 } // it cannot run there, whatever holds its primary
	if c.attr == "#uname" {
		if src.scores[n.idx] == absent {
			return 0
		}
		if src.guest != nil && src.guest.bundle && n.remote() && src.container.at(n) > 0 {
			return 0 // the container would start elsewhere, and move to the remote node that it prefers once it runs
		}
		if g := src.parent; g.isGroup() && g.colocated && g.kids[0].at(n) <= banned {
			return banned // members stay together: where the first cannot go, none can
		}
		if !n.usable() || unhealthy(n) {
			return banned
		}
		if c.score >= infinity && c.depRole == rolePromoted && (src.isSettledAway(n) || w.bansPromotion(src, n)) {
			return banned
		}
		return src.scores[n.idx]
	}
	best := banned
	for _, m := range w.nodes {
		open := m.usable() || m.inService() && !c.mandatory() // a preference outlasts a maintenance
		if (open && !unhealthy(m) || src.isLeftOn(m)) && m.attrs[c.attr] == n.attrs[c.attr] {
			best = max(best, src.scores[m.idx])
		}
	}
	return best
}

// allowedOnOne tells whether there is just one node that a resource may use.
func (w *world) allowedOnOne(r *rsc) bool {
	return lists.Count(w.nodes, func(n *node) bool { return r.at(n) >= 0 }) == 1
}

// scale multiplies a score. A small product does not vanish, and has the sign of the factor: what is disliked a little is not forbidden.
func scale(score int, factor float64) int {
	d := int(math.Round(factor * float64(score)))
	switch {
	case d != 0 || score == 0 || factor == 0:
		return max(banned, min(infinity, d))
	case factor > 0:
		return 1
	}
	return -1
}

// isOverruled reports whether c, or a colocation that its dependent cannot run without, asks for what another one forbids. It is enough
// that the other one outweighs c, if it has no influence that could cancel that of c.
func (c *colocation) isOverruled() bool {
	outweighs := func(k *colocation) bool { return !k.influence && k.concernsSame(c) && (k.score+c.score)*c.score < 0 }
	return slices.ContainsFunc(firstLeaf(c.dep).withListOfGroup(), outweighs) || slices.ContainsFunc(c.dep.with, func(p *colocation) bool {
		return (p == c && p.score > 0 || p.score >= infinity && p.depRole == c.depRole) && slices.ContainsFunc(c.dep.with, func(k *colocation) bool {
			return k.score <= banned && k.concernsSame(p)
		})
	})
}

// concernsSame reports whether two colocations have the same primary, node attribute and roles.
func (c *colocation) concernsSame(k *colocation) bool {
	return k.pri == c.pri && k.attr == c.attr && k.depRole == c.depRole && k.priRole == c.priRole
}

// mustFollow reports whether r goes wherever another resource does, so that where it is now says nothing about that.
func (r *rsc) mustFollow(other *rsc) bool {
	return slices.ContainsFunc(r.withList(), func(c *colocation) bool { return c.score >= infinity && c.pri.uber() == other.uber() })
}
