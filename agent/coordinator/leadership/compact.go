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

// compacts is coordinator.Config.Compacts. The first compact record waits until the store accepts its format. Other members need no check:
// every release since 852a561 reads it.
func (m *Monitor) compacts(c *cib.CIB) bool {
	if len(c.Status.Nodes)*len(c.Configuration.Primitives()) < cmp.Or(m.c.CompactFrom, compactFrom) {
		return false
	}
	if m.c.Store.LogFormat() >= store.CompactFormat {
		return true
	}
	voters, growing, _ := m.group()
	return readsFormat(m.c.View(), slices.Concat(voters, growing), store.CompactFormat)
}

// readsFormat reports whether all holders of the log are alive, and read a log format.
func readsFormat(view membership.View, holders []string, format int) bool {
	return !slices.ContainsFunc(holders, func(id string) bool {
		member, _ := view.ByID(id)
		return !member.Alive() || member.LogFormat < format
	})
}
