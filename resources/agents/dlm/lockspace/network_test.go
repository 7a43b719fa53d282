package lockspace

import (
	"maps"
	"slices"
	"time"
)

// Linux doubles TCP's retransmission timeout from rtoMin to rtoMax. A peer counts as unresponsive from the fifth retransmission.
const (
	rtoMin       = 200 * time.Millisecond
	rtoMax       = 2 * time.Minute
	noticedAfter = 5
)

// network is the state of the kernels' connections.
type network struct {
	severed     map[pair]bool
	stalls      map[pair]stall
	surveyed    time.Time
	unsurveyed  bool // the coordinator is of an older release
	maintenance bool
}

// pair holds the numbers of two machines, the lower first.
type pair [2]uint32

func between(a, b *machine) pair { return pair{min(a.number, b.number), max(a.number, b.number)} }

// stall is a period in which a pair had unacknowledged traffic, apart from gaps that surveys can miss.
type stall struct {
	first, last time.Time
	lost        time.Time // the latest retransmission that did not arrive
}

func (w *world) passes(a, b *machine) bool {
	return a.on && b.on && !a.cut && !b.cut && !a.blocked && !b.blocked && !w.severed[between(a, b)]
}

// transmit sends a message to another kernel, and reports whether it arrives.
func (m *machine) transmit(to *machine) bool {
	if m.w.passes(m, to) {
		delete(m.unacked, to.number)
		return true
	}
	if m.unacked[to.number].IsZero() {
		m.unacked[to.number] = m.w.now
	}
	return false
}

// request asks another member for a lock. It queues behind unacknowledged traffic.
func (m *machine) request(name string, of *machine) {
	if s := m.spaces[name]; of != m && s != nil && s.used && s.running && s.settled && slices.ContainsFunc(s.members, of.is) && m.unacked[of.number].IsZero() {
		m.transmit(of)
	}
}

// retransmit runs the timers that have expired in the last d. A repaired path stays unused until then.
func (w *world) retransmit(d time.Duration) {
	for _, m := range w.machines {
		for number, at := range m.unacked {
			peer := w.machines[number-1]
			s := w.stalls[between(m, peer)]
			if w.now.Add(-d).Sub(s.last) > 4*SurveyInterval {
				s.first = at
			}
			for rto := rtoMin; !at.After(w.now.Add(-d)); rto = min(2*rto, rtoMax) {
				at = at.Add(rto)
			}
			if !at.After(w.now) && w.passes(m, peer) {
				delete(m.unacked, number)
			} else if !at.After(w.now) {
				s.lost = w.now
			}
			w.stalls[between(m, peer)] = stall{s.first, w.now, s.lost}
		}
	}
}

func (m *machine) unresponsive() Attempts {
	peers := Attempts{}
	for number, at := range m.unacked {
		for rto, count := rtoMin, 0; !at.After(m.w.now); rto, count = min(2*rto, rtoMax), count+1 {
			if at = at.Add(rto); count >= noticedAfter {
				peers[m.peers[number].Address] = count
			}
		}
	}
	return peers
}

// distort applies an older release or a defect to a message.
func (w *world) distort(p *pipe, up Up) Up {
	r := up.Report
	if up.Sync != nil {
		r = &up.Sync.Report
	}
	if r != nil && (p.m.outdated || w.broken == joinsCount) {
		r.Spaces = maps.Clone(r.Spaces)
		for name, s := range r.Spaces {
			s.Admitted = !p.m.outdated
			r.Spaces[name] = s
		}
	}
	return up
}

// survey is the coordinator's shell. The store refuses the verdict of a deposed coordinator.
func (w *world) survey() {
	interval := SurveyInterval
	if w.broken == hastySurveys {
		interval = time.Second
	}
	if w.leader == nil || w.unsurveyed || w.now.Sub(w.surveyed) < interval || w.broken == noSurveys {
		return
	}
	w.surveyed = w.now
	if w.broken == staleAnswers {
		for _, s := range w.leader.sessions {
			s.paths.Survey = w.leader.survey.serial
		}
	}
	if w.broken == verdictsLast {
		w.leader.survey.verdict.serial = w.leader.survey.serial
	}
	victim, due := w.leader.Survey(w.now)
	for _, m := range w.machines {
		if m.id == victim && !due {
			w.seen["withdrawn fencing"]++
			m.doomed = false
			w.commit(m, func(f *Facts) { f.Lost, f.Doomed = false, false })
		} else if m.id == victim {
			w.checkVerdict(m)
			w.seen["fencing for a blocked path"]++
			m.doomed = true
			w.commit(m, func(f *Facts) { f.Lost, f.Doomed = true, true })
		}
	}
}

func (w *world) checkVerdict(victim *machine) {
	justified := false
	for _, m := range w.machines {
		s := w.stalls[between(m, victim)]
		justified = justified || s.last.Sub(s.first) >= time.Minute && w.now.Sub(s.last) <= 2*SurveyInterval && w.now.Sub(s.lost) < time.Minute
		if m.doomed && !m.noStorage {
			w.violate("%s is to be fenced before %s has been", victim.id, m.id)
		}
	}
	if !justified {
		w.violate("%s is to be fenced, but none of its paths has been blocked for the last minute and lost an attempt in it", victim.id)
	}
	if w.maintenance {
		w.violate("%s is to be fenced in maintenance", victim.id)
	}
}
