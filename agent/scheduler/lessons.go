package scheduler

import (
	"maps"
	"slices"

	"paceline/agent/cib/settings"
)

type nameSet = map[string]bool

// lessons are facts that show only late in planning, and would have changed earlier decisions. The plan is then made again. Without them,
// consecutive plans would undo each other.
type lessons struct {
	circular nameSet                  // resources whose live migration would close a loop of orderings
	pinned   map[string]string        // resources that stay on their node if they may, and why
	futile   nameSet                  // the keys of blocked actions, which are no reason to restart anything
	starved  nameSet                  // top-level resources that may have taken the capacity of what they are ordered after
	stuck    nameSet                  // primitives whose stop is blocked, so that their capacity stays in use
	crowding map[[2]string]bool       // primitives, and the nodes on which they get only the room that nothing uses
	unready  map[[2]string]string     // stopped primitives, the nodes that they give up because their start is blocked there, and why; see also promotionPin
	waiting  map[string]migrationWait // resources that stay on their node until they can migrate
	inVain   nameSet                  // those whose wait would not end
	rebooted nameSet                  // detached guests that are fenced instead of being connected again
	forced   nameSet                  // primitives whose expected copy must restart for another resource (multiple-active=stop_unexpected)
	outages  map[[2]string]string     // see avoidOutages
	leading  []string                 // see joinPrimaries

	managesAll bool // the plan is only made for the outlook allManaged
}

func newLessons() lessons {
	return lessons{nameSet{}, map[string]string{}, nameSet{}, nameSet{}, nameSet{}, map[[2]string]bool{},
		map[[2]string]string{}, map[string]migrationWait{}, nameSet{}, nameSet{}, nameSet{}, nil, nil, false}
}

// count grows with every lesson. A wait in vain outweighs all the waits that are forgotten for it.
func (l lessons) count() int {
	return len(l.circular) + len(l.pinned) + len(l.futile) + len(l.starved) + len(l.stuck) + len(l.crowding) +
		len(l.unready) + len(l.waiting) + len(l.inVain)<<24 + len(l.rebooted) + len(l.forced)
}

// learnFromBlocks finds the blocked actions that have already affected others: by interrupting dependents, or by taking capacity.
// It also pins a resource that would move in vain or before a probe has answered, and finds the nodes on which an interleaved instance lacks its counterpart.
func (w *world) learnFromBlocks() {
	crowded := w.opts.byCapacity && slices.ContainsFunc(w.all, func(r *rsc) bool {
		return r.primitive() && !r.filler && len(r.util) > 0 && r.assigned == nil && r.target != roleStopped
	})
	uncertain := slices.ContainsFunc(w.all, func(r *rsc) bool {
		// One that keeps failing adds to the load only if an attempt succeeds. One that is active twice may be assigned to another node after each stop.
		return r.current().usable() && r.stale.has(r.current()) || (r.assigned != nil || r.failTimeout > 0) && w.keepsFailing(r) || r.assigned != nil && r.managed && r.activeTwice()
	}) ||
		slices.ContainsFunc(w.nodes, func(n *node) bool { return n.kind == kindRemote && n.online && booting(n) && n.stat.Boot != "" })
	pins, disconnects, restarted := maps.Clone(w.pinned), false, map[[2]string]string{}
	for _, a := range w.actions {
		r := a.rsc
		if w.opts.byCapacity && a.task == taskStop && a.isBlocked() && r != nil && len(r.util) > 0 && r.assigned != a.node {
			w.stuck[r.id] = true
		}
		switch {
		case a.alone && a.task == taskStart && r.parent.clone != nil && !firstLeaf(r).isRunningOn(r.assigned) &&
			(r.parent.clone.max < len(w.nodes)*r.parent.clone.nodeMax || len(r.parent.dependents) > 0 || crowded || firstLeaf(r).current().usable() ||
				r.next == rolePromoted || slices.ContainsFunc(w.cachedTies().dependents[r.uber()], (*rsc).promotable)): // it, its dependents, its capacity or a promotion can go elsewhere
			w.unready[[2]string{firstLeaf(r).base, r.assigned.name}] = a.blocked
		case a.task == taskPromote && a.need && instanceRole(r) != rolePromoted &&
			(a.alone || !a.runnable && r.parent.isClone() && r.next == rolePromoted && slices.ContainsFunc(r.dependentList(), (*colocation).keepsPromoted)):
			w.unready[[2]string{r.id + promotionPin, r.assigned.name}] = a.blocked
		case a.node == nil || r == nil:
		case a.task == taskPromote && a.done() && w.opts.byCapacity && r.role == roleUnpromoted && !r.failed && needsAny(r, taskStop, a.node):
			if r.parent.isGroup() {
				r = r.parent
			}
			restarted[[2]string{r.id + promotionPin, a.node.name}] = "its promotion score ends with its restart" // which its dependents may cause, by the capacity that they take
		case a.task == taskStop && uncertain && !r.activeTwice() && a.node.usable() && r.assigned != nil && r.assigned != a.node && r.at(r.assigned) == r.at(a.node):
			w.pinned[r.id] = "the load is balanced when the state of all resources is certain"
		case a.task == taskStop && r.changesFreely() && r.isReplacedOn(a.node):
			w.pinned[r.id] = "another instance would only take its place"
		case a.task == taskStop && w.movesInVain(r):
			w.pinned[r.id] = "a move would not balance the load, or would restart other resources"
		case a.task == taskStop && w.voluntary(r) && r.at(a.node) <= banned && !slices.ContainsFunc(r.dependentList(), (*colocation).dependentIsPlaced):
			w.pinned[r.id] = "what it would move for cannot run anyway"
		case a.task == taskStop && w.voluntary(r) && r.at(a.node) <= banned && slices.ContainsFunc(r.dependentList(), (*colocation).awaitsScores):
			w.pinned[r.id] = "the instances that are starting may change where its dependent runs"
		case a.task == taskStop && w.voluntary(r) && slices.ContainsFunc(slices.Concat(r.dependentList(), r.uber().dependents), w.dependentRestarts):
			w.pinned[r.id] = "its dependent is restarting"
		case a.task == taskStop && r.changesFreely() && slices.ContainsFunc(slices.Concat(r.withList(), r.uber().with), w.rivalRestarts):
			w.pinned[r.id] = "a resource that it avoids is restarting"
		case a.task == taskDemote && w.voluntary(r) && slices.ContainsFunc(r.dependentList(), w.dependentRestarts):
			w.pinned[r.id+promotionPin] = "its dependent is restarting"
		case a.task == taskStart && a.done() && len(r.util) > 0 && len(r.running) == 0 && w.opts.byCapacity && a.node.restartsForRoom(r):
			w.starved[r.uber().id] = true
		case !a.isBlocked():
		case a.task == taskStart && (r.inClone() == nil || r.inClone().clone.max < len(w.nodes)) && a.node.cannotBoot() &&
			(r.at(a.node) <= 0 || !slices.ContainsFunc(w.all, (*rsc).changes)): // one that prefers the guest waits while the plan may unblock it
			w.unready[[2]string{r.base, a.node.name}] = a.blocked
		case a.task == taskStart && r.isRemote && r.guest == nil && len(r.running) == 0: // see connectionPlaced
			disconnects = disconnects || !w.futile[a.key]
			if w.futile[a.key] = true; crowded {
				w.starved[r.uber().id] = true
			}
		case a.restartsOthers, a.task == taskStop && r.keepsExpected() && !slices.ContainsFunc(r.acting(taskStop), (*action).done),
			a.task == taskStop && r.removed && slices.ContainsFunc(a.in, func(e *edge) bool { return e.flags&forcesFirst != 0 && e.first.done() }):
			w.futile[a.key] = true
		case a.task == taskStart && crowded && len(r.util) > 0 && len(r.running) == 0 && w.lacksPrerequisite(r.uber()):
			w.unready[[2]string{r.base, a.node.name}] = a.blocked
		case a.task == taskStart && len(r.util) > 0 && len(r.running) == 0 && (!crowded || w.starved[r.uber().id]) && w.opts.byCapacity && a.node.isCrowded():
			w.crowding[[2]string{r.base, a.node.name}] = true
		case a.task == taskStart && crowded && (len(r.util) > 0 || r.isRemote && r.guest == nil):
			w.starved[r.uber().id] = true
		case a.task == taskStop && r.assigned != nil && r.assigned != a.node && a.node.usable() && r.isRunningOn(a.node),
			a.task == taskStart && a.node.remote() && r.current().usable() && !r.isRunningOn(a.node):
			w.pinned[r.id] = "its move is blocked: " + a.blocked
		}
	}
	if len(w.pinned) == len(pins) { // a move that is called off may be what restarts them
		maps.Copy(w.unready, restarted)
	}
	if disconnects { // without that node, they may move elsewhere
		maps.DeleteFunc(w.pinned, func(id, _ string) bool { return pins[id] == "" })
	}
}

// dependentRestarts reports whether an operator restarts the dependent, or another resource that it must be with.
func (w *world) dependentRestarts(c *colocation) bool {
	return w.isRestarting(c.dep) || slices.ContainsFunc(c.dep.withList(), func(k *colocation) bool { return k.score >= infinity && w.isRestarting(k.pri) })
}

// rivalRestarts reports whether an operator restarts the resource that the dependent avoids.
func (w *world) rivalRestarts(c *colocation) bool { return c.score < 0 && w.isRestarting(c.pri) }

// isRestarting reports whether an operator restarts r, or one of its members or instances.
func (w *world) isRestarting(r *rsc) bool {
	return r.anyLeaf(func(l *rsc) bool { return settings.IsRestarting(l.meta) }) ||
		slices.ContainsFunc(w.locations, func(l *location) bool { return len(l.scores) > 0 && l.id == settings.RestartBan(r.uber().id) })
}

// isReplacedOn reports whether the plan puts another instance of r's clone, or another container of its bundle, on n. A unique instance counts only if
// the other one is new there, and r gains nothing by its move.
func (r *rsc) isReplacedOn(n *node) bool {
	replaces := func(l *rsc) bool { return l != r && l.assigned == n }
	if b := r.uber().bundle; b != nil && slices.ContainsFunc(b.replicas, func(p *replica) bool { return p.container == r }) {
		return slices.ContainsFunc(b.replicas, func(p *replica) bool { return replaces(p.container) && !p.container.isRunningOn(n) })
	}
	return slices.ContainsFunc(r.likes(), func(l *rsc) bool {
		return replaces(l) && (r.exchangeable() || l.running == nil && r.at(r.assigned) <= r.at(n))
	})
}

// movesInVain reports whether a primitive moves to a node that at most its optional dependents prefer, and restarts a promotable clone or a connection. If it fits on its node, it is enough
// that the target is fuller, the move restarts others or leaves a dependent without a node, or it only
// balances pinned resources, which the next plan may pin differently. A better but finite score does not justify a move that costs a dependent its capacity.
func (w *world) movesInVain(r *rsc) bool {
	n := r.current()
	if !w.voluntary(r) || r.assigned == n {
		return false
	}
	stranding := slices.ContainsFunc(slices.Concat(r.dependentList(), r.uber().dependents), func(c *colocation) bool {
		return c.score >= infinity && c.dep.uber().anyLeaf(func(l *rsc) bool { return l.isRunningOn(n) && l.assigned == nil && l.target != roleStopped })
	})
	stops, gains := forcedStops(r), r.at(r.assigned) > r.at(n)
	if (!gains || r.isBestOff) && slices.ContainsFunc(stops, func(a *action) bool { return a.rsc != nil && (a.rsc.promotable() || a.rsc.isRemote) }) {
		return true // their promotion scores end with them, and the next plan would distribute the load, or the dependents, differently
	}
	if gains {
		return w.opts.byCapacity && r.at(r.assigned) < infinity && r.at(n) >= 0 && fitsOn(n, r.util) && stranding
	}
	swaps := slices.ContainsFunc(r.assigned.running, func(x *rsc) bool { return x.assigned == n && x.at(n) == x.at(r.assigned) }) // the move itself fills n
	return w.opts.byCapacity && (fitsOn(n, r.util) || swaps) && (stranding || len(r.util) > 0 && r.assigned.restartsForRoom(r) ||
		!slices.ContainsFunc(r.dependentList(), (*colocation).mandatory) && len(w.pinned) > 0 ||
		len(r.util) == 0 && (w.opts.placement == "utilization" && r.assigned.count > n.count+1 || len(stops) > 0))
}

// keepsExpected reports whether the plan stops only the unexpected copies of a primitive.
func (r *rsc) keepsExpected() bool {
	return r.recovery == multiStopUnexpected && r.isRunningOn(r.assigned) && !needsAny(r, taskStop, r.assigned)
}

// learnFromForcers finds the expected copies that an ordering of the emitted graph restarts. They have no stop that it could require.
func (w *world) learnFromForcers() {
	for _, r := range w.all {
		if !r.activeTwice() || !r.keepsExpected() {
			continue
		}
		for _, first := range forcers(r, taskStart) {
			if slices.ContainsFunc(leafActions(first.rsc, beginning(first.task)), (*action).holdable) {
				w.forced[r.id] = true
			}
		}
	}
}

// cannotBoot reports whether n is a guest whose container is blocked from starting, or from moving.
func (n *node) cannotBoot() bool {
	return n.kind == kindGuest && !n.bundle && n.container() != nil &&
		slices.ContainsFunc(n.conn.container.acting(taskStart), (*action).isBlocked)
}

// learnFromRepulsions finds the starts that an ordering blocks, and that leave no node to a resource that is anti-colocated with them,
// or that keep an instance promoted which must be with them. It also finds the starts beside an anti-colocated resource that cannot leave.
func (w *world) learnFromRepulsions() {
	for _, c := range w.colocations {
		if c.score <= banned && c.depRole == roleUnknown && c.priRole == roleUnknown {
			w.keepAway(c.dep, c.pri)
			w.keepAway(c.pri, c.dep)
		}
		down := c.dep.anyLeaf(func(d *rsc) bool { return d.assigned == nil && d.target != roleStopped })
		misleads := c.score <= banned && down || c.keepsPromoted() && !c.pri.active(false)
		if !misleads || !w.quorum {
			continue
		}
		c.pri.leaves(func(p *rsc) {
			n := p.assigned
			if a := w.existing(p, taskStart, n); n != nil && a != nil && a.isBlocked() && len(p.running) == 0 && w.pauses(p, n) == "" {
				w.unready[[2]string{p.base, n.name}] = a.blocked
			}
		})
	}
}

// keepsPromoted reports whether a dependent is promoted, and may stay so only beside its primary.
func (c *colocation) keepsPromoted() bool {
	return c.score >= infinity && c.depRole == rolePromoted && instanceRole(c.dep) == rolePromoted
}

// keepAway makes r give up the nodes on which another resource is unmanaged, or blocked from stopping.
func (w *world) keepAway(r, other *rsc) {
	for _, stop := range leafActions(other, taskStop) {
		for _, start := range leafActions(r, taskStart) {
			if (stop.isBlocked() || stop.stuck()) && start.done() && start.node == stop.node && !start.rsc.isRunningOn(start.node) {
				w.unready[[2]string{start.rsc.base, start.node.name}] = stop.blockedText()
			}
		}
	}
}

// avoidUnready bans a stopped primitive from the nodes where its start would be blocked.
func (w *world) avoidUnready(r *rsc) {
	for key, why := range w.unready {
		if n := w.byName[key[1]]; key[0] == r.base && !r.isRunningOn(n) {
			w.placePrimaries(r) // the ban ends when it starts, so they must not follow it
			r.excludeFor(n, why)
		}
	}
}

// learnFromEvictions finds the starting or moving resources that take the capacity of a running one, although their priority is not higher.
// That happens to parts of a group or clone, which are placed with its rank.
func (w *world) learnFromEvictions() {
	if !w.opts.byCapacity {
		return
	}
	claims := map[*node]int{}
	for _, n := range w.nodes {
		claims[n] = w.evictedPriority(n)
	}
	for _, r := range slices.Backward(w.all) {
		if n := r.assigned; n != nil && r.primitive() && !r.isRunningOn(n) && len(r.util) > 0 && r.uber().priority <= claims[n] && !w.crowding[[2]string{r.base, n.name}] {
			w.crowding[[2]string{r.base, n.name}] = true
			claims[n] = absent // one may be enough
		}
	}
}

// displaces reports whether a resource leaves n, where it may run, while there is no capacity left for it.
func (n *node) displaces(r *rsc) bool { return r.assigned != n && r.at(n) >= 0 && !fitsOn(n, r.util) }

// lacksPrerequisite reports whether a starved resource depends on one that got no node, although it was placed first.
func (w *world) lacksPrerequisite(r *rsc) bool {
	return r.fed && slices.ContainsFunc(w.prerequisitesOf(r), func(first *rsc) bool {
		return !goesOn(first, false) || !first.hasInstances() && first.anyLeaf(func(l *rsc) bool { return l.assigned == nil })
	})
}

// restartsForRoom reports whether n displaces a resource whose priority is at least that of r, and whose move restarts others.
func (n *node) restartsForRoom(r *rsc) bool {
	return slices.ContainsFunc(n.running, func(x *rsc) bool {
		return n.displaces(x) && x.uber().priority >= r.uber().priority && len(forcedStops(x)) > 0
	})
}

// isCrowded reports whether a resource leaves n for lack of capacity: its own, or that of what must run with it.
func (n *node) isCrowded() bool {
	return slices.ContainsFunc(n.running, func(r *rsc) bool { return n.displaces(r) || r.assigned != nil && r.at(r.assigned) < r.at(n) })
}

// evictedPriority returns the highest priority of the resources on n that are left without a node, because n has no capacity for them or for
// what they must be with; absent if there are none. A resource that completes a migration cannot give way to any other.
// A clone instance counts even if it finds another node, and so does a pinned resource.
func (w *world) evictedPriority(n *node) int {
	priority, crowded := absent, n.usable() && slices.ContainsFunc(n.running, n.displaces)
	for _, r := range n.running {
		for name := range r.util {
			if r.keptForHandover && n.capacity[name] < 0 {
				return infinity
			}
		}
		if crowded && (r.assigned == nil || (r.inClone() != nil || w.pinned[r.id] != "") && n.displaces(r)) && r.target != roleStopped && (n.displaces(r) || len(r.withList()) > 0) {
			priority = max(priority, r.uber().priority)
		}
	}
	return priority
}
