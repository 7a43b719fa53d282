package scheduler

import (
	"slices"

	"paceline/agent/cib"
)

// unstarted reports whether the record is a failed stop of a resource that its node never started.
func (h *record) unstarted() bool {
	return h.task == taskStop && slices.Contains(h.op.Extra, cib.Attr{Name: cib.UnstartedAttribute, Value: "true"})
}

// neverStarted reports whether a failed stop concerns a resource that no node is known to have started; only its probe failed. The node is
// then not fenced unless on-fail is set. The resource is blocked, and still counts as active there.
func (w *world) neverStarted(k *record) bool {
	if !k.unstarted() || w.onFailText(k.rsc, taskStop, 0) != "" {
		return false
	}
	if k.rsc.exchangeable() {
		return true // instances on other nodes are independent
	}
	for _, h := range w.cib.Status.Histories() {
		if h.ID == k.rsc.id && slices.ContainsFunc(interpret(nil, h), (*record).started) {
			return false
		}
	}
	return true
}

// onlyProbeFailed reports whether r counts as active on n only because its probe failed. The stop that follows may be pending, or have failed.
func onlyProbeFailed(r *rsc, n *node) bool {
	failed := false
	for _, k := range r.hist.on(n) {
		if k.task == taskStop && k.status == cib.OpPending {
			continue
		}
		if k.started() {
			return false
		}
		failed = failed || k.failed
	}
	return failed
}

// started tells whether the record means that its node started the resource, or found it active.
func (h *record) started() bool {
	switch {
	case h.probe(), h.task == taskMonitor && h.target == rcNotRunning:
		return h.rc == rcOK || h.rc >= rcPromoted && h.rc < rcUnknown
	case h.task == taskStop:
		return !h.unstarted()
	}
	return true
}
