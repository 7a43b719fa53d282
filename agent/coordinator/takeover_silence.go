package coordinator

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/network/membership"
)

// The survivor of two waits for node-timeout as a coordinator does (silence.go). In a partition both sides wait, so the race that
// Takeover.delay decides begins that much later.

// silenceWait returns how long both sides wait after gossip has reported the other one failed. A peer of an older release does not wait, so
// it is not waited for either: that would use up the lead that the configured delays give this side.
func (t *Takeover) silenceWait() time.Duration {
	if m, known := t.view.ByID(t.partner); known && !m.Patient {
		return 0
	}
	return silenceWait(t.snap, t.detect/2)
}

// refusedWait returns how long a lost peer that refuses connections is waited for: its daemon may be restarting.
func (t *Takeover) refusedWait() time.Duration { return t.grace - t.detect/2 }

// awaitPeer reports whether the fencing of an unreachable peer is not due yet.
func (t *Takeover) awaitPeer(now time.Time, id, peer string) bool {
	m, known := t.view.ByID(id)
	if !known || m.Status != membership.Failed || t.forbidden(peer) != "" {
		return false
	}
	w, first := t.silence, t.silence == nil
	if first {
		w = &silence{since: m.Since}
	}
	wait := t.silenceWait()
	if restart := t.refusedWait(); m.Refused && m.Patient && restart > wait && t.restartingUntil(id).IsZero() {
		wait, t.behind = restart, restart-wait // a firewall may reject the connections of this side only
	}
	if busy := switchingWait(t.snap, t.self, m); busy > wait {
		wait, t.behind = busy, busy-t.silenceWait()
	}
	if w.until = w.since.Add(wait); wait == 0 || t.provedOff() || !now.Before(w.until) {
		w.until = time.Time{}
		return false
	}
	if t.silence = w; first {
		t.say("warn", "the other voter is unreachable: it is fenced unless it responds in time",
			"node", peer, "within", w.until.Sub(now).Round(100*time.Millisecond))
	}
	t.wakes = append(t.wakes, w.until)
	t.watchPower(now, w.until, peer, &w.power)
	return true
}

// watchPower polls the peer's trusted devices in turn.
func (t *Takeover) watchPower(now, until time.Time, peer string, w *powerWatch) {
	if !t.reached(now, w.next) {
		return
	}
	devices := trustedDevices(t.snap, t.snap.NodeState(t.partner))
	for i := range devices {
		if d := devices[(w.queries+i)%len(devices)]; !slices.Contains(d.Banned, t.self) {
			t.queryPower(d, peer, w.recordQuery(now, until, t.number+1, t.self))
			return
		}
	}
}

// yield returns how long this side delays its fencing to let the peer's finish. That applies if it starts so late that less than half of
// its configured lead is left; the lead should be twice a device's run time. It returns 0 if there is no lead, or enough of it.
func (t *Takeover) yield(target string, late time.Duration) time.Duration {
	lead := t.fixedDelay(target, t.self) - t.fixedDelay(t.self, target)
	if lead <= 0 || late <= lead/2 {
		return 0
	}
	return yielded(t.snap, lead)
}

// yielded returns the delay of a side that yields its lead.
func yielded(c *cib.CIB, lead time.Duration) time.Duration {
	return lead + lead/2 + 3*(courtesy(c)+switchMargin(c)) // a late coordinator waits for two courtesies itself
}

// provedOff reports whether a trusted device has ended the wait. A peer without power fences no one, so there is no race.
func (t *Takeover) provedOff() bool {
	return t.suspicion.power.off || t.silence != nil && t.silence.power.off
}

// silentPeer returns the peer while it is waited for.
func (t *Takeover) silentPeer() []Restart {
	if t.silence == nil || t.silence.until.IsZero() || t.fence != nil {
		return nil
	}
	return []Restart{{Node: t.nodeByID(t.partner), Until: t.silence.until, Silent: true}}
}
