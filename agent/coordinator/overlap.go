package coordinator

import (
	"fmt"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
)

// A plan does not wait for the operations in flight. An aborted transition drains beside the next one, which has a gate for each of its
// operations, and for each inherited one (inflight.go). The scheduler decides which actions a gate blocks. Only the newest transition
// changes anything; draining ones issue only their outstanding notifications. Gates refer only to operations older than their transition,
// so transitions cannot deadlock.

// flight is an operation that a plan has to allow for.
type flight struct {
	scheduler.Operation
	machine *transition.Machine // the transition that ordered it; nil if none of this term did
	action  int
}

// gate ties an operation to a plan that was made while it was in flight.
type gate struct {
	flight
	opens    *transition.Machine // nil: all of the plan had to wait, so no transition was started
	number   int
	foreseen bool
}

// machines returns the transitions that have not ended, oldest first.
func (c *Core) machines() []*transition.Machine {
	if c.machine == nil {
		return slices.Clone(c.draining)
	}
	return append(slices.Clone(c.draining), c.machine)
}

// findInFlight returns the in-flight action with these numbers and its transition, or nil.
func (c *Core) findInFlight(n transition.Numbers) (*transition.Machine, *transition.Action) {
	for _, m := range c.machines() {
		if a, ok := m.InFlight(n); ok {
			return m, a
		}
	}
	return nil, nil
}

// flights returns all operations that are in flight, or that an aborted transition still has to issue.
func (c *Core) flights() []flight {
	var out []flight
	for _, m := range c.machines() {
		for _, a := range m.Outstanding() {
			op := scheduler.Operation{Node: a.Node, Resource: outcome.HistoryName(a), Task: a.Operation, IntervalMS: a.IntervalMS, Digest: a.Digest, TargetRC: a.TargetRC}
			op.Peer = peerOf(a.Operation, a.Meta["migrate_source"], a.Meta["migrate_target"])
			out = append(out, flight{op, m, a.ID})
		}
	}
	for _, op := range slices.Concat(c.inherited(), c.unreachable()) {
		out = append(out, flight{Operation: op})
	}
	return out
}

func operationsOf(flights []flight) []scheduler.Operation {
	ops := make([]scheduler.Operation, len(flights))
	for i, f := range flights {
		ops[i] = f.Operation
	}
	return ops
}

// supersede makes m the current transition, with a gate for each of the flights; nil if the plan starts none.
func (c *Core) supersede(m *transition.Machine, flights []flight, o scheduler.Overlap) {
	c.draining, c.machine, c.held = c.machines(), m, nil
	c.gates = slices.DeleteFunc(c.gates, func(g gate) bool { return !slices.Contains(c.draining, g.opens) })
	for i, f := range flights {
		c.gates = append(c.gates, gate{flight: f, opens: m, number: i, foreseen: o.Foreseen[i]})
	}
	if m == nil {
		c.held = lists.WithoutFunc(o.Graph.Actions, func(a *transition.Action) bool { return a.Kind == transition.KindPseudo })
	}
}

// openGates opens the gates whose operations have ended, and reports whether there were any. The current transition continues only after a
// success that its plan expected.
func (c *Core) openGates() bool {
	before := len(c.gates)
	c.gates = slices.DeleteFunc(c.gates, func(g gate) bool {
		ended, succeeded := c.flightResult(g.flight)
		if !ended {
			return false
		}
		if g.opens == c.machine && (g.opens == nil || !succeeded || !g.foreseen) {
			c.resume(g.endReason())
		}
		if g.opens != nil {
			g.opens.Open(g.number)
		}
		return true
	})
	return len(c.gates) < before
}

func (c *Core) flightResult(f flight) (ended, succeeded bool) {
	if f.machine != nil {
		return f.machine.Ended(f.action)
	}
	if f.Resource == "" {
		return !c.isUnreachable(c.stateByName(f.Node)), false
	}
	return !c.isUp(f.Node) || c.sessions[f.Node].inFlight[f.Resource] == 0, false
}

func (f flight) endReason() string {
	if f.Resource == "" {
		return "the wait for " + f.Node + " is over"
	}
	return fmt.Sprintf("an earlier operation of %s on %s has finished", f.Resource, f.Node)
}

// resume requests a plan that continues earlier work. It skips transition-delay, and does not count towards calmAfter.
func (c *Core) resume(why string) {
	if c.dirty == "" {
		c.plans = max(c.plans-1, 1)
	}
	c.replan(why)
}

// quietAt returns when the operations that were ordered last count as slow.
func (c *Core) quietAt(least time.Duration) time.Time {
	size := 0
	if c.plan != nil {
		size = len(c.plan.Graph.Actions)
	}
	return c.issued.Add(min(least+time.Duration(size)*overlapPerAction, overlapMax))
}

// settling reports whether the next plan waits briefly for the operations that were just ordered. Most finish quickly, and replanning on
// every event would starve a large cluster. Recovery of a lost node does not wait.
func (c *Core) settling(now time.Time) bool {
	until := c.quietAt(overlapAfter)
	if c.machine == nil || !now.Before(until) {
		return false
	}
	for _, st := range c.snap.CIB.Status.Nodes {
		if st.InCCM == "false" && st.Expected == "member" && !c.fencer.Due(st.Uname) {
			return false
		}
	}
	c.wakeAt(until)
	return true
}

// lookAhead supersedes a transition that has only slow operations left, if a new plan has work on other resources. Some work appears only
// in a follow-up plan or at a set time. A recovery after fencing is also superseded if the new plan waives what it waits for.
func (c *Core) lookAhead(now time.Time) {
	due := !c.recheck.IsZero() && !now.Before(c.recheck)
	if !due {
		c.wakeAt(c.recheck)
	} else {
		c.cycle = cycle{}
	}
	if due && c.onlyFencing() {
		c.replan("a timer expired")
		return
	}
	if !due && (c.looked == c.snap.Revision || c.onlyFencing()) || len(c.commits) > 0 || c.before(now, c.quietAt(lookAheadAfter)) {
		return
	}
	c.looked = c.snap.Revision
	plan, o, broken := c.makePlan(now, c.flights())
	if broken != "" {
		c.replan("the scheduler failed")
		return
	}
	c.setRecheck(now, plan)
	subject := func(a *transition.Action) string {
		if base := cib.BaseID(a.Resource); base != "" {
			return base
		}
		return "node " + a.Node
	}
	covered := map[string]bool{}
	flying, waits := c.machine.Pending()
	for _, a := range slices.Concat(flying, waits) {
		covered[subject(a)] = true
	}
	work := slices.DeleteFunc(o.Free, func(a *transition.Action) bool { return covered[subject(a)] })
	if slices.ContainsFunc(c.plan.Graph.Actions, func(a *transition.Action) bool { return a.Kind == transition.KindFence }) {
		work = append(work, o.Relieved...)
	}
	if len(work) > 0 {
		c.resume(work[0].Label() + " need not wait for the operations in flight")
	}
}

// onlyFencing reports whether the current transition has nothing in flight but fencings.
func (c *Core) onlyFencing() bool {
	m := c.machine
	return len(m.Flying(transition.KindFence)) > 0 && len(m.Flying(transition.KindResource)) == 0 && len(m.Flying(transition.KindCluster)) == 0
}
