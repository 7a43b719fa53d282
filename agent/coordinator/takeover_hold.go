package coordinator

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/fencing"
)

// HoldsLease reports whether this node keeps its resources running although it has no coordinator. It is asked after each LeaderIs, and
// the answer is good for one node lease (executor.HoldLease).
//
// A node stops its resources when its lease ends because others may count on that, or on its watchdog, by time alone. The peer of two
// voters cannot:
//   - It commits nothing without this node's vote, so it can neither change the configuration nor add a voter. A third voter is first
//     committed as a node without a vote, which this node would have in its log (LeaderIs.Growing).
//   - It goes on alone only after a device has fenced this node, or an operator has confirmed that it is off. No release counts on a
//     voter's watchdog with fewer than three voters.
//   - A poison pill counts by time, but only because a node that cannot read its disks is reset unless it is tied to a coordinator. A
//     held lease is no such tie.
//
// Where fencing is disabled, a peer whose quorum was forced does count on the lease. Where no device reaches the peer, there is no
// takeover to wait for. The lease ends as usual in both cases.
//
// A peer that is reachable has to say that it cannot go on, or has just exchanged Raft messages with this node, as between the short terms
// that a lossy link allows. Any other may have taken over already, by a device that leaves this node running.
func (t *Takeover) HoldsLease() bool {
	peer := t.nodeByID(t.partner)
	if peer == "" || t.leader != "" || !settings.FencingEnabled(t.snap) {
		return false
	}
	justMet := t.met.After(t.resumed) && t.looked.Sub(t.met) < t.peer.Restart
	return (justMet || t.Verdict().Takeover != "" || t.peerStanding().Troubled()) && (t.maintenance() || t.reaches(peer))
}

// HoldDependsOn returns the devices at which this node must prove its storage access to hold its lease. A node that they have fenced keeps
// running, while the peer may run its resources. In maintenance mode, no node is fenced automatically, and the storage may be unavailable.
func (t *Takeover) HoldDependsOn() []fencing.Device {
	if t.maintenance() {
		return nil
	}
	return Revokers(t.snap, t.self)
}

// Revokers returns the devices that can take a node's access to the shared storage away.
func Revokers(c *cib.CIB, node string) []fencing.Device {
	return lists.Filter(settings.Devices(c), func(d fencing.Device) bool { return d.Unfencing != "" && settings.MayReach(d, node) })
}

// reaches reports whether this node has a device that may reach the peer.
func (t *Takeover) reaches(peer string) bool {
	return slices.ContainsFunc(settings.Devices(t.snap), func(d fencing.Device) bool {
		return settings.MayReach(d, peer) && !slices.Contains(d.Banned, t.self)
	})
}
