package coordinator

import (
	"cmp"
	"time"

	"paceline/agent/cib"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/store/quorum"
	"paceline/fencing"
)

// A peer may answer gossip and still be unusable: its disk is full, or the peer port is blocked. Then one of the two has to fence the
// other. Unlike in a partition, they need not race: each announces a quorum.Standing, and only the one with the better standing fences.
// Safety does not depend on this: the takeover still needs a confirmed fencing, and no contact since its order.

// contest is one period in which a pair has no coordinator.
type contest struct {
	since    time.Time
	open     bool      // it has lasted longer than an election: this node announces that it waits
	checking bool      // a CheckDisk is not answered yet
	checkAt  time.Time // earliest time for the next one
	writes   bool      // this node has shown that it can write
	tried    bool      // a fencing by this node has failed
	ahead    time.Time // since when this node's standing beats the peer's; zero if it does not
	rival    string    // the incarnation of the peer that it beats
	won      bool      // that has lasted long enough: the peer counts as lost
}

// CheckDisk asks for a test write to the state disk. A node finds out that its disk has stalled or is full only when it writes, and
// without a coordinator it writes nothing.
type CheckDisk struct{}

// DiskChecked answers a CheckDisk.
type DiskChecked struct{ Err error }

func (CheckDisk) effect()  {}
func (DiskChecked) event() {}

// Standing returns what this node is to announce in gossip.
func (t *Takeover) Standing() quorum.Standing {
	if t.fault == "" && t.switching() {
		return quorum.Standing{Waits: t.contest.open, Rank: quorum.Switching}
	}
	if t.fault != "" || !t.contest.open {
		return quorum.Standing{Fault: t.fault}
	}
	return quorum.Standing{Waits: true, Rank: t.rank()}
}

func (t *Takeover) rank() quorum.Rank {
	peer := t.MayFence()
	switch {
	case peer == "":
		return quorum.Unable
	case t.taking || t.fence.running() || t.adopting():
		return quorum.Fencing
	case !t.contest.writes || t.forbidden(peer) != "" || !t.reaches(peer):
		return quorum.Unable
	case t.contest.tried:
		return quorum.Tried
	case t.preferredTo(peer):
		return quorum.Preferred
	}
	return quorum.Able
}

// preferredTo reports whether this node should survive rather than its peer: only this node may run resources, or else the configured delays
// say so, or else it runs more resources.
func (t *Takeover) preferredTo(peer string) bool {
	if idle := RunsNothing(t.snap, peer); idle != RunsNothing(t.snap, t.self) {
		return idle
	}
	if lead := t.fixedLead(peer); lead != 0 {
		return lead > 0
	}
	return activeCount(t.snap, t.self) > activeCount(t.snap, peer)
}

// activeCount counts the resources that the history has active on a node, without fencing devices.
func activeCount(c *cib.CIB, node string) int {
	return len(outcome.StillActive(cmp.Or(c.NodeState(node), &cib.NodeState{})))
}

// MayFence returns the peer's name while this node has no coordinator and could continue after fencing it, or "".
func (t *Takeover) MayFence() string {
	if t.leader != "" || !t.together || t.fault != "" {
		return ""
	}
	return t.nodeByID(t.partner)
}

// reachablePeer returns the other one of two voters, if gossip has it alive.
func (t *Takeover) reachablePeer() (membership.Member, bool) {
	m, _ := t.view.ByID(t.partner)
	return m, t.partner != "" && m.Alive()
}

// peerStanding returns the standing of the other of two voters; the zero value if it is unreachable.
func (t *Takeover) peerStanding() quorum.Standing {
	if m, ok := t.reachablePeer(); ok {
		return quorum.ParseStanding(m.Standing)
	}
	return quorum.Standing{}
}

// contend decides whether a reachable peer counts as lost.
func (t *Takeover) contend(now time.Time) {
	c := &t.contest
	if t.leader != "" || t.partner == "" {
		*c = contest{}
		return
	}
	c.since = cmp.Or(c.since, now)
	m, reachable := t.reachablePeer()
	opens := c.since.Add(t.detect)
	c.open = !now.Before(opens) || reachable && !t.before(now, opens)
	if c.open && reachable && !c.writes && !c.checking && t.MayFence() != "" && !t.before(now, c.checkAt) {
		c.checking = true
		t.emit(CheckDisk{})
	}
	says := t.peerStanding()
	if !t.Standing().Beats(says, t.selfID, t.partner) {
		c.ahead, c.won = time.Time{}, false
		return
	}
	if c.ahead.IsZero() || c.rival != m.Incarnation {
		c.ahead, c.rival = now, m.Incarnation
	}
	t.peer.Outranked, t.peer.Faulty = c.ahead, says.Fault != ""
	c.won = !t.before(now, lifecycle.Contest.End(&t.peer))
}

func (t *Takeover) diskChecked(now time.Time, e DiskChecked) {
	c := &t.contest
	if !c.checking {
		return
	}
	if e.Err != nil && c.checkAt.IsZero() {
		t.say("error", "this node does not take over while it cannot write to its state disk", "err", e.Err)
	}
	c.checking, c.writes, c.checkAt = false, e.Err == nil, now.Add(t.peer.Restart)
}

// handleFenceRequest handles an operator's request to fence the peer while there is no coordinator. It is tried once, even in maintenance
// mode.
func (t *Takeover) handleFenceRequest(now time.Time, e FenceAsked) {
	switch {
	case e.Target == "" || e.Target != t.MayFence() || e.Action != fencing.Off && e.Action != fencing.Reboot || t.taking || t.adopting():
	case t.fence.running():
		t.fence.manual, t.fence.asked = true, e.Action
	default:
		turn := cmp.Or(t.fence, &pairFence{}).firstTurn
		t.fence = &pairFence{Target: e.Target, Action: e.Action, Origin: e.Origin, Since: now, manual: true, firstTurn: turn}
		if t.peer.CanFence && !t.contest.open && t.peer.State == lifecycle.Online { // gossip may not have noticed a partition yet
			t.fence.notBefore = t.contest.since.Add(t.detect)
		} else {
			t.start(now, t.fence)
		}
	}
}
