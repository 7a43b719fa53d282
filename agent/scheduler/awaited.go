package scheduler

import (
	"fmt"
	"slices"

	"paceline/agent/cib/facts"
)

// When the cluster continues from a log that may be stale, or from a backup, neither the history nor the configuration says what a remote
// node runs. It is connected even if its connection is disabled, and fenced if that fails. Either removes its mark.

func (n *node) isAwaited() bool { return n.kind == kindRemote && facts.Awaited.Has(n.stat) }

// isInDoubt is isAwaited, unless the machine has answered that it was never set up, or fencing was disabled since.
func (w *world) isInDoubt(n *node) bool {
	return n.isAwaited() && w.opts.fencing && (n.conn == nil || !w.neverThere(n.conn, n))
}

func (w *world) fenceAwaited() {
	for _, n := range w.nodes {
		failed := func(host *node) bool {
			return !host.lost() && (n.conn.failedOn[host] || rawFailures(n.conn, host, "").count > 0)
		}
		if w.isInDoubt(n) && (n.conn == nil || slices.ContainsFunc(w.nodes, failed)) {
			n.needsReset = true
			w.mark(n, "it cannot be connected, and may run resources of which this cluster has no record")
		}
	}
}

// awaitForeign holds back what a remote node of another cluster may run, as when the configuration was loaded from a lost one. The node is
// not fenced, because its address may be wrong.
func (w *world) awaitForeign() {
	for _, n := range w.nodes {
		if !n.isForeign() {
			continue
		}
		ours := facts.Foreign.Of(n.stat)
		for _, r := range w.all {
			if _, isOurs := slices.BinarySearch(ours, r.base); r.primitive() && w.unsearched(r, n) && !isOurs {
				r.unanswered = append(r.unanswered, n)
			}
		}
	}
}

func (n *node) isForeign() bool {
	return n.conn != nil && !n.conn.removed && !n.unclean && facts.Foreign.Has(n.stat) && n.stat.Boot == "" // release 852a561 admits it with the mark
}

// connectAnyway gives any usable member to the connection of an awaited node, if its constraints leave it none.
func (w *world) connectAnyway(r *rsc) {
	i := slices.IndexFunc(w.nodes, func(n *node) bool { return n.kind == kindMember && n.usable() })
	if n := w.byName[r.id]; i >= 0 && n != nil && r.parent == nil && w.isInDoubt(n) && !n.needsReset {
		w.assign(r, w.nodes[i], "")
	}
}

// unreportedRemote returns why a start or promotion waits for an awaited node, or "". What a connection needs does not wait.
func (w *world) unreportedRemote(a *action) string {
	r := a.rsc
	i := slices.IndexFunc(w.nodes, func(n *node) bool { return w.isInDoubt(n) && w.fences[n] == nil })
	needs := func(n *node) bool {
		return n.isAwaited() && w.isNeededToReach(n, r)
	}
	if i < 0 || r.uber().anyLeaf(func(l *rsc) bool { return l.isRemote }) || slices.ContainsFunc(w.nodes, needs) ||
		a.task != taskPromote && (r.spreads() || slices.ContainsFunc(r.running, (*node).reached)) {
		return ""
	}
	return fmt.Sprintf("it may be active on remote node %s, which has yet to connect: if its connection cannot start, run `paceline node fence %[1]s`", w.nodes[i].name)
}
