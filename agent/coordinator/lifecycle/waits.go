package lifecycle

import (
	"cmp"
	"time"

	"paceline/agent/cib/facts"
)

// Wait is one reason to give a node time. Delays, When and Length are its row in the manual.
type Wait struct {
	Delays, When, Length string
	// Polls says that the node's power is queried meanwhile.
	Polls bool

	end      func(n *Node) (end time.Time, applies bool)
	excludes func(n *Node, now time.Time) bool // see Verdict.Excluded
	state    State                             // if it is not Unreachable
	reason   string                            // if the evidence does not say it better
}

// End returns when the wait for a node ends; the zero time if it does not apply. The node must have had a Step.
func (w *Wait) End(n *Node) time.Time {
	if end, applies := w.end(n); applies {
		return end
	}
	return time.Time{}
}

// Verdict returns the verdict on a node to which only this wait applies.
func (w *Wait) Verdict(n *Node) Verdict {
	return Verdict{State: Unreachable, Reason: w.reason, Wait: w, Until: w.End(n), Deadline: w.End(n)}
}

// EndsIfOff reports whether a trusted device's "off" ends the wait. A machine that has just refused a connection contradicts it.
func (w *Wait) EndsIfOff() bool { return w.Polls && w != Refusal }

const loss = "its loss"

// Waits has all waits. Those that delay the loss of a node are in the order of precedence.
var Waits = []*Wait{Response, Reload, Election, Switch, Refusal, Timeout, SelfStop, Vote, Session, Startup, RemoteSession, Reconnection, Disconnected, Contest, Reboot, Order, ColdStart, Unfenced, Confirmation}

// The waits.
var (
	// A node with a bad link takes the others for dead, and is believed where it gets through. If the refutation is lost too, only a later
	// exchange of the full state corrects that.
	Response = &Wait{
		Delays: loss, When: "Gossip reports it failed, but it responds to the coordinator.", Length: "six leases at most, after any overload", state: Online,
		end: func(n *Node) (time.Time, bool) {
			return Earliest(n.Heard.Add(n.Responsive), Latest(n.Gossip.Since, n.OverloadEnds).Add(6*n.NodeLease)), n.failed() && n.Connected && !n.Heard.IsZero()
		},
	}
	Reload = &Wait{
		Delays: loss, When: "Its daemon announced a restart.", Length: "three fifths of the lease after the machine last responded; 30 s at most",
		reason: "its daemon is restarting", excludes: duringRecovery,
		end: func(n *Node) (time.Time, bool) {
			return n.RestartEnds(), n.sameDaemon() || n.outdated() || !n.failed() && !n.Pair
		},
	}
	Election = &Wait{
		Delays: loss, When: "The majority has only just formed, or gossip's report is older than the node's daemon.", Length: "2 s after the election",
		end: func(n *Node) (time.Time, bool) {
			return n.Elected.Add(n.JoinWait), n.silent() && (n.Reunited || n.outdated())
		},
	}
	// An order that has reached a device cannot be canceled. If its target fenced back, both nodes would lose power.
	Switch = &Wait{
		Delays: loss, When: "It is one of two voters, and may be fencing the other.", Length: "the fencing timeout", Polls: true, reason: "it is unreachable",
		end: func(n *Node) (time.Time, bool) { return n.silentSince.Add(n.Switching), n.awaitsFencing() },
	}
	Refusal = &Wait{
		Delays: loss, When: "Its machine refuses connections, so systemd may be restarting the daemon.", Length: "three fifths of the lease", Polls: true,
		reason: "it is unreachable", excludes: duringRecovery,
		end: func(n *Node) (time.Time, bool) {
			return n.silentSince.Add(n.Restart - n.Noticed), n.awaitsFencing() && n.Gossip.Refused && n.RestartEnds().IsZero()
		},
	}
	Timeout = &Wait{
		Delays: loss, When: "It sends no heartbeats.", Length: "`node-timeout`", Polls: true, reason: "it is unreachable", excludes: duringRecovery,
		end: func(n *Node) (time.Time, bool) { return n.TimeoutEnds(), n.awaitsFencing() },
	}
	// Nothing will confirm its death, so it gets the time to stop its resources (safety rule 6). The lease of a restarted daemon begins late.
	SelfStop = &Wait{
		Delays: loss, When: "It sends no heartbeats, and fencing is disabled.", Length: "two leases and the grace period; `node-timeout` if all resources are `safe-to-duplicate`",
		end: func(n *Node) (time.Time, bool) {
			if n.Duplicable && !n.Gossip.Refused && n.RestartEnds().IsZero() && !n.Voted {
				return n.Gossip.Since.Add(n.Silence()), n.silent()
			}
			return Latest(n.reported(), n.RestartEnds().Add(-n.Restart)).Add(n.Allowance(n.NodeLease)), n.silent() && !n.CanFence && !n.Pair
		},
	}
	Vote = &Wait{
		Delays: loss, When: "Gossip reports it failed, but it took part in the election.", Length: "one lease after the election", excludes: afterTimeout,
		end: func(n *Node) (time.Time, bool) { return n.Elected.Add(n.NodeLease), n.silent() && n.Voted },
	}
	Session = &Wait{
		Delays: loss, When: "It sends heartbeats, but has no session.", Length: "one lease, and at least as long as without heartbeats", excludes: afterTimeout,
		end: func(n *Node) (time.Time, bool) {
			return n.DownSince.Add(n.Allowance(n.NodeLease)), n.alive() && !n.Pair
		},
	}
	Startup = &Wait{
		Delays: loss, When: "The coordinator's daemon has never seen it.", Length: "20 s after the election, or ten detection times", excludes: afterTimeout,
		end: func(n *Node) (time.Time, bool) {
			return n.Elected.Add(n.Allowance(n.Unseen)), n.Gossip.Status == "" && !n.Pair
		},
	}
	RemoteSession = &Wait{
		Delays: "the failure of its connection", When: "It is a remote or guest node, and has no session with the coordinator.", Length: "one lease; at least `node-timeout`",
		reason: "it does not respond to the coordinator",
		end:    func(n *Node) (time.Time, bool) { return n.DownSince.Add(max(n.NodeLease, n.NodeTimeout)), true },
	}
	Reconnection = &Wait{
		Delays: "the failure of its connection", When: "It is a remote node that counts as online, and a new connection to it fails.",
		Length: "one lease of further attempts; at least `node-timeout`",
		end:    func(n *Node) (time.Time, bool) { return n.Failing.Add(max(n.NodeLease, n.NodeTimeout)), true },
	}
	// Any member may restart the connection, while the node's resources keep running.
	Disconnected = &Wait{
		Delays: "going offline", When: "It is a remote or guest node whose connection is stopped or lost.",
		Length: "one lease; at least `node-timeout`, and without fencing two leases and the grace period", reason: "it is not connected",
		end: func(n *Node) (time.Time, bool) { return n.Unconnected.Add(n.Allowance(n.NodeLease)), true },
	}
	// An unknown cause may be transient, and both sides keep their resources meanwhile, so waiting longer costs little.
	Contest = &Wait{
		Delays: "its fencing", When: "It is one of two voters and sends heartbeats, but no coordinator is elected.",
		Length: "six fifths of the lease, or half of that if its store has failed; at least `node-timeout`",
		end: func(n *Node) (time.Time, bool) {
			wait := 2 * n.Restart
			if n.Faulty {
				wait = n.Restart
			}
			return n.Outranked.Add(max(wait, n.NodeTimeout)), !n.Outranked.IsZero()
		},
	}
	// Its session will show the new boot too, and what it ran is then known to be over.
	Reboot = &Wait{
		Delays: "its fencing", When: "It has rebooted, and has not joined yet.", Length: "one lease after any attempt to fence it has ended",
		end: func(n *Node) (time.Time, bool) {
			return Latest(n.reported(), n.keptOut).Add(n.NodeLease), n.alive() && n.Record.Boot != "" && n.Gossip.Boot != "" && n.Gossip.Boot != n.Record.Boot
		},
	}
	Order = &Wait{
		Delays: "any work on it", When: "An order to cut its power has not been answered.",
		Length: "the order's timeout and 5 s; from the election if its sender cannot be asked", reason: "an earlier fence order may still cut its power",
		end: func(n *Node) (time.Time, bool) { return n.OrdersEnd, true },
	}
	// A member that has power may have continued alone, behind a switch that is still booting.
	ColdStart = &Wait{
		Delays: "all plans", When: "The whole cluster was down, and it has not joined.", Length: "as if it was never seen; up to 5 min while its power is on",
		end: func(n *Node) (time.Time, bool) {
			if n.alive() {
				return n.reported().Add(n.Allowance(n.Unseen)), true
			}
			return n.Elected.Add(n.Allowance(n.Unseen) + n.Extended), !n.Forked
		},
	}
	// It was declared lost without SelfStop, because a fencing was to follow.
	Unfenced = &Wait{
		Delays: "all plans", When: "It is lost, and fencing is then disabled. This includes remote nodes.",
		Length: "two leases and its grace period after its loss, a daemon restart that gossip reports, or an election",
		reason: "fencing was disabled after its loss, and it may still be stopping its resources",
		end: func(n *Node) (time.Time, bool) {
			since := n.lostAt
			if !since.IsZero() && !n.sameDaemon() && n.Gossip.Boot == n.Record.Boot { // it has a new lease
				since = Latest(since, n.Gossip.Since)
			}
			return since.Add(2*n.NodeLease + facts.Grace.Of(n.Record).Bound), !n.CanFence && !n.lostAt.IsZero()
		},
	}
	// A member that was paused can bring a dead node back into gossip, until that detects its death again.
	Confirmation = &Wait{
		Delays: "a second fencing", When: "It was fenced, but gossip still reports it alive.", Length: "5 s, or five detection times; at least half of that after a return",
		end: func(n *Node) (time.Time, bool) {
			return Latest(cmp.Or(n.FencedAt, n.Elected).Add(n.HeardAgain), n.Gossip.Since.Add(n.HeardAgain/2)), true
		},
	}
)

// Silence returns what is left of node-timeout when gossip reports a failure.
func (c *Cluster) Silence() time.Duration { return max(c.NodeTimeout-c.Noticed, 0) }

// TimeoutEnds returns when node-timeout ends, counted from the first failure report since the node's last session. It is the zero time if there
// was none, or if no fencing would follow.
func (n *Node) TimeoutEnds() time.Time {
	if n.silentSince.IsZero() || !n.CanFence {
		return time.Time{}
	}
	return n.silentSince.Add(n.Silence())
}

// Revived reports whether a silent node has been back in gossip when its timeout ended, or since. One message over a half-dead link does that,
// while the node's own timeout runs on.
func (n *Node) Revived() bool {
	end := n.TimeoutEnds()
	return !end.IsZero() && (n.alive() || n.Gossip.Since.After(end))
}

// Allowance extends a wait to node-timeout. Without fencing, it also covers the time in which a partitioned node stops its resources.
func (c *Cluster) Allowance(wait time.Duration) time.Duration {
	if c.CanFence {
		return max(wait, c.NodeTimeout)
	}
	return max(wait, c.NodeTimeout, 2*c.NodeLease+c.Grace)
}

func (n *Node) silent() bool { return n.failed() && IsMember(n.Record) }

func (n *Node) awaitsFencing() bool { return n.silent() && n.CanFence && !n.FenceDue }

// outdated reports whether gossip's report is from before the election, and about another daemon than the committed one. That daemon may
// have joined the previous coordinator so recently that gossip has not told this node yet.
func (n *Node) outdated() bool { return !n.sameDaemon() && n.Gossip.Since.Before(n.Elected) }

// duringRecovery keeps the resources of another, lost node from being placed on this one, and waiting for it.
func duringRecovery(n *Node, _ time.Time) bool { return n.Recovering }

// afterTimeout is duringRecovery once a session has had time to open, and also excludes a node that is waited for beyond node-timeout.
func afterTimeout(n *Node, now time.Time) bool {
	since, opening := cmp.Or(n.DownSince, n.Elected), n.JoinWait/2
	if n.Queued {
		opening += n.Queue
	}
	return !n.before(now, since.Add(opening)) && (n.Recovering || !n.before(now, since.Add(n.NodeTimeout)))
}
