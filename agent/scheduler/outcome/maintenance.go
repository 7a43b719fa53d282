package outcome

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/transition"
	"paceline/resources"
)

func nodeInMaintenance(c *cib.CIB, st *cib.NodeState) bool {
	return settings.Of(&c.Configuration).NodeTrue(c.NodeByID(st.ID), st, "maintenance")
}

// isUnwatched reports whether a result is of a check during maintenance that neither an operator nor a decision waits for: one after an event,
// or when the daemon starts or leaves. Its failure may be the operator's work, so it is not recorded. The end of the maintenance probes again.
func isUnwatched(c *cib.CIB, st *cib.NodeState, f instance.Facts, r transition.Result) bool {
	if r.Operation != resources.Monitor || r.IntervalMS > 0 || f.Last == nil || r.Agent == settings.RemoteAgent || !r.Unasked && (!f.Resumed || !isLeaving(c, st)) {
		return false
	}
	s := settings.Of(&c.Configuration)
	maintained := s.Maintenance() || nodeInMaintenance(c, st)
	s.Primitives(func(p *cib.Resource, ancestors []*cib.Resource) {
		maintained = maintained || p.ID == cib.BaseID(r.Resource) && s.MetaTrue(p, ancestors, "maintenance", false)
	})
	return maintained
}

// isLate reports whether a node may have made an observation while it left the resource to an operator, although that has ended since.
// The coordinator's own observations have no new call number, and planning may wait for them.
func isLate(c *cib.CIB, st *cib.NodeState, r transition.Result) bool {
	id := cib.BaseID(r.Resource)
	return r.Unasked && r.Operation == resources.Monitor && settings.IsLeftAlone(facts.LeftAlone.Of(st), id) &&
		r.CallID > NewestCall(st, r.Resource) && !slices.Contains(settings.Unmanaged(c, st.Uname), id)
}

// recheck returns the changes that replace a failure by a probe. The monitors are ordered again, because they report only changes.
func recheck(st *cib.NodeState, h *cib.ResourceHistory, f instance.Facts) []cib.Change {
	var drop []string
	for _, m := range f.Monitors {
		drop = append(drop, m.ID)
	}
	stale := Reprobe(st, h, drop...)
	stale.RecordOp.Record.Extra = append(stale.RecordOp.Record.Extra, instance.ResumedNote)
	return append(keepCall(st, h.ID, func(op *cib.OpRecord) bool { return !slices.Contains(drop, op.ID) }), stale)
}

// isUnanswered reports whether a failed probe is the last one on a leaving node, where the instance was stopped. Its state is then unknown, which
// is no reason to fence the node. The mark of a compact record is its absence.
func isUnanswered(c *cib.CIB, st *cib.NodeState, f instance.Facts, r transition.Result) bool {
	absent := r.RC == int(resources.NotInstalled) || r.RC == int(resources.InvalidArgument)
	return Probe(r) && !r.Unasked && !absent && r.RC != int(resources.FailedPromoted) && r.Agent != settings.RemoteAgent && r.Agent.Class != "stonith" &&
		(f.WasStopped() || f.Latest() == nil) && isLeaving(c, st)
}

// isLeaving reports whether a node is shutting down, or is a remote node whose connection is to stop.
func isLeaving(c *cib.CIB, st *cib.NodeState) bool {
	s, connection := settings.Of(&c.Configuration), c.Configuration.Resource(st.Uname)
	return facts.ShuttingDown(st) || connection != nil && s.Agent(connection) == settings.RemoteAgent && s.Stopped(connection, nil)
}
