package fencer

import (
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/lifecycle"
	"paceline/fencing"
)

const (
	// deadAfter is how long a session must be silent before a power device's confirmation counts.
	deadAfter = time.Second
	// SurvivalMax is how long a node may respond after that confirmation: some agents return before the reset.
	SurvivalMax = 5 * time.Second
	// lifePause is how often the target is checked for signs of life.
	lifePause = 100 * time.Millisecond

	// Survived is the detail of a fencing that its target has outlived.
	Survived = "the node kept running after the fencing was confirmed, so another machine may have lost its power"
)

// death is the machine that holds a confirmation back while its target shows signs of life in the same boot: over a session, or in gossip.
type death struct {
	f                     *Fencer
	x                     *fence
	confirmed, seen, next time.Time
	done                  fencing.Done
}

func (m *death) Deadline() time.Time { return m.next }

func (m *death) Step(now time.Time, _ fencing.Event) []fencing.Effect {
	l, x := m.f.Link(m.x.Target), m.x
	if m.next, m.seen = now.Add(lifePause), lifecycle.Latest(m.seen, l.Heard); l.Heartbeats {
		m.seen = now
	}
	unawaited := x.began.Reachable || x.manual // the life cycle has not given its daemon the time to restart
	x.doubtful = x.doubtful || l.Heard.Sub(m.confirmed) > verdictMargin || unawaited && (l.Restarting || x.began.Restarting)
	switch {
	case l.Boot != x.began.Boot:
	case l.Heard.Sub(m.confirmed) >= SurvivalMax, l.Heartbeats && now.Sub(m.confirmed) >= SurvivalMax+m.f.Cluster().HeardAgain/2:
		m.done.OK, m.done.Detail = false, Survived
	case l.Heartbeats, l.Up && now.Sub(l.Heard) < deadAfter, x.doubtful && now.Sub(m.seen) < SurvivalMax:
		return nil
	}
	return []fencing.Effect{m.done}
}

// awaitDeath ends an attempt, after checking a power device's confirmation against the target's signs of life.
func (f *Fencer) awaitDeath(now time.Time, x *fence, d fencing.Done) {
	wrong := Disprove(x.ordered, x.Target, d.Device)
	if !d.OK || x.unfences() || wrong == nil {
		f.attemptEnded(now, x, d)
		return
	}
	x.attempt = f.start(now, &task{machine: &death{f: f, x: x, confirmed: now, seen: now, done: d}, done: func(now time.Time, d fencing.Done) {
		if !d.OK {
			f.Commit(nil, wrong...)
		}
		f.attemptEnded(now, x, d)
	}})
	if x.attempt.running() {
		f.dying = x.attempt
	}
}

// confirmers returns the power devices of a confirmation in the form of facts.Confirmers.
func confirmers(c *cib.CIB, target, ids string) (list []string) {
	for _, d := range named(c, ids) {
		if cutsPower(d, target) {
			list = append(list, settings.AddressDigest(d, target))
		}
	}
	return list
}

// Disprove returns the changes that mark the power devices of a confirmation as wrong, and keep it from being reused. Without ids, these
// are the devices that the node's record has, as they were configured then.
func Disprove(c *cib.CIB, target, ids string) (changes []cib.Change) {
	st, devices := settings.StateOf(c, target), confirmers(c, target, ids)
	if st == nil || ids == "" {
		devices = facts.Confirmers.Of(st)
	}
	for _, address := range devices {
		changes = append(changes, facts.WrongDevice.For(address).Set(st.ID, Survived), facts.Survivor.Set(st.ID, st.Boot))
	}
	return changes
}
