package coordinator

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/fencing"
)

// After a cold start or a forced quorum the log may be out of date: a node that it records as stopped, or as fenced, may have continued
// without this one and run anything. So nothing is planned until each other member has joined or is declared lost, and thereby fenced.
//
// Such a member is marked (facts.Awaited), so that the next coordinator waits too. lifecycle.ColdStart says how long.

// coldStart is the wait for the marked members.
type coldStart struct {
	// found is the state at the election, and marked has the IDs that this coordinator marked. Gossip may lag at an election, so the marks
	// are removed if it later shows a member that was running all along.
	found    *cib.CIB
	marked   []string
	released bool // a member was allowed to shut down during the wait
}

// beginColdStart marks the members whose recorded state may be stale. It is the first commit of a term.
func (c *Core) beginColdStart(e Elected) {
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
	doubt := ""
	for _, st := range c.otherMembers() {
		m, seen := c.view.ByID(st.ID)
		if !seen && st.Incarnation != "" {
			doubt = provisional
		}
		if e.Forked && !m.Alive() { // see fencer.LostAtFork
			defer c.fencer.CancelPowerOn(st.Uname)
		}
		switch {
		case st.Incarnation == "": // it has never joined
		case slices.ContainsFunc(e.Fenced, func(f cib.FenceEvent) bool { return f.Target == st.Uname && f.State == fencing.StateOK }):
		case st.Expected == "down" && (!distrustsStopped || seen && m.Status == membership.Left && m.Incarnation == st.Incarnation):
		case StoppedGracefully(st) && m.Alive() && m.Incarnation == st.Incarnation: // a released daemon never joins again
		case facts.Awaited.Of(st) == st.Incarnation: // by an earlier coordinator
		default:
			c.cold.marked = append(c.cold.marked, st.ID)
			batch = append(batch, facts.Awaited.Set(st.ID, st.Incarnation))
		}
	}
	if e.Forked {
		doubt = final
	}
	c.commitOnce("mark", append(batch, c.remoteMarks(doubt)...)...)
}

// The values of facts.Awaited on a remote node. A provisional mark is withdrawn if all members return. Any other value, such as that
// of a restore, counts as final.
const (
	provisional = "provisional"
	final       = "final"
)

// remoteMarks marks the remote nodes, to which a missing member may have given work. They connect only in a plan, so the scheduler waits for them.
// Without a fork, one without a fence device is taken to be as recorded, like a stopped member.
func (c *Core) remoteMarks(doubt string) (batch []cib.Change) {
	state := c.snap.CIB
	for _, r := range c.remoteNodes() {
		if doubt == "" || r.Guest != nil || state.Configuration.Resource(r.Name) == nil ||
			doubt == provisional && (facts.Awaited.Has(state.NodeState(r.ID)) || !fencer.ReachesStopped(state, r.Name)) {
			continue
		}
		batch = append(batch, outcome.Awaited(state, r, doubt)...)
	}
	return batch
}

// settleRemoteMarks makes the provisional marks final once a member is given up, and withdraws them if the wait ends otherwise.
func (c *Core) settleRemoteMarks(holds, mistaken bool) {
	givenUp := slices.ContainsFunc(c.otherMembers(), func(st *cib.NodeState) bool {
		_, seen := c.view.ByID(st.ID)
		return !seen && st.Incarnation != "" && !settings.Online(st) && !facts.Awaited.Has(st)
	})
	var batch []cib.Change
	for _, st := range c.snap.CIB.Status.Nodes {
		switch {
		case facts.Awaited.Of(st) != provisional:
		case !holds && !givenUp, mistaken && !facts.Awaited.Has(c.cold.found.NodeState(st.ID)):
			batch = append(batch, facts.Awaited.Clear(st.ID))
		case givenUp:
			batch = append(batch, facts.Awaited.Set(st.ID, final))
		}
	}
	c.commitOnce("mark", batch...)
}

// allRebooted reports a cold start: no reachable member is in the boot on record. A machine that stayed on, even if its daemon did not,
// was neither fenced nor truthfully confirmed off, so no other node has continued without it.
func allRebooted(c *cib.CIB, v membership.View) bool {
	return !slices.ContainsFunc(v.Members, func(m membership.Member) bool {
		st := c.NodeState(m.ID)
		return m.Alive() && st != nil && st.Boot == m.Boot
	})
}

func (c *Core) otherMembers() []*cib.NodeState {
	var out []*cib.NodeState
	for _, n := range c.snap.CIB.Configuration.Members() {
		if st := c.nodes().state(n.ID); st != nil && n.ID != c.cfg.SelfID {
			out = append(out, st)
		}
	}
	return out
}

// awaitMarked waits for the marked members, and reports whether plans are held back for one.
func (c *Core) awaitMarked(now time.Time) (holds bool) {
	if c.busy["mark"] {
		return true
	}
	mistaken := !c.cluster.Forked && c.cold.found != nil && !allRebooted(c.cold.found, c.view)
	for _, st := range c.otherMembers() {
		n, mark := c.member(st.ID), facts.Awaited.Of(st)
		if mark == "" || mark != st.Incarnation || mistaken && slices.Contains(c.cold.marked, st.ID) ||
			settings.Online(st) && c.isUpAs(st.Uname, mark) {
			n.holds = false
			c.commitOnce("unmark:"+st.ID, facts.Awaited.Update(st, "")...)
			continue
		}
		if !n.holds && !n.Gossip.Alive() && !c.cluster.Forked {
			c.say("warn", "nothing is started until this node has joined or is fenced: it may have continued alone", "node", st.Uname)
		}
		n.holds, holds = true, true
		c.awaitMember(now, n, st)
	}
	if holds {
		c.releaseIdle(now)
	}
	c.settleRemoteMarks(holds, mistaken)
	return holds || c.busy["mark"]
}

// releaseIdle lets the members that ask to shut down do so, if nothing is active on them. No plan does that during the wait.
func (c *Core) releaseIdle(now time.Time) {
	for _, st := range c.snap.CIB.Status.Nodes {
		if !settings.Online(st) || !facts.ShuttingDown(st) || !c.isUp(st.Uname) ||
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

// awaitMember declares a member lost when its wait expires.
func (c *Core) awaitMember(now time.Time, n *tracked, st *cib.NodeState) {
	switch until := lifecycle.ColdStart.End(&n.Node); {
	case c.before(now, until):
		if !n.Gossip.Alive() && c.cluster.CanFence && !n.asked && until.Sub(c.cluster.Elected) < c.cfg.Timing.UnseenOn &&
			!c.before(now, until.Add(-fencer.PowerTime)) { // so that the devices respond just before the wait ends
			c.extendIfPowered(now, until, n)
		}
	case !c.cluster.CanFence, st.Expected == "down" && n.Extended == 0 && !fencer.ReachesStopped(c.snap.CIB, st.Uname): // only the log is available
		c.commitOnce("unmark:"+st.ID, facts.Awaited.Clear(st.ID))
	default:
		why := "it has not joined since the cluster started"
		if c.cluster.Forked {
			why = fencer.LostAtFork
		} else if n.Extended == 0 && (st.Cause == outcome.FencedCause(fencing.Off) || st.Cause == fencer.LostWhileOff) {
			why = fencer.LostWhileOff
		}
		c.nodeCommit(st.ID, st.Uname+" is lost: "+why, []cib.Change{facts.Awaited.Clear(st.ID), facts.Shutdown.Clear(st.ID), departure(now, st.ID, "member", why)})
	}
}

// extendIfPowered extends the wait for a member by one round if its devices say that it has power.
func (c *Core) extendIfPowered(now, until time.Time, n *tracked) {
	extended := n.Extended + c.cfg.Timing.Unseen
	n.asked = c.fencer.AskPowered(now, until, n.Record, func(powered bool) {
		if !powered {
			n.Extended, n.asked = 0, true
			return
		}
		if n.Extended == 0 {
			c.say("warn", "a node is unreachable but has power: it gets more time before it is fenced", "node", n.Record.Uname, "most", c.cfg.Timing.UnseenOn)
		}
		n.Extended, n.asked = extended, false
	})
}

// unseen lists the awaited members that have been unreachable since the cluster started.
func (c *Core) unseen() []Unseen {
	if c.snap.CIB == nil || len(c.awaits) > 0 {
		return nil
	}
	var out []Unseen
	for _, st := range c.otherMembers() {
		switch n := c.member(st.ID); {
		case n.holds && !n.Gossip.Alive():
			least := c.cluster.Elected
			if n.Extended > 0 {
				least = least.Add(c.cfg.Timing.UnseenOn)
			}
			out = append(out, Unseen{Node: st.Uname, Lost: lifecycle.Latest(lifecycle.ColdStart.End(&n.Node), least), Holds: true, Powered: n.Extended > 0})
		case n.State == lifecycle.Unreachable && n.Gossip.Status == "" && st.Expected != "down":
			out = append(out, Unseen{Node: st.Uname, Lost: n.Deadline})
		}
	}
	return out
}
