package scheduler

import (
	"slices"
	"strconv"

	"paceline/agent/cib"
)

// actRecurring makes the recurring monitors of an instance where it shall run, and cancels those that are over.
func (w *world) actRecurring(r *rsc) {
	n := r.assigned
	if w.isUnmonitored(r) {
		w.cancelAll(r)
		return
	}
	for _, op := range r.ops {
		if !w.recurs(r, op) {
			continue
		}
		ms := opInterval(op)
		if parseRole(op.Role) == roleStopped {
			w.actStoppedMonitor(r, op, ms)
			continue
		}
		if n != nil && r.next >= roleStarted {
			w.actMonitor(r, op, ms, n)
		}
	}
	w.cancelGone(r)
}

// isUnmonitored reports whether maintenance ends the monitors of all copies of an instance.
func (w *world) isUnmonitored(r *rsc) bool {
	return r.maintenance || w.opts.maintenance || r.assigned != nil && r.assigned.maintenance
}

// recurs reports whether an operation is a valid recurring one.
func (w *world) recurs(r *rsc, op *cib.Op) bool {
	return opInterval(op) > 0 && ending[op.Name] == "" && !w.repeated(r, op)
}

// keepMonitors lets an instance keep the monitors of its present role, or get them, if all that would change it turns out to be blocked.
func (w *world) keepMonitors() {
	for _, r := range w.all {
		// No probe at the end of maintenance finds a lost connection again. A demotion may wait for dependents, and ends its monitor itself.
		if r.failed && (r.managed || r.isRemote) && (!r.changes() || r.promotable()) {
			for _, a := range r.acts {
				a.need = a.need && (a.cancelOf == "" || !r.failedOn[a.node]) // a cancellation would delete the failure before its recovery
			}
		}
		if w.will(r, taskDemote, r.assigned) && !w.will(r, taskPromote, r.assigned) { // the next plan promotes it again
			for _, a := range r.acts {
				a.need = a.need && (a.interval == 0 || a.targetRC != rcPromoted)
			}
		}
		if len(r.running) > 1 && (!r.frozen && (!r.managed || r.partialTo != nil) || r.role == rolePromoted) || r.failed || r.blocked || r.pendingT != "" || w.isUnmonitored(r) {
			continue
		}
		for _, n := range r.running {
			if op := r.defining(n); len(r.running) == 1 || op != nil && op.Operation != taskMigrateTo { // an abandoned migration may have left, and not arrived
				w.keepMonitorsOn(r, n)
			}
		}
	}
}

// changes reports whether the plan starts, stops, promotes or demotes a primitive.
func (r *rsc) changes() bool {
	return r.primitive() && slices.ContainsFunc(r.acts, func(a *action) bool { return ending[a.task] != "" && a.done() })
}

func (w *world) keepMonitorsOn(r *rsc, n *node) {
	if n == r.assigned && r.role == r.next && !slices.ContainsFunc(r.acts, func(a *action) bool { return a.interval > 0 && !a.runnable }) {
		return // actRecurring has seen to it
	}
	if !n.reached() || n.pending || n.unclean || n.maintenance || n.conn != nil && n.conn.changes() || r.changes() {
		return
	}
	for _, op := range r.ops {
		if !w.recurs(r, op) || !opEnabled(op) || !roleFits(op, r, r.role) {
			continue
		}
		ms := opInterval(op)
		if cancel := w.byKey[actionKey{r, taskCancel, n, ms, op.Name}]; cancel != nil {
			cancel.need = false
		}
		if old := inHistory(r, n, op.Name, ms); old == nil || old.expired {
			a := w.monitor(r, op, n, r.role)
			a.runnable = true
			a.require("it is not monitored yet")
		}
	}
}

// monitor returns the action of a recurring operation for an instance in a role.
func (w *world) monitor(r *rsc, op *cib.Op, n *node, as role) *action {
	a := w.action(r, op.Name, n, opInterval(op))
	if as == rolePromoted {
		a.targetRC = rcPromoted
	}
	return a
}

// repeated reports an operation that is configured twice: as it cannot be told which one is meant, none is.
func (w *world) repeated(r *rsc, op *cib.Op) bool {
	for _, o := range r.ops {
		if o != op && o.Name == op.Name && opInterval(o) == opInterval(op) {
			w.problemf("resource %s: operation %s with interval %d ms is configured twice; it is ignored", r.id,
				op.Name, opInterval(op))
			return true
		}
	}
	return false
}

// roleFits tells whether a monitor is one for an instance in a role. Where there is promotion, nothing is
// merely started: a monitor without a role is for what is not promoted, one of the role Started for nothing.
func roleFits(op *cib.Op, r *rsc, as role) bool {
	want := parseRole(op.Role)
	switch {
	case !r.promotable():
		return want == roleUnknown || want == as
	case op.Role == "":
		return as != rolePromoted
	}
	return want == as
}

// inHistory returns the history of a recurring operation on a node; nil where a stop or a change of role has ended it, and a failure that
// expired only where there is nothing else.
func inHistory(r *rsc, n *node, task string, ms int64) *record {
	var found *record
	for _, k := range sinceStart(r, n) {
		if k.task == task && k.interval == ms && ms > 0 && k.status != cib.OpCancelled && (found == nil || !k.expired) {
			found = k
		}
	}
	return found
}

// sinceStart lists the history of an instance on a node since it came to life there: since its last start or, where
// that is not recorded any more, its last change of role.
func sinceStart(r *rsc, n *node) []*record {
	list := r.hist.on(n)
	start, stop, implied, changed := -1, -1, -1, -1
	for i, k := range list {
		switch {
		case k.task == taskStop && k.status != cib.OpPending: // also one that failed has ended the monitors
			stop, implied = i, -1
		case k.task == taskStart || k.task == taskMigrateFrom:
			start = i
		case k.task == taskPromote || k.task == taskDemote:
			changed = i
		case k.task == taskMonitor && implied < 0 && (k.rc == rcOK || k.rc == rcPromoted):
			implied = i
		}
	}
	if start < 0 {
		if start = implied; changed > stop {
			start = changed
		}
	}
	switch {
	case start < 0 && stop < 0:
		return list // nothing tells when it began: all of it may be true
	case start < 0 || start < stop:
		return nil
	}
	return list[start:]
}

func (w *world) actMonitor(r *rsc, op *cib.Op, ms int64, n *node) {
	old := inHistory(r, n, op.Name, ms)
	if !opEnabled(op) || !roleFits(op, r, r.next) {
		return
	}
	a := w.monitor(r, op, n, r.next)
	start := w.existing(r, taskStart, n)
	switch {
	case old == nil || old.expired || !r.isRunningOn(n):
		a.require("it is not monitored yet")
	case old.status == cib.OpPending:
		a.require("its monitor has not completed")
	case start != nil && start.need:
		a.require("")
	case r.activeTwice() && r.recovery == multiStopUnexpected && r.isRunningOn(n) && r.managed:
		a.require("it keeps running here")
	case r.reschedule[recurrence{n, ms}] && op.Name == taskMonitor:
		a.require("its parameters changed")
	}
	if !r.managed && (!r.isRunningOn(n) || r.partialTo == n || !everActive(r.hist.on(n)) || r.activeTwice() && r.role == rolePromoted) {
		a.need = false
	}
	w.order(start, a, needsFirst|forcesThen)
	w.order(w.existing(r, taskPromote, n), a, needsFirst)
	if r.next == roleUnpromoted || r.next == roleStarted {
		w.order(w.existing(r, taskDemote, n), a, needsFirst)
	}
	for _, stop := range r.acting(taskStop) {
		w.order(stop, a, flagIf(old != nil && r.recovery == multiStopUnexpected, needsFirst)) // it is renewed once, not in every plan while the stop is blocked
	}
	w.order(w.existing(r, taskReload, n), a, forcesThen)
}

// actStoppedMonitor watches that an instance is not running where it should not be.
func (w *world) actStoppedMonitor(r *rsc, op *cib.Op, ms int64) {
	if !opEnabled(op) {
		return
	}
	if r.exchangeable() {
		w.problemf("resource %s: anonymous clones do not support monitors for the Stopped role", r.base)
		return
	}
	for _, n := range w.nodes {
		if n.kind == kindPing {
			continue
		}
		old := inHistoryAnyStop(r, n, op.Name, ms)
		if r.assigned == n && r.next >= roleStarted {
			if old != nil {
				w.cancel(r, n, op.Name, ms, "it will run there", true)
			}
			continue
		}
		if !n.operable() || n.shutdown || !r.managed && r.isRunningOn(n) {
			continue
		}
		if r.withheldFrom.has(n) && !w.discoverable(r, n) { // like a probe, it would have masks instead of credentials
			if old != nil {
				w.cancel(r, n, op.Name, ms, "resource discovery is disabled there", false)
			}
			continue
		}
		a := w.action(r, op.Name, n, ms)
		a.targetRC = rcNotRunning
		if old == nil {
			a.require("it is not monitored there yet")
		}
		w.order(w.existing(r, taskMonitor, n), a, needsFirst|forcesThen)
		w.order(w.existing(r, taskStop, n), a, needsFirst|forcesThen)
	}
}

// inHistoryAnyStop returns the history of a recurring operation that stops do not end.
func inHistoryAnyStop(r *rsc, n *node, task string, ms int64) *record {
	for _, k := range r.hist.on(n) {
		if k.task == task && k.interval == ms && k.status != cib.OpCancelled {
			return k
		}
	}
	return nil
}

// cancelAll ends every monitor of an instance in maintenance: not where it is to go from when that is over, and a node that leaves ends them itself.
func (w *world) cancelAll(r *rsc) {
	for _, n := range r.running {
		if n.shutdown && (w.opts.maintenance || r.maintenance) || n.unclean || n.standby || !n.reached() || r.removed {
			continue
		}
		for _, k := range r.hist.on(n) {
			if k.interval > 0 && inHistory(r, n, k.task, k.interval) == k {
				w.cancel(r, n, k.task, k.interval, "it is in maintenance", false)
			}
		}
	}
}

// cancelGone ends monitors that are no longer configured, or not for the role that the instance shall have.
func (w *world) cancelGone(r *rsc) {
	for _, n := range r.running {
		if !n.reached() || n.unclean && !n.remote() || r.blocked {
			continue
		}
		for _, k := range r.hist.on(n) {
			if k.interval == 0 || k.status == cib.OpPending || inHistory(r, n, k.task, k.interval) != k {
				continue
			}
			op := r.anyOp(k.task, k.interval)
			enabled := op != nil && opEnabled(op)
			if enabled && r.reschedule[recurrence{n, k.interval}] && r.next != rolePromoted {
				continue // with the definition that it has now it was never asked for
			}
			if enabled && parseRole(op.Role) == rolePromoted && r.role == rolePromoted &&
				r.next != rolePromoted && (r.assigned == n && r.next >= roleStarted || inBundle(r)) && !w.repeated(r, op) {
				w.cancel(r, n, k.task, k.interval, "it is no longer promoted", true).beforeStop = nil
				continue
			}
			switch {
			case op == nil && (r.removed || !w.opts.cancelRemoved || !n.checked()), enabled && parseRole(op.Role) == roleStopped:
				continue
			case enabled && (r.next < roleStarted || roleFits(op, r, r.next) || w.repeated(r, op)):
				continue
			}
			a := w.cancel(r, n, k.task, k.interval, "it is no longer needed", true)
			switch {
			case op == nil:
				a.beforeStop = nil
				w.order(w.existing(r, taskStop, n), a, 0)
			case r.role != rolePromoted && r.next == rolePromoted && r.assigned == n && !inBundle(r) && !r.failed: // a cancellation deletes the failure too
				a.beforeStop = nil
			}
		}
	}
}

// anyOp returns a configured operation, enabled or not.
func (r *rsc) anyOp(name string, interval int64) *cib.Op {
	for _, op := range r.ops {
		if op.Name == name && opInterval(op) == interval {
			return op
		}
	}
	return nil
}

// cancel ends a recurring operation on a node.
func (w *world) cancel(r *rsc, n *node, task string, ms int64, why string, order bool) *action {
	a := w.actionVariant(r, taskCancel, n, ms, task)
	a.cancelOf = task
	a.key = r.id + "_" + task + "_" + strconv.FormatInt(ms, 10)
	a.require(why)
	a.beforeStop = w.existing(r, taskStop, n)
	for _, t := range []string{taskStart, taskPromote, taskDemote} {
		if order {
			w.order(a, w.existing(r, t, n), 0)
		}
	}
	return a
}
