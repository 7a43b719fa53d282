package store

import (
	"cmp"
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// An election costs a large cluster a new session to every node and a full plan, which overloads the next leader like the last one. So a
// large cluster waits for a voter that is only late. None of raft's guarantees depend on these timeouts.

var errLeaderAwaited = errors.New("this node is still waiting for its leader")

// patience is an extended timeout, and the test for the leaders to which it applies.
type patience struct {
	limit time.Duration
	lives func(id string, silent time.Duration) bool
}

// SetPatience lets a leader keep its role for limit without a majority. It also keeps this node from starting or supporting an election
// for that long after its last contact with a leader, as long as lives returns true for it and its silence: a leader that a majority knows
// to be dead is replaced at once. A limit of 0, the default, means the Timings. lives must not block.
func (s *Store) SetPatience(limit time.Duration, lives func(id string, silent time.Duration) bool) {
	s.streams.patience.Store(&patience{limit, lives})
}

func (s *streams) currentPatience() patience {
	return *cmp.Or(s.patience.Load(), &patience{})
}

// awaitsLeader reports whether the last leader may only be late. That is ruled out if it is the candidate, which is empty for this node.
func (t *transport) awaitsLeader(candidate raft.ServerID) bool {
	t.mu.Lock()
	leader, heard := t.leader, t.leaderHeard
	t.mu.Unlock()
	p := t.layer.currentPatience()
	return leader != candidate && time.Since(heard) < p.limit && p.lives(string(leader), time.Since(heard))
}

// abstains reports whether this node has just lost its leadership, and lets the others elect a successor first. If its own link is lossy,
// it would win again with its longer log, and fail again, until the leases of the healthy nodes expire.
func (t *transport) abstains() bool {
	hasSuccessors := len(t.rules.voters()) > 2
	t.mu.Lock()
	defer t.mu.Unlock()
	return hasSuccessors && t.led.After(t.leaderHeard) && time.Since(t.led) < 5*t.rules.timings().Heartbeat
}

// grace extends an RPC's deadline, because aborting it costs both ends a handshake. It is short enough to retry a lost RPC in time.
func (p patience) grace() time.Duration { return p.limit / 2 }

func (c *tracked) SetDeadline(t time.Time) error {
	if !t.IsZero() {
		t = t.Add(c.layer.currentPatience().grace())
	}
	return c.Conn.SetDeadline(t)
}
