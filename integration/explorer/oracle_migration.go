package explorer

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	history "paceline/agent/cib/instance"
	"paceline/agent/scheduler"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/resources"
)

// RuleImpatient demands that a virtual machine is not stopped if it would migrate once its targets are tried again.
const RuleImpatient Rule = "impatient"

// RuleHandover demands that a refresh does not take the place of a migrate_from.
const RuleHandover Rule = "handover"

// checkHandover is called when an operation begins on the target of a migration.
func (w *world) checkHandover(op *operation, x *instance) {
	if x == nil || !x.arriving || w.states[op.Revision] == nil {
		return
	}
	x.arriving = op.Operation == resources.Notify
	c := w.states[op.Revision]
	f := history.On(c.NodeState(op.m.name), op.Resource)
	if op.Operation != resources.Monitor || !f.Stale || f.Resumed || w.faulted || unmanagedAnywhere(c, op.Resource) {
		return
	}
	if slices.ContainsFunc(scheduler.Plan(c, time.Now()).Graph.Actions, func(a *transition.Action) bool {
		return a.Resource == op.Resource && a.Operation == resources.MigrateFrom && a.Node == op.m.name
	}) {
		w.violate(RuleHandover, c, "%s is probed on %s before its migrate_from", op.Resource, op.m.name)
	}
}

// checkPatience compares a plan with the one that follows from the passing of time alone.
func (w *world) checkPatience(c *cib.CIB, plan *scheduler.Result) {
	for _, a := range plan.Graph.Actions {
		l := w.layout(c).leaves[a.Resource]
		if a.Kind != transition.KindResource || a.Operation != resources.Stop || l == nil || !slices.Contains(vmAgents, l.Agent.String()) || plan.Recheck.IsZero() ||
			time.Until(plan.Recheck) > time.Minute { // longer than any backoff, so it is the end of a ban
			continue
		}
		placed := func(p scheduler.Placement) bool { return p.Resource == a.Resource }
		migrates := func(b *transition.Action) bool {
			return b.Resource == a.Resource && b.Operation == resources.MigrateTo && !slices.ContainsFunc(w.layout(c).list, func(x *leaf) bool {
				return (x == l || slices.Contains(w.layout(c).dependents(x), l)) && hasHardError(c, b.Meta["migrate_target"], x.ID)
			})
		}
		connection := c.Configuration.Resource(a.Node)
		leaves := facts.ShuttingDown(c.NodeState(a.Node)) || connection != nil && w.layout(c).Stopped(connection, nil)
		if !slices.ContainsFunc(plan.Placements, placed) && !leaves && wasRejected(c, a.Resource) &&
			!w.layout(c).isDisplaced(l, a.Node, plan) &&
			slices.ContainsFunc(scheduler.Plan(c, plan.Recheck).Graph.Actions, migrates) {
			w.violate(RuleImpatient, c, "%s, although it could migrate later", a.Label())
		}
	}
}

// isDisplaced reports whether a plan gives a node to a service that a virtual machine, or what it needs, must avoid, or if what it needs there has
// failed. The machine does not wait then: docs/explanation/virtual-machines.md.
func (l *layout) isDisplaced(vm *leaf, node string, plan *scheduler.Result) bool {
	needed := func(x *leaf) bool { return x == vm || slices.Contains(l.dependents(x), vm) }
	isRecovered := func(x *leaf) bool { // from being active on several nodes
		return x.single() && lists.Count(plan.Initial, func(p scheduler.Placement) bool { return p.Resource == x.ID }) > 1
	}
	failed := func(a *transition.Action) bool {
		x := l.leaves[cib.BaseID(a.Resource)]
		return x != nil && x != vm && needed(x) && a.Node == node && (a.ReasonCode == transition.ReasonFailure || isRecovered(x))
	}
	return slices.ContainsFunc(plan.Graph.Actions, failed) || slices.ContainsFunc(l.colocations, func(k colocation) bool {
		return k.score == "-INFINITY" && slices.ContainsFunc(l.under[k.resource], needed) && slices.ContainsFunc(plan.Placements, func(p scheduler.Placement) bool {
			return p.Node == node && (k.withRole != "Promoted" || p.Role == k.withRole) && slices.Contains(l.under[k.with], l.leaves[cib.BaseID(p.Resource)])
		})
	})
}

// checkWaitingGuests demands that a guest stays connected while its machine waits to migrate.
func (w *world) checkWaitingGuests(c *cib.CIB, plan *scheduler.Result) {
	l := w.layout(c)
	for _, p := range plan.Placements {
		vm := l.leaves[p.Resource]
		elsewhere := func(q scheduler.Placement) bool { return q.Resource == p.Resource && q.Node != p.Node } // a later migration has failed
		if vm == nil || slices.ContainsFunc(plan.Placements, elsewhere) || !slices.Contains(plan.Initial, p) || !wasRejected(c, p.Resource) || unmanagedAnywhere(c, p.Resource) {
			continue
		}
		if slices.ContainsFunc(plan.Blocked, func(b scheduler.Blocked) bool { return b.Resource == p.Resource && b.Operation == resources.Stop }) {
			continue // it waits to stop, not to migrate
		}
		if slices.ContainsFunc(plan.Graph.Actions, func(a *transition.Action) bool { return a.Kind == transition.KindFence && a.Node == p.Node }) {
			continue // it ends with its host
		}
		guest, _ := l.Meta(vm.Resource, nil, "remote-node")
		plans := func(resource, operation string) bool {
			return slices.ContainsFunc(plan.Graph.Actions, func(a *transition.Action) bool {
				return a.Resource == resource && a.Operation == operation && a.Node == p.Node
			})
		}
		connected := slices.Contains(plan.Initial, scheduler.Placement{Resource: guest, Node: p.Node, Role: p.Role})
		handedOver := slices.ContainsFunc(plan.Graph.Actions, func(a *transition.Action) bool { // the connection completes an earlier migration
			return a.Resource == guest && a.Operation == resources.MigrateFrom
		})
		if connected && !handedOver && w.machine(guest).powered && plans(guest, resources.Stop) && !plans(guest, resources.Start) && !plans(vm.ID, resources.Stop) && !facts.ShuttingDown(c.NodeState(p.Node)) {
			w.violate(RuleImpatient, c, "%s is disconnected, although %s keeps running", guest, vm.ID)
		}
	}
}

// hasHardError reports whether the probe or start of a resource on a node has returned an error that bans it there. A virtual machine does not
// wait for that to expire, for itself or for what it needs.
func hasHardError(c *cib.CIB, node, resource string) bool {
	h := history.History(c.NodeState(node), resource)
	return h != nil && slices.ContainsFunc(h.Ops, func(op *cib.OpRecord) bool {
		return (op.Operation == resources.Monitor || op.Operation == resources.Start) && op.IntervalMS == "0" && slices.Contains([]string{"2", "4", "5"}, op.RC)
	})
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
