package coordinator

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/store/quorum"
)

// A voter that shuts down gives up its vote, so that the others survive one more loss. When all nodes shut down together that would leave
// the last one as the only voter, and the cluster could not start without it. So a voter whose resources are stopped lingers: briefly, to
// see whether the others shut down too, and if all do, until they have stopped their resources. Then all leave with their votes.

const (
	// lingerBriefly is how far apart requests to shut down may be and still count as one shutdown of the cluster.
	lingerBriefly = 2 * time.Second
	// LingerMax limits how long a node's shutdown is delayed by the stops on other nodes, or by the need for its vote.
	LingerMax = time.Minute
	// lingerVoters is the least number of voters of which a majority is less than all.
	lingerVoters = 3
)

// StoppedGracefully reports whether a node was released, and has not joined or been fenced since. st may be nil.
func StoppedGracefully(st *cib.NodeState) bool {
	return st != nil && st.Expected == "down" && st.Fenced == "" && st.Incarnation != ""
}

// IsVoteNeeded reports whether a reachable voter must not leave, because those that stay would not outnumber the unreachable or failed ones.
func IsVoteNeeded(c *cib.CIB, v membership.View, voters []string, id string) bool {
	silent, staying := 0, 0
	for _, other := range voters {
		if m, _ := v.ByID(other); !m.Alive() || quorum.ParseStanding(m.Standing).Fault != "" && other != id {
			silent++
		} else if other != id && !StoppedGracefully(c.NodeState(other)) {
			staying++
		}
	}
	return silent >= max(staying, 1) && slices.Contains(voters, id)
}

// Lingers returns until when a voter that has been free to shut down since a time stays and votes; zero if it does not. One whose vote is needed waits
// for a fencing or a replacement, if either is possible.
func Lingers(c *cib.CIB, since time.Time, voters int, needed bool, now time.Time) time.Time {
	if voters < lingerVoters || !slices.ContainsFunc(c.Status.Nodes, settings.Online) {
		return time.Time{}
	}
	limit, waits := LingerMax, needed && (settings.FencingEnabled(c) || len(c.Configuration.Nodes) > voters)
	if !waits && slices.ContainsFunc(c.Status.Nodes, func(other *cib.NodeState) bool { return settings.Online(other) && !facts.ShuttingDown(other) }) {
		limit = lingerBriefly
	}
	if now.Sub(since).Abs() < limit { // an earlier coordinator's clock may have been ahead
		return since.Add(limit)
	}
	return time.Time{}
}

// isLastToExit reports whether this node was released and no member is online. It may exit at any moment, so it delays the join of a node that
// would then depend on its vote.
func (c *Core) isLastToExit() bool {
	self := c.member(c.cfg.SelfID)
	return self.released != "" && StoppedGracefully(self.Record) && !slices.ContainsFunc(c.snap.CIB.Status.Nodes, settings.Online)
}

// keepsVote reports whether a voter that shuts down, or has done so, stays in the voter set. A witness has no st.
func (c *Core) keepsVote(now time.Time, st *cib.NodeState, reachable bool) bool {
	if StoppedGracefully(st) && reachable && c.before(now, Lingers(c.snap.CIB, time.UnixMilli(st.Since), len(c.voters), false, now)) {
		return true
	}
	return len(c.voters) >= lingerVoters && (st == nil || StoppedGracefully(st)) && !slices.ContainsFunc(c.snap.CIB.Status.Nodes, settings.Online)
}
