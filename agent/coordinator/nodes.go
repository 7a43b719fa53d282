package coordinator

import (
	"cmp"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler/outcome"
)

// tracked is what the coordinator keeps of a node during its term.
type tracked struct {
	lifecycle.Node
	poll     fencer.Poll
	released string    // the incarnation that was allowed to leave: it does not join again, even if its state is deleted
	namesake string    // ID of the machine whose name it has, once that was logged
	holds    bool      // plans wait for it after a cold start
	asked    bool      // its power was queried in this round of that wait
	answered time.Time // of a remote node: when it was last seen with a session
	probed   bool      // of a remote node: it was shutting down then, and had answered its last probes
}

func (c *Core) member(id string) *tracked {
	if c.members[id] == nil {
		c.members[id] = &tracked{Node: lifecycle.Node{Cluster: &c.cluster}}
	}
	return c.members[id]
}

// reconcileNodes steps the life cycle of each member, and carries out the verdicts.
func (c *Core) reconcileNodes(now time.Time) {
	c.cluster.Read(c.snap.CIB)
	if c.cluster.Responsive = c.suspected(); c.isOverloaded(now) {
		c.cluster.Responsive = 2 * c.cfg.Timing.Patience
	}
	if c.awaitAll() {
		c.cluster.Elected = now // all other waits count from the end of this one
		return
	}
	c.polling, c.cluster.Reunited = false, !c.ready && c.isReunited()
	seen, settled := map[string]bool{}, true
	for _, m := range c.view.Members {
		// Sessions and fencings go by name, so a former or would-be member must not act on another node that has its name.
		if !m.IsWitness() && !c.isRemote(m.Name) && (c.configured(m) || NameTaken(c.snap.CIB, m.ID, m.Name) == "") {
			// A removed node that a rollback configures again has no state, and gossip may still remember it as failed.
			seen[m.ID] = m.Alive() || c.nodes().state(m.ID) != nil
			settled = c.reconcileMember(now, m) && settled
		} else if st := c.nodes().state(m.ID); m.Alive() && m.IsWitness() && st != nil && !c.fencer.Claims(st.Uname) &&
			(st.Boot != m.Boot || st.Expected == "down" && len(outcome.StillActive(st)) == 0) {
			seen[m.ID], settled = true, false
			c.nodeCommit(m.ID, m.Name+" has become a witness", settings.Removal(c.snap.CIB, st.Uname, c.cfg.SelfID))
		}
	}
	for _, n := range c.snap.CIB.Configuration.Members() {
		if !seen[n.ID] {
			settled = c.reconcileMember(now, membership.Member{ID: n.ID, Name: n.Uname}) && settled
		}
	}
	if !c.ready && !c.awaitMarked(now) && (settled || !c.before(now, c.cluster.Elected.Add(c.cfg.Timing.JoinWait))) {
		c.ready = true
	}
}

// evidence gathers what is known of a member. other is the machine that has its name, if there is one.
func (c *Core) evidence(now time.Time, m membership.Member, st, other *cib.NodeState) lifecycle.Evidence {
	name := nameIn(st)
	e := lifecycle.Evidence{
		Record: st, Gossip: m, Voted: c.outvoices(now, m), FencedAt: c.fencer.ConfirmedAt(name), FenceRuns: c.fencer.Attempts(m.Name) || c.fencer.Attempts(name),
	}
	e.FenceDue, e.OrdersEnd = c.fencer.Due(name) || !e.FencedAt.IsZero(), c.fencer.OrdersEnd(name)
	if m.ID != c.cfg.SelfID {
		e.Heard = c.heard[m.Name]
	}
	switch {
	case !m.Alive():
		e.Connected = c.isUpAs(m.Name, m.Incarnation)
		e.Duplicable = !c.cluster.CanFence && settings.InMembership(st) && isDuplicable(c.snap.CIB, st)
	case other != nil:
		e.DownSince = lifecycle.Latest(lifecycle.Latest(m.Since, c.cluster.Elected), c.member(other.ID).RestartEnds())
		e.Trouble = KeptOut(c.snap.CIB, c.view, m.ID)
	default:
		s := c.session(m.Name)
		if e.Connected = s.up && (s.Incarnation == m.Incarnation || s.Boot == m.Boot); !e.Connected {
			e.DownSince, e.Queued = cmp.Or(s.downSince, s.stranger, now), s.why == "" && !s.up
			e.Trouble = "its executor does not respond: " + cmp.Or(s.why, "no session")
		}
	}
	return e
}

// reconcileMember reports whether the first plan need not wait for the member.
func (c *Core) reconcileMember(now time.Time, m membership.Member) (settled bool) {
	n, st, alive := c.member(m.ID), c.nodes().state(m.ID), m.Alive()
	var other *cib.NodeState
	if alive && !c.nodes().isSoleOwner(c.nodes().states[m.ID], m.Name) {
		other = namesake(c.snap.CIB, c.view, m)
	}
	if alive && st != nil && st.Expected == "down" && st.Incarnation == m.Incarnation {
		n.released = m.Incarnation
	}
	wasPolled := n.Wait != nil && n.Wait.Polls
	n.Step(now, c.evidence(now, m, st, other))
	c.wakeAt(n.Recheck)
	if m.ID != c.cfg.SelfID {
		c.wakeAt(c.fencer.Poll(now, n.Poll, &n.poll, c.snap.CIB, &n.Node, c.fencer.Live))
	}

	switch n.State {
	case lifecycle.Online:
		if alive {
			c.admit(now, n, st)
		}
	case lifecycle.Joining:
		c.approach(now, n, other)
		return other != nil || c.session(m.Name).why != ""
	case lifecycle.Unreachable:
		if n.Wait.Polls && !wasPolled {
			c.tell("warn", now, st.Uname, st.Uname+" is unreachable: it is fenced unless it responds within "+n.Deadline.Sub(now).Round(100*time.Millisecond).String())
		}
		return c.await(now, n, other)
	case lifecycle.Fencing:
		// The order may fail, so a member keeps its lease. A node that is recorded as down may know that its own order has ended.
		if !n.Connected && (settings.InMembership(st) && !n.FenceDue || n.Record.Expected == "down" && !n.FenceRuns) {
			c.approach(now, n, other)
		}
		c.exclude(now, n)
	case lifecycle.Barred:
		c.dropSession(now, m.Name, "it was fenced") // a session would renew its lease, and it would never stop its resources
		c.bar(now, st)
	case lifecycle.Lost, lifecycle.Offline:
		if m.Status != "" || settings.InMembership(st) {
			c.declareGone(now, m.ID, m.Name, n.Reason)
		} else if st == nil { // it has never been a member, so it runs nothing
			absent := departure(now, m.ID, "down", "has not joined yet")
			absent.NodeStatus.Uname, absent.NodeStatus.Join = m.Name, "down"
			c.nodeCommit(m.ID, m.Name+" is configured and has not joined yet", []cib.Change{absent})
			return false
		}
	}
	return true
}

// approach opens a session to a reachable member, unless its name belongs to another machine that may still run resources.
func (c *Core) approach(now time.Time, n *tracked, other *cib.NodeState) {
	if other == nil {
		c.connect(now, n.Gossip)
		return
	}
	if c.before(now, c.member(other.ID).RestartEnds()) {
		return // it may come back under another name
	}
	if n.namesake != other.ID {
		n.namesake = other.ID
		c.say("warn", "node not admitted", "node", n.Gossip.Name, "id", n.Gossip.ID, "cause", n.Trouble)
	}
}

// await carries out the verdict on an unreachable member, and reports whether the first plan need not wait for it.
func (c *Core) await(now time.Time, n *tracked, other *cib.NodeState) (settled bool) {
	st, failed := n.Record, n.Gossip.Status == membership.Failed
	c.polling = c.polling || n.Wait.Polls
	if n.Gossip.Alive() {
		c.approach(now, n, other)
	} else if failed {
		c.dropSession(now, n.Gossip.Name, n.Reason)
		if s := c.sessions[st.Uname]; s != nil && s.ID == st.ID { // it was renamed, and this is the session of its earlier daemon
			c.dropSession(now, st.Uname, n.Reason)
		}
	}
	c.exclude(now, n)
	return n.Wait != lifecycle.Election && !n.Queued && (failed || !settings.Online(st))
}

// exclude makes a member pending if nothing is to be placed on it.
func (c *Core) exclude(now time.Time, n *tracked) {
	if st := n.Record; n.Excluded && settings.Online(st) {
		c.nodeCommit(st.ID, st.Uname+" is pending: "+n.Reason, []cib.Change{{NodeStatus: &cib.NodeStatus{ID: st.ID, Join: "pending", Since: now.UnixMilli(), Cause: n.Reason}}})
	}
}

func isPresent(st *cib.NodeState) bool {
	return settings.InMembership(st) || st != nil && st.CRMD == "online"
}

// departure returns the change that takes a node out of the membership. If it is still expected as "member", the scheduler has it fenced
// before its resources start elsewhere. An empty expected leaves that as it is.
func departure(now time.Time, id, expected, cause string) cib.Change {
	return cib.Change{NodeStatus: &cib.NodeStatus{ID: id, InCCM: "false", CRMD: "offline", Expected: expected, Since: now.UnixMilli(), Cause: cause}}
}

func (c *Core) declareGone(now time.Time, id, name, why string) {
	c.dropSession(now, name, why)
	if st := c.nodes().state(id); isPresent(st) {
		text := name + " is lost: " + why
		if st.Expected == "down" {
			text = name + " is offline: " + why
		}
		c.nodeCommit(id, text, append(facts.LostEarly.Update(st, c.cluster.CanFence && lifecycle.IsMember(st)), departure(now, id, "", why)))
	}
}

// nodeCommit commits a change of a node's state, one at a time a node, and plans again after it.
func (c *Core) nodeCommit(id, why string, batch []cib.Change) { c.nodeCommitOn(0, id, why, batch) }

// isChanging reports whether a commit in flight replaces a node's record, so that what was decided from it is outdated.
func (c *Core) isChanging(id string) bool {
	return c.busy["node:"+id] || c.fencer.Concluding(nameIn(c.nodes().states[id]))
}

// nodeCommitOn does so if the configuration is that of a revision still; 0 is any.
func (c *Core) nodeCommitOn(base uint64, id, why string, batch []cib.Change) {
	if c.isChanging(id) {
		return
	}
	c.commitOn(base, c.occupy("node:"+id, func(now time.Time, err error) {
		if err == nil {
			c.afresh()
			c.replan(why)
			c.tell("info", now, c.nodeName(id), why)
		}
	}), batch)
}

// nodeName is the name of the node of that ID, which may carry what the commit is about after a colon.
func (c *Core) nodeName(id string) string {
	id, _, _ = strings.Cut(id, ":")
	return nameIn(c.snap.CIB.NodeState(id))
}
