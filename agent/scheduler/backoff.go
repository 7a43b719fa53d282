package scheduler

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"paceline/agent/cib/instance"
	"paceline/agent/sys/lists"
)

// pauses tells why an instance that failed on a node is not tried there again yet, and asks for a plan when it may be; empty
// if it may be now. What ran and failed once is recovered from at once. After each further failure, and after each start that failed, the
// pause between two attempts doubles, from failure-backoff to failure-backoff-max; what ran for longer than its pause before it failed has
// served it.
func (w *world) pauses(r *rsc, n *node) string {
	if calls, due := w.unanswered(r); w.awaits(due) {
		return fmt.Sprintf("the remote node did not respond to %d attempts: next attempt at %s (failure-backoff)", calls, w.clock(due))
	}
	f, due := w.pauseOn(r, n)
	if !w.awaits(due) {
		return ""
	}
	times := "once"
	if f.count > 1 {
		times = fmt.Sprintf("%d times", f.count)
	}
	return fmt.Sprintf("it failed on %s %s: next attempt at %s (failure-backoff)", n.name, times, w.clock(due))
}

// unanswered is how often the connection to a remote node that is away failed to start, on all members together, and when any may try again.
// With a pause for each member alone, many members would call one after the other for minutes, and every plan would wait for the call under way.
// The first three go by the pause of their member.
func (w *world) unanswered(r *rsc) (calls int, due time.Time) {
	if far := w.byName[r.id]; r.backoff <= 0 || !r.isRemote || r.container != nil || far == nil || len(far.running) > 0 {
		return 0, due
	}
	var last int64
	for _, n := range w.nodes {
		if fails := w.failedStarts(r, n); fails > 0 {
			calls, last = calls+fails, max(last, w.effective(r, n).last)
		}
	}
	if calls < 3 {
		return calls, due
	}
	return calls, unixTime(last).Add(backoffAfter(calls, r.backoff, max(r.backoff, r.backoffMax/4)))
}

func (w *world) clock(t time.Time) string { return t.In(w.now.Location()).Format("15:04:05") }

// pauseOn is how often an instance has failed on a node, and when it may be tried there again; zero if it may be at once.
func (w *world) pauseOn(r *rsc, n *node) (f failures, due time.Time) {
	if r.backoff <= 0 {
		return f, due
	}
	f = w.effective(r, n)
	count := f.count
	if w.failedStarts(r, n) > 0 {
		count++ // the start was a try already
	}
	if count < 2 || f.last == 0 {
		return f, due
	}
	pause := backoffAfter(count, r.backoff, r.backoffMax)
	if ranFor(r, n, f.last) >= pause {
		return f, due
	}
	return f, unixTime(f.last).Add(pause)
}

// backoffAfter is the pause after so many failures, of which the first costs none.
func backoffAfter(count int, base, most time.Duration) time.Duration {
	pause := base
	for range count - 2 { // it ends long before: durations are bounded
		pause *= 2
		if pause >= most {
			return most
		}
	}
	return min(pause, most)
}

// ranFor is how long an instance had been active on a node when it failed, as far as the history tells.
func ranFor(r *rsc, n *node, failed int64) time.Duration {
	for _, k := range sinceStop(r, n) {
		if k.interval > 0 || k.failed {
			continue
		}
		if began, err := strconv.ParseInt(k.op.LastRun, 10, 64); err == nil && began > 0 && began <= failed {
			return unixTime(failed).Sub(unixTime(began))
		}
	}
	return 0
}

// failedStarts is how many starts of an instance failed on a node that do not forbid it for good.
func (w *world) failedStarts(r *rsc, n *node) int {
	if !n.failCounts || w.failedOtherwise(r, n) {
		return 0
	}
	count := rawFailures(r, n, taskStart).count
	if count <= 0 || count >= infinity || w.effective(r, n).count == 0 {
		return 0
	}
	return count
}

// avoidFailedStart keeps an instance from a node where its start failed: for as long as it runs elsewhere (but see neededOn), and for the length of its pause
// where another node may be tried meanwhile. What would have to move along with it does so ever more rarely: only when it has failed here
// twice as often as there.
func (w *world) avoidFailedStart(r *rsc, n *node) {
	if r.backoff <= 0 || r.removed || slices.ContainsFunc(r.equivalents(), func(l *rsc) bool { return l.isRunningOn(n) && !l.failedOn[n] }) {
		return
	}
	fails := w.failedStarts(r, n)
	if fails == 0 {
		return
	}
	if w.runsElsewhere(r, n) && !w.neededOn(r, n, fails) {
		w.banFailed(r, n, "its start failed there, and it is running elsewhere")
		return
	}
	least := -1 // of the failures on nodes that could be tried
	for _, m := range w.nodes {
		if m != n && m.usable() && r.scores[m.idx] > banned {
			if f := w.failedStarts(r, m); least < 0 || f < least {
				least = f
			}
		}
	}
	_, due := w.pauseOn(r, n)
	if least < 0 || w.follows(r, n) && fails < 2*least || !w.awaits(due) {
		return
	}
	w.banFailed(r, n, fmt.Sprintf("its start failed there: next attempt on that node at %s (failure-backoff)", w.clock(due)))
}

// triesForOthers is how many failed starts a node may have more than the one where a resource runs, and still be tried for the sake of others.
// Each try interrupts a service that works.
const triesForOthers = 2

// neededOn tells whether a resource is worth another start on a node where that failed so often: something that must be with it may run there,
// and not where it runs now.
func (w *world) neededOn(r *rsc, n *node, fails int) bool {
	if r.inClone() != nil || len(r.running) != 1 || fails > w.failedStarts(r, r.running[0])+triesForOthers {
		return false
	}
	allowed := func(dep *rsc, on *node) bool {
		return !dep.anyLeaf(func(l *rsc) bool { return l.target == roleStopped || l.scores[on.idx] <= banned })
	}
	for whole := r; whole != nil; whole = whole.parent {
		for _, c := range whole.dependents {
			if c.score >= infinity && c.influence && cmp.Or(currentOf(c.dep), n) == n && allowed(c.dep, n) && !allowed(c.dep, r.running[0]) {
				return true
			}
		}
	}
	return false
}

// runsElsewhere tells whether as many instances as there shall be run well on other nodes, and may stay there.
func (w *world) runsElsewhere(r *rsc, n *node) bool {
	well := func(l *rsc) bool {
		return slices.ContainsFunc(l.running, func(m *node) bool { return m != n && m.usable() && !l.failedOn[m] && l.at(m) > banned })
	}
	if !r.exchangeable() {
		return well(r) && !w.duplicable(r) // a move costs it little, so only the pause keeps it off a node
	}
	c := r.inClone()
	restarts := func(m *node) bool { return m != n && !m.instances[instanceOf{c, r.base}] && w.isRestartingOn(r, m) }
	return lists.Count(r.likes(), well)+lists.Count(w.nodes, restarts) >= c.clone.max
}

// restartWindow is how long a cleanly stopped instance is expected to start again where it was.
const restartWindow = 30 * time.Second

// isRestartingOn reports whether an instance of r has just been stopped on a node where it worked and may still run. If it did not count as
// running, a plan that restarts a clone would lift the very ban on which it rests.
func (w *world) isRestartingOn(r *rsc, n *node) bool {
	f := instance.On(n.stat, r.base)
	if !n.usable() || r.at(n) <= banned || f.State != instance.Stopped || f.Failure != nil || f.Last == nil || f.Last.Operation != taskStop {
		return false
	}
	return w.awaits(unixTime((&record{op: f.Last}).changed()).Add(restartWindow))
}

// follows tells whether something is active on a node that an instance must be placed with.
func (w *world) follows(r *rsc, n *node) bool {
	for ; r != nil && !r.isClone(); r = r.parent {
		for _, c := range r.with {
			if c.mandatory() && c.pri.anyLeaf(func(l *rsc) bool { return l.isRunningOn(n) && !l.failedOn[n] }) {
				return true
			}
		}
	}
	return false
}
