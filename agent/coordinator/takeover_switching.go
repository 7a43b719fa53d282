package coordinator

import (
	"cmp"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/store/quorum"
	"paceline/fencing"
)

// An order that has reached a device cannot be canceled, and a BMC takes seconds. Meanwhile the pair may reunite, and be partitioned again.
// If the target then fenced its peer, both nodes would lose power. So a node announces such an order in gossip (quorum.Switching), and a
// node whose lost peer last announced one waits until that order must have ended.

// pollQuick is how soon a failed query must end to count as a response.
const pollQuick = time.Second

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

// sendWhenReachable sends an order once its device is known to respond. In a network outage, the orders of both sides would wait for their
// connections, and arrive together when it ends. So each device must have responded since the partition, and one of them just now.
// A device that was never verified may not support queries.
func (t *Takeover) sendWhenReachable(asked time.Time, f *pairFence, ask fencing.Ask) {
	o := &ask.Order
	send := func(now time.Time) {
		o.Device.Serial = fencing.Serial(t.term+1, 0) // the clocks of two nodes differ, so only a later term counts as later
		t.sendFence(now, ask)
		f.release, f.out = releaseOf(now, *o), true
	}
	if !f.inTurns || t.peer.IsOff() || f.poll.Answers[o.Device.ID].After(t.met) && asked.Sub(f.poll.Answered) < switchTime ||
		!slices.Contains(facts.Trusted.Of(t.peer.Record), settings.Digest(o.Device)) {
		send(asked)
		return
	}
	t.sendAfterQuery(asked, f, o, send)
}

func (t *Takeover) sendAfterQuery(asked time.Time, f *pairFence, o *fencing.Order, send func(time.Time)) {
	t.tasks.QueryPower(asked, &f.poll, t.snap, &t.peer, t.self, *o, func(now time.Time, r fencing.Result) {
		if t.fence != f || !f.running() || f.number != o.Fence {
			return
		}
		took := now.Sub(asked)
		if !r.OK && f.poll.Asked.Before(asked) && took < o.Budget { // that was an earlier query, with less time
			o.Delay, o.Budget = max(o.Delay-took, 0), o.Budget-max(took-o.Delay, 0)
			t.sendAfterQuery(now, f, o, send)
			return
		}
		delay := max(o.Delay-took, 0)
		delay += f.machine.TurnWait(now.Add(delay))
		if o.Delay, o.Budget = delay, o.Delay+o.Budget-took-delay; o.Budget > 0 && t.Due() != 0 && (r.OK || now.Sub(f.poll.Asked) < pollQuick) {
			send(now)
		} else {
			t.step(now, fencing.Result{Fence: o.Fence, Step: o.Step, Node: t.self, Detail: cmp.Or(r.Detail, "it responded too late")})
		}
	})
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
	ordered := quorum.ParseStanding(peer.Standing).Rank == quorum.Switching
	for o := range facts.Powering.For(fencing.Off).All(c) {
		ordered = ordered || o.Value.Target == self
	}
	if !ordered || peer.Status != membership.Failed {
		return 0
	}
	wait := settings.FencingTimeout(c)
	for _, d := range settings.Devices(c) {
		if settings.MayReach(d, self) {
			off, _ := fencing.ActionTimeout(d, fencing.Off)
			reboot, _ := fencing.ActionTimeout(d, fencing.Reboot)
			wait = max(wait, off, reboot)
		}
	}
	return wait
}
