package fencer

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/fencing"
)

const (
	// deadAfter is how long a session must be silent before a power device's confirmation counts.
	deadAfter = time.Second
	// survivalMax is how long a node may respond after that confirmation: some agents return before the reset.
	survivalMax = 5 * time.Second

	survived = "the node kept running after the fencing was confirmed, so another machine may have lost its power"
)

// death is the machine that holds a confirmation back while its target still responds in the same session.
type death struct {
	link      func() Link
	confirmed time.Time
	done      fencing.Done
}

func (m death) Deadline() time.Time { return m.link().Heard.Add(deadAfter) }

func (m death) Step(now time.Time, _ fencing.Event) []fencing.Effect {
	switch l := m.link(); {
	case !l.Up || l.Tied.After(m.done.Started) || !now.Before(m.Deadline()):
	case l.Heard.Sub(m.confirmed) < survivalMax:
		return nil
	default:
		m.done.OK, m.done.Detail = false, survived
	}
	return []fencing.Effect{m.done}
}

// awaitDeath ends an attempt, after checking a power device's confirmation against the target's session.
func (f *Fencer) awaitDeath(now time.Time, x *fence, d fencing.Done) {
	if !d.OK || x.unfences() || f.disprove(x.Target, d.Device) == nil {
		f.attemptEnded(now, x, d)
		return
	}
	x.attempt = f.start(now, &task{machine: death{func() Link { return f.Link(x.Target) }, now, d}, done: func(now time.Time, d fencing.Done) {
		if wrong := f.disprove(x.Target, d.Device); !d.OK && wrong != nil {
			f.Commit(nil, wrong...)
		}
		f.attemptEnded(now, x, d)
	}})
}

// Survived returns the verdicts for a node that gossip reports alive in a boot that was fenced. Gossip may be late, so that must happen twice.
func (f *Fencer) Survived(node string) []cib.Change {
	return f.disprove(node, f.confirmed[node].againBy)
}

// disprove returns the changes that mark the power devices of a confirmation as wrong.
func (f *Fencer) disprove(target, ids string) (changes []cib.Change) {
	st := f.node(target)
	for _, d := range slices.DeleteFunc(named(f.state(), ids), func(d fencing.Device) bool { return st == nil || !cutsPower(d, target) }) {
		changes = append(changes, facts.WrongDevice.For(settings.AddressDigest(d, target)).Set(st.ID, d.ID+" is not used for "+target+": "+survived))
	}
	return changes
}
