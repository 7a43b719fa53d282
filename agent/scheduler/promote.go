package scheduler

import (
	"cmp"
	"slices"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// promotionOn is the promotion score of a primitive on a node, which its agent keeps in a node attribute; ok is false
// where there is none.
func (w *world) promotionOn(l *rsc, n *node) (score int, ok bool) {
	names := []string{l.base}
	if l.inClone().clone.unique {
		names = []string{l.id}
	} else if l.histName != "" {
		names = []string{l.histName, l.base}
	}
	if n.bundle && n.conn != nil && l.meta["container-attribute-target"] == "host" {
		n = hostOf(n)
		if was := l.container.current(); was != nil {
			n = was // there the agent has told it
		}
	} else if n.bundle && l.container != nil && len(l.container.running) == 0 {
		return 0, false // what was told in a container has ended with it
	}
	for _, name := range names {
		if v, has := n.attrs["master-"+name]; has {
			s, err := cib.ParseScore(v)
			return s, err == nil
		}
	}
	return 0, false
}

// addPromotionScores lets instances prefer the nodes where they could be promoted.
func (w *world) addPromotionScores(r *rsc) {
	for _, k := range r.kids {
		for _, n := range w.nodes {
			if k.scores[n.idx] == absent || !n.usable() {
				continue
			}
			if l := firstLeaf(k); (len(l.running) > 0 || r.clone.unique) && !l.known.has(n) && !l.isRunningOn(n) && !n.bundle {
				continue
			}
			if s := w.promotionScore(k, n); s > 0 {
				firstLeaf(k).addAt(n, s)
			}
		}
	}
}

// promotionScore sums the promotion scores of an instance on a node. An instance that is not known there has none.
func (w *world) promotionScore(k *rsc, n *node) int {
	sum, any := 0, false
	k.leaves(func(l *rsc) {
		if !w.promotionKnown(l, n) {
			return
		}
		if s, ok := w.promotionOn(l, n); ok {
			sum, any = add(sum, s), true
		}
	})
	if !any {
		return -1
	}
	return sum
}

// promotionKnown tells whether a promotion score there may be believed: the instance is or was there.
func (w *world) promotionKnown(l *rsc, n *node) bool {
	if len(l.running) > 0 && !l.isRunningOn(n) {
		// What runs elsewhere would come there stopped.
		if c := l.inClone(); c != nil && !c.clone.unique && n.instances[instanceOf{c, l.base}] {
			return false
		}
	}
	return !slices.ContainsFunc(l.running, (*node).usable) || l.known.has(n) || l.isRunningOn(n) || n.bundle || l.inClone().clone.unique || knownNowhere(l)
}

// knownNowhere tells whether nothing at all is known of a clone yet: then what somebody set on purpose counts.
func knownNowhere(l *rsc) bool {
	return !slices.ContainsFunc(l.likes(), func(x *rsc) bool { return x.known != nil })
}

// promoteInstances decides which instances of a clone are promoted. Unless scores is nil, it replaces the clone's node scores.
func (w *world) promoteInstances(r *rsc, scores []int) {
	own, failed := map[*rsc]int{}, map[*rsc]int{}
	for _, k := range r.kids {
		w.rate(r, k)
		own[k], failed[k] = k.promoScore, w.failedPromotions(k)
	}
	order := slices.Clone(r.kids) // not r.turns, which reflects the scores that are replaced
	if scores == nil {
		scores, order = r.scores, slices.Clone(r.turns)
	}
	deficit := w.rateTogether(r, scores, own)
	slices.SortStableFunc(order, func(a, b *rsc) int {
		// Instances on one node share its score, so their own scores decide among them.
		if c := cmp.Or(failed[b]-failed[a], a.promoScore-b.promoScore, deficit[a]-deficit[b], own[a]-own[b], cmp.Compare(instanceRole(a), instanceRole(b))); c != 0 {
			return -c
		}
		return lists.TrueFirst(w.besidePromoted(r, a.assigned), w.besidePromoted(r, b.assigned))
	})
	r.turns = order
	perNode := map[*node]int{}
	promoted, unknown := outOfReach(r), w.unknown(r)
	for _, k := range order {
		n, taken := k.assigned, promoted
		if instanceRole(k) < rolePromoted {
			taken += unknown
		}
		if taken >= r.clone.promotedMax || n == nil || !w.promotable(r, k, n, perNode) {
			w.leaveUnpromoted(k)
			continue
		}
		perNode[n]++
		promoted++
		setNext(k, rolePromoted)
	}
}

// failedPromotions is how often an instance could not be promoted where it is; 0 for a working primary, and -1 for one that cannot be demoted.
// The lowest count comes first, whatever the scores say. Otherwise the role would keep returning to a node where it fails.
func (w *world) failedPromotions(k *rsc) int {
	n, l := k.assigned, firstLeaf(k)
	if l.role == rolePromoted && !l.managed {
		return -1
	}
	if n == nil || l.role == rolePromoted && !l.failed || !n.failCounts || w.effective(l, n).count == 0 {
		return 0
	}
	return rawFailures(l, n, taskPromote).count
}

// outOfReach counts the instances that are promoted, or whose demotion failed, on nodes that are alive and take no orders now.
// They can not be demoted, so nothing may be promoted in their place; a node that does not come back is fenced, and holds
// nothing any more.
func outOfReach(r *rsc) int {
	return lists.Count(r.kids, func(k *rsc) bool {
		return k.anyLeaf(func(l *rsc) bool {
			return slices.ContainsFunc(l.running, func(n *node) bool {
				promoted := l.role == rolePromoted || l.failedOn[n] && l.failedTask == taskDemote
				partial := n.maintenance && firstLeaf(k).role < l.role // nothing would block the promotion of the first member elsewhere
				return promoted && !n.unclean && (n.online && n.pending && l.assigned != n || partial)
			})
		})
	})
}

// unknown counts the nodes that are alive and take no orders now, and of which nobody knows whether an instance is promoted there:
// what was known of it was forgotten, as it is when an order was not carried out, and the probe that tells is still to come. What
// is promoted elsewhere stays so, and nothing else is promoted meanwhile. A node that tells nothing of anything has only booted.
// A node in maintenance counts too if its instance was promoted there (see holdFor).
func (w *world) unknown(r *rsc) int {
	return lists.Count(w.nodes, r.clone.reserved.has) + lists.Count(w.nodes, func(n *node) bool {
		return n.online && n.pending && !n.unclean && n.stat != nil && len(n.stat.Resources) > 0 && !r.anyLeaf(func(l *rsc) bool { return l.known.has(n) })
	})
}

func instanceRole(k *rsc) role {
	ro := k.role
	k.leaves(func(l *rsc) { ro = max(ro, l.role) })
	return ro
}

// setNext gives an instance and what is in it a role. What is unmanaged stays promoted.
func setNext(k *rsc, ro role) {
	if k.primitive() && !k.managed && k.role == rolePromoted {
		return
	}
	k.next = ro
	for _, x := range k.kids {
		if x.assigned != nil && x.next != roleStopped {
			setNext(x, ro)
		}
	}
}

func (w *world) leaveUnpromoted(k *rsc) {
	if k.next == rolePromoted || k.next == roleStarted {
		setNext(k, roleUnpromoted)
	}
}

// promotable tells whether an instance may be promoted where it is: all of its members must be able to.
func (w *world) promotable(r, k *rsc, n *node, perNode map[*node]int) bool {
	able, kept := true, true
	k.leaves(func(l *rsc) {
		if at := l.current(); at != nil && at.pending && !at.unclean && l.role != rolePromoted {
			able = false // it cannot be stopped there, so it does not arrive on n
		}
		kept = kept && !l.managed && l.role == rolePromoted
		able = able && (l.managed || l.role == rolePromoted) && l.assigned != nil && l.next >= roleStarted && !l.unfit &&
			l.target != roleUnpromoted && l.target != roleStopped
	})
	switch {
	case kept:
		return true
	case !able, k.promoScore < 0, !n.usable(), r.noPromotion != "", w.unready[[2]string{k.id + promotionPin, n.name}] != "",
		!w.quorum && w.opts.noQuorum == quorumDemote:
		return false
	}
	return perNode[n] < r.clone.promotedNodeMax
}

// rate gives an instance its own promotion score: the agent's, with what constraints say of the promoted role.
func (w *world) rate(r, k *rsc) {
	n := k.assigned
	k.promoScore = -1
	if n == nil {
		return
	}
	leaf := firstLeaf(k)
	if !leaf.managed && leaf.role == rolePromoted {
		k.promoScore = infinity
		return
	}
	k.promoScore = w.promotionScore(k, n)
	at := slices.Concat(w.promotedAt[r], w.promotedAt[k], w.promotedAt[k.uber()])
	for _, i := range lists.SortUnique(at) {
		if s, ok := w.locations[i].scores[n]; ok {
			k.promoScore = add(k.promoScore, s)
		}
	}
	for _, c := range r.withList() {
		with := (c.depRole == rolePromoted || c.depRole == roleUnpromoted) && w.meets(n, c)
		switch {
		case k.promoScore < 0: // what is not fit to be promoted does not become so by its company
		case c.depRole == roleUnpromoted && with && c.score >= infinity, c.depRole == rolePromoted && !with && c.score >= infinity:
			k.promoScore = banned // there it is to be unpromoted
		case c.depRole == roleUnpromoted:
			if with && c.score < 0 { // where it shall rather not be unpromoted
				k.promoScore = add(k.promoScore, -c.score)
			}
		case with && c.score < infinity: // a requirement that is met must not drown the other scores
			k.promoScore = add(k.promoScore, c.score)
		}
	}
	if k.promoScore >= 0 && w.pinned[leaf.id+promotionPin] != "" {
		k.promoScore = infinity
	}
}

// meets tells whether the primary of a colocation will be, in its role, where n is.
func (w *world) meets(n *node, c *colocation) bool {
	w.place(c.pri, nil)
	return slices.ContainsFunc(w.nodesInRole(c.pri, c.priRole), func(m *node) bool { return c.valueOn(m) == c.valueOn(n) })
}

// promotionSite returns the node that a starting instance prefers among equals: one without an instance, on which the promoted role has to be.
func (w *world) promotionSite(r, k *rsc, count map[*node]int) *node {
	for _, c := range r.with {
		if n := c.pri.assigned; c.depRole == rolePromoted && c.score >= infinity && count[n] == 0 && currentOf(k) == nil {
			return n
		}
	}
	return nil
}

// besidePromoted tells whether something is promoted on a node that a clone must be with.
func (w *world) besidePromoted(r *rsc, n *node) bool {
	return slices.ContainsFunc(r.with, func(c *colocation) bool {
		return c.score >= infinity && slices.Contains(w.nodesInRole(c.pri, rolePromoted), n)
	})
}

// nodesInRole lists where a resource will be in a role.
func (w *world) nodesInRole(r *rsc, ro role) []*node {
	var out []*node
	r.leaves(func(l *rsc) {
		if l.assigned != nil && (ro == roleUnknown || ro == roleStarted || l.next == ro) {
			out = append(out, l.assigned)
		}
	})
	return out
}

// rateTogether adds to the promotion scores what the clone as a whole prefers, and what resources that want to be with a promoted
// instance do. An instance that is not fit to be promoted does not become so by that. Nor does one become unfit: a negative sum is
// returned instead, so that it still ranks the instances.
func (w *world) rateTogether(r *rsc, scores []int, own map[*rsc]int) map[*rsc]int {
	table, best := slices.Clone(scores), map[*node]int{} // of a node's instances only one counts, or a second one would draw the promotion there
	for _, k := range r.kids {
		if n := k.assigned; n != nil {
			if table[n.idx] == absent {
				table[n.idx] = 0 // containers are for what is in them alone
			}
			table[n.idx], best[n] = add(table[n.idx], max(0, k.promoScore-best[n])), max(best[n], k.promoScore)
		}
	}
	w.rating = true
	for _, c := range r.dependentList() {
		if c.priRole == rolePromoted && c.influences() {
			table = w.merge(table, c.dep, r, c, float64(c.score)/infinity, !c.mandatory()) // a ban stays, whatever other dependents prefer
		}
	}
	w.rating = false
	deficit := map[*rsc]int{}
	for _, k := range r.kids {
		if n := k.assigned; n != nil && k.promoScore >= 0 && k.promoScore < infinity {
			k.promoScore, deficit[k] = max(table[n.idx], 0), min(table[n.idx], 0)
		} else if n != nil && k.promoScore >= infinity && table[n.idx] < infinity {
			own[k]-- // of several with an infinite score, one that its dependents can join comes first
		}
	}
	return deficit
}
