package scheduler

import (
	"fmt"
	"slices"
	"time"

	"paceline/agent/cib"
)

// A live migration that could not begin leaves the resource running, and the executor records that (cib.Refusal). The target is excluded
// with exponential backoff (failure-backoff). If no other node is eligible, the resource waits (migrate_wait.go).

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
	n := w.byName[r.refused.op.MigrateTarget]
	if n == nil || n.stat == nil || !r.known.has(n) || r.isRunningOn(n) {
		return
	}
	if !slices.ContainsFunc(slices.Concat(histories(r, n)...), func(k *record) bool { return k.tells() && !r.refused.follows(k) }) {
		r.known.remove(n)
	}
}

// applyRefusals bans resources from the nodes that rejected them, until the backoff ends.
func (w *world) applyRefusals() {
	for _, r := range w.all {
		if r.refused == nil || len(r.running) > 1 {
			continue
		}
		for i, x := range r.refused.op.Refusals() {
			n, due := w.byName[x.Node], w.refusalEnds(r, x)
			if n == nil || !w.awaits(due) {
				continue
			}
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

// awaitedRetry says why a resource cannot migrate to a usable node at the moment; empty if no such node has rejected it. A virtual machine
// also waits for such a node that has been lost since.
func (w *world) awaitedRetry(r *rsc) string {
	if r.refused != nil {
		for _, x := range r.refused.op.Refusals() {
			if to := w.byName[x.Node]; to.usable() && w.now.Before(w.refusalEnds(r, x)) {
				return r.bannedWhy(to)
			} else if to != nil && r.isVM() && !to.operable() && !to.standby {
				return r.id + " migrates when " + to.name + " is back"
			}
		}
	}
	return ""
}
