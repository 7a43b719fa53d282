package coordinator

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"slices"
	"strconv"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/resources"
)

// advance moves the transitions on, and plans the next when the current one has ended or was aborted.
func (c *Core) advance(now time.Time) {
	if !c.ready {
		return
	}
	c.expireInherited(now)
	c.openGates()
	for again := true; again; again = c.openGates() {
		for _, m := range c.machines() {
			c.expire(now, m)
			c.issue(now, m)
		}
	}
	if m := c.machine; m != nil && m.Aborted() == "" && !m.Settled() {
		c.lookAhead(now)
	}
	for _, m := range c.machines() {
		if m.Settled() {
			c.finish(now, m)
		} else {
			c.wakeAt(m.Deadline())
		}
	}
	if c.machine != nil && c.machine.Aborted() == "" {
		return
	}
	if c.dirty == "" && (c.recheck.IsZero() || c.before(now, c.recheck)) {
		return
	}
	if len(c.commits) > 0 || !c.sessionsSettled(now) || c.awaitsResends(now) || c.settling(now) {
		return // what is on its way will decide about the plan
	}
	if c.fencer.SyncAgents(now) && !c.before(now, c.calmTill) && !c.gathering(now) {
		c.schedule(now)
	}
}

// schedule plans for the newest state and starts the transition.
func (c *Core) schedule(now time.Time) {
	why := c.dirty
	if why == "" {
		why = "a timer expired"
		c.afresh()
	}
	c.dirty, c.dirtySince = "", time.Time{}
	flights := c.flights()
	plan, overlap, broken := c.makePlan(now, flights)
	var m *transition.Machine
	if len(overlap.Free) > 0 {
		var err error
		shareSlots(overlap.Gates, flights)
		if m, err = transition.NewGatedMachine(overlap.Graph, c.term, c.snap.Revision, c.graphs+1, c.limits(), overlap.Gates); err != nil {
			broken = err.Error()
		}
	}
	if broken != "" {
		c.dirty, c.calmTill = why, now.Add(calmPause)
		c.say("error", "the scheduler failed; no actions run until it is retried", "revision", c.snap.Revision, "pause", calmPause, "cause", broken)
		c.wakeAt(c.calmTill)
		return
	}
	if c.probeResumed(plan) {
		c.dirty = why
		return
	}
	c.plan, c.planned, c.looked, c.plannedConfig = plan, c.snap.Revision, c.snap.Revision, c.snap.ConfigRevision
	c.migrating = migratingResources(c.snap.CIB)
	c.noteUnsafe(now, m != nil)
	c.setRecheck(now, plan)
	c.updateDefinitions(plan)
	c.fencer.Retain(plan.Graph)
	c.supersede(m, flights, overlap)
	c.recordLeftAlone()
	if m == nil && len(flights) > 0 {
		c.plans = 0
		c.say("debug", "nothing to do until operations in flight have finished", "revision", c.snap.Revision, "cause", why)
		return
	}
	if m == nil {
		c.plans, c.failures = 0, nil
		if len(c.cycle.kept) == 0 {
			c.cycle = cycle{}
		}
		c.say("debug", "nothing to do", "revision", c.snap.Revision, "cause", why)
		return
	}
	c.graphs++
	c.plans++
	if c.plans > calmAfter {
		c.calmTill = now.Add(calmPace)
	}
	c.emit(Planned{
		Term: c.term, Graph: c.graphs, Revision: c.snap.Revision, Now: now, Cause: why, CIB: c.planInput(), Plan: plan.Graph, Runs: overlap.Graph,
	})
	c.say("info", "transition started", "graph", c.graphs, "rev", c.snap.Revision, "actions", overlap.Graph.Real(), "cause", why)
	m.HoldMigrations(c.needsEnforcedTicket)
	m.UseBatches(c.acceptsBatches)
	c.issue(now, m)
	c.wakeAt(m.Deadline())
	if m.Settled() || m.Aborted() != "" {
		c.wakeAt(now) // it ended in the act: nothing else would happen that ends it
	}
}

// setRecheck notes when a plan may change by the passing of time.
func (c *Core) setRecheck(now time.Time, plan *scheduler.Result) {
	c.recheck = plan.Recheck
	if !c.recheck.IsZero() && !c.recheck.After(now) {
		c.recheck = now.Add(time.Second)
	}
	c.wakeAt(c.recheck)
}

// makePlan plans, and outlives a broken invariant in the scheduler: the daemon would start again, be elected again and
// plan the same again, and nobody would be told why. Status plans by itself and shows the fault to people.
func (c *Core) makePlan(now time.Time, flights []flight) (plan *scheduler.Result, o scheduler.Overlap, broken string) {
	defer func() {
		if r := recover(); r != nil {
			broken = fmt.Sprintf("%v\n%s", r, debug.Stack())
		}
	}()
	plan = c.planOutsideCycle(now)
	return plan, plan.Beside(operationsOf(flights)), ""
}

func (c *Core) limits() transition.Limits {
	s := settings.Of(&c.snap.CIB.Configuration)
	number := func(name string) int {
		v, _ := s.Option(name)
		n, _ := strconv.Atoi(v)
		return n
	}
	return transition.Limits{
		Batch: number("batch-limit"), PerNode: number("node-action-limit"), Migrations: number("migration-limit"),
		Grace: max(s.Duration("cluster-delay"), settings.NodeTimeout(c.snap.CIB)), // a tolerated stall may delay the order
	}
}

// gathering reports whether more events are waited for before the next plan (transition-delay). What a transition itself calls for is
// not held up.
func (c *Core) gathering(now time.Time) bool {
	if c.plans > 0 {
		return false
	}
	c.dirtySince = cmp.Or(c.dirtySince, now)
	return c.before(now, c.dirtySince.Add(settings.Of(&c.snap.CIB.Configuration).Duration("transition-delay")))
}

// finish ends a transition. One that ran to its end is followed by another plan, which is empty if all is well.
func (c *Core) finish(now time.Time, m *transition.Machine) {
	if m == c.machine {
		c.machine = nil
	}
	c.draining = lists.Without(c.draining, m)
	c.gates = slices.DeleteFunc(c.gates, func(g gate) bool { return g.opens == m })
	e := Ended{Term: c.term, Graph: m.Numbers().Graph, Now: now, Aborted: m.Aborted()}
	e.Done, e.Failed, e.Rest = m.Outcome()
	c.emit(e)
	if why := m.Aborted(); why != "" {
		c.say("debug", "transition aborted", "graph", m.Numbers().Graph, "left", m.Left(), "cause", why)
		return
	}
	c.say("info", "transition complete", "graph", m.Numbers().Graph, "left", m.Left())
	if c.dirty == "" {
		c.dirty = "the previous transition is complete"
	}
}

// issue hands out what is ready: fencings to the fencer, the coordinator's own actions to itself, operations to executors.
func (c *Core) issue(now time.Time, m *transition.Machine) {
	for again := true; again; {
		again = false
		var intents []cib.Change
		var after []transition.Order
		boots := map[string]string{} // a node may reboot while the intents are committed
		for _, o := range c.sendBatches(now, m.Ready(now)) {
			c.issued = now
			switch {
			case o.Action.Kind == transition.KindFence:
				c.fencer.Order(now, o.Action)
			case o.Action.Kind == transition.KindCluster:
				c.clusterAction(now, o.Action)
				again = true // there may have been nothing to do
			case !c.isUp(o.Action.Node), c.intended(o.Action) && c.fencer.Claims(o.Action.Node): // a confirmed fencing must cover all that was started
				m.Fail(o.Action.ID)
				c.replan(o.Action.Node + " has no session, or is being fenced")
				again = true
			case c.intended(o.Action):
				intents = append(intents, c.intent(now, o)...)
				after, boots[o.Action.Node] = append(after, o), c.sessions[o.Action.Node].Boot
			default:
				c.send(o)
			}
		}
		if len(intents) > 0 {
			c.commit(func(_ time.Time, err error) {
				for _, o := range after {
					if node := o.Action.Node; err == nil && c.isUp(node) && c.sessions[node].Boot == boots[node] {
						c.send(o)
					} else {
						m.Fail(o.Action.ID)
					}
				}
			}, intents...)
		}
	}
}

func (c *Core) send(o transition.Order) {
	c.cycle.count(o.Action)
	o.Action = c.forExecutor(o.Action)
	c.emit(Send{Node: o.Action.Node, Order: o})
}

// forExecutor returns an action as it is sent, and notes that it is.
func (c *Core) forExecutor(planned *transition.Action) *transition.Action {
	a := *planned
	a.Resource = outcome.HistoryName(&a)
	a.Meta, a.CloneLists = agentMeta(&a, &c.snap.CIB.Configuration), nil
	c.addGuestMeta(&a)
	c.trackHandover(&a)
	c.followMigration(&a)
	return &a
}

// intended reports whether the order makes something active that was not: then its intent is committed before it leaves,
// so that a coordinator elected meanwhile knows where to look (safety rules 1 and 3).
func (c *Core) intended(a *transition.Action) bool {
	switch a.Operation {
	case resources.Start, resources.Promote, resources.MigrateTo, resources.MigrateFrom:
		return true
	}
	return false
}

func (c *Core) intent(now time.Time, o transition.Order) []cib.Change {
	a := o.Action
	st := c.snap.CIB.NodeState(a.Node)
	if st == nil {
		return nil
	}
	key := outcome.OpKey(a.Resource, a.Operation, a.IntervalMS)
	name := outcome.HistoryName(a)
	tkey := outcome.IntentKey(o.Numbers, a.TargetRC, outcome.NewestCall(st, name))
	rec := cib.OpRecord{
		ID: name + "_last_0", Key: key, Operation: a.Operation, IntervalMS: "0", CallID: "-1", RC: "193",
		OpStatus: strconv.Itoa(cib.OpPending), TransitionKey: tkey, TransitionMagic: "-1:193;" + tkey,
		OnNode: a.Node, LastRun: strconv.FormatInt(now.Unix(), 10), OpDigest: a.Digest,
		MigrateSource: a.Meta["migrate_source"], MigrateTarget: a.Meta["migrate_target"],
	}
	rec.SetEndTimeouts(a.StopTimeoutMS, a.DemoteTimeoutMS)
	instance.On(st, name).Carry(&rec)
	outcome.Define(c.snap.CIB, st, name, a.Agent, a.Definition, &rec)
	if d := transition.DefinitionOf(&rec); a.Operation == resources.MigrateTo && a.Agent != settings.RemoteAgent {
		d.MigratedAt = c.plannedConfig
		d.Store(&rec)
	}
	return []cib.Change{{RecordOp: &cib.RecordOp{NodeID: st.ID, Resource: name, Agent: a.Agent, Record: rec}}}
}

// clusterAction carries out what is the coordinator's own to do.
func (c *Core) clusterAction(now time.Time, a *transition.Action) {
	m := c.machine
	done := func(_ time.Time, err error) {
		if err != nil {
			m.Fail(a.ID)
			return
		}
		m.Confirm(a.ID)
	}
	st := c.snap.CIB.NodeState(a.Node)
	if st == nil {
		m.Confirm(a.ID)
		return
	}
	changes, known := outcome.ClusterChanges(st, a, now)
	switch {
	case !known:
		c.say("error", "the plan contains an unknown operation", "op", a.Operation, "node", a.Node)
		m.Fail(a.ID)
		return
	case a.Operation == outcome.Shutdown && len(m.OnNode(a.Node)) > 0:
		// A probe may yet find something there, and a node that was let go would be fenced for it. The next plan lets it go.
		m.Confirm(a.ID)
		c.replan(a.Node + " is being probed before it may leave")
		return
	case len(changes) == 0:
		m.Confirm(a.ID)
		return
	case a.Operation == outcome.Shutdown:
		c.say("info", a.Node+" may leave: it no longer runs any resources")
	}
	c.commit(done, changes...)
}

// expire gives up on operations whose result did not come in time: the executor should have ended them long before.
func (c *Core) expire(now time.Time, m *transition.Machine) {
	for _, a := range m.Expired(now) {
		c.say("error", "timed out waiting for an operation result", "res", a.Resource, "op", a.Operation, "node", a.Node)
		r := outcome.ResultOf(a, transition.Numbers{Term: c.term, Revision: c.snap.Revision, Graph: m.Numbers().Graph, Action: a.ID})
		r.CallID, r.RC, r.Status = outcome.NewestCall(c.stateByName(a.Node), r.Resource), int(resources.GenericError), cib.OpTimeout
		r.ExitReason = fmt.Sprintf("the node returned no result within %v", a.Budget()+max(c.limits().Grace, transition.Grace))
		r.StartedMS = now.Add(-a.Budget()).UnixMilli()
		missing := func(now time.Time) {
			if in, _ := m.InFlight(r.Numbers); in != nil { // it did not come after all
				c.record(now, r, a)
			}
		}
		if !c.later(r, missing) {
			missing(now)
		}
	}
}
