package lifecycle

import (
	"math"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
)

// ReloadMax bounds the wait for an announced restart. A daemon may need much longer than Timing.Restart, because it opens its store first.
const ReloadMax = 30 * time.Second

// Timing has the timeouts that derive from the time profile.
type Timing struct {
	// JoinWait is how long planning waits for the sessions of reachable nodes after an election.
	JoinWait time.Duration
	// NodeLease is how long a node without a session still acts for the cluster (safety rule 6).
	NodeLease time.Duration
	// Unseen gives nodes that boot together the time to do so.
	Unseen time.Duration
	// UnseenOn replaces Unseen while a fence device reports that the node has power: servers and switches need minutes to boot.
	UnseenOn time.Duration
	// HeardAgain is how long gossip may report a dead node alive: the detection time, with a margin.
	HeardAgain time.Duration
	// Restart is the wait for a daemon that restarts. It must stay below the lease: the survivor of two that cannot hold its lease needs the
	// rest to fence and take over.
	Restart time.Duration
	// Suspected is how long gossip suspects a node, at least, before it reports it failed. A dead node has not responded in that time.
	Suspected time.Duration
	// Noticed is about how long a node has been silent, at least, when gossip reports it failed. That counts towards node-timeout.
	Noticed time.Duration
	// Patience is how long the coordinator of a Large cluster may be late, so that another one is elected and has its sessions before the
	// leases expire. A node has twice that during an overload.
	Patience time.Duration
	// SessionRetry is the pause between attempts to open a session.
	SessionRetry time.Duration
}

// TimingFor derives the timeouts from the profile's detection time and node lease.
func TimingFor(detect, lease time.Duration) Timing {
	return Timing{
		JoinWait:     2 * time.Second,
		NodeLease:    lease,
		Unseen:       max(20*time.Second, 10*detect),
		UnseenOn:     5 * time.Minute,
		HeardAgain:   max(5*time.Second, 5*detect),
		Restart:      lease * 3 / 5,
		Suspected:    detect / 3,
		Noticed:      detect / 2,
		Patience:     lease * 2 / 5,
		SessionRetry: 200 * time.Millisecond,
	}
}

// large is the number of nodes, including remote ones, from which a cluster's own load can delay its heartbeats. Smaller clusters always
// use their profile's timings.
const large = 10

// Large reports whether a cluster is big enough to use longer timeouts; see Timing.Patience.
func Large(c *cib.CIB) bool {
	if c == nil || len(c.Configuration.Nodes) >= large {
		return c != nil
	}
	connections := 0 // a remote node is listed only after its first connection
	for _, r := range c.Configuration.Resources {
		if r.Agent == settings.RemoteAgent {
			connections++
		}
	}
	return connections >= large
}

// LeaderPatience returns the voters' election timeout, or 0 for the profile's. A partitioned coordinator keeps renewing the leases on its
// side for that long. The watchdog wait has a whole lease of margin for that; a cluster without fencing has none. With two voters, the
// leader must have stepped down by the time gossip detects the failure, or the odds of the fencing race would change.
func (t Timing) LeaderPatience(c *cib.CIB, voters int) time.Duration {
	switch {
	case !Large(c) || !settings.FencingEnabled(c):
		return 0
	case voters < 3:
		return t.Suspected * 5 / 4
	}
	return t.Patience
}

// LeaderLives reports whether a leader that has been silent for some time may only be late. Gossip reports busy nodes as failed, until they
// refute it. Such a report is false if it comes sooner than gossip can notice a death, which takes longer with more members.
func (t Timing) LeaderLives(view membership.View, id string, silent time.Duration) bool {
	leader, _ := view.ByID(id)
	premature := silent.Seconds() < t.Noticed.Seconds()*math.Log10(float64(len(view.Members)))
	return leader.Alive() || leader.Status == membership.Failed && premature
}

// Pace returns that only one in sparse lease renewals is sent, and by how much a session's timeout is extended. Up to 100 nodes, the
// coordinator sends no more renewals than it does to 25. Gossip's suspicion time grows with the cluster, so this delays no recovery.
// A step of the coordinator may take sparse leases.
func (t Timing) Pace(c *cib.CIB) (sparse int, patience time.Duration) {
	if !Large(c) {
		return 1, 0
	}
	return min(1+(len(c.Configuration.Nodes)-1)/25, 4), t.Patience
}
