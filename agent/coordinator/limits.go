package coordinator

import "time"

// Timing holds the coordinator's time-outs. They derive from the membership's profile; see TimingFor.
type Timing struct {
	// JoinWait is how long planning waits, after an election, for the sessions of nodes that are heard.
	JoinWait time.Duration
	// NodeLease is how long a member may be without a session before it counts as lost, though gossip hears it: it will
	// have stopped acting for the cluster by then (safety rule 6).
	NodeLease time.Duration
	// Unseen is how long a node that is configured, and that this membership never heard, may take to appear before it
	// counts as lost (start-up fencing). It gives nodes that boot together the time to do so.
	Unseen time.Duration
	// UnseenOn replaces Unseen while a fence device reports that the node has power: servers and switches need minutes to boot.
	UnseenOn time.Duration
	// HeardAgain is how long gossip may go on naming a fenced node alive before that counts as a lie of the device: the
	// detection time, with room.
	HeardAgain time.Duration
	// Restart is how long a member that announced a restart of its daemon is waited for, from the announcement or from the last response of
	// its machine (see ReloadMax): three fifths of the lease. It must stay below the lease: the survivor of two that cannot hold its lease
	// needs the rest to fence and take over. It only ever delays a fencing, so it does not affect when a node is presumed dead.
	Restart time.Duration
	// Suspected is how long gossip suspects a node, at the least, before it calls it dead. One that answered the coordinator in that
	// time is not: somebody else does not reach it. A dead one has not, so that its recovery waits for nothing.
	Suspected time.Duration
	// Noticed is about how long a node has been silent, at the least, when gossip reports it failed. That counts towards node-timeout.
	Noticed time.Duration
	// Patience is how long a coordinator of a Large cluster may be late: two fifths of the lease, so that another one is elected and has
	// its sessions before nodes act for themselves. A node has twice that while many are late. It only ever delays a fencing.
	Patience time.Duration
	// SessionRetry is the pause between attempts to open a session.
	SessionRetry time.Duration
}

// TimingFor derives the time-outs from the profile's detection time and node lease.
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

const (
	// fenceRetryMin and fenceRetryMax bound the pause between fencings of one target: never faster than once a second, and
	// never given up.
	fenceRetryMin = time.Second
	fenceRetryMax = time.Minute
	// courtesyMin and courtesyMax bound the delay of the side of two that did not coordinate: the power switches that we
	// know of need 20 ms to 5 s.
	courtesyMin = 500 * time.Millisecond
	courtesyMax = 10 * time.Second
	// switchTime is the least of that delay with power switches, however quickly they answer queries.
	switchTime = 5 * time.Second
	// surveyTime bounds asking a device for the power of a living peer. One that takes longer could end no such delay.
	surveyTime = courtesyMax
	// overlapAfter is how long a plan waits for operations that were just ordered, and lookAheadAfter how long a transition has to order
	// nothing before other work is looked for. Both grow by overlapPerAction with the size of the last plan, as the cost of planning does,
	// up to overlapMax.
	overlapAfter     = 50 * time.Millisecond
	lookAheadAfter   = 250 * time.Millisecond
	overlapPerAction = time.Millisecond
	overlapMax       = 5 * time.Second
	// inFlightMax is how long, beyond the longest timeout, the results of operations that a node has from elsewhere are waited for.
	inFlightMax = 30 * time.Second
	// sessionPatience is how long a session may fail to open before people are told: a daemon that starts is heard a little earlier than it
	// answers.
	sessionPatience = time.Second
	// agentWait bounds how long plans wait for what a fence agent says of itself: it is asked once, when the first device of it is
	// configured, and needs 0.1 s to 1 s on an idle machine. agentPause is how often that is looked at.
	agentWait  = 10 * time.Second
	agentPause = 20 * time.Millisecond
	// orderGrace is how long an order may be on its way, beyond its own time.
	orderGrace = 5 * time.Second
	// cycleAfter is how often a resource may be interrupted in the same way without a new cause; see cycles.go.
	cycleAfter = 5
	// After calmAfter plans without a new cause, transitions begin calmPace apart: retries must not run at full speed.
	calmAfter = 30
	calmPace  = 200 * time.Millisecond
	// calmPause is the wait after the scheduler has failed.
	calmPause = 5 * time.Second
)
