package scheduler

import (
	"fmt"
	"time"

	"paceline/agent/cib"
)

// A live migration that could not begin leaves the resource running, and the executor records that (cib.Refusal). The target is excluded
// with exponential backoff (failure-backoff). If no other node is eligible, the resource stays, even on a node that it should leave.

// refusalPause is the first backoff if failure-backoff is not set, to prevent a tight retry loop.
const refusalPause = time.Second

// refused reports whether the record is a failed migration that left the resource running.
func (h *record) refused() bool {
	return h.task == taskMigrateTo && h.failed && len(h.op.Refusals()) > 0
}

// probeMigrationTarget schedules a probe on a target that rejected the resource and has not reported on it since.
func (w *world) probeMigrationTarget(r *rsc) {
	if r.refused == nil {
		return
	}
	n := w.nodeNamed(r.refused.op.MigrateTarget)
	if n == nil || n.stat == nil || !r.known.has(n) || r.isRunningOn(n) {
		return
	}
	for _, h := range n.stat.Resources {
		if h.ID != r.id && h.ID != r.base {
			continue
		}
		for _, k := range interpret(n, h) {
			if k.tells() && !r.refused.follows(k) {
				return
			}
		}
	}
	r.known.remove(n)
}

// applyRefusals bans resources from the nodes that rejected them, until the backoff ends.
func (w *world) applyRefusals() {
	for _, r := range w.all {
		if r.refused == nil || len(r.running) != 1 {
			continue
		}
		for i, x := range r.refused.op.Refusals() {
			n, due := w.nodeNamed(x.Node), w.refusalEnds(r, x)
			if n == nil || !w.now.Before(due) {
				continue
			}
			w.recheckAt(due)
			why := ""
			if i == 0 {
				why = " (" + r.refused.words() + ")"
			}
			w.banFailed(r, n, fmt.Sprintf("its live migration to that node failed%s: next attempt at %s (failure-backoff)", why, w.clock(due)))
		}
	}
}

func (w *world) refusalEnds(r *rsc, x cib.Refusal) time.Time {
	base := r.backoff
	if base <= 0 {
		base = refusalPause
	}
	return unixTime(x.At).Add(backoffAfter(x.Count+1, base, max(base, r.backoffMax)))
}

// staysForRetry reports whether a resource without an eligible node stays where it is until its migration is retried. It must stop if its
// node is lost or shutting down, or a mandatory colocation is violated.
func (w *world) staysForRetry(r *rsc) bool {
	n := r.current()
	if r.refused == nil || len(r.running) != 1 || r.parent != nil || r.failed || r.next == roleStopped || r.target == roleStopped ||
		!n.online || n.unclean || n.shutdown || n.pending {
		return false
	}
	for _, c := range r.with {
		if c.mandatory() && (c.score > 0) != places(c.pri, n, c.attr) {
			return false
		}
	}
	if list, _ := w.candidates(r); len(list) > 0 && r.at(list[0]) >= 0 && w.available(r, list[0]) {
		return false
	}
	for _, x := range r.refused.op.Refusals() {
		if to := w.nodeNamed(x.Node); to != nil && to.usable() && w.now.Before(w.refusalEnds(r, x)) {
			r.kept = r.bannedWhy(to)
			return true
		}
	}
	return false
}
