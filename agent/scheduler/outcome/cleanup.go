package outcome

import (
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/resources"
)

// Cleanup returns the changes that remove the failure of an instance, if it has one, and have it probed. What may be active stays so until the
// probe has answered. On a node that cannot be probed, a failure stays until it is recovered, because it may be the reason to fence.
func Cleanup(c *cib.CIB, st *cib.NodeState, h *cib.ResourceHistory) []cib.Change {
	f := instance.Of(h)
	if st.InCCM == "false" {
		if f.State == instance.Failed {
			return nil
		}
		if isFailure(f.Last) && !f.MayBeActive() {
			return Forget(st, h.ID)
		}
		return clearRecord(st, h.ID)
	}
	var drop []string
	if f.Failure != nil {
		drop = append(drop, f.Failure.ID)
		for _, m := range f.Monitors {
			if m.IntervalMS == f.Failure.IntervalMS && !f.Recovered {
				drop = append(drop, m.ID) // it reports only changes, so it is ordered again
			}
		}
	}
	switch {
	case !isFailure(f.Last) && drop == nil:
		return []cib.Change{Reprobe(st, h)}
	case !isFailure(f.Last):
		return append(keepCall(st, h.ID, func(op *cib.OpRecord) bool { return !slices.Contains(drop, op.ID) }), Reprobe(st, h, drop...))
	case neverActive(f.Last), h.Agent == settings.RemoteAgent,
		f.Last.Operation == resources.Stop && !isConfigured(c, h): // it cannot be probed, so the cleanup confirms that it has stopped
		return Forget(st, h.ID)
	}
	return append(assume(st, h, f.Last, activeCode(f.Last), drop...), reprobeTarget(c, st, h.ID)...)
}

// Release is Cleanup for an instance that an operator names in a refresh. That also ends a shutdown lock, and forgets a removed resource that the
// cluster leaves running.
func Release(c *cib.CIB, st *cib.NodeState, h *cib.ResourceHistory) []cib.Change {
	offline := st.InCCM == "false"
	if offline && st.Expected == "down" && !instance.Of(h).MayBeActive() || !offline && !isConfigured(c, h) && !stopsRemoved(c, st) {
		return append(Forget(st, h.ID), reprobeTarget(c, st, h.ID)...)
	}
	return Cleanup(c, st, h)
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

// isConfigured reports whether the scheduler knows the resource. Guest connections and bundle parts have no primitives.
func isConfigured(c *cib.CIB, h *cib.ResourceHistory) bool {
	id := cib.BaseID(h.ID)
	r := c.Configuration.Resource(id)
	return r != nil && r.Kind == cib.KindPrimitive || h.Agent == settings.RemoteAgent ||
		slices.ContainsFunc(c.Configuration.Resources, func(r *cib.Resource) bool { return r.Kind == cib.KindBundle && strings.HasPrefix(id, r.ID+"-") })
}

// stopsRemoved reports whether the cluster stops removed resources on the node.
func stopsRemoved(c *cib.CIB, st *cib.NodeState) bool {
	s := settings.Of(&c.Configuration)
	return s.OptionTrue("stop-removed-resources", true) && !s.Maintenance() && !s.NodeTrue(c.NodeByID(st.ID), st, "maintenance") &&
		s.Managed(&cib.Resource{Kind: cib.KindPrimitive}, nil)
}
