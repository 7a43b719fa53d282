package coordinator

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/resources"
)

// This file tracks activity that no transition of this term knows of: orders of earlier coordinators or of a lost session, self-stops, and
// anything on an unreachable node.

// inherit records the operations that a node reports when its session opens.
func (c *Core) inherit(now time.Time, s *session, e SessionUp) {
	s.inFlight, s.repeats = map[string]int{}, slices.Clone(e.Unacked)
	for _, r := range slices.Concat(e.Running, e.Unacked) {
		s.inFlight[r]++
	}
	s.repeatsBy, s.inFlightBy = now.Add(inFlightMax), now.Add(inFlightMax)
	if len(e.Running) == 0 {
		return
	}
	if c.snap.CIB != nil { // until their timeouts are certainly over
		s.inFlightBy = s.inFlightBy.Add(time.Duration(scheduler.StopOrder(c.snap.CIB, now).LongestMS) * time.Millisecond)
	}
	c.replan(e.Node + " has operations in flight")
}

func (c *Core) expireInherited(now time.Time) {
	for _, s := range c.sessions {
		if s.up && len(s.inFlight) > 0 && !c.before(now, s.inFlightBy) {
			s.inFlight, s.repeats = nil, nil
		}
	}
}

// awaitsResends reports whether a node is about to resend results. They arrive immediately, and change the status.
func (c *Core) awaitsResends(now time.Time) bool {
	waits := false
	for _, s := range c.sessions {
		if s.up && len(s.repeats) > 0 && c.before(now, s.repeatsBy) {
			waits = true
		}
	}
	return waits
}

// inherited returns those of the reported operations that have not ended, one for each resource and node.
func (c *Core) inherited() []scheduler.Operation {
	var out []scheduler.Operation
	for _, name := range lists.SortedKeys(c.sessions) {
		if s := c.sessions[name]; s.up {
			for _, resource := range lists.SortedKeys(s.inFlight) {
				out = append(out, scheduler.Operation{Node: name, Resource: resource, Task: s.Tasks[resource], Peer: pendingPeer(c.stateOf(name), resource)})
			}
		}
	}
	return out
}

// pendingPeer returns the other node of a live migration that is recorded as pending; empty if there is none.
func pendingPeer(st *cib.NodeState, resource string) string {
	if op := instance.On(st, resource).Pending; op != nil {
		return peerOf(op.Operation, op.MigrateSource, op.MigrateTarget)
	}
	return ""
}

func peerOf(operation, source, target string) string {
	switch operation {
	case resources.MigrateTo:
		return target
	case resources.MigrateFrom:
		return source
	}
	return ""
}

// lacksSession reports whether a member is committed as online, and orders would not reach it.
func (c *Core) lacksSession(st *cib.NodeState) bool {
	return settings.Online(st) && !c.isUp(st.Uname)
}

// sessionsSettled reports whether planning need not wait for a session. A member that stays online without one, because it is given time to
// restart or respond, is planned around after a delay. Without fencing it never is, because it may be stopping its resources itself.
// The same holds for a lost node during lifecycle.Unfenced, whose mark is removed here when that wait ends.
func (c *Core) sessionsSettled(now time.Time) bool {
	for _, st := range c.snap.CIB.Status.Nodes {
		if c.lacksSession(st) && (!c.cluster.CanFence || c.before(now, c.sessionDue(st.Uname))) {
			return false
		}
		if end := lifecycle.Unfenced.End(&c.member(st.ID).Node); !end.IsZero() {
			if !c.before(now, end) {
				c.nodeCommit(st.ID, st.Uname+" has had the time to stop its resources", []cib.Change{facts.LostEarly.Clear(st.ID)})
			}
			return false
		}
	}
	return c.remotesSettled(now)
}

func (c *Core) sessionDue(node string) time.Time {
	return lifecycle.Latest(c.tied[node], c.cluster.Elected).Add(c.cfg.Timing.JoinWait)
}

// isUnreachable reports whether a node has no session or may lose power, and will either return or be fenced. What depends on its resources keeps running.
func (c *Core) isUnreachable(st *cib.NodeState) bool {
	if st == nil {
		return false
	}
	silent := func(r settings.RemoteNode) bool { return r.ID == st.ID && c.isSilent(r) }
	return slices.ContainsFunc(c.remoteNodes(), silent) || c.lacksSession(st) || settings.Online(st) && c.fencer.Claims(st.Uname) ||
		st.InCCM == "true" && st.CRMD == "online" && st.Join == "pending" && len(outcome.StillActive(st)) > 0
}

// unreachable returns an operation for each such node.
func (c *Core) unreachable() []scheduler.Operation {
	var out []scheduler.Operation
	for _, st := range c.snap.CIB.Status.Nodes {
		if c.isUnreachable(st) {
			out = append(out, scheduler.Operation{Node: st.Uname})
		}
	}
	return out
}

// landed takes in the result of an operation that a node had from a coordinator before.
func (s *session) landed(r transition.Result) {
	if r.IntervalMS != 0 || s.inFlight[r.Resource] == 0 {
		return
	}
	if at := slices.Index(s.repeats, r.Resource); at >= 0 {
		s.repeats = slices.Delete(s.repeats, at, at+1)
	} else if r.Unasked && r.Operation == resources.Monitor {
		return // a restarted daemon's own check is not listed as in flight, and a stop may be waiting behind it
	}
	if s.inFlight[r.Resource]--; s.inFlight[r.Resource] == 0 {
		delete(s.inFlight, r.Resource)
	}
}

// dropStalePending forgets intents that were committed and whose order never reached the node, or whose result is lost:
// the node would say that they run. The resource is probed again.
func (c *Core) dropStalePending(e SessionUp) {
	st := c.snap.CIB.NodeState(e.ID)
	if st == nil || st.Boot != e.Boot {
		return
	}
	running := lists.Set(e.Running)
	var batch []cib.Change
	for _, h := range st.Resources {
		if !running[h.ID] {
			batch = append(batch, outcome.Abandon(c.snap.CIB, st, h, false)...)
		}
	}
	if len(batch) > 0 {
		c.nodeCommit(e.ID+":pending", e.Node+" has no record of operations that were sent to it: their resources are probed again", batch)
	}
}
