package coordinator

import (
	"slices"
	"strconv"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler"
)

// inFlightLimit bounds how long plans wait for the operations that a node reports when its session opens. A start or promotion is recorded as
// pending, so a plan can allow for it. A stop is not: a plan would take the resource for started, and start its dependents on top of it. Such
// an operation is waited for until its timeout is certainly over.
func (c *Core) inFlightLimit(now time.Time, e SessionUp) time.Duration {
	if c.snap.CIB == nil {
		return inFlightMax
	}
	st := c.snap.CIB.NodeState(e.ID)
	if !slices.ContainsFunc(e.Running, func(resource string) bool { return !recordedPending(st, resource) }) {
		return inFlightMax
	}
	return inFlightMax + time.Duration(scheduler.StopOrder(c.snap.CIB, now).LongestMS)*time.Millisecond
}

func recordedPending(st *cib.NodeState, resource string) bool {
	pending := func(op *cib.OpRecord) bool { return op.OpStatus == strconv.Itoa(cib.OpPending) }
	return st != nil && slices.ContainsFunc(st.Resources, func(h *cib.ResourceHistory) bool {
		return h.ID == resource && slices.ContainsFunc(h.Ops, pending)
	})
}
