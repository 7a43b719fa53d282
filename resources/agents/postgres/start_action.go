package postgres

import (
	"fmt"
	"strings"

	"paceline/agent/sys/lists"
)

// Local describes a node's data directory.
type Local struct {
	Dir     string
	Empty   bool
	Version int    // major version of the data; 0 if unknown
	System  string // system identifier; "" if unknown
	Damaged string // why it is unusable; "" if it is usable
	Found   Found  // its WAL position; set only until the cluster has a database

	Marked     string // identifier of the database in the agent's marker; "" without one
	Unfinished bool   // an in-place change by the agent was interrupted
	Checkpoint point  // the latest
	Clean      bool   // the data of a cleanly shut down primary
	Primary    bool   // the data of a running or crashed primary
}

// StartAction is what a start does with the data directory.
type StartAction int

// The start actions.
const (
	StartWait       StartAction = iota // for the node that the reason names
	StartRefuse                        // the operator must do what the reason says
	StartInitialize                    // initialize a new database here
	StartAdopt                         // the local data becomes the database
	StartReport                        // commit the local data's position, and decide again
	StartClone                         // replace the local data with a copy of the primary's
	StartReplica                       // start as a replica, whatever the previous role
)

// DecideStart chooses the start action for a node. major is the version of the binaries, or 0 if none match.
func DecideStart(r Record, self string, l Local, major int) (StartAction, string) {
	if !l.Empty && l.Version != 0 && l.Version != major {
		return StartRefuse, fmt.Sprintf("%s was created by PostgreSQL %d, but %s: install that version, or upgrade the data (pg_upgrade)", l.Dir, l.Version, describeBinaries(major))
	}
	if r.System != "" {
		return decideRejoin(r, l)
	}
	if !l.Empty && l.System == "" {
		return refuseUnreadable(l)
	}
	if mine, reported := r.Found[self]; !l.Empty && (!reported || mine != l.Found) {
		return StartReport, ""
	}
	return decideBootstrap(r, self, l)
}

func refuseUnreadable(l Local) (StartAction, string) {
	return StartRefuse, fmt.Sprintf("%s is neither empty nor a readable database (%s): it was left unchanged", l.Dir, l.Damaged)
}

func describeBinaries(major int) string {
	if major == 0 {
		return "its binaries are not installed on this node"
	}
	return fmt.Sprintf("the binaries are version %d", major)
}

// decideRejoin is DecideStart for a cluster that has a database.
func decideRejoin(r Record, l Local) (StartAction, string) {
	switch {
	case l.Empty:
		return StartClone, "the directory is empty"
	case l.System != "" && l.System != r.System:
		return StartRefuse, fmt.Sprintf("%s contains a different database (system identifier %s, expected %s): it was left unchanged. If that data is not needed, empty the "+
			"directory, and the node is cloned from the primary",
			l.Dir, l.System, r.System)
	case l.Damaged != "" && l.Marked != r.System && !l.Unfinished:
		what, why := refuseUnreadable(l)
		return what, why + ". To re-clone this node, move the contents to another directory"
	case l.Damaged != "":
		return StartClone, l.Damaged
	}
	return StartReplica, ""
}

// decideBootstrap is DecideStart for a cluster without a database. It adopts existing data, and initializes only if no node has any.
func decideBootstrap(r Record, self string, l Local) (StartAction, string) {
	if len(r.Found) == 0 {
		if r.Primary != "" && r.Primary != self {
			return StartWait, r.Primary + " is initializing the database"
		}
		return StartInitialize, ""
	}
	nodes := r.nodesWithData()
	best := nodes[0]
	for _, n := range nodes {
		a, b := r.Found[n], r.Found[best]
		if a.System != b.System {
			var have []string
			for _, n := range nodes {
				have = append(have, fmt.Sprintf("%s has %s", n, r.Found[n].System))
			}
			return StartRefuse, fmt.Sprintf("several nodes have different databases in %s (system identifiers: %s): nothing was changed. Empty the directory on every node except the one whose data you want to keep",
				l.Dir, strings.Join(have, ", "))
		}
		if b.isBehind(a) {
			best = n
		}
	}
	if best != self {
		return StartWait, best + " has the newest data and starts first"
	}
	return StartAdopt, ""
}

// MayPromote reports whether a node may be promoted. If not, it returns the reason and the remedy.
func MayPromote(r Record, self string, heard func(string) bool) (bool, string) {
	if r.Has(self) {
		return true, ""
	}
	if r.System == "" {
		return false, "the database is not initialized yet"
	}
	if len(r.Copies) == 0 {
		return false, "no node has caught up with the primary at another site: bring that site back"
	}
	var missing, there []string
	for _, n := range r.Copies {
		if heard(n) {
			there = append(there, n)
		} else {
			missing = append(missing, n)
		}
	}
	if len(there) > 0 {
		return false, fmt.Sprintf("%s has writes that %s lacks", strings.Join(there, " or "), self)
	}
	return false, fmt.Sprintf("%s may have writes that %s lacks: bring %s back", strings.Join(missing, " and "), self, either(missing))
}

func either(nodes []string) string {
	if len(nodes) == 1 {
		return nodes[0]
	}
	return "one of them"
}

// others returns nodes without self.
func others(nodes []string, self string) []string {
	return lists.Without(nodes, self)
}
