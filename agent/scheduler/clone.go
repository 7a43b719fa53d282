package scheduler

import (
	"cmp"
	"maps"
	"slices"
	"sort"

	"paceline/agent/sys/lists"
)

// placeClone gives the instances of a clone their nodes: those that run somewhere keep their place where they may, the
// others go where there is room.
func (w *world) placeClone(r *rsc) {
	if r.clone.promotable {
		w.addPromotionScores(r)
	}
	for _, c := range r.with {
		w.place(c.pri, nil)
	}
	forPromotion := w.withoutReaders(r)
	for _, c := range r.dependentList() {
		if c.influences() {
			r.scores = w.merge(r.scores, c.dep, r, c, float64(c.score)/infinity, true)
		}
	}
	w.noteScores(r)
	w.placeInstances(r, r.clone.max, r.clone.nodeMax)
	w.assignRoles(r, forPromotion)
}

// assignRoles completes the placement of a clone whose instances have their nodes.
func (w *world) assignRoles(r *rsc, forPromotion []int) {
	r.placed = true
	if r.clone.promotable {
		w.promoteInstances(r, forPromotion)
	}
	r.next = roleStopped
	for _, k := range r.kids {
		r.next = max(r.next, k.next)
	}
}

// placeInstances places at most limit instances, at most perNode on one node.
func (w *world) placeInstances(r *rsc, limit, perNode int) {
	count := map[*node]int{}
	order := w.instanceOrder(r)
	r.turns = order
	available, withheld := 0, 0
	for _, n := range w.nodes {
		if r.clone != nil && r.clone.withheld.has(n) && !slices.ContainsFunc(r.kids, func(k *rsc) bool { return currentOf(k) == n }) {
			withheld++
		}
		if r.at(n) >= 0 && n.usable() && w.guestReady(n) {
			available++
		}
	}
	optimal := perNode
	if available > 0 {
		optimal = min(perNode, max(1, limit/available))
	}
	placed, reserved := 0, map[*node]bool{}
	for _, k := range order {
		if placed >= limit {
			break
		}
		if n := w.keepNode(r, k, count, optimal); n != nil && w.placeEarly(r, k, n, count, perNode, limit-placed, reserved) {
			delete(reserved, n) // it has its instance now
			count[n]++
			placed++
		}
	}
	// An instance keeps its slot until its own turn, or two could exchange their nodes.
	keepsSlot := func(k *rsc) bool { return !k.placed && perNode > 1 && standing(k) == staying }
	for _, k := range order {
		if keepsSlot(k) {
			count[currentOf(k)]++
		}
	}
	for _, k := range order {
		if k.placed {
			continue
		}
		if keepsSlot(k) {
			count[currentOf(k)]--
		}
		if placed >= limit {
			k.excludeFor(nil, "the clone already has its maximum number of instances")
		} else if placed+withheld >= limit && (currentOf(k) == nil || currentOf(k).unclean) {
			k.excludeFor(nil, "its place is kept for a node in maintenance, or one that left without answering a probe")
		}
		if n := w.placeInstance(r, k, cmp.Or(w.promotionSite(r, k, count), w.keepNode(r, k, count, optimal)), count, perNode); n != nil {
			count[n]++
			placed++
		}
	}
}

// keepNode is the node where an instance should stay; nil when it is free to go anywhere.
func (w *world) keepNode(r, k *rsc, count map[*node]int, optimal int) *node {
	n := currentOf(k)
	if n == nil || !n.usable() || !w.guestReady(n) || k.primitive() && k.failed && k.managed || r.at(n) < 0 || count[n] >= optimal {
		return nil
	}
	return n
}

// placeEarly tries to leave an instance on its node. Where another node is better, that one is reserved for an instance
// that runs nowhere yet, as long as there are such; when there are none, nothing is changed.
func (w *world) placeEarly(r, k *rsc, n *node, count map[*node]int, perNode, left int, reserved map[*node]bool) bool {
	save, tried := savedInstance{}, map[*node]bool{}
	for {
		save.add(k)
		for m := range tried {
			k.exclude(m)
		}
		got := w.placeInstance(r, k, n, count, perNode)
		if got == n {
			maps.Copy(reserved, tried)
			return true
		}
		w.restoreInstance(save)
		if got == nil || tried[got] {
			return false
		}
		tried[got] = true
		more := 0
		for m := range tried {
			if !reserved[m] {
				more++
			}
		}
		if len(reserved)+more >= left || r.isBundle() && len(reserved)+more > r.standIns() {
			return false
		}
	}
}

// standIns counts the replicas of a bundle that could take a better host in the place of one that runs: those that run nowhere.
func (r *rsc) standIns() int {
	return lists.Count(r.kids, func(k *rsc) bool { return currentOf(k) == nil })
}

// placeInstance places one instance on a node that is not full, and that it does not dislike: no liking of others makes up for that.
func (w *world) placeInstance(r, k *rsc, prefer *node, count map[*node]int, perNode int) *node {
	// It cannot leave a pending node, and the stopped members of a group belong on its node in maintenance too.
	at := currentOf(k)
	held := at != nil && k.exchangeable() && (at.pending && !at.unclean || k.isGroup() && at.maintenance)
	for _, n := range w.nodes {
		if count[n] >= perNode {
			k.excludeFor(n, occupied)
		} else if r.at(n) < 0 || firstLeaf(k).at(n) < 0 || held && n != at {
			k.exclude(n)
		}
	}
	return w.place(k, prefer)
}

// savedInstance is the state of an instance and its members before a tentative placement.
type savedInstance map[*rsc]rsc

func (s savedInstance) add(x *rsc) {
	c := *x
	c.scores = slices.Clone(x.scores)
	s[x] = c
	for _, y := range x.kids {
		s.add(y)
	}
}

func (w *world) restoreInstance(s savedInstance) {
	for x, saved := range s {
		if x.primitive() && x.assigned != nil {
			x.assigned.count--
			w.release(x, x.assigned)
		}
		*x = saved
	}
}

// instanceOrder lists the instances in the order in which they are placed: those that run where they may stay first.
func (w *world) instanceOrder(r *rsc) []*rsc {
	list := slices.Clone(r.kids)
	onNode := map[*node]int{}
	for _, k := range r.kids {
		w.notePromotionProspects(k)
		if n := currentOf(k); n != nil {
			onNode[n]++
		}
	}
	worth := w.mergePrimaries(r.scores, r, r, 1)
	slices.SortStableFunc(list, func(a, b *rsc) int { return compareInstances(r, a, b, onNode, worth) })
	return list
}

// Where an instance stands before it is placed. One that cannot be stopped now counts before others take the places that are left: they would be
// too many.
const (
	staying  = iota // active on a usable node
	stuck           // active on a node that it cannot leave now
	leaving         // active on another node, or nowhere
	unwanted        // active where constraints do not want it
	surplus         // inactive, and beyond clone-max
)

func standing(k *rsc) int {
	switch n := currentOf(k); {
	case n == nil && k.filler:
		return surplus
	case n == nil:
		return leaving
	case k.anyLeaf(func(l *rsc) bool { return !l.managed }) || !n.operable() || n.maintenance:
		return stuck
	case firstLeaf(k).at(n) < 0:
		return unwanted
	case n.usable():
		return staying
	}
	return leaving
}

// notePromotionProspects notes the scores that an instance has on usable nodes, negated, so that the best comes first. Those of instances that can
// go anywhere differ only by their promotion scores.
func (w *world) notePromotionProspects(k *rsc) {
	if k.prospects = nil; !k.promotable() || standing(k) != leaving {
		return
	}
	for _, n := range w.nodes {
		if n.usable() {
			k.prospects = append(k.prospects, -firstLeaf(k).at(n))
		}
	}
	slices.Sort(k.prospects)
}

// compareInstances orders two instances of r. onNode counts the instances that are on a node, and worth is what it is worth to the clone and to what
// that is placed with.
func compareInstances(r, a, b *rsc, onNode map[*node]int, worth []int) int {
	na, nb := currentOf(a), currentOf(b)
	if x, y := standing(a), standing(b); x != y {
		return cmp.Compare(x, y)
	} else if x == leaving || x == surplus {
		return cmp.Or(lists.TrueFirst(na != nil, nb != nil), slices.Compare(a.prospects, b.prospects), a.number-b.number)
	}
	if r.isBundle() {
		return a.number - b.number
	}
	return cmp.Or(lists.TrueFirst(r.scores[na.idx] != absent, r.scores[nb.idx] != absent), b.priority-a.priority, lists.TrueFirst(anyFailed(b), anyFailed(a)),
		onNode[na]-onNode[nb], add(firstLeaf(b).at(nb), worth[nb.idx])-add(firstLeaf(a).at(na), worth[na.idx]), a.number-b.number)
}

func firstLeaf(k *rsc) *rsc {
	for len(k.kids) > 0 {
		k = k.kids[0]
	}
	return k
}

func anyFailed(k *rsc) bool {
	return k.anyLeaf(func(l *rsc) bool { return l.failed })
}

// applyClonePrimary changes the scores of a dependent by where the instances of a clone or bundle are.
func (w *world) applyClonePrimary(r, pri *rsc, c *colocation) {
	if !pri.placed || c.depRole != roleUnknown && c.depRole != roleStarted && r.next != c.depRole {
		return
	}
	if c.score >= infinity {
		w.keepOnly(r, instanceNodes(pri, c), c)
		if c.priRole != roleUnknown {
			w.preferFitter(r, pri, c)
		}
		return
	}
	w.applyEach(r, instanceNodes(pri, c), c)
	for _, k := range pri.instances() {
		if k.assigned == nil && !k.filler && c.priRole == roleUnknown && r.inClone() == nil {
			w.applyColocation(r, k, c) // an instance that runs nowhere is missed everywhere, as a primitive is
		}
	}
}

// preferFitter has what must be with an instance in a role prefer the one that is better placed.
func (w *world) preferFitter(r, pri *rsc, c *colocation) {
	for _, k := range pri.kids {
		if n := k.assigned; n != nil && k.next == c.priRole {
			r.addAt(n, max(0, w.attraction(firstLeaf(k), firstLeaf(k).at(n))))
		}
	}
}

// instanceNodes lists the nodes of a clone's instances in the role that a colocation names. Nothing that must be with an instance can rely on
// one that is blocked by a failure, or on a group with a member that cannot run. If that member is unmanaged, what already runs there stays.
func instanceNodes(pri *rsc, c *colocation) []*node {
	var at []*node
	for _, k := range pri.turns {
		beside := func(d *rsc) bool { return d.isRunningOn(k.assigned) }
		blocked := k.anyLeaf(func(l *rsc) bool {
			return l.blocked || l.assigned == nil && (l.managed || !c.dep.anyLeaf(beside)) && l.target != roleStopped
		})
		if c.priRole == roleUnpromoted && c.score > 0 && unreadable(k) {
			continue
		}
		if n := k.assigned; n != nil && (c.priRole == roleUnknown || k.next == c.priRole) && (!blocked || c.score < infinity) {
			at = append(at, n)
		}
	}
	return at
}

// applyEach adds an optional score once for every instance, as long as that leaves a node to choose. What is a clone itself takes all of them or none:
// its instances would only change places. So does a colocation with a role, which is one wish however many have that role.
func (w *world) applyEach(r *rsc, at []*node, c *colocation) {
	before := r.scores
	// Its current node comes last, so that r does not leave it only because of the order of the instances.
	sort.SliceStable(at, func(i, j int) bool { return at[i] != at[j] && hostOf(at[j]) == r.current() })
	for _, n := range at {
		count := slices.Clone(r.scores)
		for _, m := range w.nodes {
			if count[m.idx] != absent && c.valueOn(m) == c.valueOn(n) {
				count[m.idx] = add(count[m.idx], c.score)
			}
		}
		switch {
		case c.mandatory() || w.leavesNode(r, count):
			r.scores = count
		case r.inClone() != nil || c.priRole != roleUnknown:
			r.scores = before
			return
		}
	}
}

// occupied is why an instance cannot go where there is no room for another one.
const occupied = "another instance is already placed there"

// keepOnly bans every node that does not match one of those.
func (w *world) keepOnly(r *rsc, at []*node, c *colocation) {
	values := map[string]bool{}
	for _, n := range at {
		values[c.valueOn(n)] = true
	}
	for _, n := range w.nodes {
		if r.scores[n.idx] != absent && !values[c.valueOn(n)] {
			r.excludeFor(n, "constraint "+c.id+" colocates it with "+primaryOf(c))
		}
	}
}

// actClone makes the pseudo actions of a clone around those of its instances.
func (w *world) actClone(r *rsc) {
	start, running, stop, stopped := w.actMarks(r)
	running.minimum = 1
	searched := flagIf(!r.active(false), needsFirst) // as with a single resource: it may be active where one cannot look yet
	for _, probe := range leafActions(r, taskMonitor) {
		w.order(probe, start, searched)
		w.order(probe, stopped, 0)
	}
	for _, k := range r.kids {
		w.wrap(r, k, taskStart, anyOf)
		w.wrap(r, k, taskStop, 0)
		w.orderStrayMembers(k)
	}
	if r.clone.promotable {
		promote, promoted, demoted := w.pairs(r)
		promoted.minimum = 1
		w.order(running, promote, 0)
		w.order(demoted, promote, 0)
		w.order(stopped, promote, 0)
		w.order(demoted, stop, 0)
		w.order(demoted, start, 0)
		for _, k := range r.kids {
			w.wrap(r, k, taskPromote, anyOf)
			w.wrap(r, k, taskDemote, 0)
		}
	}
}

// orderStrayMembers keeps the stop order of a cloned group on a node where an incomplete migration has left members of different instances.
func (w *world) orderStrayMembers(g *rsc) {
	for i, k := range g.kids {
		for _, stop := range k.acting(taskStop) {
			for _, earlier := range g.kids[:i] {
				if g.ordered && g.exchangeable() && !earlier.isRunningOn(stop.node) {
					for _, l := range earlier.likes() {
						w.order(stop, w.existing(l, taskStop, stop.node), yields)
					}
				}
			}
		}
	}
}

// orderInstances starts (and promotes) the instances of ordered clones one after the other, and stops (and demotes) them
// the other way round. It is done when it is known which of them have something to do.
func (w *world) orderInstances() {
	for _, r := range w.all {
		if !r.isClone() || !r.clone.ordered {
			continue
		}
		back := slices.Clone(r.kids)
		slices.Reverse(back)
		for _, task := range []string{taskStart, taskPromote} {
			w.orderInTurn(r.kids, task)
		}
		for _, task := range []string{taskStop, taskDemote} {
			w.orderInTurn(back, task)
		}
	}
}

func (w *world) orderInTurn(kids []*rsc, task string) {
	var before []*action
	for _, k := range kids {
		if now := slices.DeleteFunc(k.acting(task), func(a *action) bool { return !a.done() }); len(now) > 0 {
			w.orderEach(before, now, 0)
			before = k.endsOf(task)
		}
	}
}

// interleave orders two clones instance by instance: each waits for the one that it shares its node with.
func (w *world) interleave(o *ordering) {
	for _, t := range o.then.instances() {
		for _, b := range t.acting(o.thenTask) {
			w.interleaveOne(o, t, b)
		}
	}
	w.orderEach(o.first.endsOf(o.firstTask), w.beginsOf(o.then, o.thenTask), 0)
}

func (w *world) interleaveOne(o *ordering, t *rsc, b *action) {
	n := hostFor(cmp.Or(b.node, taskNode(t, o.thenTask)), o.thenTask)
	if n == nil {
		return
	}
	found, flags := false, o.flags
	stays := func(k *rsc) bool {
		return !k.anyLeaf(func(l *rsc) bool { return l.assigned != n || !l.isRunningOn(n) })
	}
	if o.thenTask == taskStop && !stays(t) && slices.ContainsFunc(o.then.instances(), stays) {
		flags &^= forcesFirst // another instance keeps serving that node
	}
	for _, f := range o.first.instances() {
		if !taskOn(f, o.firstTask, n) {
			continue
		}
		found = found || !f.anyLeaf(func(l *rsc) bool { return l.assigned == nil && l.managed && l.target != roleStopped }) // a part of a group is not enough
		for _, a := range f.endsOf(o.firstTask) {
			if a.node == nil || a.place() == n {
				w.order(a, b, flags)
			}
		}
	}
	if !found && o.flags&needsFirst != 0 && raises(o.firstTask) {
		why := "there is no matching instance of " + o.first.id + " on " + n.name
		if o.firstTask == taskPromote {
			why = "no instance of " + o.first.id + " will be promoted on " + n.name
		}
		b.alone = true
		w.blockAction(b, why)
		t.leaves(func(l *rsc) {
			for _, stop := range l.acting(taskStop) {
				w.afterMemberProbes(o.first, stop) // they may yet find the instance that it lacks
			}
			for _, a := range l.acts {
				if a.cancelOf != "" {
					a.beforeStop = w.existing(l, taskStop, a.node) // it has no place any more, and its stop ends what watches it
				}
			}
		})
	}
}

// taskNode is the node that a task of an instance is about.
func taskNode(k *rsc, task string) *node {
	if lowers(task) {
		return currentOf(k)
	}
	return k.assigned
}

// taskOn tells whether an instance has (or would have) that task on a node.
func taskOn(k *rsc, task string, n *node) bool {
	if lowers(task) {
		return k.anyLeaf(func(l *rsc) bool {
			return slices.ContainsFunc(l.running, func(m *node) bool { return hostFor(m, task) == n })
		})
	}
	return hostOf(k.assigned) == n && (task != taskPromote || k.next == rolePromoted)
}

// cloneMin returns how many instances must run before what is ordered after r starts; 0 if it waits for all of them.
func (r *rsc) cloneMin() int {
	if r.bundle != nil {
		r = r.bundle.inner
	}
	if r == nil || r.clone == nil {
		return 0
	}
	return r.clone.min
}

// minimumGate is the mark that enough instances of a clone are up for what waits for some of them.
func (w *world) minimumGate(o *ordering) *action {
	c := o.first
	if o.inverse {
		return nil
	}
	least := c.cloneMin()
	if o.clonMin {
		least = 1
	}
	if least == 0 {
		return nil
	}
	g := w.pseudoAction("clone-one-or-more:"+o.id, c.id+" "+o.firstTask+o.then.id, least)
	for _, k := range c.instances() {
		w.orderBefore(k.endsOf(o.firstTask), g, anyOf)
	}
	return g
}
