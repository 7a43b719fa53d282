package explorer

import (
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	history "paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/agent/scheduler"
	"paceline/agent/transition"
	"paceline/resources"
)

// checkPlan judges each graph as a whole, so that a missing edge is found without luck in timing.
func (w *world) checkPlan(c *cib.CIB, plan *scheduler.Result) {
	layout, actions := w.layout(c), plan.Graph.Actions
	for _, a := range actions {
		if m := w.findMachine(a.Node); a.Kind == transition.KindFence && m != nil && w.justifiesFencing(c, m) {
			m.fenceable = true // a fencing is not withdrawn when its reason ends
		}
		w.checkMonitorOrder(c, plan.Graph, a)
		l := layout.leaves[cib.BaseID(a.Resource)]
		if a.Kind != transition.KindResource || l == nil || a.Operation != resources.Promote && (a.Operation != resources.Start || !l.single()) {
			continue
		}
		before := predecessors(plan.Graph, a)
		// A primitive that has left a globally unique clone may be running beside its former instances, which are other services.
		moves := l.single() && slices.ContainsFunc(c.Status.Nodes, func(st *cib.NodeState) bool { return history.On(st, l.ID).State == history.Started })
		for _, b := range actions {
			if b.Kind == transition.KindResource && b != a && !before[b.ID] && cib.BaseID(b.Resource) == l.ID && (!moves || b.Resource == a.Resource) && w.mustPrecede(b, a, l) {
				w.violate(RuleUnordered, c, "%s does not wait for %s", a.Label(), b.Label())
			}
		}
	}
	w.checkPatience(c, plan)
	w.checkWaitingGuests(c, plan)
	for _, unsafe := range plan.Unsafe {
		w.violate(RuleUnordered, c, "the verifier holds back %s", unsafe)
	}
	for _, problem := range plan.Problems {
		if strings.Contains(problem, "form a loop") && !w.runsInsideDependent(layout) && !layout.hasOrderCycle() || strings.Contains(problem, "keep requiring") {
			w.violate(RuleLoop, c, "%s", problem)
		}
	}
}

// justifiesFencing reports whether a plan for a state may fence a healthy machine.
func (w *world) justifiesFencing(c *cib.CIB, m *machine) bool {
	if m.leftHeld && coordinator.StoppedGracefully(c.NodeState(m.name)) {
		if k := m.holder(c); k == nil || k.fenceable || !k.powered {
			return true // the maintenance has ended before it returned: docs/how-to/maintenance.md
		}
	}
	return w.layout(c).ticketFences && w.ticketLost || !m.member && (w.isCutOff(m) || m.boots > 1 && time.Since(m.bootedAt) < remoteBootGrace)
}

// hasOrderCycle reports whether a primitive has to start after itself, which a plan is right to report. A new member of a group can cause that.
func (l *layout) hasOrderCycle() bool {
	return slices.ContainsFunc(l.list, func(x *leaf) bool {
		later := []*leaf{x}
		for i := 0; i < len(later); i++ {
			next := []*leaf{later[i].next}
			for _, o := range slices.Concat(l.orders, l.alternatives) {
				if !o.thenPromoted && slices.Contains(l.under[o.first], later[i]) {
					next = append(next, l.under[o.then]...)
				}
			}
			if slices.Contains(next, x) {
				return true
			}
			later = append(later, slices.DeleteFunc(next, func(k *leaf) bool { return k == nil || slices.Contains(later, k) })...)
		}
		return false
	})
}

// runsInsideDependent reports whether a service runs in a guest whose container has since been ordered after it. That is a real cycle: each
// of the two has to stop first.
func (w *world) runsInsideDependent(l *layout) bool {
	return slices.ContainsFunc(l.list, func(container *leaf) bool {
		name, _ := l.Meta(container.Resource, nil, "remote-node")
		guest := w.findMachine(name)
		return guest != nil && slices.ContainsFunc(guest.instances, func(x *instance) bool {
			inside := l.leafOf(x.service)
			return inside != nil && slices.Contains(l.dependents(inside), container)
		})
	})
}

// checkMonitorOrder demands that a recurring monitor follows the probe of its stale instance, whose answer would be a failure to it.
func (w *world) checkMonitorOrder(c *cib.CIB, g *transition.Graph, a *transition.Action) {
	if a.Operation != resources.Monitor || a.IntervalMS == 0 || !history.On(c.NodeState(a.Node), cib.BaseID(a.Resource)).Stale {
		return
	}
	for _, b := range g.Actions {
		if b.Operation == resources.Monitor && b.IntervalMS == 0 && b.Resource == a.Resource && b.Node == a.Node && !predecessors(g, a)[b.ID] {
			w.violate(RuleUnordered, c, "%s does not wait for %s", a.Label(), b.Label())
		}
	}
}

// mustPrecede reports whether b must end before a, which starts or promotes the same primitive.
func (w *world) mustPrecede(b, a *transition.Action, l *leaf) bool {
	switch b.Operation {
	case resources.Monitor:
		return b.IntervalMS == 0 && w.machine(b.Node).member
	case resources.Stop:
		return l.single()
	case resources.Start:
		return b.Resource == a.Resource
	}
	return b.Operation == resources.Demote
}

// predecessors returns the IDs of all actions that a waits for, directly or not.
func predecessors(g *transition.Graph, a *transition.Action) map[int]bool {
	found := map[int]bool{}
	for todo := slices.Clone(a.After); len(todo) > 0; todo = todo[1:] {
		if id := todo[0]; !found[id] {
			found[id], todo = true, append(todo, g.Actions[id-1].After...)
		}
	}
	return found
}

// notePlan traces a transition that begins.
func (w *world) notePlan(p coordinator.Planned) {
	w.transitions++
	if w.lastInput != nil && isRestarting(w.lastInput) && !isRestarting(p.CIB) {
		w.noteCause() // the second half of the command, which a new coordinator may carry out
	}
	w.lastInput = p.CIB
	if w.options.Detail == NoTrace {
		return
	}
	var labels []string
	for _, a := range p.Runs.Actions {
		switch {
		case a.Kind == transition.KindPseudo:
		case w.options.Detail == FullTrace:
			labels = append(labels, "\n             "+a.Label()+": "+a.Reason)
		case a.Operation != resources.Monitor && a.Operation != resources.Notify:
			labels = append(labels, a.Label())
		}
	}
	w.logf("  plan @%d (%s): %s", p.Revision, p.Cause, strings.Join(labels, "; "))
}

func isRestarting(c *cib.CIB) bool {
	return len(settings.FinishRestarts(&c.Configuration, time.Now())) > 0
}
