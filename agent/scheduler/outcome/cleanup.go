package outcome

import (
	"slices"
	"strconv"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/resources"
)

// Cleanup returns the changes that remove the failure of an instance, if it has one, and have it probed. What may be active stays so until the
// probe has answered. On a node that cannot be probed, a failure stays until it is recovered, because it may be the reason to fence.
// The hold of node maintenance stays too.
func Cleanup(c *cib.CIB, st *cib.NodeState, h *cib.ResourceHistory) []cib.Change {
	f := instance.Of(h)
	if IsAway(st) {
		if f.State == instance.Failed {
			return nil
		}
		if isFailure(f.Last) && !f.MayBeActive() && instance.Held(f.Last) == instance.Unknown {
			return Forget(st, h.ID)
		}
		return clearRecord(st, h.ID)
	}
	changes := dropFailure(st, h)
	if isFailure(f.Last) {
		changes = append(changes, reprobeTarget(c, st, h.ID)...)
	}
	return changes
}

// IsAway reports whether a node cannot be probed until it joins again. A released daemon may stay in the membership.
func IsAway(st *cib.NodeState) bool { return st.InCCM == "false" || st.Expected == "down" }

// dropFailure removes the failure of an instance on a node that can be probed, and has it probed.
func dropFailure(st *cib.NodeState, h *cib.ResourceHistory) []cib.Change {
	f := instance.Of(h)
	drop := failureRecords(f)
	switch {
	case !isFailure(f.Last) && drop == nil:
		return []cib.Change{Reprobe(st, h)}
	case !isFailure(f.Last):
		return append(keepCall(st, h.ID, func(op *cib.OpRecord) bool { return !slices.Contains(drop, op.ID) }), Reprobe(st, h, drop...))
	case instance.IsInconclusive(f.Last), neverActive(f.Last) && instance.Held(f.Last) != instance.Unknown:
		return assume(st, h, f.Last, resources.NotRunning, drop...)
	case neverActive(f.Last), h.Agent == settings.RemoteAgent:
		return Forget(st, h.ID)
	}
	return assume(st, h, f.Last, activeCode(f.Last), drop...)
}

// failureRecords returns the IDs of the failure and, unless it was recovered, of the monitors that must be ordered again: a monitor reports only
// changes, and even a failed stop ends it.
func failureRecords(f instance.Facts) []string {
	if f.Failure == nil {
		return nil
	}
	ids := []string{f.Failure.ID}
	for _, m := range f.Monitors {
		if !f.Recovered && (m.IntervalMS == f.Failure.IntervalMS || f.Failure.Operation == resources.Stop) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// Release is Cleanup for a resource that an operator names in a refresh. That also forgets a removed resource that the cluster does not or cannot stop.
func Release(c *cib.CIB, st *cib.NodeState, h *cib.ResourceHistory) []cib.Change {
	if !IsAway(st) && !IsConfigured(c, h) && (!stopsRemoved(c, st) || isFailure(instance.Of(h).Last)) {
		return append(Forget(st, h.ID), reprobeTarget(c, st, h.ID)...)
	}
	return Cleanup(c, st, h)
}

// ReleaseOn is Release for an operator who names the node too. That also ends a shutdown lock or the hold of maintenance, and confirms that an instance is not active where
// its agent cannot run it.
func ReleaseOn(c *cib.CIB, st *cib.NodeState, h *cib.ResourceHistory) []cib.Change {
	f := instance.Of(h)
	unusable := f.Last != nil && (f.Last.RC == "2" || f.Last.RC == "5" || f.Last.OpStatus == strconv.Itoa(cib.OpErrorHard))
	if st.Expected == "down" && !f.MayBeActive() || !IsAway(st) && (unusable || instance.Held(f.Last) != instance.Unknown) {
		return append(Forget(st, h.ID), reprobeTarget(c, st, h.ID)...)
	}
	if !IsAway(st) && isRunning(f) && f.Failure == nil && nodeInMaintenance(c, st) && IsConfigured(c, h) {
		return []cib.Change{mark(st, h, instance.ReleasedNote)}
	}
	return Release(c, st, h)
}

// isFailure reports whether a one-time operation, which may be nil, is shown as failed.
func isFailure(op *cib.OpRecord) bool {
	return op != nil && (op.RC != "0" && op.Operation != resources.Monitor || op.RC == "2" || op.RC == "5" || instance.StateAfter(op) == instance.Failed)
}

// neverActive reports whether a failed operation is no evidence that its instance has run: a probe that expected nothing, or the stop after it.
func neverActive(op *cib.OpRecord) bool {
	return op.Operation == resources.Monitor && op.RC != "9" && expects(op, resources.NotRunning) || instance.StateAfter(op) == instance.Stopped ||
		slices.Contains(op.Extra, cib.Attr{Name: cib.UnstartedAttribute, Value: "true"})
}

// IsConfigured reports whether the scheduler knows the resource. Guest connections and bundle parts have no primitives.
func IsConfigured(c *cib.CIB, h *cib.ResourceHistory) bool {
	id := cib.BaseID(h.ID)
	r := c.Configuration.Resource(id)
	return r != nil && r.Kind == cib.KindPrimitive || h.Agent == settings.RemoteAgent ||
		slices.ContainsFunc(c.Configuration.Resources, func(r *cib.Resource) bool { return r.Kind == cib.KindBundle && strings.HasPrefix(id, r.ID+"-") })
}

// stopsRemoved reports whether the cluster stops removed resources on the node.
func stopsRemoved(c *cib.CIB, st *cib.NodeState) bool {
	s := settings.Of(&c.Configuration)
	return s.OptionTrue("stop-removed-resources", true) && !s.Maintenance() && !nodeInMaintenance(c, st) &&
		s.Managed(&cib.Resource{Kind: cib.KindPrimitive}, nil)
}

// Applicable flattens changes, and drops the amendments of records that a cleanup or a refresh has replaced since the plan was made.
func Applicable(c *cib.CIB, changes ...cib.Change) (out []cib.Change) {
	for _, ch := range changes {
		if ch.Batch != nil {
			out = append(out, Applicable(c, ch.Batch...)...)
		} else if r := ch.RecordOp; r == nil || !r.Amends || hasRecord(instance.History(c.NodeState(r.NodeID), r.Resource), r.Record) {
			out = append(out, ch)
		}
	}
	return out
}

func hasRecord(h *cib.ResourceHistory, r cib.OpRecord) bool {
	return h != nil && slices.ContainsFunc(h.Ops, func(op *cib.OpRecord) bool { return op.ID == r.ID && op.CallID == r.CallID && op.RC == r.RC })
}
