// Package lifecycle decides whether a node is admitted, waited for or declared lost. The coordinator runs one Node for each member, and
// the survivor of two runs one for its peer.
//
// Evidence goes in, and a Verdict comes out. Every wait is a row of Waits. With fencing, a wait only delays a fencing, so no safety rule
// depends on its length. The package is a core: it has no goroutine, clock or I/O.
package lifecycle

import (
	"cmp"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
)

// State is where a node is in its life cycle.
type State string

// The states.
const (
	Offline     State = "offline"     // it runs nothing: it never joined, left gracefully, or was fenced
	Joining     State = "joining"     // it is reachable, but has no session yet
	Online      State = "online"      // it has a session, and is admitted
	Unreachable State = "unreachable" // it is waited for; its resources and their dependents count as running
	Lost        State = "lost"        // it may run resources, and has to be fenced
	Fencing     State = "fencing"     // it is reachable, but a device is working on it
	Barred      State = "barred"      // it is reachable in the boot that was confirmed fenced (safety rule 9)
)

// Cluster is the evidence that is the same for all nodes.
type Cluster struct {
	Timing
	CanFence    bool
	NodeTimeout time.Duration
	Grace       time.Duration // the longest grace period that any member may be using
	Responsive  time.Duration // for how long a response over a session outweighs gossip
	Queue       time.Duration // how long a session may wait for its turn to open
	Recovering  bool          // a lost node has not been fenced yet

	Pair         bool // the survivor of two decides, not a coordinator
	Elected      time.Time
	Reunited     bool // the majority has only just formed, and planning has not begun
	Forked       bool // the operator has just forced quorum
	OverloadEnds time.Time
}

// Read takes in the committed state.
func (c *Cluster) Read(state *cib.CIB) {
	c.CanFence, c.NodeTimeout, c.Grace, c.Recovering = settings.FencingEnabled(state), settings.NodeTimeout(state), 0, false
	_, c.Queue = c.Pace(state)
	for _, st := range state.Status.Nodes {
		if settings.InMembership(st) {
			c.Grace = max(c.Grace, facts.Grace.Of(st).Bound)
		} else if st.Expected == "member" {
			c.Recovering = true
		}
	}
}

// Evidence is what is known of one node.
type Evidence struct {
	Record *cib.NodeState    // what is committed; nil if it has never joined
	Gossip membership.Member // its Status is empty if gossip has never seen it

	Connected bool      // it has a session with the daemon that gossip knows
	Heard     time.Time // its last response over that session
	DownSince time.Time // since when it has had none
	Queued    bool      // the first attempt to open one is not over
	Trouble   string    // why it has none
	Voted     bool      // it has responded to this coordinator's election, although gossip had reported it failed

	Duplicable bool // all resources are safe to duplicate

	FenceDue  bool      // its fencing is requested, or confirmed
	FenceRuns bool      // an attempt to fence it is running, or an operator's request is waiting
	OrdersEnd time.Time // when the orders that may cut its power expire
	FencedAt  time.Time // when its fencing was confirmed in this term

	Switching time.Duration // pair: how long the fence order that it has announced may take
	Outranked time.Time     // pair: since when it is reachable, but less able to continue alone than this node
	Faulty    bool          // pair: it has announced that its store has failed
}

// Verdict is a node's state, why it has it, and until when.
type Verdict struct {
	State  State
	Reason string

	Wait     *Wait     // the row that delays its loss, or nil
	Until    time.Time // when that row ends
	Deadline time.Time // when the last such row ends
	Excluded bool      // it is waited for, and nothing is to be placed on it

	Poll    time.Time // until when its power is to be queried; zero if it is not
	Recheck time.Time // when the verdict may change without new evidence
}

// Node is the state machine of one node. Only its Cluster must be set.
type Node struct {
	*Cluster
	Evidence
	Verdict

	// Extended prolongs the ColdStart wait.
	Extended time.Duration
	// Unconnected is since when a remote node has had a session, or been online, without a connection.
	Unconnected time.Time
	// Failing is since when the attempts to connect to a remote node have failed.
	Failing time.Time

	restarting           string // the incarnation that has announced a restart
	announced, responded time.Time
	silentSince          time.Time // the first failure report since its last session, so that flapping prolongs nothing
	keptOut              time.Time // when it was last in the state Fencing
	lostAt               time.Time // since when this coordinator has known facts.LostEarly to apply
	offIncarnation       string
	offAt                time.Time
}

// IsMember reports whether a record is of a node that may run resources, and is not lost yet.
func IsMember(st *cib.NodeState) bool {
	return settings.InMembership(st) && st.Expected != "down" && st.Fenced == ""
}

// Restarting reports whether a member has announced the restart of its daemon. st may be nil.
func Restarting(st *cib.NodeState) bool { return IsMember(st) && facts.Restarting(st) }

// Note takes in the committed record, and reports whether it has a new announcement. The wait counts from now, so no clocks are compared.
func (n *Node) Note(now time.Time, st *cib.NodeState) bool {
	if n.Record = st; st == nil {
		n.Record = &cib.NodeState{}
	}
	if n.lostAt = cmp.Or(n.lostAt, now); !facts.LostEarly.Of(st) || settings.InMembership(st) || st.Expected == "down" {
		n.lostAt = time.Time{}
	}
	if !Restarting(st) || n.restarting == st.Incarnation {
		return false
	}
	n.restarting, n.announced, n.responded = st.Incarnation, now, now
	return true
}

// RestartEnds returns until when an announced restart is waited for; the zero time if there is none.
func (n *Node) RestartEnds() time.Time {
	if !Restarting(n.Record) {
		return time.Time{}
	}
	return Latest(n.announced.Add(n.Restart), Earliest(n.responded.Add(n.Restart), n.announced.Add(ReloadMax)))
}

// Responded takes in that the machine has accepted or refused a connection, which a dead one does not. That renews the wait for a restart,
// unless it has ended: the fencing may have begun.
func (n *Node) Responded(now time.Time) {
	if now.Before(n.RestartEnds()) {
		n.responded = now
	}
}

// PoweredOff takes in a trusted device's "off" to a query that was sent while gossip knew this incarnation.
func (n *Node) PoweredOff(now time.Time, incarnation string) {
	n.offAt, n.offIncarnation = now, incarnation
}

// IsOff reports whether the node is known to have no power. It still has to be fenced.
func (n *Node) IsOff() bool { return !n.offAt.IsZero() && n.offIncarnation == n.Gossip.Incarnation }

func (n *Node) alive() bool      { return n.Gossip.Alive() }
func (n *Node) failed() bool     { return n.Gossip.Status == membership.Failed }
func (n *Node) sameDaemon() bool { return n.Gossip.Incarnation == n.Record.Incarnation }

// reported returns since when this coordinator has had gossip's current report.
func (n *Node) reported() time.Time { return Latest(n.Gossip.Since, n.Elected) }

// Step takes in the current evidence, and sets the verdict. now must not go back.
func (n *Node) Step(now time.Time, e Evidence) {
	if n.State == Fencing {
		n.keptOut = now
	}
	if e.Gossip.Status == "" && n.Gossip.Status != "" && !n.Pair { // another machine has taken its name, so gossip will not report its failure
		if e.Gossip = n.Gossip; n.alive() || n.Connected {
			e.Gossip.Status, e.Gossip.Since = membership.Failed, now
		}
	}
	n.Evidence, n.Verdict = e, Verdict{}
	n.Note(now, e.Record)
	if n.Connected || !settings.InMembership(n.Record) {
		n.silentSince = time.Time{}
	}
	if n.failed() && n.silentSince.IsZero() {
		n.silentSince = n.reported()
	}
	if n.alive() {
		n.offAt = time.Time{} // heartbeats outweigh a device, which may address another machine
	}
	n.State = n.judge(now)
	if n.State == Unreachable || n.State == Lost || n.State == Offline {
		n.Reason = n.explain()
	}
}

func (n *Node) judge(now time.Time) State {
	st := n.Record
	switch {
	case !n.alive():
		if n.Gossip.Status != membership.Left && n.await(now) {
			return cmp.Or(n.Wait.state, Unreachable)
		}
	case st.Fenced != "" && st.Boot != "" && st.Boot == n.Gossip.Boot:
		if !n.before(now, Confirmation.End(n)) {
			return Barred
		}
	case n.FenceRuns, !n.OrdersEnd.IsZero() && (st.Expected != "member" || Reboot.End(n).IsZero()): // a reboot is recorded first, so that its resources are recovered
		if !n.FenceDue {
			n.Verdict = Order.Verdict(n)
			n.Excluded = true
		}
		return Fencing
	case n.Connected:
		return Online
	case !settings.InMembership(st):
		return Joining
	case n.await(now):
		return Unreachable
	case n.Pair: // Contest decides
		return Online
	}
	if st.Expected == "member" {
		return Lost
	}
	return Offline
}

// await applies the rows that delay the loss of a node, and reports whether there is one. The first has precedence.
func (n *Node) await(now time.Time) bool {
	if !settings.InMembership(n.Record) && !n.Connected {
		return false
	}
	for _, w := range slices.Backward(Waits) {
		if end := w.End(n); w.Delays == loss && now.Before(end) && (!w.EndsIfOff() || !n.IsOff()) {
			n.Wait, n.Until, n.Deadline = w, end, Latest(n.Deadline, end)
		}
	}
	if !n.before(now, n.Until) {
		return false
	}
	if n.Wait.Polls {
		n.Poll = n.Until
	}
	n.Excluded = n.CanFence && n.Wait.excludes != nil && n.Wait.excludes(n, now)
	return true
}

// AwaitRemote is Step for an unreachable remote or guest node, which is not in gossip: the state of its connection selects the row.
func (n *Node) AwaitRemote(w *Wait, since time.Time) {
	if n.DownSince = since; settings.InMembership(n.Record) {
		n.Verdict = w.Verdict(n)
	}
}

func (n *Node) explain() string {
	const silent = "it stopped sending heartbeats"
	switch {
	case n.Wait != nil && n.Wait.reason != "":
		return n.Wait.reason
	case n.Gossip.Status == "":
		return "it has been unreachable since the cluster started"
	case n.Gossip.Status == membership.Left:
		return "it left the cluster"
	case n.alive():
		return n.Trouble
	case n.IsOff():
		return silent + ", and its fence device reports that its power is off"
	case !Reload.End(n).IsZero():
		return silent + ": its daemon announced a restart, but did not return in time"
	}
	return silent
}

// before reports whether a time is still ahead, and has the verdict checked again then.
func (n *Node) before(now, at time.Time) bool {
	if now.Before(at) {
		n.Recheck = Earliest(n.Recheck, at)
	}
	return now.Before(at)
}

// Latest returns the later of two times.
func Latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// Earliest returns the earlier of two times. The zero time stands for never.
func Earliest(a, b time.Time) time.Time {
	if b.IsZero() || !a.IsZero() && a.Before(b) {
		return a
	}
	return b
}
