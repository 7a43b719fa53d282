package coordinator

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/resources"
)

// isStranded reports whether a remote node without a connection may still run managed resources. An awaited node has no reliable record.
func (c *Core) isStranded(r settings.RemoteNode, st *cib.NodeState) bool {
	if st == nil || r.Guest != nil || facts.Awaited.Has(st) {
		return false
	}
	alone := c.leftAlone(r.Name)
	managed := func(h *cib.ResourceHistory) bool {
		return mayBeActive(h) && !settings.IsLeftAlone(alone, cib.BaseID(h.ID))
	}
	unprobed := settings.BothLeftAlone(facts.LeftAlone.Of(st), alone) != alone // since the maintenance of a resource has ended
	return unprobed || settings.InMembership(st) && c.isMigrationTarget(r.Name) || slices.ContainsFunc(st.Resources, managed)
}

// isMigrationTarget reports whether a node may run a resource that only the record of its source shows.
func (c *Core) isMigrationTarget(node string) bool {
	for _, h := range c.snap.CIB.Status.Histories() {
		if f := instance.Of(h); f.MigratedAway() && f.Last.MigrateTarget == node {
			return true
		}
	}
	return false
}

// keepStranded maintains the session of a stranded node at its last address, and reports whether it keeps its state. Without fencing, only a failed
// connection takes it offline, because a session may fail for other reasons, such as a new key.
func (c *Core) keepStranded(now time.Time, r settings.RemoteNode, st *cib.NodeState) bool {
	s, address := c.session(r.Name), cmp.Or(r.Previous, r.Address)
	if !s.up {
		c.dialRemote(now, r.Name, address)
	} else if s.address == address {
		if !c.remoteJoined(r, s) {
			c.joinRemote(now, r, s, st)
		}
		return true
	}
	return !settings.InMembership(st) || !c.cluster.CanFence && !c.failedToConnect(st)
}

// markStranded tells the scheduler whether it can drain a stranded node through its session. A restart of the connection gets a lease to complete.
func (c *Core) markStranded(now time.Time, r settings.RemoteNode, st *cib.NodeState) {
	s := cmp.Or(c.sessions[r.Name], &session{})
	answers := len(r.Via) == 0 && c.isStranded(r, st) && s.up && c.remoteJoined(r, s)
	if s.strandedSince = cmp.Or(s.strandedSince, now); !answers {
		s.strandedSince = time.Time{}
	}
	if facts.Stranded.Of(st) != answers && !c.before(now, s.strandedSince.Add(c.cfg.Timing.NodeLease)) {
		c.nodeCommit(r.ID, "the connection to "+r.Name+" has changed", facts.Stranded.Update(st, answers))
	}
}

// failedToConnect reports whether a member has failed to connect to a remote node since that last had a session, or else since the election.
func (c *Core) failedToConnect(st *cib.NodeState) bool {
	return slices.ContainsFunc(c.snap.CIB.Status.Nodes, func(member *cib.NodeState) bool {
		f := instance.On(member, st.Uname).Failure
		if f == nil || f.Operation != resources.Start {
			return false
		}
		at, _ := strconv.ParseInt(f.LastRCChange, 10, 64)
		return at > cmp.Or(c.member(st.ID).answered, c.cluster.Elected).Unix()
	})
}
