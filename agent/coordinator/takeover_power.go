package coordinator

import (
	"time"

	"paceline/fencing"
)

// Gossip cannot distinguish a dead peer from a partition, so the node of two that was not the coordinator delays its fencing
// (Takeover.delay). A peer without power cannot fence, not even after its next boot, in which it starts alone. So the device is polled
// during the delay, and "off" ends it. The peer is still fenced, and configured delays still apply.
//
// Only a trusted device counts (power_verdict.go). One that addresses an empty outlet always reports "off" and
// confirms any fencing: without the delay, this node would take over from a live peer before that peer could fence it.

// heldOrder is the delay of a fencing in favor of the peer, and the polling that may end it.
type heldOrder struct {
	until time.Time
	power powerWatch
}

// queryPower sends a power query.
func (t *Takeover) queryPower(d fencing.Device, peer string, budget time.Duration) {
	t.number++
	order := fencing.Order{View: t.view.Seq, Fence: t.number, Step: 1, Device: d, Action: fencing.Status, Target: peer, Budget: budget}
	t.effects = append(t.effects, SendFence{Node: t.self, Order: order})
}

// handlePowerResult handles the result of a power query. An "off" reissues the delayed order at once, which makes the old one obsolete.
func (t *Takeover) handlePowerResult(now time.Time, r fencing.Result) {
	t.suspicion.power.handleResult(now, r)
	if t.silence != nil {
		t.silence.power.handleResult(now, r)
	}
	t.held.power.handleResult(now, r)
	if t.held.power.off && now.Before(t.held.until) && t.Due() != 0 {
		t.say("info", "the other voter is powered off; fencing it without delay", "node", t.fence.target)
		t.order(now, t.fence, 0)
	}
}
