package coordinator

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
)

// comesUp says that the whole cluster was off: none of those that are heard is a member in the boot that it is heard in, or
// is just leaving. A cluster in which one went on all the time has only elected another coordinator.
func comesUp(c *cib.CIB, v membership.View) bool {
	return c != nil && !slices.ContainsFunc(v.Members, func(m membership.Member) bool {
		st := c.NodeState(m.ID)
		return m.Alive() && st != nil && st.Boot == m.Boot && (settings.InMembership(st) && st.Expected == "member" || st.Incarnation == m.Incarnation)
	})
}

// awaited names the nodes for which a cluster that comes up waits: members by what is committed, and not heard. One that was
// let go in good order, or confirmed fenced, is not among them.
func awaited(c *cib.CIB, v membership.View) (out []string) {
	if c == nil || !settings.WaitForAll(c) {
		return nil
	}
	for _, n := range c.Configuration.Members() {
		if settings.InMembership(c.NodeState(n.ID)) && !heard(v, c, n.Uname) {
			out = append(out, n.Uname)
		}
	}
	slices.Sort(out)
	return out
}

// awaitAll holds back everything - who is a member, what is fenced, what is planned - while a cluster that comes up waits for
// all its nodes, and reports whether it does. Nobody joins meanwhile, so that the next coordinator sees that it waits, too.
func (c *Core) awaitAll() bool {
	if !c.comesUp {
		return false
	}
	names := awaited(c.snap.CIB, c.view)
	if !slices.Equal(names, c.awaits) {
		c.awaits = names
		if len(names) > 0 {
			c.say("warn", "the cluster is starting and waits for all nodes (wait-for-all)", "nodes", names)
		}
	}
	c.comesUp = len(names) > 0
	return c.comesUp
}
