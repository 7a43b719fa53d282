package explorer

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/scheduler"
	"paceline/agent/transition"
	"paceline/resources"
)

// RuleImpatient demands that a virtual machine is not stopped if it would migrate once its targets are tried again.
const RuleImpatient Rule = "impatient"

// checkPatience compares a plan with the one that follows from the passing of time alone.
func (w *world) checkPatience(c *cib.CIB, plan *scheduler.Result) {
	for _, a := range plan.Graph.Actions {
		l := w.layout(c).leaves[a.Resource]
		if a.Kind != transition.KindResource || a.Operation != resources.Stop || l == nil || !slices.Contains(vmAgents, l.Agent.String()) || plan.Recheck.IsZero() {
			continue
		}
		placed := func(p scheduler.Placement) bool { return p.Resource == a.Resource }
		shutsDown := func(b *transition.Action) bool { return b.Operation == "do_shutdown" && b.Node == a.Node }
		migrates := func(b *transition.Action) bool { return b.Resource == a.Resource && b.Operation == resources.MigrateTo }
		if !slices.ContainsFunc(plan.Placements, placed) && !slices.ContainsFunc(plan.Graph.Actions, shutsDown) && wasRejected(c, a.Resource) &&
			slices.ContainsFunc(scheduler.Plan(c, plan.Recheck).Graph.Actions, migrates) {
			w.violate(RuleImpatient, c, "%s, although it could migrate later", a.Label())
		}
	}
}

func wasRejected(c *cib.CIB, resource string) bool {
	for _, n := range c.Status.Nodes {
		for _, h := range n.Resources {
			if h.ID == resource && slices.ContainsFunc(h.Ops, func(op *cib.OpRecord) bool { return len(op.Refusals()) > 0 }) {
				return true
			}
		}
	}
	return false
}
