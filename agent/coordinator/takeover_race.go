package coordinator

import (
	"cmp"
	"time"

	"paceline/agent/cib"
	"paceline/fencing"
)

// Gossip cannot distinguish a dead peer from a partition, in which both sides fence. One of them therefore delays its order. A peer without
// power cannot fence, not even after its next boot, in which it starts alone. So a trusted device's "off" ends that delay.

// steadyAfter is how long a term must last to become the origin of the race.
const steadyAfter = 20 * time.Second

// race is what decides which side goes first.
type race struct {
	origin
	led        string        // the newest leader that was known
	ledTerm    uint64        // the term in which it led
	met        time.Time     // the last contact with the peer
	looked     time.Time     // the last LeaderIs, which a pair gets several times in a detection time
	resumed    time.Time     // the end of the last stall of this node, during which the peer may have begun its own delay
	boundUntil time.Time     // until when an announcement of this daemon's restart may affect the peer's side of the race
	stopping   bool          // see Stopping
	late       bool          // the loss was noticed while an earlier order was out: the other side may be far ahead
	behind     time.Duration // how much longer than the other side this one may have waited
}

// origin is the end of the last steady term, from which both sides count their turns. On a lossy link, the short terms that follow, their
// last messages and the reports of gossip differ between the sides, so none of these may shift a turn.
type origin struct {
	parted     time.Time // the last contact in that term
	goesFirst  bool      // this node led it
	justSteady bool      // it had only just become steady, so the peer may still count from the one before
	steadyAt   time.Time // when the current term becomes steady
	run        targetRun // of the peer
}

func (t *Takeover) noteRace(now time.Time, e LeaderIs) {
	if e.Contact != t.contact {
		t.met = now
	}
	if e.ID == "" || e.Term != t.term {
		t.steadyAt = now.Add(steadyAfter)
	}
	if t.leader == "" && e.ID != "" { // the two have met since any stall
		t.resumed = time.Time{}
	} else if t.partner != "" && now.Sub(t.looked) > 2*t.detect {
		t.resumed = now
	}
	if t.looked = now; e.ID != "" {
		t.led, t.ledTerm = e.ID, e.Term
	}
}

// noteOrigin is called while there is a leader. The term in which either daemon joins is steady at once, because it knows no earlier one.
// So is one in which the peer has announced a restart: it may have handed its leadership over, and does not race.
func (t *Takeover) noteOrigin(now time.Time) {
	if run := t.partnerRun(); !t.together || run != t.run || now.Before(t.peer.RestartEnds()) {
		t.run, t.steadyAt = run, time.Time{}
	}
	if since := now.Sub(t.steadyAt); since >= 0 {
		t.parted, t.goesFirst, t.justSteady = t.met, t.leader == t.selfID, since < 2*t.detect
	}
}

// latestTimeout returns when node-timeout has ended on both sides of a partition that began at the origin.
func (t *Takeover) latestTimeout() time.Time { return t.parted.Add(t.detect + t.peer.Silence()) }

// ledLast says that this node coordinated until the other was lost. One that led in a term before the newest it knows of
// may have been followed by the other, without ever having heard of that.
func (t *Takeover) ledLast() bool { return t.led == t.selfID && t.ledTerm == t.term }

// delay returns how long the fencing is held back beyond what is configured. Where that does not tell the two
// sides apart - no delay, or the same for both, or nearly - the side that did not coordinate waits until the other side's
// fencing is over, which may begin only when gossip has noticed the loss there too: both must never die from one cut link.
// The price is paid only when it is the coordinator of two that died. Random delays on both sides replace the wait.
// The side that did coordinate waits as well where it begins late: by then the other may have waited long enough.
// A node that may run nothing goes second, whatever the delays say.
func (t *Takeover) delay(now time.Time, target string) time.Duration {
	late, behind := t.late || t.behind > 0 || now.Sub(t.resumed) < 2*t.detect+t.peer.Silence(), t.behind
	t.late, t.behind = false, 0 // what is tried again is not held back again
	own, other := randomDelay(t.snap, target), randomDelay(t.snap, t.self)
	idle := t.isIdleBeside(t.self, target)
	if t.peer.IsOff() || !idle && (t.goesFirst && !late || own > 0 && other > 0) {
		return 0
	}
	apart := -t.fixedLead(target)
	wait := courtesy(t.snap) + max(t.latestTimeout().Sub(now), 0)
	margin := switchMargin(t.snap) // not part of wait: a shorter configured lead still chooses the winner
	// A leader that waits goes after its follower: after the other's own wait, and then its device.
	if t.goesFirst {
		margin *= 2
		wait += courtesy(t.snap) + own
	}
	var held time.Duration
	switch {
	case idle:
		held = wait + margin + other + t.idleWait(target)
	case apart < wait+other && -apart < wait+own:
		held = wait + margin + other + t.concededLead(target)
	}
	if behind > 0 {
		return max(held, t.yield(target, behind+held))
	}
	return held
}

// concededLead returns how much of its configured lead the side that goes second waits out. It concedes none to a peer that runs nothing.
func (t *Takeover) concededLead(target string) time.Duration {
	if lead := t.longestLead(t.self, target); lead < 0 || !t.isIdleBeside(target, t.self) {
		return lead
	}
	return 0
}

// isIdleBeside reports whether only the other node may run resources.
func (t *Takeover) isIdleBeside(node, other string) bool {
	return RunsNothing(t.snap, node) && !RunsNothing(t.snap, other)
}

// turns returns the fencing.Request.Turn that keeps retries and later levels as far from the peer's as the first orders are. The sides alternate,
// each for the length of the lead, and give orders only while what is left of the turn is enough for the rest of a level
// that needs 60 % of it. Another 10 % allow for the sides noticing the failure at different times. It is nil with random delays.
// What the first order is held back beyond that lead does not shift the turns, because the peer does not know it. Nor does
// skipped, by which that order is early, or late if it is negative.
func (t *Takeover) turns(f *pairFence, held, skipped time.Duration) fencing.Turn {
	apart := -t.fixedLead(f.Target)
	lead := apart.Abs()
	if randomDelay(t.snap, t.self)+randomDelay(t.snap, f.Target) > 0 {
		return nil
	}
	switch least := headStart(t.snap); {
	case lead == 0:
		if lead, held = least, min(held, t.concededLead(f.Target)); t.isIdleBeside(t.self, f.Target) {
			held = t.idleWait(f.Target)
		}
	case lead < switchTime && apart > 0: // its first order precedes its first turn
		lead, held = least, held+lead-least
	case lead < switchTime:
		lead = least
	}
	return func(at time.Time, spent time.Duration) time.Duration {
		repeats := !f.firstTurn.IsZero()
		f.firstTurn = cmp.Or(f.firstTurn, at.Add(skipped-held))
		into := at.Sub(f.firstTurn) % (2 * lead)
		if into < 0 && repeats {
			into += 2 * lead
		}
		missed := into-spent > lead*3/10 || t.peer.Revived() && into > 0 && at.Sub(f.firstTurn) < lead // the whole head start, or none of it
		if missed && lead >= switchTime && !t.peer.IsOff() && (!f.manual || t.peer.CanFence) {
			return 2*lead - into
		}
		return 0
	}
}

// yield returns how long this side delays its fencing to let the peer's finish. That applies if it starts so late that less than half of
// its configured lead is left; the lead should be twice a device's run time. It returns 0 if there is no lead, or enough of it.
func (t *Takeover) yield(target string, late time.Duration) time.Duration {
	lead := t.fixedLead(target)
	if lead <= 0 || late <= lead/2 {
		return 0
	}
	return yielded(t.snap, lead)
}

// yielded returns the delay of a side that yields its lead.
func yielded(c *cib.CIB, lead time.Duration) time.Duration {
	return lead + lead/2 + 3*headStart(c) // a late coordinator waits for two courtesies itself
}
