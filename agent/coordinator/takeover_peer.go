package coordinator

import (
	"cmp"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/lifecycle"
)

// alone returns the nodes that can run a device.
func (t *Takeover) alone() []string { return []string{t.self} }

// judgePeer steps the life cycle of the other one of two voters.
func (t *Takeover) judgePeer(now time.Time) {
	t.peer.Verdict = lifecycle.Verdict{}
	id := partnerOf(t.selfID, LeaderIs{Voters: t.voters, Committed: true})
	name, n := t.nodeByID(id), &t.peer
	if name == "" {
		return
	}
	n.Read(t.snap)
	n.CanFence = t.together && t.fault == "" && t.forbidden(name) == ""

	// Whatever is committed, a voter may fence this node, so it counts as a member.
	record := *cmp.Or(t.snap.NodeState(id), &cib.NodeState{})
	record.Uname, record.InCCM, record.Expected, record.Fenced = name, "true", "member", ""
	m, _ := t.view.ByID(id)
	n.Step(now, lifecycle.Evidence{Record: &record, Gossip: m, Connected: t.leader != "", Switching: switchingWait(t.snap, t.self, m)})
	if t.leader != "" || t.fence != nil || !n.CanFence || t.taking || t.adopting() {
		n.Poll = time.Time{}
	}
	t.wakeAt(t.tasks.Poll(now, n.Poll, &t.poll, t.snap, n, t.alone))
	t.wakeAt(n.Recheck)
}

// awaitPeer reports whether the fencing of the peer is not due yet.
func (t *Takeover) awaitPeer(now time.Time, name string) bool {
	n := &t.peer
	// In a partition both sides wait for node-timeout, but only one may have the other reasons.
	t.behind = max(t.behind, lifecycle.Latest(lifecycle.Refusal.End(n), lifecycle.Switch.End(n)).Sub(lifecycle.Timeout.End(n)))
	switch n.Wait {
	case nil, t.toldWait:
	case lifecycle.Reload:
		t.say("info", "the other voter announced a daemon restart; waiting for it before fencing it", "node", name, "most", lifecycle.ReloadMax)
	default:
		t.say("warn", "the other voter is unreachable: it is fenced unless it responds in time", "node", name, "within", n.Deadline.Sub(now).Round(100*time.Millisecond))
	}
	t.toldWait = n.Wait
	return n.State == lifecycle.Unreachable
}

// responded renews the wait for a restart of the peer, unless the time without a coordinator could stop resources here or on remote nodes.
// The peer need not wait in turn: the daemon that announced has exited, and the next one fences no one until it has joined.
func (t *Takeover) responded(now time.Time, id string) {
	if id == t.peer.Gossip.ID && (t.leader != "" || t.HoldsLease() && t.HoldDependsOn() == nil && len(settings.RemoteNodes(t.snap)) == 0) {
		t.peer.Responded(now)
	}
}

// Awaited returns the peer while there is no coordinator and it is waited for.
func (t *Takeover) Awaited() []Awaited {
	if t.leader != "" || t.fence != nil || t.peer.State != lifecycle.Unreachable {
		return nil
	}
	return []Awaited{{Node: t.peer.Record.Uname, Verdict: t.peer.Verdict}}
}
