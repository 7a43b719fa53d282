package coordinator

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/fencing"
	"paceline/resources"
)

// Remote and guest nodes run resources but take no part in gossip. Such a node is online while its connection resource is active, and has a
// session like a member. The connection's start completes when the session is up. If there is no session for a lease, the connection is
// reported as failed, and the scheduler decides on recovery.

// remoteTracker is the coordinator's volatile state for remote nodes. The next coordinator needs none of it.
type remoteTracker struct {
	seen    *cib.CIB // the state from which list derives
	list    []settings.RemoteNode
	waiting map[string][]pendingConnect // by name: connection starts that complete when the session is up
}

type pendingConnect struct {
	machine *transition.Machine
	action  int
}

func (c *Core) remoteNodes() []settings.RemoteNode {
	if r := &c.remotes; r.seen != c.snap.CIB {
		r.seen, r.list = c.snap.CIB, settings.RemoteNodes(c.snap.CIB)
	}
	return c.remotes.list
}

func (c *Core) isRemote(name string) bool {
	return slices.ContainsFunc(c.remoteNodes(), func(r settings.RemoteNode) bool { return r.Name == name })
}

// reconcileRemotes brings the sessions and the committed states of remote nodes in line with their connections.
func (c *Core) reconcileRemotes(now time.Time) {
	for _, r := range c.remoteNodes() {
		n := c.member(r.ID)
		st := c.snap.CIB.NodeState(r.ID)
		if n.Verdict = (lifecycle.Verdict{}); c.isUp(r.Name) {
			n.answered, n.probed = now, st != nil && facts.ShuttingDown(st) && c.unwatched.Leaving[r.Name] && c.isProbed(st) && !hasStaleMarks(st)
		}
		if c.fencer.Runs(r.Name) { // it may die any moment, so it does not join; a session shows whether it survives
			if !c.isUp(r.Name) && !r.Lost && settings.InMembership(st) {
				c.dialRemote(now, r.Name, r.Address)
				n.Unconnected = now // the connection's timeout begins after the order
			} else if !c.lacksJoin(r) {
				c.finishConnecting(r.Name, c.isUp(r.Name))
			}
			continue
		}
		if r.Guest != nil && c.reconcileGuest(now, r, st) {
			continue
		}
		if c.markStranded(now, r, st); st != nil {
			c.commitOnce("address:"+r.ID, facts.Readdressed.Update(st, r.Previous != "")...)
		}
		if len(r.Via) == 0 || r.Lost {
			c.disconnectRemote(now, r, st)
			continue
		}
		if s := c.sessions[r.Name]; c.isUp(r.Name) && s.address != r.Address && (s.address == "" || len(c.remotes.waiting[r.Name]) > 0) {
			c.dropSession(now, r.Name, "its address has changed")
		}
		s := c.session(r.Name)
		if !n.Unconnected.IsZero() && !s.up {
			s.downSince = now // each connection gets the whole time to open a session
		}
		if n.Unconnected = (time.Time{}); !s.up {
			c.connectRemote(now, r, s)
		} else if c.remoteJoined(r, s) {
			c.commitOnce("vanished:"+r.ID, facts.Vanished.Update(st, false)...)
			c.finishConnecting(r.Name, true)
		} else {
			c.joinRemote(now, r, s, st)
		}
	}
	for _, name := range lists.SortedKeys(c.remotes.waiting) {
		if !c.isRemote(name) { // it was deleted before it joined
			c.finishConnecting(name, false)
		}
	}
	for name, s := range c.sessions {
		if s.remote && !c.isRemote(name) {
			c.dropSession(now, name, "it is no longer configured")
		}
	}
}

// remoteJoined reports whether a remote node's committed state matches its session.
func (c *Core) remoteJoined(r settings.RemoteNode, s *session) bool {
	st := c.snap.CIB.NodeState(r.ID)
	return settings.InMembership(st) && st.Boot == s.Boot && st.Incarnation == s.Incarnation &&
		c.snap.CIB.NodeByName(r.Name) != nil && facts.Address.Of(st) == s.address && !facts.Awaited.Has(st)
}

func (c *Core) dialRemote(now time.Time, name, address string) {
	c.session(name).remote = true
	c.open(now, name, address)
}

// connectRemote opens a session to a node whose connection is active, and fails the connection if that takes too long.
func (c *Core) connectRemote(now time.Time, r settings.RemoteNode, s *session) {
	if c.isMigrating(r) || r.Previous != "" && s.address != r.Address {
		s.downSince = now
	}
	c.dialRemote(now, r.Name, r.Address)
	n := &c.member(r.ID).Node
	if n.AwaitRemote(lifecycle.RemoteSession, s.downSince); c.before(now, lifecycle.RemoteSession.End(n)) {
		return
	}
	why := fmt.Sprintf("remote node %s does not accept operations: %s", r.Name, s.why)
	s.downSince = now
	c.finishConnecting(r.Name, false)
	for _, host := range r.Via {
		if _, busy := c.recording[host+"/"+r.Name]; !busy { // otherwise the result being recorded decides
			c.record(now, lostConnection(now, c.stateByName(host), r.Name, why), nil)
		}
	}
}

// retriesConnection takes in a result, and reports whether it is a failed attempt to connect that is repeated, because it would get a node
// fenced that may only be late. A lost connection is not repeated, because its member has already waited. Nor is a guest's start, which has its whole timeout.
func (c *Core) retriesConnection(now time.Time, r transition.Result) bool {
	st := c.stateByName(r.Resource)
	if r.Agent != settings.RemoteAgent || st == nil {
		return false
	}
	n := &c.member(st.ID).Node
	if r.RC == int(resources.OK) {
		n.Failing = time.Time{}
	}
	attempt := connects(r) && !facts.Container.Has(st) || strings.HasPrefix(r.ExitReason, settings.NotReconnected)
	if !attempt || r.RC != int(resources.GenericError) || !settings.InMembership(st) {
		return false
	}
	n.Failing = cmp.Or(n.Failing, now)
	return now.Before(lifecycle.Reconnection.End(n))
}

// lostConnection returns a synthetic monitor failure for a connection whose node accepts no operations.
func lostConnection(now time.Time, host *cib.NodeState, name, why string) transition.Result {
	out := transition.Result{
		Node: host.Uname, Resource: name, Operation: resources.Monitor, CallID: outcome.NewestCall(host, name), Agent: settings.RemoteAgent,
		RC: int(resources.GenericError), ExitReason: why, StartedMS: now.UnixMilli(), Unasked: true, Event: why,
	}
	for _, h := range host.Resources {
		for _, op := range h.Ops {
			if ms, err := strconv.ParseInt(op.IntervalMS, 10, 64); err == nil && h.ID == name && op.Operation == resources.Monitor {
				out.IntervalMS = max(out.IntervalMS, ms)
			}
		}
	}
	return out
}

// joinRemote commits that a remote node is online. The history of an earlier boot is cleared.
func (c *Core) joinRemote(now time.Time, r settings.RemoteNode, s *session, st *cib.NodeState) {
	if c.isChanging(r.ID) {
		return
	}
	if st != nil && st.Fenced != "" && st.Boot == s.Boot {
		c.reportFalseFencing(now, r)
		return
	}
	if len(r.Via) > 0 && c.dropStaleConnection(now, r, s, st) {
		return
	}
	batch := c.rejoined(st, s)
	if facts.Awaited.Has(st) {
		batch = append(outcome.Resumed(c.snap.CIB, st, nil), facts.Awaited.Clear(st.ID))
	}
	cause, fresh := "connected", len(batch) == 0
	batch = append(batch, outcome.Listed(c.snap.CIB, r)...)
	if st == nil || st.Boot == "" { // the members that tried before it was set up may connect, too
		for _, member := range c.snap.CIB.Status.Nodes {
			if f := instance.On(member, r.Name); f.Recovered && f.Failure.RC == "5" {
				batch = append(batch, outcome.Expire(member, r.Name)...)
			}
		}
	} else if st.Boot != s.Boot {
		batch = append(batch, outcome.Cleared(c.snap.CIB, st)...)
		cause, fresh = "connected after a reboot", fresh && len(st.Resources) == 0 && !c.isMigrationTarget(r.Name)
	}
	batch = append(batch,
		cib.Change{NodeStatus: &cib.NodeStatus{
			ID: r.ID, Uname: r.Name, InCCM: "true", CRMD: "-", Join: "-", Expected: "-", Boot: s.Boot, Incarnation: s.Incarnation,
			Since: now.UnixMilli(), Cause: cause, Fenced: "-",
		}},
		facts.Shutdown.Clear(r.ID),
		facts.Foreign.Clear(r.ID),
		facts.Address.Set(r.ID, s.address),
		containerChange(r),
	)
	batch = append(batch, settings.InheritVerdicts(c.snap.CIB, r.Name, r.ID)...)
	c.fencer.Admit(r.Name, "")
	why := r.Name + " " + cause
	if len(c.remotes.waiting[r.Name]) == 0 || !fresh {
		c.nodeCommit(r.ID, why, batch)
		return
	}
	c.commitExpected(r, why, batch)
}

// dropStaleConnection treats the reboot of a remote node like its fencing, if the managed connection to its previous boot is still on record.
// That connection is restarted before the node joins, because a late report of its loss would get the new boot fenced. A new boot at
// another address may be another machine, so the connection's start fails then.
func (c *Core) dropStaleConnection(now time.Time, r settings.RemoteNode, s *session, st *cib.NodeState) bool {
	host := c.stateByName(r.Via[0])
	failure := lostConnection(now, host, r.Name, r.Name+" has rebooted")
	var batch []cib.Change
	switch {
	case r.Guest != nil || st == nil || st.Boot == s.Boot:
		return false
	case r.Previous != "" && c.mayRunResources(r.Name) && (c.cluster.CanFence || settings.InMembership(st) || facts.LeftAlone.Has(st)):
		failure.Operation, failure.IntervalMS, failure.RC = resources.Start, 0, int(resources.NotConfigured)
		failure.ExitReason = fmt.Sprintf("%s may still run resources at its previous address, %s: have them stopped, or confirm that it is off there", r.Name, r.Previous)
	case st.Fenced != "" && !c.isUp(host.Uname): // its member has yet to report the loss
	case !settings.InMembership(st) || len(c.remotes.waiting[r.Name]) > 0 || settings.IsLeftAlone(c.leftAlone(host.Uname), r.Name):
		return false
	default:
		batch = append(outcome.Fenced(c.snap.CIB, st, fencing.Reboot, now), departure(now, r.ID, "", failure.ExitReason))
	}
	if len(c.commits) == 0 { // one may be about the connection
		c.nodeCommit(r.ID, failure.ExitReason, append(outcome.Changes(c.snap.CIB, host, failure, now), batch...))
	}
	return true
}

// commitExpected commits a remote node's change that the current transition expects, without aborting it.
func (c *Core) commitExpected(r settings.RemoteNode, why string, batch []cib.Change) {
	c.commit(c.occupy("node:"+r.ID, func(now time.Time, err error) {
		if err == nil {
			c.tell("info", now, r.Name, why)
		}
	}), batch...)
}

// reportFalseFencing handles a remote node that is reachable in the boot that was confirmed fenced (safety rule 9). Its devices
// are wrong, unless the reset may still be due. It then joins without a history, so that all resources are probed.
func (c *Core) reportFalseFencing(now time.Time, r settings.RemoteNode) {
	why, record := falseFencing(now, r.Name)
	if c.before(now, c.fencer.ConfirmedAt(r.Name).Add(fencer.SurvivalMax)) {
		return
	}
	c.nodeCommit(r.ID, why, append(fencer.Disprove(c.snap.CIB, r.Name, ""), record,
		cib.Change{NodeStatus: &cib.NodeStatus{ID: r.ID, Fenced: "-", InCCM: "false", Boot: "-", Since: now.UnixMilli(), Cause: why}}))
}

// disconnectRemote takes a node offline whose connection was stopped or lost. It keeps its session for a while, because the connection may
// be restarted on any member while the node's resources keep running. A stranded node keeps it until it is drained.
func (c *Core) disconnectRemote(now time.Time, r settings.RemoteNode, st *cib.NodeState) {
	c.finishConnecting(r.Name, false)
	if r.Previous != "" && c.isUp(r.Name) && c.sessions[r.Name].address != r.Previous {
		c.dropSession(now, r.Name, "it has not joined at its new address")
	}
	n, s, there := c.member(r.ID), c.sessions[r.Name], settings.InMembership(st)
	stranded := c.isStranded(r, st)
	if stranded && !r.Lost && c.keepStranded(now, r, st) || s == nil && !there {
		n.Unconnected = time.Time{}
		return
	}
	// The last probes precede only a stop of the connection, and the cluster stops none that is unmanaged.
	if there && !n.probed && facts.LeftAlone.Has(st) && (r.Lost || stranded || r.Guest != nil || settings.IsLeftAlone(facts.LeftAlone.Of(st), r.Name)) {
		c.commitOnce("vanished:"+r.ID, facts.Vanished.Update(st, true)...)
	}
	if r.Lost && s != nil { // let its lease expire
		c.dropSession(now, r.Name, "its connection was lost")
	}
	if n.Unconnected = cmp.Or(n.Unconnected, now); r.Guest == nil && r.Lost && !c.cluster.CanFence || stranded && !r.Lost { // only then does its recovery wait
		n.AwaitRemote(lifecycle.Disconnected, n.Unconnected)
	}
	if c.before(now, lifecycle.Disconnected.End(&n.Node)) {
		return
	}
	if s != nil || stranded && !r.Lost {
		c.dropSession(now, r.Name, "its connection was stopped")
	}
	if !there {
		return
	}
	batch := []cib.Change{{NodeStatus: &cib.NodeStatus{ID: r.ID, InCCM: "false", Since: now.UnixMilli(), Cause: "it is not connected"}}}
	lost := stranded || r.Lost && r.Guest == nil
	if batch = append(batch, facts.LostEarly.Update(st, lost && c.cluster.CanFence)...); lost && !c.cluster.CanFence {
		// No fencing will confirm its death. It has stopped its resources itself, as partitioned members do (safety rule 6).
		batch = append(outcome.SelfStopped(c.snap.CIB, st, facts.LeftAlone.Of(st)), batch...)
	}
	c.nodeCommit(r.ID, r.Name+" is no longer connected", batch)
}

func mayBeActive(h *cib.ResourceHistory) bool { return instance.Of(h).MayBeActive() }

// remotesSettled reports whether every remote node is online with a session, known to be lost, being fenced, or planned around like a member.
func (c *Core) remotesSettled(now time.Time) bool {
	for _, r := range c.remoteNodes() {
		switch {
		case len(r.Via) == 0:
		case r.Guest != nil && (r.Lost || r.Guest.Failing || r.Guest.Ended): // the end of its container settles it
		case r.Lost:
			if settings.InMembership(c.stateByName(r.Name)) && !c.cluster.CanFence {
				return false // give it time to stop its resources
			}
		case c.lacksJoin(r) && !c.fencer.Runs(r.Name) && (!c.isSilent(r) || c.before(now, c.sessionDue(r.Name))): // see isUnreachable
			return false
		}
	}
	return true
}

// lacksJoin reports whether a remote node has a connection on record, and orders would not reach it.
func (c *Core) lacksJoin(r settings.RemoteNode) bool {
	return len(r.Via) > 0 && !r.Lost && (!c.isUp(r.Name) || !c.remoteJoined(r, c.sessions[r.Name]))
}

// isSilent reports whether orders would not reach a remote node, which will either join again or be fenced.
func (c *Core) isSilent(r settings.RemoteNode) bool {
	return c.lacksJoin(r) && (c.fencer.Runs(r.Name) || r.Guest == nil && c.cluster.CanFence && settings.InMembership(c.stateByName(r.Name)))
}

// connects reports whether a result is that of an operation which opens a connection to a remote node, successfully or not.
func connects(r transition.Result) bool {
	return r.Agent == settings.RemoteAgent && (r.Operation == resources.Start || r.Operation == resources.MigrateFrom)
}

// finishConnecting completes or fails the actions that wait for a remote node's session.
func (c *Core) finishConnecting(node string, good bool) {
	list := c.remotes.waiting[node]
	delete(c.remotes.waiting, node)
	for _, w := range list {
		if good {
			w.machine.Confirm(w.action)
		} else {
			w.machine.Fail(w.action)
			c.replan("there is no session with " + node)
		}
	}
}
