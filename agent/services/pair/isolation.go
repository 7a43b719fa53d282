package pair

import "time"

// electionAllowance is the least time without a coordinator after which a node is alone.
const electionAllowance = 300 * time.Millisecond

// Contact is what a node knows of its cluster at one moment.
type Contact struct {
	Session     bool // its executor has a session
	Coordinator bool // a coordinator is known
	Leaving     bool // it is shutting down
	PeerAlive   bool // enough peers for a quorum respond
	// PeerSilent is when the last of the other peers responded, or should have done so if this daemon has never heard it.
	PeerSilent time.Time
	// Timeout is how long a silent peer is waited for; Lease is how long one that responds may take to form a quorum.
	Timeout, Lease time.Duration
}

// isolation decides when a node is alone.
type isolation struct {
	since time.Time // when the coordinator was lost; zero while there is one
	alone bool
}

// step takes in the current contact. A node that becomes alone ends its session, so any session that it has afterwards is a new coordinator's.
func (s *isolation) step(now time.Time, c Contact) {
	if c.Session && (c.Coordinator || s.alone) {
		*s = isolation{}
		return
	}
	if s.since.IsZero() {
		s.since = now
	}
	waited := now.Sub(s.since)
	if c.PeerAlive {
		s.alone = s.alone || waited >= max(c.Timeout, c.Lease)
	} else {
		s.alone = s.alone || waited >= electionAllowance && now.Sub(c.PeerSilent) >= c.Timeout
	}
}

func (s *isolation) coordinated() bool { return s.since.IsZero() }
