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

// isStranded reports whether a remote node without a connection may still run managed resources.
func isStranded(r settings.RemoteNode, st *cib.NodeState) bool {
	return settings.InMembership(st) && r.Guest == nil && slices.ContainsFunc(st.Resources, func(h *cib.ResourceHistory) bool {
		return mayBeActive(h) && !settings.IsLeftAlone(facts.LeftAlone.Of(st), cib.BaseID(h.ID))
	})
}

// keepStranded maintains the session of a stranded node, and reports whether its resources still count as active. Only a reboot or a failed
// connection ends that. A session may fail for other reasons, such as a new address or key.
func (c *Core) keepStranded(now time.Time, r settings.RemoteNode, st *cib.NodeState) bool {
	s, pause := c.session(r.Name), c.cluster.Allowance(c.cfg.Timing.NodeLease)
	// A deleted connection never returns. A pause lets the node stop its resources itself, and the next session reports the result.
	if r.Former && s.up && s.Boot == st.Boot && !c.before(now, c.tied[r.Name].Add(pause/4)) {
		c.dropSession(now, r.Name, "its connection was deleted")
		s = c.session(r.Name)
		s.retryAt = now.Add(2 * pause)
	}
	if !s.up {
		s.remote = true
		c.open(now, r.Name, r.Address)
	} else if s.address == facts.Address.Of(st) {
		return s.Boot == st.Boot
	}
	return !c.failedToConnect(st)
}

// failedToConnect reports whether a member has failed to connect to a remote node since that last had a session, or else since the election.
func (c *Core) failedToConnect(st *cib.NodeState) bool {
	return slices.ContainsFunc(c.snap.CIB.Status.Nodes, func(member *cib.NodeState) bool {
		f := instance.On(member, st.Uname).Failure
		if f == nil || f.Operation != resources.Start {
			return false
		}
		at, _ := strconv.ParseInt(f.LastRCChange, 10, 64)
		return at > cmp.Or(c.remotes.answered[st.Uname], c.cluster.Elected).Unix()
	})
}
