package balancer

import (
	"net/netip"
	"slices"
	"time"

	"paceline/resources/agents/balancer/pool"
	"paceline/resources/agents/health/probe"
)

const (
	// trustTime is how long failed probes are ignored after a client has been served on the same port.
	trustTime = 10 * time.Minute
	// retrialTime is how long a silent member stays out before it gets clients again, as a trial.
	retrialTime = 5 * time.Minute
)

// result is the outcome of one probe.
type result struct {
	member pool.Member
	port   uint16     // 0 for the forwarding to the backend
	cause  pool.Cause // empty if it passed

	otherSource     bool // the member's firewall can tell the probe from a client
	watchable       bool // the holder can collect evidence of the member's clients
	asked, answered bool // that evidence
}

type pathKey struct {
	backend string
	port    uint16
}

// path is the state of one port of one backend.
type path struct {
	counter probe.Counter
	cause   pool.Cause
	proven  time.Time // when silence was last known to mean a failure: a probe passed, or clients failed as well
	trusted time.Time // until when clients' success outweighs the probes
}

// paths decides from the probes which backends get no new connections.
//
// A firewall may admit clients but not the holder. A member that has never answered a probe is therefore taken out only once clients fail
// as well, one that stays silent gets a new trial now and then, and one that serves clients stays in whatever its probes say.
type paths struct {
	check pool.Check
	known map[pathKey]path
}

func newPaths(check pool.Check, faults []pool.Fault, now time.Time) *paths {
	p := &paths{check: check, known: map[pathKey]path{}}
	for _, f := range faults {
		if f.Cause != pool.CauseCheck {
			s := path{counter: p.counter(probe.Down), cause: f.Cause}
			if f.Out {
				s.proven = now
			}
			p.known[pathKey{f.Backend, f.Port}] = s
		}
	}
	return p
}

func (p *paths) counter(h probe.Health) probe.Counter {
	return probe.Counter{Rise: p.check.Rise, Fall: p.check.Fall, Health: h}
}

// update records a round, and returns the faults and the members whose clients to watch.
func (p *paths) update(results []result, backends []pool.Member, now time.Time) (faults []pool.Fault, watched []netip.Addr) {
	retrial := retrialTime + p.check.Interval*time.Duration(p.check.Fall)
	next, alive := map[pathKey]path{}, map[string]bool{}
	for _, x := range results {
		key := pathKey{x.member.Node, x.port}
		s, known := p.known[key]
		if !known {
			s.counter = p.counter(probe.Up)
		}
		switch {
		case x.cause == "":
			s.proven, s.trusted = now, time.Time{}
		case x.answered:
			s = path{counter: p.counter(probe.Up), trusted: now.Add(trustTime)}
		case x.asked:
			s.cause, s.proven = x.cause, now
		default:
			s.cause = x.cause
		}
		failed := x.cause != "" && !now.Before(s.trusted)
		s.counter.Record(!failed)
		next[key] = s
		if failed && x.watchable && !slices.Contains(watched, x.member.Address) {
			watched = append(watched, x.member.Address)
		}
		if s.counter.Health == probe.Down {
			doubtful := (s.cause == pool.CauseSilent || x.member.Server) && x.otherSource && (s.proven.IsZero() || x.watchable && now.Sub(s.proven) > retrial)
			faults = append(faults, pool.Fault{Backend: x.member.Node, Cause: s.cause, Port: x.port, Out: !doubtful})
		} else if x.cause == pool.CauseForward { // clients have failed already
			faults = append(faults, pool.Fault{Backend: x.member.Node, Cause: x.cause})
		} else if x.port != 0 {
			alive[x.member.Node] = true
		}
	}
	p.known = next
	spare(faults, backends, alive)
	return faults, watched
}

// spare leaves backends in where clients would gain nothing: for a port that all of them fail, and if none would remain. With a sorry
// server something always remains. alive are the backends that serve some port.
func spare(faults []pool.Fault, backends []pool.Member, alive map[string]bool) {
	remains := func(fails func(pool.Fault) bool) bool {
		return slices.ContainsFunc(backends, func(m pool.Member) bool {
			failsCheck := m.Server && m.Out && !slices.ContainsFunc(faults, func(f pool.Fault) bool { return f.Backend == m.Node })
			return !m.Sorry && m.Weight > 0 && !m.Leaving && !failsCheck &&
				!slices.ContainsFunc(faults, func(f pool.Fault) bool { return f.Backend == m.Node && f.Out && fails(f) })
		})
	}
	sorry := slices.ContainsFunc(backends, func(m pool.Member) bool { return m.Sorry })
	served := map[uint16]bool{}
	for _, f := range faults {
		served[f.Port] = remains(func(o pool.Fault) bool { return o.Port == f.Port })
	}
	for i, f := range faults {
		// A backend that still serves another port is better than the sorry server.
		faults[i].Out = f.Out && (served[f.Port] || sorry && !alive[f.Backend])
	}
	if !sorry && !remains(func(pool.Fault) bool { return true }) {
		for i := range faults {
			faults[i].Out = false
		}
	}
}
