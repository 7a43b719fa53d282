package postgres

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/sys/lists"
)

// Promotion scores. An eligible replica has scoreReplica, less its penalties.
const (
	neverPromote = "-INFINITY" // it outweighs every preference
	scoreFull    = "1"
	scoreReplica = 100
	scorePrimary = "1000"
	scoreRescue  = "100000" // the primary's disk is full, which must outweigh stickiness
)

// evidence is what decides whether a replica may be promoted, and how much it is preferred.
type evidence struct {
	self   string
	record Record
	marks  marks
	log    string // the present lineage of the cluster's log
	own    trail
	// comparable: under quorum commit, another copy is there to compare with. The promotion does that (closeQuorum).
	comparable bool

	lagSeconds  int // of replay
	lacksSlots  bool
	full        bool // its disk is
	primaryFull bool
}

// judge returns the promotion score. why is empty if the replica has every acknowledged write, and otherwise names the reason and the remedy.
func (e evidence) judge(heard func(string) bool) (score, why string) {
	if e.marks.forked(e.record, e.log) {
		return neverPromote, "quorum was forced, so the cluster does not know which node has the latest writes: start the database on " +
			strings.Join(e.record.Members, " and ")
	}
	if may, why := MayPromote(e.record, e.self, heard); !may {
		return neverPromote, why
	}
	if why := e.marks.outdatedReason(e.record, e.self, e.own); why != "" {
		return neverPromote, why + ". Start the database on a node that has the current data"
	}
	if e.record.Quorum != noQuorum && e.record.Primary != e.self && !e.comparable {
		return neverPromote, "with quorum_commit, " + e.self + " may lack writes that another replica confirmed: start the database on " +
			strings.Join(others(e.record.Copies, e.self), " or ")
	}
	points := scoreReplica - min(e.lagSeconds/5, 40)
	switch {
	case e.full:
		return scoreFull, ""
	case e.primaryFull:
		return scoreRescue, ""
	case e.lacksSlots:
		points -= 50
	}
	return strconv.Itoa(points), ""
}

// completeCopies returns the nodes that have the WAL of all nodes, and so every acknowledged write. There are none if a trail is unknown, or
// if the copies have diverged.
func completeCopies(nodes []string, trails map[string]trail) []string {
	return lists.WithoutFunc(nodes, func(candidate string) bool {
		return slices.ContainsFunc(nodes, func(n string) bool {
			other, known := trails[n]
			r, _ := relate(other, trails[candidate])
			return !known || r != ancestor
		})
	})
}

// quorumHolder returns a node that has every write that was acknowledged under quorum commit: the primary, or the more advanced of any two
// replicas. It prefers the one with the least WAL, and is "" if too few trails are known. The trails must be final.
func quorumHolder(r Record, m marks, trails map[string]trail) string {
	known := lists.WithoutFunc(r.Copies, func(n string) bool {
		t, ok := trails[n]
		return !ok || !t.contains(m.floor)
	})
	slices.SortStableFunc(known, func(a, b string) int { return cmp.Compare(trails[a].at, trails[b].at) })
	for i, n := range known {
		if n == r.Primary || i > 0 && trails[n].contains(trails[known[0]].point) {
			return n
		}
	}
	return ""
}

// closeQuorum returns the record without quorum commit. Its Copies are the primary and the nodes that have the holder's WAL.
func closeQuorum(r Record, holder string, trails map[string]trail) Record {
	r.Quorum = noQuorum
	r.Copies = lists.WithoutFunc(r.Copies, func(n string) bool { return n != r.Primary && !trails[n].contains(trails[holder].point) })
	return r
}
