package fencer

import (
	"slices"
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
	// gossipPause is how often gossip's view of a disconnected target is read.
	gossipPause = 100 * time.Millisecond

	// Survived is the detail of a fencing that its target has outlived.
	Survived = "the node kept running after the fencing was confirmed, so another machine may have lost its power"
)

// death is the machine that holds a confirmation back while its target still responds in the same session. If the fencing itself has
// ended that session, gossip has to miss the target instead.
type death struct {
	f               *Fencer
	x               *fence
	confirmed, next time.Time
	done            fencing.Done
}

func (m *death) Deadline() time.Time { return m.next }

func (m *death) Step(now time.Time, _ fencing.Event) []fencing.Effect {
	l := m.f.Link(m.x.Target)
	m.next = l.Heard.Add(deadAfter)
	alive, overdue := l.Up && !l.Tied.After(m.done.Started) && now.Before(m.next), l.Heard.Sub(m.confirmed) >= SurvivalMax
	if m.x.disconnected {
		m.next, alive, overdue = now.Add(gossipPause), l.Reachable && !l.Up && l.Spared.IsZero(), now.Sub(m.confirmed) >= max(SurvivalMax, m.f.Cluster().HeardAgain/2)
	} else if m.x.relayed { // the device may have switched off the relay, so another route gets time
		m.next = lifecycle.Latest(m.next, m.confirmed.Add(SurvivalMax))
		alive = !l.Rebooted && now.Before(m.next)
	}
	switch {
	case !alive:
	case !overdue:
		return nil
	default:
		m.done.OK, m.done.Detail = false, Survived
	}
	return []fencing.Effect{m.done}
}

// awaitDeath ends an attempt, after checking a power device's confirmation against the target's session.
func (f *Fencer) awaitDeath(now time.Time, x *fence, d fencing.Done) {
	if !d.OK || x.unfences() || Disprove(f.state(), x.Target, d.Device) == nil {
		f.attemptEnded(now, x, d)
		return
	}
	x.attempt = f.start(now, &task{machine: &death{f: f, x: x, confirmed: now, done: d}, done: func(now time.Time, d fencing.Done) {
		if wrong := Disprove(f.state(), x.Target, d.Device); !d.OK && wrong != nil {
			f.Commit(nil, wrong...)
		}
		f.attemptEnded(now, x, d)
	}})
	if x.attempt.running() {
		f.dying = x.attempt
	}
}

// Barred returns the verdicts for a node that gossip reports alive in a boot that was fenced. Gossip may be late, so that must happen twice.
func (f *Fencer) Barred(node string) []cib.Change {
	return Disprove(f.state(), node, f.confirmed[node].againBy)
}

// Disprove returns the changes that mark the power devices of a confirmation as wrong, and keep it from being reused.
func Disprove(c *cib.CIB, target, ids string) (changes []cib.Change) {
	st := settings.StateOf(c, target)
	for _, d := range slices.DeleteFunc(named(c, ids), func(d fencing.Device) bool { return st == nil || !cutsPower(d, target) }) {
		changes = append(changes, facts.WrongDevice.For(settings.AddressDigest(d, target)).Set(st.ID, d.ID+" is not used for "+target+": "+Survived),
			facts.Survivor.Set(st.ID, st.Boot))
	}
	return changes
}
