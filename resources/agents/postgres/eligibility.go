package postgres

import (
	"slices"
	"strconv"
	"strings"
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
	return slices.DeleteFunc(slices.Clone(nodes), func(candidate string) bool {
		return slices.ContainsFunc(nodes, func(n string) bool {
			other, known := trails[n]
			r, _ := relate(other, trails[candidate])
			return !known || r != ancestor
		})
	})
}
