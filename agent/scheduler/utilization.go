package scheduler

import (
	"cmp"
	"maps"
	"slices"

	"paceline/agent/sys/lists"
)

// consume takes what r needs from the capacity of its node.
func (w *world) consume(r *rsc, n *node) {
	for k, v := range r.util {
		n.capacity[k] -= v
	}
}

// release gives back what r took.
func (w *world) release(r *rsc, n *node) {
	for k, v := range r.util {
		n.capacity[k] += v
	}
}

// fitsOn tells whether a node has what is needed. The containers of bundles offer nothing, and what runs in them asks for nothing.
func fitsOn(n *node, need map[string]int) bool { return fitsBeside(n, need, n.unmanaged) }

// fitsBeside is fitsOn if some resources keep their room, whether or not they are placed there.
func fitsBeside(n *node, need map[string]int, staying []*rsc) bool {
	if n.bundle {
		return true
	}
	for k, v := range need {
		left := n.capacity[k]
		for _, r := range staying {
			if r.assigned != n {
				left -= r.util[k]
			}
		}
		if v > 0 && left < v {
			return false
		}
	}
	return true
}

// hasRoom reports whether r fits on n without evicting another resource.
func (w *world) hasRoom(n *node, r *rsc) bool {
	return fitsOn(n, r.util) && (r.isRunningOn(n) || !w.crowding[[2]string{r.base, n.name}] || fitsBeside(n, r.util, n.running))
}

// compareCapacity is positive when a has more capacity left than b, by the number of attributes in which it leads.
func compareCapacity(a, b *node) int {
	lead := 0
	for k, left := range a.capacity {
		lead += cmp.Compare(left, b.capacity[k])
	}
	for k, left := range b.capacity {
		if _, counted := a.capacity[k]; !counted {
			lead += cmp.Compare(0, left)
		}
	}
	return lead
}

// roomy keeps the nodes that have room for r and, if some node has, for everything that is to be placed with it. If none has, best is the one
// with the most room: as much as possible of the rest shall find its place.
func (w *world) roomy(r *rsc, list []*node) (fit []*node, best *node) {
	need, all := r.util, w.needsTogether(r)
	if len(all) == 0 {
		return list, nil
	}
	var own, together []*node
	for _, n := range list {
		if !w.hasRoom(n, r) && !slices.Contains(n.unmanaged, r) {
			continue
		}
		own = append(own, n)
		crowds := r.parent.isGroup() && !r.isRunningOn(n) &&
			r.parent.anyLeaf(func(l *rsc) bool { return w.crowding[[2]string{l.base, n.name}] }) && !fitsBeside(n, all, n.running)
		served := func(l *rsc) bool { return l.role == rolePromoted && l.assigned == l.current() && l.assigned != n }
		// A replica stays, although a starting one prefers room for a failover. So does a second primary: demoted for its move, it would be a replica.
		replica := r.promotable() && (r.inClone().isPromotedAway(n) || r.inClone().anyLeaf(served))
		if (fitsOn(n, all) && !crowds || (w.pinned[r.id] != "" || r.at(n) >= infinity || replica) && r.isRunningOn(n)) && n.usable() && r.at(n) >= 0 {
			together = append(together, n)
		}
	}
	if len(together) > 0 {
		return together, nil
	}
	if !maps.Equal(all, need) {
		for _, n := range own {
			if n.usable() && r.at(n) >= 0 && (best == nil || compareCapacity(n, best) > 0) {
				best = n
			}
		}
	}
	return own, best
}

// needsTogether sums what r and all that must be with it and is not placed yet need.
func (w *world) needsTogether(r *rsc) map[string]int {
	sum := map[string]int{}
	seen := map[*rsc]bool{r.inClone(): true} // r is the instance that its dependents need
	var visit func(x *rsc)
	visit = func(x *rsc) {
		if seen[x] || x.placed && x != r {
			return
		}
		seen[x] = true
		if x.primitive() && x.managed {
			for k, v := range x.util {
				sum[k] += v
			}
		}
		for _, k := range x.kids {
			visit(k)
			if x.clone != nil {
				break // one instance has to be with r, not all
			}
		}
		for _, c := range x.withList() {
			if c.score >= infinity && !c.pri.placed {
				visit(c.pri)
			}
		}
		for _, c := range x.dependentList() {
			if c.score >= infinity {
				visit(c.dep)
			}
		}
	}
	visit(r)
	return sum
}

// sortForPlacement orders resources where capacity is short: by priority, then those that hold their place firmest.
func (w *world) sortForPlacement(list []*rsc) {
	nodes := lists.WithoutFunc(w.nodes, func(n *node) bool { // a move may restart a guest, and each attempt to connect makes a node look online
		return n.kind == kindGuest || n.conn != nil && w.keepsFailing(n.conn)
	})
	w.sortNodes(nodes, nil, func(n *node) int {
		if n.inService() { // maintenance must not change who gets the capacity of other nodes
			return 0
		}
		return banned
	})
	ranks := map[*rsc][]int{} // how firmly it holds its node, then its score on each node
	for _, r := range list {
		scores, hold := w.combinedScores(r), 0 // without stickiness, its rank does not change when it stops for a move
		r.leaves(func(l *rsc) {
			if n := l.current(); n != nil && (n.usable() || l.sticky != 0 || !l.managed) {
				hold = max(hold, scores[n.idx]) // the best of its nodes, so that it never gains rank by losing an instance
				if w.pinned[l.id] != "" {
					hold = infinity + 1 // ahead of what only an unmanaged dependent holds
				}
				if r.isGroup() && scores[n.idx] <= banned && n.usable() {
					hold = max(hold, r.kids[0].at(n)) // a later member is banned there
				}
			}
		})
		ranks[r] = []int{hold}
		for _, n := range nodes {
			ranks[r] = append(ranks[r], max(banned, scores[n.idx]))
		}
	}
	slices.SortStableFunc(list, func(a, b *rsc) int {
		return cmp.Or(cmp.Compare(b.priority, a.priority), slices.Compare(ranks[b], ranks[a]))
	})
}

// placePrerequisites places what a starved resource depends on, directly or not, ahead of it.
func (w *world) placePrerequisites(r *rsc) {
	if !w.starved[r.id] || r.fed {
		return
	}
	r.fed = true
	for _, first := range slices.Backward(w.prerequisitesOf(r)) {
		w.place(first, nil)
	}
}

// placeSuperiors places the resources with a higher priority than a starved container. Guests are placed first, and their prerequisites must not inherit that rank.
func (w *world) placeSuperiors(container *rsc, order []*rsc) {
	for _, r := range order {
		if container != nil && w.starved[container.uber().id] && r.priority > container.uber().priority {
			w.place(r, nil)
		}
	}
}

// combinedScores are the scores of r with those of all that is placed in relation to it.
func (w *world) combinedScores(r *rsc) []int {
	s := slices.Clone(r.scores)
	if len(r.kids) > 0 && r.clone == nil && r.bundle == nil { // a group: its members belong together
		s = slices.Clone(r.kids[0].scores)
		for _, kid := range r.kids[1:] {
			for i, score := range kid.scores {
				switch {
				case s[i] == absent || score == absent:
				case !w.nodes[i].inService():
					s[i] = banned
				default:
					s[i] = add(s[i], score)
				}
			}
		}
	}
	return w.mergePrimaries(s, r, r, 1)
}

// mergePrimaries adds to scores what r would be placed with, and in turn what that would be placed with, prefers.
func (w *world) mergePrimaries(scores []int, r, target *rsc, factor float64) []int {
	r.merging = true
	defer func() { r.merging = false }()
	for _, c := range r.withList() {
		if c.pri.merging || c.pri == target {
			continue
		}
		f := factor * float64(c.score) / infinity
		src := c.pri
		if src.isGroup() && src.placed {
			src = firstLeaf(src) // it has gathered what the members prefer
		}
		work := w.mergeScores(scores, src, c, f, false)
		if w.anyAvailable(work) {
			scores = w.mergePrimaries(work, c.pri, target, f)
		}
	}
	return scores
}

func currentOf(r *rsc) (n *node) {
	r.leaves(func(l *rsc) { n = cmp.Or(n, l.current()) })
	return n
}

// orderLoad lets what needs room on a node start there only after what leaves it has stopped.
func (w *world) orderLoad() {
	if !w.opts.byCapacity {
		return
	}
	mark := func(n *node) *action {
		a := w.pseudoAction("load_stopped_"+n.name, "load", 0)
		a.need = true
		return a
	}
	for _, r := range w.all {
		if !r.primitive() {
			continue
		}
		for _, stop := range r.acting(taskStop) {
			if stop.node != nil && (len(r.util) > 0 || r.runsWith(stop.node).UsesCapacity) {
				w.order(stop, mark(stop.node), loadOnly)
			}
		}
		for _, start := range r.acting(taskStart) {
			if start.node != nil && len(r.util) > 0 {
				w.order(mark(start.node), start, loadOnly)
				// Once stopped, an instance loses its rank, and could be started again where it was. So it leaves only when the room is free.
				if from := r.current(); from.usable() && from != start.node && !r.failed && r.inClone() != nil && !r.exchangeable() {
					w.order(mark(start.node), w.existing(r, taskStop, from), yields)
				}
			}
		}
	}
}
