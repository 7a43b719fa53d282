package scheduler

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/transition"
)

// failures is how often an instance has failed on a node and when it did last.
type failures struct {
	count int
	last  int64 // Unix seconds; 0 when not known
}

// rawFailures sums the fail counts that a node's attributes hold for an instance: of one operation when task is given.
func rawFailures(r *rsc, n *node, task string) failures {
	var f failures
	own := r.base
	if r.inClone() != nil {
		own = r.historyName()
	}
	for name, value := range n.attrs {
		kind, rest, ok := cutFailAttr(name)
		if !ok {
			continue
		}
		who, op, perOp := strings.Cut(rest, "#")
		if who != own {
			if b, num := splitInstance(who); num < 0 || b != own || r.removed {
				continue
			}
		}
		if task != "" && perOp && op != task+"_0" {
			continue
		}
		if kind == "last-failure-" {
			if t, err := strconv.ParseInt(value, 10, 64); err == nil && t > f.last {
				f.last = t
			}
			continue
		}
		if count, err := cib.ParseScore(value); err == nil {
			f.count = add(f.count, count)
		}
	}
	return f
}

func cutFailAttr(name string) (kind, rest string, ok bool) {
	for _, p := range []string{"fail-count-", "last-failure-"} {
		if rest, ok := strings.CutPrefix(name, p); ok {
			return p, rest, true
		}
	}
	return "", "", false
}

// effective is the fail count that still counts: none after failure-timeout has passed, unless a failure blocks.
func (w *world) effective(r *rsc, n *node) failures {
	f := rawFailures(r, n, "")
	if f.count > 0 && r.failTimeout > 0 && f.last > 0 && !w.blockingFailure(r, n) && !w.isAhead(r.expiryOf(f.last)) {
		f.count = 0
	}
	return f
}

// expiryOf returns when failure-timeout ends for a failure at a Unix time.
func (r *rsc) expiryOf(failed int64) time.Time {
	return unixTime(failed).Add(time.Duration(r.failTimeout) * time.Millisecond)
}

// blockingFailure tells whether the history holds a failure that never expires: its on-fail is block, or it lasts.
func (w *world) blockingFailure(r *rsc, n *node) bool {
	return slices.ContainsFunc(r.hist.on(n), func(k *record) bool {
		return k.failed && (w.lasts(k) || !k.isMaskedProbe() && w.onFailText(r, k.task, k.interval) == "block")
	})
}

// lasts tells whether a failed stop outlives failure-timeout. What is to be stopped gets another attempt then. Anything else would be taken for
// what it was before that stop, although nobody knows what is left of it.
// Other failures, except those of probes, last until they are recovered: dependents may need longer than failure-timeout to stop. After the loss of a
// connection, the next monitor would get a healthy node fenced. A failed migration is the only sign that the resource may be on its target.
func (w *world) lasts(k *record) bool {
	r := k.rsc
	return w.hopeless(k) && r.target != roleStopped ||
		(r.isRemote && k.interval > 0 || k.fail >= failRestart && !k.probe() && k.task != taskStop) && r.awaitsRecovery(k.node)
}

// awaitsRecovery reports whether a coordinator has recorded a failure of r on n that nothing has repaired yet.
func (r *rsc) awaitsRecovery(n *node) bool {
	return instance.On(n.stat, r.nameOn(n)).State == instance.Failed && n.stat.Boot != ""
}

// expire decides whether a failure in the history is too old to count. On a node that is gone none is, but for failed
// searches: that something failed there may be all that tells that it was there.
func (w *world) expire(k *record) {
	r := k.rsc
	if k.expired = w.reconnectedSince(k); k.expired || r.failTimeout <= 0 || !k.node.online && k.interval > 0 || w.lasts(k) {
		return
	}
	last := k.changed()
	if last == 0 {
		return
	}

	f := rawFailures(r, k.node, "")
	if f.count > 0 && w.onFailText(r, k.task, k.interval) == "block" || w.isAhead(r.expiryOf(last)) || k.status == cib.OpDone || w.mustFenceFirst(k) {
		return
	}
	if f.count > 0 && (f.last == 0 || w.now.Before(r.expiryOf(f.last))) {
		return // a later failure keeps this one alive
	}
	k.expired = !k.probe() || k.rc != rcNotRunning && k.rc != rcPromoted && k.rc != rcOK
}

// applyThresholds bans instances from nodes where they have failed too often.
func (w *world) applyThresholds() {
	for _, n := range w.nodes {
		if !n.failCounts {
			continue
		}
		for _, r := range w.all {
			if r.primitive() {
				w.applyThreshold(r, n)
				w.avoidFailedStart(r, n)
				w.avoidCrashes(r, n)
			}
		}
	}
}

func hasFailAttrs(n *node) bool {
	for name := range n.attrs {
		if strings.HasPrefix(name, "fail-count-") {
			return true
		}
	}
	return false
}

func (w *world) applyThreshold(r *rsc, n *node) {
	if r.threshold == 0 || r.removed || w.failedOtherwise(r, n) {
		return
	}
	f := w.effective(r, n)
	for _, in := range r.fills {
		if slices.ContainsFunc(in.hist.on(n), func(k *record) bool { return neverGuest(in, k) }) {
			continue
		}
		f.count = add(f.count, w.effective(in, n).count) // what fails inside of it is restarted with it
	}
	if f.count <= 0 || f.count < r.threshold || r.ignoresFailure(n) {
		return
	}
	// A stop that failed and is to be ignored does not move anything.
	why := "it failed there, and is not retried until the failure is cleaned up"
	if f.count < infinity {
		why = fmt.Sprintf("it failed there %d times (migration-threshold %d)", f.count, r.threshold)
	}
	w.banFailed(r, n, why)
}

// ignoresFailure tells whether an instance failed on a node in an operation whose failures are to be ignored. The instances of an
// anonymous clone share their fail count, and so their failures.
func (r *rsc) ignoresFailure(n *node) bool {
	return slices.ContainsFunc(r.equivalents(), func(l *rsc) bool {
		return slices.ContainsFunc(l.hist.on(n), func(k *record) bool {
			return k.failed && !k.expired && k.fail == failIgnore && k.status != cib.OpNotInstalled
		})
	})
}

func (w *world) banFailed(r *rsc, n *node, why string) {
	r.banWhy(n, why)
	if r.exchangeable() {
		r = r.inClone()
	}
	if !r.bannedFor.has(n) {
		r.bannedFor.add(n)
		w.banInstance(r, n, why)
	}
}

// clearFailures forgets the failures of an instance on a node where they mean nothing any more.
func (w *world) clearFailures(r *rsc, n *node) {
	why := w.clearWhy(r, n)
	if why == "" {
		return
	}
	a := w.action(r, taskClear, n, 0)
	a.kind = transition.KindCluster
	a.runnable = true
	w.needOp(a, why)
	if r.removed {
		w.orderAfter(a, r.acting(taskStop), yields)
	} else if (r.failedOn[n] || r.changedOn.has(n)) && (!isRemoteAgent(r.agent) || r.guest != nil) {
		w.order(w.existing(r, taskStop, n), a, needsFirst) // until then, the failure is the only reason to recover it, or would recur
	}
	if r.isRemote {
		w.orderAfter(a, r.acting(taskStart), 0)
	}
}

// clearWhy tells why the fail count of an instance on a node is to be cleared; "" if it is not.
func (w *world) clearWhy(r *rsc, n *node) string {
	if r.removed && r.awaitsRecovery(n) {
		return "" // the failure may be all that shows it to be active
	}
	if r.removed && w.opts.stopRemoved && n.failCounts && rawFailures(r, n, "").count > 0 {
		return "it is no longer configured"
	}
	if r.reconnect > 0 && slices.ContainsFunc(r.hist.on(n), func(k *record) bool { return k.expired && k.probe() }) {
		return "reconnect_interval has elapsed" // a probe has no fail count, and its failure would get the node fenced again once it is back
	}
	if !r.knownOn(n) {
		return ""
	}
	if w.failedOtherwise(r, n) {
		return "the parameters of " + r.id + " have changed since it failed"
	}
	if !n.failCounts || rawFailures(r, n, "").count == 0 {
		return ""
	}
	if f := w.effective(r, n); f.count == 0 && !slices.ContainsFunc(r.hist.on(n), func(k *record) bool { return k.failed && !k.expired && k.changed() > f.last }) {
		return fmt.Sprintf("the failures of %s on %s have expired", r.id, n.name)
	}
	if r.changedOn.has(n) {
		return "the definition of " + r.id + " has changed"
	}
	return ""
}

// failedOtherwise tells whether an instance failed on a node with other parameters than it has now: such a failure does
// not count, while one of an instance that was only redefined later does until it is cleared.
func (w *world) failedOtherwise(r *rsc, n *node) bool {
	return slices.ContainsFunc(r.hist.failures, func(k *record) bool { return k.node == n && !r.ranWith(w.digestParams(r, n, k.task, k.interval), k.op) })
}
