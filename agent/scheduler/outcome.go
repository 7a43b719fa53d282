package scheduler

import (
	"cmp"
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
)

// OCF exit codes that decisions hang on.
const (
	rcOK               = 0
	rcUnknownError     = 1
	rcInvalidParam     = 2
	rcUnimplemented    = 3
	rcInsufficient     = 4
	rcNotInstalled     = 5
	rcNotConfigured    = 6
	rcNotRunning       = 7
	rcPromoted         = 8
	rcFailedPromoted   = 9
	rcDegraded         = 190
	rcDegradedPromoted = 191
	rcUnknown          = 193
)

// onFail is what a failure calls for, in order of severity: the worst of an instance's failures decides.
type onFail uint8

const (
	failNothing onFail = iota
	failIgnore
	failDemote
	failRestart
	failResetRemote
	failRestartContainer
	failBan
	failBlock
	failStop
	failStandby
	failFence
)

// settle turns an exit code and a status into what really happened: a probe that finds something is no failure, and
// an operation that "succeeded" with another code than expected is one.
func (w *world) settle(k *record) {
	r := k.rsc
	if k.rc == rcUnknown && k.status == cib.OpDone {
		k.status = cib.OpPending
	}
	if k.status == cib.OpPending || k.status == cib.OpCancelled {
		return
	}
	rc := k.rc
	switch rc {
	case rcDegraded:
		rc = rcOK
	case rcDegradedPromoted:
		rc = rcPromoted
	}
	if rc != k.rc && k.task == taskMonitor {
		k.rc = rc
		if k.target == rc || k.target < 0 || k.probe() {
			k.status = cib.OpDone
		}
	}
	if k.status == cib.OpTimeout || k.status == cib.OpNotConnected {
		k.failed = true
		return
	}
	if k.status == cib.OpDone && k.target >= 0 && k.target != k.rc {
		k.status = cib.OpError
	}
	switch k.rc {
	case rcOK:
		if k.probe() && k.target == rcNotRunning || k.status == cib.OpError && k.target == rcOK {
			k.status = cib.OpDone
		}
	case rcNotRunning:
		if k.probe() || k.target == k.rc || !r.managed && k.task == taskMonitor || k.task == taskStop {
			k.status = cib.OpDone
		} else if k.status == cib.OpDone {
			k.status = cib.OpError
		}
	case rcPromoted:
		if k.target == k.rc || k.probe() || k.target < 0 && k.task == taskMonitor {
			k.status = cib.OpDone
		}
	case rcFailedPromoted:
		k.status = cib.OpError
	case rcUnimplemented:
		if k.interval > 0 {
			k.status = cib.OpError // the agent cannot tell: as bad as any other failure
			break
		}
		k.status = cib.OpErrorHard
	case rcInvalidParam, rcInsufficient, rcNotInstalled:
		if k.status != cib.OpNotInstalled { // which says that the agent itself is missing
			k.status = cib.OpErrorHard
		}
	case rcNotConfigured:
		k.status = cib.OpErrorFatal
	default:
		if k.status == cib.OpDone {
			k.status = cib.OpError
		}
	}
	k.failed = k.status != cib.OpDone
}

// isMaskedProbe reports whether a failed probe means no more than that the resource cannot be there: nothing is
// installed that could run, or it makes no sense on this node.
func (h *record) isMaskedProbe() bool {
	return h.probe() && (h.rc == rcNotInstalled || h.rc == rcInvalidParam)
}

// answerTo is what a failure calls for. A stop that failed blocks its resource where the node is not to be fenced for it.
func (w *world) answerTo(k *record) onFail {
	if k.refused() {
		return failIgnore
	}
	fail := w.onFailOf(k.rsc, k.task, k.interval)
	if k.expectsActive() && slices.Contains(k.op.Extra, instance.ResumedNote) && w.onFailText(k.rsc, taskMonitor, 0) == "" {
		fail = cmp.Or(w.monitorPolicy(k), fail)
	}
	if (fail == failFence || fail == failStandby) && slices.Contains(k.op.Extra, instance.UnmanagedNote) {
		fail = failRestart // it may be the operator's work
	}
	if fail == failFence && k.rsc.removed && (k.rc == rcNotInstalled || k.rsc.runsWith(k.node).SparesNode) {
		fail = failBlock // no recovery waits for a fencing
	}
	if fail = w.limitPolicy(k, fail); w.hopeless(k) || fail == failFence && w.neverStarted(k) { // then the agent is at fault: the node has done nothing
		return failBlock
	}
	return k.sparingNode(fail)
}

// monitorPolicy returns the policy of the recurring monitor that a probe stands in for, if that avoids a restart.
func (w *world) monitorPolicy(probe *record) onFail {
	r, as := probe.rsc, roleStarted
	if r.promotable() {
		as = roleUnpromoted
	}
	if probe.target == rcPromoted {
		as = rolePromoted
	}
	for _, op := range r.ops {
		if op.Name == taskMonitor && opEnabled(op) && opInterval(op) > 0 && roleFits(op, r, as) {
			if fail := w.onFailOf(r, taskMonitor, opInterval(op)); fail == failIgnore || fail == failBlock || fail == failDemote && probe.rc != rcNotRunning {
				return fail
			}
		}
	}
	return failNothing
}

// hopeless tells whether a stop failed for a reason that trying again does not mend, where nobody can fence for it either: until
// somebody cleans that up, what is there is left as it is.
func (w *world) hopeless(k *record) bool {
	return k.task == taskStop && k.status == cib.OpErrorHard && !w.canFence(k.node)
}

// onFailOf returns what the configuration says of a failure of the operation.
func (w *world) onFailOf(r *rsc, task string, interval int64) onFail {
	value := w.onFailText(r, task, interval)
	if task == taskDemote && value == "demote" {
		value = "" // would be a loop
	}
	switch value {
	case "":
	case "ignore", "nothing":
		return failIgnore
	case cib.OnFailStay:
		if task == taskMigrateTo {
			break // but nobody found it running
		}
		w.problemf("resource %s: on-fail=stay is valid only for migrate_to, not for %s; using the default", r.id, task)
	case "block":
		return failBlock
	case "stop":
		if task == taskStop {
			break
		}
		return failStop
	case "restart":
		return w.restartKind(r) // of a stop: once more
	case "standby":
		if task == taskStop {
			break
		}
		return failStandby
	case "migrate":
		return failBan
	case "fence":
		if w.opts.fencing {
			return failFence
		}
		if task == taskStop {
			w.problem("resource " + r.id + ": on-fail=fence for stop requires fencing, which is disabled; using block")
			return failBlock
		}
		w.problemf("resource %s: on-fail=fence for %s requires fencing, which is disabled; using stop", r.id, task)
		return failStop // only a fencing would have made sure that nothing of it is left
	case "demote":
		if w.demotable(r, task, interval) {
			return failDemote
		}
		w.problemf("resource %s: on-fail=demote is valid only for promote and for monitors of the promoted role, not for %s; using the default", r.id, task)
	case "restart-container":
		if r.container != nil {
			return failRestartContainer
		}
		w.problemf("resource %s: on-fail=restart-container for %s requires the container meta attribute, which is not set; using the default", r.id, task)
	default:
		w.problemf("resource %s: invalid on-fail=%q for %s; using the default", r.id, value, task)
	}
	switch {
	case task == taskStart && r.isRemote:
		return failRestart // nothing was lost
	case task != taskStop:
		return w.restartKind(r)
	case r.container != nil && (r.isConnection() || !inBundle(r)):
		return failRestartContainer
	case w.opts.fencing && (r.isRemote || r.guest == nil):
		return failFence
	}
	return failBlock
}

// restartKind is how a resource is restarted after a failure: connections to remote nodes are reset, those to guests are
// restarted with the guest, and so is what watches the inside of a container. What runs on the node that a bundle's container
// is can be restarted there.
func (w *world) restartKind(r *rsc) onFail {
	if r.isRemote && r.guest == nil {
		return failResetRemote
	}
	if r.container != nil && (r.guest != nil || !inBundle(r)) {
		return failRestartContainer
	}
	return failRestart
}

// demotable tells whether an operation is about the promoted role.
func (w *world) demotable(r *rsc, task string, interval int64) bool {
	if task == taskPromote {
		return true
	}
	if task != taskMonitor || interval == 0 {
		return false
	}
	op := r.op(taskMonitor, interval)
	return op != nil && parseRole(op.Role) == rolePromoted
}
