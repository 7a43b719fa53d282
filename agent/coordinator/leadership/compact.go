package leadership

import (
	"cmp"
	"slices"

	"paceline/agent/cib"
	"paceline/agent/network/membership"
	"paceline/agent/store"
)

// compactFrom is the number of nodes times primitives from which probes are recorded in compact form. Below it, full records take a few
// megabytes at most, and the cluster keeps a log format that allows a downgrade.
const compactFrom = 5000

// compacts is coordinator.Config.Compacts. The first compact record waits for all members, not only for the voters: a member that cannot read
// the log could never replace a voter.
func (m *Monitor) compacts(c *cib.CIB) bool {
	if len(c.Status.Nodes)*len(c.Configuration.Primitives()) < cmp.Or(m.c.CompactFrom, compactFrom) {
		return false
	}
	if m.c.Store.LogFormat() >= store.CompactFormat {
		return true
	}
	voters, growing, _ := m.group()
	view := m.c.View()
	return readsFormat(view, slices.Concat(voters, growing), store.CompactFormat) && allUpgraded(c, view, store.CompactFormat)
}

// allUpgraded reports whether every configured member that has ever joined is known to read a log format. A stopped member counts, because it
// will come back. Once gossip has forgotten it, its release is unknown.
func allUpgraded(c *cib.CIB, view membership.View, format int) bool {
	reads := map[string]bool{}
	for _, member := range view.Members {
		reads[member.ID] = member.LogFormat >= format
	}
	return !slices.ContainsFunc(c.Configuration.Nodes, func(n *cib.Node) bool {
		if reads[n.ID] || !n.IsMember() {
			return false
		}
		st := c.NodeState(n.ID)
		return st != nil && st.Boot != ""
	})
}

// readsFormat reports whether all holders of the log are alive, and no member is known to lack a log format.
func readsFormat(view membership.View, holders []string, format int) bool {
	for _, id := range holders {
		if member, _ := view.ByID(id); !member.Alive() {
			return false
		}
	}
	return !slices.ContainsFunc(view.Members, func(member membership.Member) bool {
		return member.Status != membership.Left && member.LogFormat < format
	})
}
