package coordinator

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
)

// A voter that shuts down gives up its vote, so that the others survive one more loss. When all nodes shut down together that would leave
// the last one as the only voter, and the cluster could not start without it. So a voter whose resources are stopped lingers: briefly, to
// see whether the others shut down too, and if all do, until they have stopped their resources. Then all leave with their votes.

const (
	// lingerBriefly is how far apart requests to shut down may be and still count as one shutdown of the cluster.
	lingerBriefly = 2 * time.Second
	// lingerMax limits how long a node's shutdown is delayed by the stops on other nodes.
	lingerMax = time.Minute
	// lingerVoters is the least number of voters of which a majority is less than all.
	lingerVoters = 3
)

func stoppedGracefully(st *cib.NodeState) bool {
	return st != nil && st.Expected == "down" && st.Fenced == "" && st.Incarnation != ""
}

func onlineMember(st *cib.NodeState) bool { return st.RemoteNode == "" && settings.Online(st) }

// Lingers returns until when a voter that was allowed to shut down stays and votes; zero if it does not.
func Lingers(c *cib.CIB, st *cib.NodeState, voters int, now time.Time) time.Time {
	if voters < lingerVoters || !stoppedGracefully(st) || !slices.ContainsFunc(c.Status.Nodes, onlineMember) {
		return time.Time{}
	}
	limit := lingerMax
	if slices.ContainsFunc(c.Status.Nodes, func(other *cib.NodeState) bool { return onlineMember(other) && !facts.ShuttingDown(other) }) {
		limit = lingerBriefly
	}
	if since := time.UnixMilli(st.Since); now.Sub(since).Abs() < limit { // an earlier coordinator's clock may have been ahead
		return since.Add(limit)
	}
	return time.Time{}
}

// keepsVote reports whether a voter that shuts down, or has done so, stays in the voter set.
func (c *Core) keepsVote(now time.Time, st *cib.NodeState, reachable bool) bool {
	if until := Lingers(c.snap.CIB, st, len(c.voters), now); reachable && !until.IsZero() {
		c.wakeAt(until)
		return true
	}
	return len(c.voters) >= lingerVoters && stoppedGracefully(st) && !slices.ContainsFunc(c.snap.CIB.Status.Nodes, onlineMember)
}
