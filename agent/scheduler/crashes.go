package scheduler

import (
	"fmt"
	"time"
)

// promotionPause is the first pause between failed promotions where failure-backoff is not set.
const promotionPause = time.Second

// moveWindow is how long a crashed resource prefers other nodes after its pause, so that a move with slow stops is not called off.
const moveWindow = 10 * time.Minute

// crashes counts an instance's failures on a node, except failed starts.
func (w *world) crashes(r *rsc, n *node) int {
	if !n.failCounts || w.failedOtherwise(r, n) {
		return 0
	}
	return max(0, w.effective(r, n).count-rawFailures(r, n, taskStart).count)
}

// avoidCrashes keeps a resource off a node where it has failed failure-move-after times, if another node has done better. The node is avoided for
// the length of its pause, and while the resource runs elsewhere; see also moveWindow. Unlike migration-threshold, this never leaves it without a node.
func (w *world) avoidCrashes(r *rsc, n *node) {
	if r.moveAfter <= 0 || r.backoff <= 0 || r.removed || r.isRemote || r.inClone() != nil || r.ignoresFailure(n) || r.isRunningOn(n) && !r.failedOn[n] {
		return
	}
	count := w.crashes(r, n)
	if count < r.moveAfter {
		return
	}
	if w.runsElsewhere(r, n) {
		if !w.neededOn(r, n, 0) {
			w.banFailed(r, n, fmt.Sprintf("it failed there %d times (failure-move-after %d), and it is running elsewhere", count, r.moveAfter))
		}
		return
	}
	due := unixTime(w.effective(r, n).last).Add(backoffAfter(max(count, 3), r.backoff, r.backoffMax))
	for _, m := range w.nodes {
		switch {
		case !m.usable() || r.at(m) <= banned || w.crashes(r, m)/r.moveAfter >= count/r.moveAfter:
		case w.awaits(due):
			w.banFailed(r, n, fmt.Sprintf("it failed there %d times (failure-move-after %d): it can run there again at %s", count, r.moveAfter, w.clock(due)))
			return
		case w.now.Sub(due) < moveWindow && r.at(m) >= 0 && w.failedStarts(r, m) == 0:
			r.addAt(m, infinity/10)
		}
	}
}

// promotionPauses returns why an instance without failure-backoff may not be promoted on a node yet, or "". The first retry is immediate.
func (w *world) promotionPauses(r *rsc, n *node) string {
	if r.backoff > 0 || !n.failCounts {
		return ""
	}
	f := rawFailures(r, n, taskPromote)
	if f.count < 2 || f.count >= infinity || f.last > w.now.Unix() || w.effective(r, n).count == 0 {
		return ""
	}
	due := unixTime(f.last).Add(backoffAfter(f.count, promotionPause, r.backoffMax))
	if !w.awaits(due) {
		return ""
	}
	return fmt.Sprintf("its promotion failed on %s %d times: next attempt at %s", n.name, f.count, w.clock(due))
}
