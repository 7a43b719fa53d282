package scheduler

import (
	"slices"
	"sort"
	"strings"

	"paceline/agent/cib/facts"
	"paceline/agent/transition"
)

// canFence tells whether this partition may fence the node.
func (w *world) canFence(n *node) bool {
	switch {
	case n.kind == kindGuest:
		return true
	case !w.opts.fencing:
		return false
	case w.quorum, w.opts.noQuorum == quorumIgnore:
		return true
	}
	return n.online
}

// actFences fences the nodes that must be, and puts before and after each what has to be.
func (w *world) actFences() {
	w.fenceWithoutQuorum()
	var ordinary, own []*action
	for _, n := range w.nodes {
		if !n.unclean || !w.canFence(n) || n.kind == kindGuest || w.opts.maintenance && !n.terminated() {
			continue // where nothing is managed, nothing would be recovered by it
		}
		a := w.fence(n, w.opts.fenceAction)
		if w.isReaddressed(n.name) && (!w.isVacated(n) || facts.Vanished.Of(n.stat)) {
			a.block(n.name + " has a new address, so its fence devices may control another machine")
		}
		if n.id == w.cib.Header.DCUUID && w.cib.Header.DCUUID != "" {
			own = append(own, a)
		} else {
			ordinary = append(ordinary, a)
		}
	}
	w.actGuestFences()
	w.orderFences(ordinary, own)
	for n, a := range w.eachFence {
		w.settleFenced(n, a)
		w.clearAfter(n.conn, a)
	}
}

// fence makes the fencing action of a node.
func (w *world) fence(n *node, op string) *action {
	a := w.actionVariant(nil, op, n, 0, "fence")
	a.kind, a.fenceOp = transition.KindFence, op
	a.key = "fence-" + n.name + "-" + op
	a.require(n.uncleanWhy)
	if n.kind == kindGuest {
		a.pseudo, a.kind = true, transition.KindPseudo
	}
	w.fences[n] = a
	return a
}

// eachFence yields the fenced nodes in the order of the configuration.
func (w *world) eachFence(yield func(*node, *action) bool) {
	for _, n := range w.nodes {
		if a := w.fences[n]; a != nil && !yield(n, a) {
			return
		}
	}
}

// fenceDelay is how long to wait before fencing a node (priority-fencing-delay): where the cluster is split in halves, the
// half with the more important resources shall win, so it is shot at later.
func (w *world) fenceDelay(n *node) int64 {
	if w.opts.priorityDelayMS <= 0 || n.kind != kindMember {
		return 0
	}
	var priorities []int
	up := 0
	for _, m := range w.nodes {
		if m.kind == kindMember {
			if priorities = append(priorities, m.importance()); !m.lost() {
				up++
			}
		}
	}
	if own := n.importance(); up > len(priorities)/2 || own < slices.Max(priorities) || own == slices.Min(priorities) {
		return 0
	}
	return w.opts.priorityDelayMS
}

// importance sums the priorities of what runs on a node; a promoted instance counts one more.
func (n *node) importance() int {
	sum := 0
	for _, r := range n.running {
		sum += r.priority
		if r.role == rolePromoted && r.priority > 0 {
			sum++
		}
	}
	return sum
}

// fenceWithoutQuorum fences this very partition when it lost quorum and its policy says so.
func (w *world) fenceWithoutQuorum() {
	if w.quorum || w.opts.noQuorum != quorumFence {
		return
	}
	for _, n := range w.nodes {
		if n.online && !n.remote() {
			w.mark(n, "there is no quorum, and no-quorum-policy is fence")
		}
	}
}

// clearAfter lets the failures of a connection be forgotten only when its node is fenced.
func (w *world) clearAfter(conn *rsc, fence *action) {
	if conn == nil || conn.reconnect == 0 {
		return
	}
	for _, a := range conn.acts {
		if a.task == taskClear {
			w.order(fence, a, 0)
		}
	}
}

// orderFences fences one node after the other by name where that is asked for, and the coordinator's own node last.
func (w *world) orderFences(ordinary, own []*action) {
	w.orderEach(ordinary, own, 0)
	if w.opts.concurrentFence {
		return
	}
	sort.SliceStable(ordinary, func(i, j int) bool { return namedBefore(ordinary[i].node.name, ordinary[j].node.name) })
	for i := 1; i < len(ordinary); i++ {
		w.order(ordinary[i-1], ordinary[i], 0)
	}
}

// namedBefore orders names as people do: n9 before n10, and without regard to case.
func namedBefore(a, b string) bool {
	a, b = strings.ToLower(a), strings.ToLower(b)
	for a != "" && b != "" {
		x, y := leadingNumber(a), leadingNumber(b)
		if x != "" && y != "" {
			if m, n := strings.TrimLeft(x, "0"), strings.TrimLeft(y, "0"); m != n {
				return len(m) < len(n) || len(m) == len(n) && m < n
			}
			a, b = a[len(x):], b[len(y):]
			continue
		}
		if a[0] != b[0] {
			return a[0] < b[0]
		}
		a, b = a[1:], b[1:]
	}
	return len(a) < len(b)
}

func leadingNumber(s string) string { return s[:len(s)-len(strings.TrimLeft(s, "0123456789"))] }

// settleFenced adapts the actions to the fencing of a node: what would stop there is stopped by it, and nothing else
// can be done there.
func (w *world) settleFenced(n *node, fence *action) {
	for _, a := range w.actions {
		if a.rsc != nil && a.rsc.primitive() && a.node == n {
			w.settleOn(a, n, fence)
		}
	}
	for _, r := range w.all {
		if !r.primitive() {
			continue
		}
		w.startsAfter(r, n, fence)
		if !r.isDevice() && r.isRunningOn(n) {
			w.orderAfter(fence, r.acting(taskStop), 0) // a copy on a node that is well serves until the other one has ended
		}
	}
	w.collectivesAfter(n, fence)
}

func (w *world) settleOn(a *action, n *node, fence *action) {
	switch a.task {
	case taskStop, taskDemote:
		a.pseudo, a.runnable, a.blocked = true, true, ""
		if !a.rsc.isDevice() {
			w.order(fence, a, needsFirst)
		}
	case taskNotify:
		a.pseudo = true
	case taskUnlock: // nothing is asked of the node for that
	default:
		if a.cancelOf != "" {
			a.need = false
			return
		}
		if !n.remote() {
			a.block(n.name + " will be fenced")
		}
	}
}

// startsAfter lets starts wait for fencing: those that require it for every one, others for a node of which it is not
// known whether they run there.
func (w *world) startsAfter(r *rsc, n *node, fence *action) {
	if r.isRemote {
		// A connection harms nobody, and may spare a fencing; but to a fenced node it is made afterwards.
		for _, a := range r.acting(taskStart) {
			if n.conn == r || n.kind != kindGuest && !r.known.has(n) && fence.runnable {
				w.order(fence, a, needsFirst)
			}
		}
		return
	}
	for _, a := range r.acts {
		if !raises(a.task) || a.dead || r.requires < requireFencing && r.known.has(n) {
			continue
		}
		flags := needsFirst
		undecided := !fence.runnable && (a.task == taskStart || r.role == rolePromoted) // an operator has to confirm the fencing
		if (n.kind == kindGuest || undecided) && (r.isRunningOn(a.node) || !w.mayBeOn(r, n)) {
			flags = 0 // it need not stop, or stay down, because a machine cannot be stopped yet
		}
		w.order(fence, a, flags)
		if from := r.current(); n.hasJoined() && from.usable() && a.node != from && !r.failed && r.at(from) >= 0 { // an optional move must not wait halfway
			w.order(fence, w.existing(r, taskStop, from), yields)
		}
	}
}

// collectivesAfter lets collections whose members stop by the fencing wait for it.
func (w *world) collectivesAfter(n *node, fence *action) {
	for _, r := range w.top {
		if r.primitive() {
			continue
		}
		if r.bundle != nil && r.bundle.inner != nil {
			r = r.bundle.inner
		}
		hit, devices := false, false
		r.leaves(func(l *rsc) {
			devices = devices || l.isDevice()
			// What runs in a guest is lost with it, whether or not it was to stop.
			if s := w.existing(l, taskStop, n); s != nil && (s.need || n.kind == kindGuest && l.isRunningOn(n)) {
				hit = true
			}
		})
		if !hit || devices {
			continue
		}
		if r.isClone() || r.isGroup() {
			for _, task := range []string{taskStop, taskDemote} {
				w.order(fence, w.existing(r, task, nil), 0)
			}
		}
	}
}

// actShutdowns lets nodes leave that asked to, once nothing runs on them any more.
func (w *world) actShutdowns() {
	var leaving []*action
	for _, n := range w.nodes {
		if !n.shutdown || !n.online || n.remote() || n.unclean || n.kind == kindPing {
			continue
		}
		a := w.actionVariant(nil, "do_shutdown", n, 0, "shutdown")
		a.kind, a.key = transition.KindCluster, "do_shutdown-"+n.name
		a.require(n.name + " is shutting down")
		for _, s := range w.actions {
			if s.node == n && s.task == taskStop && s.rsc != nil && s.rsc.primitive() {
				if !s.rsc.managed && !s.rsc.blocked && !s.rsc.frozen && s.rsc.isRunningOn(n) {
					if slices.ContainsFunc(s.rsc.running, func(m *node) bool { return m.maintenance && w.fences[m] != nil }) {
						a.block(s.rsc.id + " is managed again after the fencing")
					}
					continue
				}
				w.order(s, a, needsFirst) // what cannot be stopped keeps its node: it would be fenced for it when it is gone
			}
		}
		for _, r := range w.all {
			if len(w.fences) > 0 && w.fences[r.migrationSource(n)] != nil {
				a.block(r.id + " may arrive there until the source of its migration is fenced")
			}
		}
		leaving = append(leaving, a)
	}
	w.leaveLast(leaving)
}

// leaveLast lets the coordinator's own node leave after all others, and when nobody is to be fenced any more.
func (w *world) leaveLast(leaving []*action) {
	for _, b := range leaving {
		if b.node.id != w.cib.Header.DCUUID {
			continue
		}
		w.orderBefore(leaving, b, 0)
		for _, fence := range w.eachFence {
			w.order(fence, b, 0)
		}
	}
}
