package daemon

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/agent/network/membership"
	"paceline/resources/host/clock"
)

// lostWitness returns the ID of the unreachable witness with that name, IP address or ID; "" if there is none. A witness has no entry
// in the configuration, and the gossip forgets its name when all nodes restart.
func (n *node) lostWitness(name string) string {
	view := n.View()
	if m, _ := view.Member(name); m.IsWitness() && !m.Alive() {
		return m.ID
	}
	for _, v := range n.store.Members() {
		host, _, _ := net.SplitHostPort(v.Addr)
		m, _ := view.ByID(v.ID)
		if (name == v.ID || name == host) && n.State().NodeByID(v.ID) == nil && !m.Alive() {
			return v.ID
		}
	}
	return ""
}

// removeWitness removes a lost witness's vote, on the coordinator. It ran nothing, so it needs no fencing.
func (n *node) removeWitness(ctx context.Context, id string) error {
	if err := n.removeVoter(ctx, id); err != nil {
		return err
	}
	if m, ok := n.View().ByID(id); ok {
		n.members.Forget(m.Name)
	}
	n.leadership.Post(ctx, coordinator.VotersAre{IDs: n.leadership.Voters()})
	return nil
}

// witnessPause is the minimum time between two rounds of maintainWitnesses.
const witnessPause = time.Second

// maintainWitnesses handles, while this node leads, the witness changes that cannot be decided from the cluster's state.
func (n *node) maintainWitnesses() {
	changed := n.d.notify.Subscribe(n.ctx)
	for clock.Wait(n.ctx, changed) {
		if !n.Leads() {
			continue
		}
		ctx, cancel := context.WithTimeout(n.ctx, leaveQuiet)
		err := errors.Join(n.dropReplacedWitness(ctx), n.yieldAsWitness(ctx), n.yieldInStandby(ctx))
		cancel()
		if err != nil && n.ctx.Err() == nil {
			n.log.Warn("cannot replace a witness or hand over the coordinator role; retrying", "err", err)
			n.d.notify.Notify()
		}
		if !clock.Sleep(n.ctx, witnessPause) {
			return
		}
	}
}

// dropReplacedWitness removes the vote of an unreachable witness whose address now belongs to another member: it was reinstalled.
func (n *node) dropReplacedWitness(ctx context.Context) error {
	alive := n.othersAlive()
	for _, v := range n.store.Members() {
		replaced := slices.ContainsFunc(alive, func(m membership.Member) bool { return m.ID != v.ID && m.PeerAddress() == v.Addr })
		if replaced && n.lostWitness(v.ID) == v.ID {
			n.log.Info("a witness was reinstalled: its former identity loses its vote", "address", v.Addr, "id", v.ID)
			return n.removeWitness(ctx, v.ID)
		}
	}
	return nil
}

// yieldAsWitness transfers leadership from a witness to a node once no recovery is under way. A leader keeps its vote, so the last node
// would otherwise depend on the witness.
func (n *node) yieldAsWitness(ctx context.Context) error {
	if !n.file.Witness {
		return nil
	}
	if p, ok := n.leadership.Progress(ctx); !ok || !p.Idle {
		return nil
	}
	for _, id := range n.heirs() {
		if settings.Online(n.State().NodeState(id)) {
			return n.store.TransferLeadership(ctx, id)
		}
	}
	return nil
}

// yieldInStandby transfers leadership from a node in standby to its peer, if the third voter is a witness. When only the link between the two
// nodes fails, the coordinator fences the other one, and nothing could run anywhere.
func (n *node) yieldInStandby(ctx context.Context) error {
	c := n.State()
	if len(n.leadership.Voters()) != 3 {
		return nil
	}
	self := c.NodeState(n.id.ID)
	if !settings.Online(self) || !settings.Of(&c.Configuration).NodeTrue(c.NodeByID(n.id.ID), self, "standby") {
		return nil
	}
	heirs := n.heirs()
	if len(heirs) != 2 || c.NodeByID(heirs[1]) != nil {
		return nil
	}
	peer, _ := n.View().ByID(heirs[0])
	if !settings.Online(c.NodeState(peer.ID)) || coordinator.RunsNothing(c, peer.Name) {
		return nil
	}
	if p, ok := n.leadership.Progress(ctx); !ok || !p.Idle {
		return nil
	}
	return n.store.TransferLeadership(ctx, peer.ID)
}
