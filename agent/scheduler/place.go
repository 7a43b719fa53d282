package scheduler

import (
	"cmp"
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// placeAll gives every resource its node: connections to remote nodes first, because others may run behind them.
func (w *world) placeAll() {
	order := slices.Clone(w.top)
	if w.opts.byCapacity {
		w.sortForPlacement(order)
		for _, n := range w.nodes {
			n.unmanaged = lists.WithoutFunc(n.running, func(r *rsc) bool { return r.managed && !w.stuck[r.id] || !r.isRunningOn(n) })
		}
	}
	for _, r := range order {
		if r.isConnection() {
			w.placeSuperiors(r.container, order)
			w.place(r, r.partialTo)
		}
	}
	for _, id := range w.leading {
		w.place(w.byRsc[id], nil)
	}
	followers := w.findFollowers(order)
	for _, r := range order {
		if !r.isConnection() {
			w.placeFollowers(followers, r.priority)
			w.place(r, nil)
			followers.release(r)
		}
	}
}

// place gives r (and everything in it) a node, unless it has one. prefer is taken when nothing is better.
func (w *world) place(r *rsc, prefer *node) *node {
	w.placePrerequisites(r)
	if p := r.parent; p != nil && !p.placing && !p.placed && !r.placed && !r.hasInstances() {
		w.place(p, nil)
	}
	if r.placed || r.placing {
		return r.assigned
	}
	r.placing = true
	switch r.kind {
	case cib.KindGroup:
		w.placeGroup(r, prefer)
	case cib.KindClone:
		w.placeClone(r)
	case cib.KindBundle:
		w.placeBundle(r)
	default:
		w.placePrimitive(r, prefer)
	}
	r.placing, r.placed = false, true
	return r.assigned
}

func (w *world) placePrimitive(r *rsc, prefer *node) {
	w.avoidUnready(r)
	r.content = r.current() != nil && r.at(r.current()) >= 0
	for _, must := range []bool{true, false} {
		w.followPrimaries(r, must)
		if must && w.opts.byCapacity && len(r.util) > 0 {
			w.placePrimaries(r) // what capacity they leave decides whether a dependent may ban a node
		}
		r.mayStay = r.mayStay || must && r.current() != nil && r.at(r.current()) >= 0
		r.isBestOff = r.mayStay && r.at(r.current()) == slices.Max(r.scores)
		w.heedDependents(r, must)
	}
	if r.next == roleStopped {
		r.ban()
	}
	w.noteScores(r)
	switch {
	case !r.managed:
		w.keepUnmanaged(r)
	case w.opts.stopAll && !w.sparesFencing(r):
		w.assign(r, nil, "stop-all-resources is set")
	case r.activeTwice() && r.recovery == multiStopOnly:
		w.assign(r, nil, "it is active on multiple nodes, and stays stopped for an operator to inspect")
	case r.removed && w.opts.stopRemoved:
		w.assign(r, nil, "it is no longer configured")
	case r.guest != nil && !r.guest.bundle && r.container.staysOnDrainedNode() && r.next != roleStopped: // the guest's resources need their connection
		w.assign(r, r.container.assigned, "")
	case w.completesMigration(r):
		r.keptForHandover = true
		w.assign(r, r.handoverNode(), "")
	default:
		if w.choose(r, prefer); r.isRemote && r.assigned == nil {
			w.connectAnyway(r)
		}
	}
	if r.isConnection() {
		w.connectionPlaced(r)
	}
}

// activeTwice tells whether r is active on several nodes, and not because it migrates. Of a fencing device, which nothing else depends on,
// the copies on nodes that are fenced do not count.
func (r *rsc) activeTwice() bool {
	return lists.Count(r.running, func(n *node) bool { return !r.isDevice() || !n.unclean }) > 1 && r.partialTo == nil
}

// keepUnmanaged leaves an unmanaged resource where it is.
func (w *world) keepUnmanaged(r *rsc) {
	n := r.current()
	if len(r.running) > 1 && r.partialTo != nil {
		n = r.partialTo
	} else {
		for _, other := range r.running { // its dependents keep the copy that they use, unless it is lost
			if other.operable() && (n.unclean || r.isUsedOn(other) && !r.isUsedOn(n)) {
				n = other
			}
		}
	}
	w.assign(r, n, "")
	if n != nil {
		r.next = max(r.role, roleStarted)
	}
}

// isUsedOn reports whether something that is placed with r runs on n.
func (r *rsc) isUsedOn(n *node) bool {
	return slices.ContainsFunc(r.dependentList(), func(c *colocation) bool {
		return c.score > 0 && c.dep.anyLeaf(func(l *rsc) bool { return l.isRunningOn(n) })
	})
}

// assign gives r its node, or none.
func (w *world) assign(r *rsc, n *node, why string) {
	r.placed, r.assigned = true, n
	if n == nil {
		if r.next != roleStopped || r.stopWhy == "" {
			r.stopWhy = why
		}
		r.next = roleStopped
		return
	}
	if r.next < roleStarted {
		r.next = roleStarted
		if r.promotable() {
			r.next = roleUnpromoted
		}
	}
	if !w.keepsFailing(r) {
		n.count++
	}
	w.consume(r, n)
}

// choose assigns the best node.
func (w *world) choose(r *rsc, prefer *node) {
	list, roomiest := w.candidates(r)
	if prefer = cmp.Or(prefer, roomiest); w.pinned[r.id] != "" || len(w.pinned) > pinsMax && r.current() != nil {
		prefer = r.current()
	}
	if len(list) == 0 {
		w.assign(r, nil, w.whyNowhere(r))
		return
	}
	chosen := list[0]
	open := func(n *node) bool { return n != nil && slices.Contains(list, n) && w.available(r, n) }
	if open(prefer) && r.at(prefer) >= r.at(chosen) && r.at(prefer) >= 0 {
		chosen = prefer
	} else if best := r.at(chosen); best > 0 && w.available(r, chosen) && !r.uniqueInstance() {
		if cur := r.current(); open(cur) && r.at(cur) == best {
			chosen = cur
		}
	}
	if r.at(chosen) < 0 || !w.available(r, chosen) {
		w.assign(r, nil, w.whyNowhere(r))
		return
	}
	w.assign(r, w.checkedNode(r, chosen, list), "")
}

func (r *rsc) uniqueInstance() bool {
	return r.parent.isClone() && r.parent.clone.unique
}

// candidates lists the nodes that r considers, best first, and names the one to prefer for its room, if any.
func (w *world) candidates(r *rsc) (list []*node, roomiest *node) {
	list = make([]*node, 0, len(w.nodes))
	for _, n := range w.nodes {
		if r.scores[n.idx] != absent {
			list = append(list, n)
		}
	}
	if w.opts.byCapacity {
		list, roomiest = w.roomy(r, list)
	}
	w.sortNodes(list, r.current(), func(n *node) int {
		if !n.usable() || !w.guestReady(n) {
			return banned
		}
		return r.at(n)
	})
	return list, roomiest
}

// available tells whether the node can run r now.
func (w *world) available(r *rsc, n *node) bool {
	if !n.usable() {
		return false
	}
	if n.kind == kindGuest && n.conn != nil && n.conn.container == r {
		return false // nothing runs inside of itself
	}
	return w.guestReady(n)
}

// sortNodes orders nodes by score, then by what the placement strategy prefers, then by fewer instances, then the
// current node, then by name. The strategy "minimal" fills the nodes by their names, so that few are used.
func (w *world) sortNodes(list []*node, current *node, value func(*node) int) {
	slices.SortStableFunc(list, func(a, b *node) int {
		c := cmp.Compare(value(b), value(a))
		if c == 0 && w.opts.placement == "balanced" {
			c = compareCapacity(b, a)
		}
		if w.opts.placement != "minimal" {
			c = cmp.Or(c, a.count-b.count, lists.TrueFirst(a == current, b == current))
		}
		return cmp.Or(c, strings.Compare(a.name, b.name))
	})
}

// anyAvailable tells whether some node could be chosen with these scores.
func (w *world) anyAvailable(scores []int) bool {
	return w.leavesNode(nil, scores)
}

// leavesNode tells whether r could still go somewhere with these scores: a wish is no reason to stay down where no other node has room.
// Without r, capacity is ignored.
func (w *world) leavesNode(r *rsc, scores []int) bool {
	unlimited := r == nil || !w.opts.byCapacity || len(r.util) == 0
	return slices.ContainsFunc(w.nodes, func(n *node) bool {
		return scores[n.idx] >= 0 && n.usable() && w.guestReady(n) && (unlimited || w.hasRoom(n, r))
	})
}

// placeGroup places the members one after the other: each but the first stays with the one before it.
func (w *world) placeGroup(r *rsc, prefer *node) {
	if len(r.kids) == 0 {
		return
	}
	w.noteScores(r)
	r.next = max(r.kids[0].next, roleStopped)
	for _, k := range r.kids {
		n := w.place(k, prefer)
		r.assigned, r.next = cmp.Or(r.assigned, n), max(r.next, k.next)
	}
}
