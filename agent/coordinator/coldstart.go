package coordinator

import (
	"maps"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/fencing"
)

// After a cold start or a forced quorum the log may be out of date: a node that it records as stopped, or as fenced, may have continued
// without this one and run anything. So nothing is planned until each other member has joined or is declared lost, and thereby fenced.
//
// A member that is unreachable but has power may be exactly that survivor, behind a switch that is still booting. It gets
// Timing.UnseenOn instead of Timing.Unseen.

// awaitedAttribute marks a member that is waited for, so that the next coordinator waits too. Its value is the incarnation on record: a
// mark that an older release left on a node that has joined since is void.
const awaitedAttribute = "#awaited"

// coldStart is the wait for the marked members.
type coldStart struct {
	forked  bool // the operator has just forced quorum: unreachable members are fenced at once
	marking bool // the marks are being committed
	waits   map[string]*memberWait
	// found is the state at the election, and marked has the IDs that this coordinator marked. Gossip may lag at an election, so the marks
	// are removed if it later shows a member that was running all along.
	found    *cib.CIB
	marked   []string
	released bool // a member was allowed to shut down during the wait
}

type memberWait struct {
	node     string
	extended time.Duration // because it has power
	asked    []uint64      // numbers of this round's power queries; nil until they are sent
	until    time.Time
}

// beginColdStart marks the members whose recorded state may be stale. It is the first commit of a term.
func (c *Core) beginColdStart(e Elected) {
	c.cold = coldStart{forked: e.Forked, waits: map[string]*memberWait{}}
	state := c.snap.CIB
	if state == nil || !e.Forked && !allRebooted(state, c.view) || !settings.FencingEnabled(state) {
		return
	}
	distrustsStopped := settings.Of(&state.Configuration).OptionTrue("startup-fencing", true)
	if !e.Forked && !distrustsStopped {
		return
	}
	c.cold.found = state
	var batch []cib.Change
	for _, st := range c.otherMembers() {
		m, seen := c.view.ByID(st.ID)
		switch {
		case st.Incarnation == "": // it has never joined
		case slices.ContainsFunc(e.Fenced, func(f cib.FenceEvent) bool { return f.Target == st.Uname && f.State == fencing.StateOK }):
		case st.Expected == "down" && (!distrustsStopped || seen && m.Status == membership.Left && m.Incarnation == st.Incarnation):
		case attribute(state, st, awaitedAttribute) == st.Incarnation: // by an earlier coordinator
		default:
			c.cold.marked = append(c.cold.marked, st.ID)
			batch = append(batch, cib.Change{SetTransient: &cib.SetTransient{NodeID: st.ID, Name: awaitedAttribute, Value: &st.Incarnation}})
		}
	}
	if len(batch) > 0 {
		c.cold.marking = true
		c.commit(cib.Change{Batch: batch}, func(time.Time, error) { c.cold.marking = false })
	}
	if e.Forked {
		c.cancelFormerPowerOns()
	}
}

// allRebooted reports a cold start: no reachable member is in the boot on record. A machine that stayed on, even if its daemon did not,
// was neither fenced nor truthfully confirmed off, so no other node has continued without it.
func allRebooted(c *cib.CIB, v membership.View) bool {
	return !slices.ContainsFunc(v.Members, func(m membership.Member) bool {
		st := c.NodeState(m.ID)
		return m.Status == membership.Alive && st != nil && st.Boot == m.Boot
	})
}

func (c *Core) otherMembers() []*cib.NodeState {
	var out []*cib.NodeState
	for _, n := range c.snap.CIB.Configuration.Nodes {
		if st := c.nodes().state(n.ID); st != nil && n.ID != c.cfg.SelfID && (n.Type == "" || n.Type == cib.NodeMember) {
			out = append(out, st)
		}
	}
	return out
}

// awaitMarked waits for the marked members, and reports whether plans are held back for one.
func (c *Core) awaitMarked(now time.Time) bool {
	if c.cold.marking {
		return true
	}
	before, holds := c.cold.waits, false
	c.cold.waits = map[string]*memberWait{}
	mistaken := !c.cold.forked && c.cold.found != nil && !allRebooted(c.cold.found, c.view)
	for _, st := range c.otherMembers() {
		mark := attribute(c.snap.CIB, st, awaitedAttribute)
		if mark == "" {
			continue
		}
		if mark != st.Incarnation || mistaken && slices.Contains(c.cold.marked, st.ID) ||
			settings.Online(st) && c.isUp(st.Uname) && c.sessions[st.Uname].incarnation == mark {
			c.commitOnce("unmark:"+st.ID, unmark(st))
			continue
		}
		holds = true
		w := before[st.ID]
		if w == nil {
			w = &memberWait{node: st.Uname}
			if _, alive := c.alive(st.ID); !alive && !c.cold.forked {
				c.say("warn", "nothing is started until this node has joined or is fenced: it may have continued alone", "node", st.Uname)
			}
		}
		c.cold.waits[st.ID] = w
		c.awaitMember(now, st, w)
	}
	if holds {
		c.releaseIdle(now)
	}
	return holds
}

// releaseIdle lets the members that ask to shut down do so, if nothing is active on them. No plan does that during the wait.
func (c *Core) releaseIdle(now time.Time) {
	for _, st := range c.snap.CIB.Status.Nodes {
		if !settings.Online(st) || !shuttingDown(c.snap.CIB, st) || !c.isUp(st.Uname) ||
			len(c.sessions[st.Uname].inFlight) > 0 || c.busy["node:"+st.ID] {
			continue
		}
		plan, _, broken := c.makePlan(now, nil)
		if broken != "" || slices.ContainsFunc(plan.Initial, func(p scheduler.Placement) bool { return p.Node == st.Uname }) {
			continue
		}
		c.cold.released = true
		changes, _ := outcome.ClusterChanges(st, &transition.Action{Operation: outcome.Shutdown}, now)
		c.nodeCommit(st.ID, st.Uname+" may leave: it runs no resources", changes)
	}
}

// hasDevice reports whether a configured device may be able to fence a node that has left. Watchdogs and poison pills need its daemon.
func hasDevice(c *cib.CIB, node string) bool {
	return slices.ContainsFunc(settings.Devices(c), func(d fencing.Device) bool {
		return d.ID != settings.WatchdogDevice && d.Agent != settings.PillAgent && settings.MayReach(d, node)
	})
}

func (c *Core) alive(id string) (membership.Member, bool) {
	m, ok := c.view.ByID(id)
	return m, ok && m.Status == membership.Alive
}

func unmark(st *cib.NodeState) cib.Change {
	return cib.Change{SetTransient: &cib.SetTransient{NodeID: st.ID, Name: awaitedAttribute}}
}

// commitOnce commits a change unless one with that key is in flight.
func (c *Core) commitOnce(key string, ch cib.Change) {
	if !c.busy[key] {
		c.busy[key] = true
		c.commit(ch, func(time.Time, error) { delete(c.busy, key) })
	}
}

// awaitMember declares a member lost when its wait expires.
func (c *Core) awaitMember(now time.Time, st *cib.NodeState, w *memberWait) {
	m, alive := c.alive(st.ID)
	w.until = c.started
	switch {
	case alive: // its session is about to open
		w.until = maxOf(m.Since, c.started).Add(c.patience(c.cfg.Timing.Unseen))
	case c.cold.forked:
	default:
		w.until = c.started.Add(c.patience(c.cfg.Timing.Unseen) + w.extended)
		c.queryMemberPower(now, w, st.Expected == "down")
	}
	switch {
	case now.Before(w.until):
		c.wakeAt(w.until)
	case !settings.FencingEnabled(c.snap.CIB), st.Expected == "down" && w.extended == 0 && !hasDevice(c.snap.CIB, st.Uname): // only the log is available
		c.commitOnce("unmark:"+st.ID, unmark(st))
	default:
		why := "it has not joined since the cluster started"
		if c.cold.forked {
			why = lostAtFork
		} else if w.extended == 0 && (st.Cause == outcome.FencedCause(fencing.Off) || st.Cause == lostWhileOff) {
			why = lostWhileOff
		}
		c.nodeCommit(st.ID, st.Uname+" is lost: "+why, []cib.Change{
			unmark(st),
			{SetTransient: &cib.SetTransient{NodeID: st.ID, Name: "shutdown"}},
			{NodeStatus: &cib.NodeStatus{ID: st.ID, InCCM: "false", CRMD: "offline", Expected: "member", Since: now.UnixMilli(), Cause: why}},
		})
	}
}

// queryMemberPower queries a member's power devices, timed so that they respond just before the wait ends. A member recorded as stopped
// also gets a test message on the shared disks: a response shows that it has started again.
func (c *Core) queryMemberPower(now time.Time, w *memberWait, stopped bool) {
	if w.asked != nil || w.until.Sub(c.started) >= c.cfg.Timing.UnseenOn || !settings.FencingEnabled(c.snap.CIB) || !now.Before(w.until) {
		return
	}
	if at := w.until.Add(-surveyTime); now.Before(at) {
		c.wakeAt(at)
		return
	}
	live := c.live()
	for _, d := range settings.Devices(c.snap.CIB) {
		by := slices.IndexFunc(live, func(node string) bool { return !slices.Contains(d.Banned, node) })
		if by < 0 || d.Unfencing != "" || counted(c.snap.CIB, d.ID) && (!stopped || d.Agent != settings.PillAgent) ||
			!settings.MayReach(d, w.node) {
			continue
		}
		c.fenceNo++
		w.asked = append(w.asked, c.fenceNo)
		c.effects = append(c.effects, SendFence{Node: live[by], Order: fencing.Order{
			Term: c.term, View: c.view.Seq, Fence: c.fenceNo, Step: 1, Device: d, Action: fencing.Status, Target: w.node, Budget: w.until.Sub(now),
		}})
	}
}

// powerReported extends the wait for a member by one round if a device says that it has power.
func (c *Core) powerReported(r fencing.Result) {
	for _, id := range slices.Sorted(maps.Keys(c.cold.waits)) {
		if w := c.cold.waits[id]; r.OK && r.Term == c.term && slices.Contains(w.asked, r.Fence) {
			if w.extended == 0 {
				c.say("warn", "a node is unreachable but has power: it gets more time before it is fenced",
					"node", w.node, "most", c.cfg.Timing.UnseenOn)
			}
			w.extended, w.asked = w.extended+c.cfg.Timing.Unseen, nil
		}
	}
}

// unseen lists the awaited members that have been unreachable since the cluster started.
func (c *Core) unseen() []Unseen {
	if c.snap.CIB == nil || len(c.awaits) > 0 {
		return nil
	}
	var out []Unseen
	for _, st := range c.otherMembers() {
		m, seen := c.view.ByID(st.ID)
		switch w := c.cold.waits[st.ID]; {
		case seen && m.Status == membership.Alive:
		case w != nil && w.extended > 0:
			out = append(out, Unseen{Node: st.Uname, Lost: maxOf(w.until, c.started.Add(c.cfg.Timing.UnseenOn)), Holds: true, Powered: true})
		case w != nil:
			out = append(out, Unseen{Node: st.Uname, Lost: w.until, Holds: true})
		case !seen && settings.True(st.InCCM, false):
			out = append(out, Unseen{Node: st.Uname, Lost: c.started.Add(c.patience(c.cfg.Timing.Unseen))})
		}
	}
	return out
}
