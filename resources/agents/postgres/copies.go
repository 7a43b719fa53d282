package postgres

import (
	"slices"

	"paceline/agent/sys/lists"
)

// Durability is how many nodes have a write before it is acknowledged.
type Durability string

// The durabilities.
const (
	TwoNodes  Durability = "two-nodes" // the primary and one replica: without a replica, writes block
	Available Durability = "available" // all available replicas: without any, the primary continues alone
)

// Peer is another node as the primary sees it.
type Peer struct {
	Name string
	// Lost: it does not acknowledge, and is not expected to soon.
	Lost bool
	// Near: it streams, and its lag is small enough for writes to wait for it.
	Near bool
	// Complete: it has replayed everything written before all WAL senders had applied the current list.
	Complete bool
	// Flushed: it has all of that on disk, replayed or not. Both are false while SyncState.Any.
	Flushed bool
}

// SyncState is the primary's input for selecting the synchronous replicas.
type SyncState struct {
	Self       string
	Durability Durability
	Copies     []string // committed: the nodes that have every acknowledged write
	// Settled: no change of Copies requested by this node can still be committed.
	Settled bool
	Listed  []string // in synchronous_standby_names: every one of them acknowledges every write
	Alone   bool     // the list is empty and writes do not wait; otherwise an empty list blocks all writes
	Current bool     // every WAL sender has applied the list
	Peers   []Peer

	WantQuorum bool // the parameter quorum_commit
	Quorum     bool // committed: each acknowledged write may be missing on one replica in Copies
	Any        bool // a write waits for all but one of Listed
}

// Step is the primary's next action: one change, of either the list or the committed set.
type Step struct {
	List   []string // the new list, if Relist
	Relist bool
	Alone  bool     // the new list is empty, and writes continue without a replica
	Commit []string // the new committed set; nil: unchanged
	Quorum bool     // the new list or set is for quorum commit
}

// NextStep decides the next change. These invariants hold between any two steps, whatever fails there:
//
//   - every replica in Copies is in the list;
//   - a node that joins Copies has acknowledged all earlier writes, and acknowledges all later ones;
//   - a node that left the list is in no set that may still be committed;
//   - writes skip a replica only while that is committed, and the list equals the set. Quorum commit ends for every change of either.
func NextStep(s SyncState) Step {
	committed := others(s.Copies, s.Self)
	if missing := without(committed, s.Listed); len(missing) > 0 {
		return Step{Relist: true, List: append(missing, s.Listed...)}
	}
	if s.Alone && s.Durability == TwoNodes { // durability was changed
		return Step{Relist: true}
	}
	switch steady := s.allowsQuorum(committed); {
	case s.Any && steady && s.Quorum:
		return Step{}
	case s.Any:
		return Step{Relist: true, List: s.Listed}
	case steady && s.Quorum && s.Settled:
		return Step{Relist: true, List: s.Listed, Quorum: true}
	case steady && (s.Quorum || s.all(committed, func(p Peer) bool { return p.Complete })):
		return Step{Commit: s.Copies, Quorum: true}
	}
	want := s.desiredCopies(committed)
	if s.Quorum && s.all(want, func(p Peer) bool { return p.Flushed }) || !s.Quorum && !slices.Equal(want, committed) {
		return Step{Commit: append([]string{s.Self}, want...)}
	}
	list := lists.Filter(s.Listed, func(n string) bool { return slices.Contains(committed, n) || s.peer(n).Near })
	if len(list) < len(s.Listed) || s.shouldContinueAlone(committed, list) {
		if !s.Settled {
			return Step{Commit: append([]string{s.Self}, committed...), Quorum: s.Quorum}
		}
		return Step{Relist: true, List: list, Alone: s.shouldContinueAlone(committed, list)}
	}
	if !s.Current {
		return Step{}
	}
	for _, p := range s.Peers {
		if p.Near && !p.Lost && !slices.Contains(s.Listed, p.Name) {
			return Step{Relist: true, List: append([]string{p.Name}, s.Listed...)}
		}
	}
	return Step{}
}

// allowsQuorum reports whether quorum commit is wanted, there are replicas enough, and none is joining or leaving.
func (s SyncState) allowsQuorum(committed []string) bool {
	return s.WantQuorum && len(committed) > 1 && len(s.Listed) == len(committed) && s.all(committed, func(p Peer) bool { return !p.Lost }) &&
		!slices.ContainsFunc(s.Peers, func(p Peer) bool { return p.Near && !slices.Contains(committed, p.Name) })
}

func (s SyncState) all(nodes []string, holds func(Peer) bool) bool {
	return !slices.ContainsFunc(nodes, func(n string) bool { return !holds(s.peer(n)) })
}

// shouldContinueAlone reports whether the primary must switch to writing without a replica.
func (s SyncState) shouldContinueAlone(committed, list []string) bool {
	return s.Durability == Available && !s.Alone && len(committed) == 0 && len(list) == 0
}

// desiredCopies returns the other nodes that should be committed, sorted.
func (s SyncState) desiredCopies(committed []string) []string {
	want := lists.Filter(committed, func(n string) bool { return !s.peer(n).Lost })
	if s.Current {
		for _, n := range s.Listed {
			if p := s.peer(n); p.Complete && !p.Lost && !slices.Contains(want, n) {
				want = append(want, n)
			}
		}
	}
	slices.Sort(want)
	if len(want) == 0 && s.Durability == TwoNodes {
		return committed // writes block: any of them that returns has every acknowledged write
	}
	return want
}

// peer returns a node's state; an unknown node is lost.
func (s SyncState) peer(name string) Peer {
	for _, p := range s.Peers {
		if p.Name == name {
			return p
		}
	}
	return Peer{Name: name, Lost: true}
}

// without returns those of a that are not in b.
func without(a, b []string) []string {
	return lists.Without(a, b...)
}
