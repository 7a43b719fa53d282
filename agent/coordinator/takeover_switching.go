package coordinator

import (
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/network/membership"
	"paceline/agent/store/quorum"
	"paceline/fencing"
)

// An order that has reached a device cannot be canceled, and a BMC takes seconds. Meanwhile the pair may reunite, and be partitioned again.
// If the target then fenced its peer, both nodes would lose power. So a node announces such an order in gossip (quorum.Switching), and a
// node whose lost peer last announced one waits until that order must have ended.

// release tracks whether the takeover's latest order has reached the device.
type release struct {
	number uint64    // of the fencing; 0 if the order switches nothing off
	at     time.Time // when its delay ends
	passed bool      // it was still due then, so the device has it
}

func releaseOf(now time.Time, o fencing.Order) release {
	if o.Action != fencing.Off && o.Action != fencing.Reboot {
		return release{}
	}
	return release{number: o.Fence, at: now.Add(o.Delay)}
}

func (t *Takeover) trackRelease(now time.Time) {
	if f := t.fence; t.Due() != 0 && f.release.number == f.number && !f.release.passed {
		f.release.passed = !t.before(now, f.release.at)
	}
}

// switching reports whether a device is working on an order of this node.
func (t *Takeover) switching() bool {
	return t.fence.running() && t.fence.release.passed && t.fence.number == t.fence.release.number
}

// switchingWait returns how long an order against self may still take at a failed peer: one that the peer has announced, or one of the last
// coordinator. A device's own timeout may exceed the cluster's.
func switchingWait(c *cib.CIB, self string, peer membership.Member) time.Duration {
	if peer.Status != membership.Failed {
		return 0
	}
	var elapsed time.Duration
	if quorum.ParseStanding(peer.Standing).Rank != quorum.Switching {
		since, st := fencer.PendingSince(c, self), c.NodeState(self)
		if st == nil || since.UnixMilli() < st.Since { // none since this node has joined
			return 0
		}
		elapsed = max(peer.Since.Sub(since), 0)
	}
	wait := settings.FencingTimeout(c)
	for _, d := range settings.Devices(c) {
		if settings.MayReach(d, self) {
			off, _ := fencing.ActionTimeout(d, fencing.Off)
			reboot, _ := fencing.ActionTimeout(d, fencing.Reboot)
			wait = max(wait, off, reboot)
		}
	}
	return max(wait-elapsed, 0)
}
