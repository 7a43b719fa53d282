package executor

import (
	"fmt"
	"time"
)

// leaseCore decides when the node is cut off and what it does then (rules 6 and 10). It is a step machine: time enters as
// a value that must not go back, and nothing happens but what the returned effects say.
type leaseCore struct {
	lease   time.Duration // 0 until a coordinator stated one: then there is nothing to lose
	policy  Policy
	renewed time.Time // when the lease was last prolonged
	ticked  time.Time // when the core was last asked: a gap is a pause of the whole process
	open    bool      // there is a session
	acted   string    // why and how the policy was carried out; empty while the node is not cut off
	paused  bool      // nothing outside may be done until a Hello
	until   time.Time // while paused: how long the coordinator may take to open a session before the node is cut off
	binding bool      // a cut-off node ends itself, and the others count on it: a pause gives no more time
	held    time.Time // when the lease was last held (see Executor.HoldLease); zero if it was not since the last Hello
	backlog time.Time // until when messages may have been sent before a long silence
	frozen  bool      // the lease has run out, and is held or within its grace: nothing is started, and nothing is stopped
}

// leaseEvent is one of the types below.
type leaseEvent interface{ leaseEvent() }

type (
	leaseTick   struct{}
	leaseRenew  struct{}
	leaseLost   struct{}                    // the session ended
	leaseHold   struct{ age time.Duration } // that long ago, no other node could take this node's resources over without fencing it
	leasePolicy struct{ policy Policy }
	leaseHello  struct {
		lease  time.Duration
		policy Policy
	}
)

func (leaseTick) leaseEvent()   {}
func (leaseRenew) leaseEvent()  {}
func (leaseLost) leaseEvent()   {}
func (leaseHold) leaseEvent()   {}
func (leasePolicy) leaseEvent() {}
func (leaseHello) leaseEvent()  {}

// leaseEffects are what a step requires, in this order. Each is empty if it is not due.
type leaseEffects struct {
	paused string // why orders that have not begun are void
	closed string // why the session ends: it must be reopened
	cutOff *cutOff
}

// cutOff says that the node acts for itself: how is one of the Policy constants.
type cutOff struct {
	how  string
	late time.Duration // how long ago the lease ended
	why  string
}

// newLeaseCore starts the clock of a daemon that has read what its journal says. With a lease from there, the node is cut
// off if no coordinator comes within it.
func newLeaseCore(now time.Time, lease time.Duration, policy Policy) *leaseCore {
	return &leaseCore{lease: lease, policy: policy, renewed: now, ticked: now}
}

// step takes one event in.
func (c *leaseCore) step(now time.Time, ev leaseEvent) (out leaseEffects) {
	closeSession := func(why string) {
		if c.open {
			c.open, out.closed = false, why
		}
	}
	_, fresh := ev.(leaseHello)
	gap := now.Sub(c.ticked)
	c.ticked = now
	if c.lease > 0 && gap > c.lease && !c.paused && c.acted == "" && !c.binding {
		c.paused = true
		c.until = now.Add(c.lease / 4)
		out.paused = fmt.Sprintf("this node was paused for %v, longer than its lease of %v", gap.Round(time.Millisecond), c.lease)
		if !fresh { // a Hello has replaced the session already
			closeSession(out.paused)
		}
	}
	// A renewal that comes when the lease is over is too late, also if it comes before the tick that would have said so.
	if !fresh && c.lease > 0 && c.acted == "" && !now.Before(c.due()) {
		if now.Before(c.thaws()) {
			c.frozen = true
			closeSession(whyFrozen) // so that a late renewal revives nothing
		} else {
			out.cutOff = c.expire(now)
			closeSession(c.acted)
		}
	}
	switch e := ev.(type) {
	case leaseHello:
		c.lease, c.policy = e.lease, e.policy
		c.open, c.renewed, c.acted, c.paused = true, now, "", false
		c.held, c.backlog, c.frozen = time.Time{}, time.Time{}, false
	case leaseHold:
		c.held = now.Add(-e.age)
	case leaseRenew:
		if c.isOverdue(now) {
			c.backlog = now.Add(c.lease / 2)
		}
		if c.open {
			c.renewed = now
		}
	case leasePolicy:
		c.policy = e.policy
	case leaseLost:
		c.open = false
	}
	return out
}

// isDelayed reports whether a message that arrives now may have waited in the network for more than half of the lease.
func (c *leaseCore) isDelayed(now time.Time) bool {
	return c.isOverdue(now) || now.Before(c.backlog)
}

// isOverdue reports whether the lease has not been renewed for more than half of its length.
func (c *leaseCore) isOverdue(now time.Time) bool { return now.Sub(c.renewed) > c.lease/2 }

// due is when the node is cut off if nothing comes.
func (c *leaseCore) due() time.Time {
	if c.paused {
		return c.until
	}
	return c.renewed.Add(c.lease)
}

// thaws is until when an expired lease stays frozen: for its grace, or for as long as it is held.
func (c *leaseCore) thaws() time.Time {
	held, grace := c.held.Add(c.lease), c.renewed.Add(c.lease+c.policy.Grace)
	if held.After(grace) {
		return held
	}
	return grace
}

// whyFrozen is why a node with a frozen lease begins no operation.
const whyFrozen = "this node has no coordinator: its resources keep running, and no operation starts until there is one"

func (c *leaseCore) expire(now time.Time) *cutOff {
	how := c.policy.NoQuorum
	switch how {
	case PolicyFreeze, PolicyIgnore, PolicyDemote, PolicySuicide:
	case "fence":
		how = PolicySuicide
	default:
		how = PolicyStop
	}
	c.acted = fmt.Sprintf("no coordinator for %v, longer than the node lease of %v; no-quorum-policy is %s",
		now.Sub(c.renewed).Round(time.Millisecond), c.lease, how)
	if c.binding && how != PolicySuicide {
		how = PolicyStop // this node ends: what can be stopped in good order is
	}
	late := max(now.Sub(c.renewed)-c.lease-c.policy.Grace, 0)
	return &cutOff{how: how, late: late, why: c.acted}
}

// wake is when the core wants a tick at the latest: often enough to see a pause, and exactly when the lease ends.
func (c *leaseCore) wake(now time.Time) time.Time {
	if c.lease <= 0 {
		return now.Add(time.Minute)
	}
	tick := now.Add(c.lease / 8)
	due := c.due()
	if c.frozen {
		due = c.thaws()
	}
	if c.acted == "" && due.Before(tick) {
		return due
	}
	return tick
}

// obstacle says why nothing outside may be begun now; empty if it may.
func (c *leaseCore) obstacle(now time.Time) string {
	switch {
	case c.lease <= 0:
		return "no coordinator has opened a session yet"
	case c.paused, now.Sub(c.ticked) > c.lease:
		return "this node was paused for longer than its lease; the session must be reopened"
	case c.acted != "":
		return "this node is isolated: " + c.acted
	case c.frozen:
		return whyFrozen
	}
	return ""
}
