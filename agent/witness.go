package agent

import (
	"context"
	"net"
	"slices"

	"paceline/agent/api"
	"paceline/agent/coordinator"
	"paceline/agent/membership"
)

// lostWitness returns the ID of the unreachable witness with that name, IP address or ID; "" if there is none. A witness has no entry
// in the configuration, and the gossip forgets its name when all nodes restart.
func (n *node) lostWitness(name string) string {
	view := n.View()
	if m, ok := view.Member(name); ok && m.Role == membership.RoleWitness && m.Status != membership.Alive {
		return m.ID
	}
	for _, v := range n.store.Members() {
		host, _, _ := net.SplitHostPort(v.Addr)
		m, seen := view.ByID(v.ID)
		if (name == v.ID || name == host) && n.State().NodeByID(v.ID) == nil && (!seen || m.Status != membership.Alive) {
			return v.ID
		}
	}
	return ""
}

// removeWitness takes the vote of a lost witness, on the coordinator. It ran nothing, so it needs no fencing.
func (n *node) removeWitness(ctx context.Context, name, id string) (api.LeaveReply, error) {
	if slices.Contains(n.leadership.Voters(), id) {
		if err := n.store.Remove(ctx, id); err != nil {
			return api.LeaveReply{}, err
		}
	}
	if m, ok := n.View().ByID(id); ok {
		n.members.Forget(m.Name)
	}
	n.leadership.Post(ctx, coordinator.VotersAre{IDs: n.leadership.Voters()})
	return api.LeaveReply{Node: name}, nil
}
