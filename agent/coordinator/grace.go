package coordinator

import (
	"time"

	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
)

// A node-timeout may be longer than the node lease. The lease itself never changes, because watchdog and SBD times depend on it. Instead a
// node whose lease has expired gets a grace period, in which it starts nothing and stops nothing (facts.GracePeriod).
//
// Others rely on the time after which a partitioned node has stopped, so a change of the grace is safe only in this order:
//
//	longer:  commit it, together with the longer presumed-dead time; then tell the node
//	shorter: tell the node; commit the shorter bound and presumed-dead time when it has confirmed
//
// The record of a node without a session stays as it is.

// reconcileFacts records the identity of each node, and moves its grace one step towards the configuration.
func (c *Core) reconcileFacts() {
	state := c.snap.CIB
	// With this grace, a stall of node-timeout leaves two fifths of the lease for a new session.
	common := max(c.cluster.NodeTimeout-c.cfg.Timing.NodeLease*3/5, 0)
	for _, st := range state.Status.Nodes {
		s := c.sessions[st.Uname]
		if !c.isUpAs(st.Uname, st.Incarnation) || s.ID != st.ID || !settings.InMembership(st) || StoppedGracefully(st) {
			continue
		}
		c.commitOnce("machine:"+st.ID, facts.Machine.Update(st, outcome.Bounded(s.Machine))...)
		have := settings.GraceOf(st)
		want := facts.GracePeriod{Granted: settings.GraceWithin(state, common, s.PresumedDead).Truncate(time.Millisecond)}
		if s.remote && s.PresumedDead == 0 && c.cluster.CanFence && len(c.voters) == 2 {
			want.Granted += takeoverGrace + facts.Pill.Of(state.NodeState(c.cfg.SelfID)).Wait
			if Revokers(state, st.Uname) != nil { // it keeps running when it is fenced, so it gets only the time of the wait before a takeover
				want.Granted = c.cluster.Silence().Truncate(time.Millisecond)
			}
		}
		if want.Bound = want.Granted; have.Granted != want.Granted || s.told != c.policies.number {
			want.Bound = max(want.Bound, have.Bound)
		}
		presumed := want.Extend(s.PresumedDead).Truncate(time.Millisecond)
		if want.Bound > 0 {
			want.Presumed = presumed
		}
		if want != have {
			c.commitOnce("node:"+st.ID, facts.Grace.Set(st.ID, want), facts.PresumedDead.Set(st.ID, presumed))
		}
	}
}

// takeoverGrace lets the resources of a remote node outlast the takeover by the survivor of two: its longest wait for a turn with the default
// head start, and the time of a BMC.
const takeoverGrace = 45 * time.Second
