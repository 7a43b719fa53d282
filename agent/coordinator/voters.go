package coordinator

import (
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/store/quorum"
	"paceline/agent/sys/lists"
)

// reconcileVoters asks for the next change of the voter set.
func (c *Core) reconcileVoters(now time.Time) {
	if c.changingVoters || !c.ready && !c.cold.released {
		return
	}
	nodes := make([]quorum.Candidate, 0, len(c.view.Members))
	for _, m := range c.view.Members {
		st := c.nodes().state(m.ID)
		cand := quorum.Candidate{ID: m.ID, Voter: c.voters[m.ID], Witness: m.IsWitness()}
		cand.Heard = m.Alive()
		cand.Unusable = c.isUnusable(m)
		cand.Alive = cand.Heard && (cand.Witness || c.isUp(m.Name) && settings.Online(st) || m.ID == c.cfg.SelfID)
		// One that was fenced and is heard again votes already, and may be the very one whose vote this node leads by.
		cand.Gone = !cand.Heard && (st != nil && st.Expected == "down" || st == nil && (m.Status == membership.Left || !cand.Witness))
		if cand.Heard && st != nil && st.Expected == "down" && !settings.Online(st) && st.Fenced == "" {
			cand.Gone = true // it left gracefully, but gossip still reports it
		}
		if cand.Heard && m.Standing == quorum.Leaving {
			cand.Gone, cand.Alive = true, false
		}
		if c.outvoices(now, m) || cand.Voter && c.keepsVote(now, st, cand.Heard) {
			cand.Gone = false
		}
		if st != nil {
			cand.Since = st.Since
		}
		nodes = append(nodes, cand)
	}
	for id := range c.voters {
		if _, known := c.view.ByID(id); known {
			continue
		}
		st := c.snap.CIB.NodeState(id)
		gone := c.snap.CIB.Removed(id) || st != nil && st.Expected == "down" && !c.keepsVote(now, st, false)
		nodes = append(nodes, quorum.Candidate{ID: id, Voter: true, Gone: gone})
	}
	step := quorum.Next(c.cfg.SelfID, nodes)
	if step.None() {
		return
	}
	c.changingVoters = true
	c.emit(ChangeVoters{Step: step, Nodes: nodes})
}

// isUnusable reports whether a member cannot receive the log. A non-voter's damaged log does not count, because its admission repairs that.
func (c *Core) isUnusable(m membership.Member) bool {
	return c.voters[m.ID] && quorum.ParseStanding(m.Standing).Fault != "" || c.cfg.Unusable != nil && c.cfg.Unusable(m.Name)
}

func (c *Core) votersAre(e VotersAre) {
	c.changingVoters = false
	if e.Err != nil {
		c.say("warn", "cannot change the voter set", "err", e.Err)
	}
	c.voters = lists.Set(e.IDs)
}

// outvoices reports whether a node has responded to this coordinator, although gossip had reported it failed before the election.
func (c *Core) outvoices(now time.Time, m membership.Member) bool {
	return c.answered[m.ID] && !m.Alive() && !m.Since.After(c.cluster.Elected) && c.before(now, c.cluster.Elected.Add(c.cfg.Timing.NodeLease))
}

// quorateWithout reports whether a commit does not need a node's vote. Nodes that are being fenced, or just were, have none.
func (c *Core) quorateWithout(st *cib.NodeState) bool {
	others := 0
	for _, m := range c.view.Members {
		if c.voters[m.ID] && m.ID != st.ID && heard(c.view, c.snap.CIB, m.Name) && !c.fencer.Runs(m.Name) && c.fencer.ConfirmedAt(m.Name).IsZero() {
			others++
		}
	}
	return !c.voters[st.ID] || 2*others > len(c.voters)
}

// isReunited reports whether the current majority of voters may have formed only just before the election. The other nodes may then be about to
// return too, for example after a switch reboot or a power outage. A voter may have rebooted unnoticed by gossip, so it counts only with a session.
func (c *Core) isReunited() bool {
	known := 0
	for _, m := range c.view.Members {
		if c.voters[m.ID] && (m.ID == c.cfg.SelfID || m.Alive() && c.cluster.Elected.Sub(m.Since) >= c.cluster.JoinWait &&
			(m.IsWitness() || c.isUpAs(m.Name, m.Incarnation))) {
			known++
		}
	}
	return known < quorum.Majority(len(c.voters))
}
