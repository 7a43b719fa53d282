package store

import (
	"math"
	"time"

	"github.com/hashicorp/raft"
)

// follow publishes leadership. This node's own is published only once a barrier has passed: whoever acts on it sees all
// that was committed before.
func (s *Store) follow(r *run) {
	node := r.raft.Load()
	var led uint64 // term in which the barrier has passed
	handed := 0    // attempts to hand leadership over
	last := Leadership{Term: math.MaxUint64}
	for {
		var retry <-chan time.Time
		_, id := node.LeaderWithID()
		now := Leadership{Term: node.CurrentTerm(), LeaderID: string(id)}
		if node.State() == raft.Leader {
			if led != now.Term && s.barrier(r) && node.State() == raft.Leader && node.CurrentTerm() == now.Term {
				led = now.Term
				s.updateOwnAddress(r)
			}
			now.Leader = led == now.Term && r.fsm.haltedBy() == nil
			now.LeaderID = s.cfg.ID
			if !now.Leader {
				now.LeaderID = ""
				retry = time.After(s.cfg.Timings.Election)
			}
			if r.fsm.haltedBy() != nil {
				handed++
				s.handOver(r, handed)
			}
		}
		if now != last {
			r.mu.Lock()
			if !r.stopping {
				s.leaders.Publish(now)
			}
			r.mu.Unlock()
			last = now
		}
		select {
		case <-r.wake:
		case <-retry:
		case <-r.quit:
			return
		}
	}
}

func (s *Store) barrier(r *run) bool {
	if !r.enter() {
		return false
	}
	defer r.leave()
	return r.raft.Load().Barrier(enqueueTimeout).Error() == nil
}

// updateOwnAddress corrects the voter set when this node leads under another address than the set says.
func (s *Store) updateOwnAddress(r *run) {
	m, _ := member(r.members(), s.cfg.ID)
	if !m.Votes || m.Addr == s.cfg.Address || !r.enter() {
		return
	}
	go func() { // counted by enter
		defer r.leave()
		if err := r.raft.Load().AddVoter(raft.ServerID(m.ID), raft.ServerAddress(s.cfg.Address), 0, enqueueTimeout).Error(); err != nil {
			s.cfg.Logger.Warn("the voter set has an outdated address for this node", "old", m.Addr, "new", s.cfg.Address, "cause", err)
		}
	}()
}
