package quorum

import (
	"slices"
	"sort"
)

// VotersMax bounds the voter set: seven survive the loss of three, and more only make every commit slower.
const VotersMax = 7

// Candidate is a node that could vote.
type Candidate struct {
	ID    string
	Heard bool // gossip says that it is alive
	Alive bool // heard, with a daemon that speaks our version
	// Gone says that it is certain not to act as a voter any more: it left in good order, or its fencing is confirmed.
	Gone     bool
	Witness  bool  // votes, and never runs resources
	Unusable bool  // it is heard, but cannot receive the log
	Since    int64 // Unix milliseconds since when it is alive without a break: the longest-stable is promoted first
	Voter    bool  // is in the voter set now
}

// Step is one change of the voter set; raft takes one at a time.
type Step struct {
	Admit  string // ID to add as a voter
	Remove string // ID to remove from the voters
}

// None reports that nothing is to be done.
func (s Step) None() bool { return s == Step{} }

// heardWithout counts the other voters that are heard, self included.
func heardWithout(id, self string, nodes []Candidate) int {
	count := 0
	for _, n := range nodes {
		if n.Voter && n.ID != id && !n.Unusable && (n.Heard || n.Alive || n.ID == self) {
			count++
		}
	}
	return count
}

// Next returns the next change of the voter set that brings it towards what is wanted: up to VotersMax voters, an odd
// number where there are three or more (an even one more survives nothing more), witnesses before others (and none beside a
// single voter that stays), the longest-stable first; voters that are Gone leave at once, so that a cluster shrinks with each confirmed death. A
// voter that is merely silent stays (safety rule 4). self is the leader and never removed here. None is removed where a
// majority of those that would be left is not heard: self leads by a majority, so one that is taken for gone is part of it,
// and without its vote no leader could be elected. Its replacement is admitted first.
func Next(self string, nodes []Candidate) Step {
	nodes = slices.Clone(nodes)
	sort.Slice(nodes, func(i, j int) bool {
		a, b := nodes[i], nodes[j]
		switch {
		case a.Voter != b.Voter:
			return a.Voter // who votes goes on voting
		case a.Witness != b.Witness:
			return a.Witness
		case a.Since != b.Since:
			return a.Since < b.Since
		}
		return a.ID < b.ID
	})
	voters, usable, working, allVote := 0, 0, 0, true
	for _, n := range nodes {
		if n.Voter {
			voters++
		}
		if n.Voter || n.Alive && !n.Unusable {
			usable++
		}
		if (n.Alive || n.Voter) && !n.Witness && !n.Gone {
			working, allVote = working+1, allVote && n.Voter
		}
	}
	// The last node that can run anything gains nothing from a witness, and would stop with it. A departing node still helps to remove it.
	for _, n := range nodes {
		if working <= 1 && allVote && n.Witness && n.Voter && n.Alive && n.ID != self && heardWithout(n.ID, self, nodes) >= Majority(voters-1) {
			return Step{Remove: n.ID}
		}
	}
	leaving, replaces := false, false
	for _, n := range nodes {
		if n.Voter && n.Gone {
			needed := heardWithout(n.ID, self, nodes) < Majority(voters-1)
			if !needed && !n.Alive && n.ID != self {
				return Step{Remove: n.ID}
			}
			leaving, replaces = true, replaces || needed && n.Heard
		}
	}
	// A voter that has a session but cannot receive the log is demoted. One of only three waits for a replacement, unless it holds up a departure.
	demotable := func(n Candidate) bool { return n.Voter && n.Alive && n.ID != self && !n.Witness }
	for _, n := range nodes {
		if n.Unusable && demotable(n) && heardWithout(n.ID, self, nodes) >= Majority(voters-1) {
			if voters > 3 || replaces {
				return Step{Remove: n.ID}
			}
			replaces = true
		}
	}
	want := min(usable, VotersMax)
	if want > 2 && want%2 == 0 {
		want--
	}
	for _, n := range nodes {
		if !n.Voter && n.Alive && !n.Gone && !n.Unusable && working > 0 &&
			(replaces || voters < want && working > 1 && (voters > 1 || !n.Witness) || working == 1 && !n.Witness) {
			return Step{Admit: n.ID}
		}
	}
	if voters > want && voters > 2 && !leaving { // an even number: demote the newest reachable voter that is not the leader
		for _, n := range slices.Backward(nodes) {
			if demotable(n) {
				return Step{Remove: n.ID}
			}
		}
	}
	return Step{}
}
