package coordinator

import (
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
)

// The status can drift from what nodes run. Each node sends its inventory when a session starts and periodically, ordered with its results,
// and the two are compared before the next plan. The comparison waits until no commit is outstanding, and skips resources with a newer
// result.

// Inventoried is the inventory of a node that has a session.
type Inventoried struct {
	Node      string
	Inventory *outcome.Inventory
}

func (Inventoried) event() {}

// unsettle excludes a resource from the pending inventory, because the status is newer.
func (s *session) unsettle(resource string) {
	if s.Inventory == nil {
		return
	}
	if s.Inventory.Unsettled == nil {
		s.Inventory.Unsettled = map[string]bool{}
	}
	s.Inventory.Unsettled[resource] = true
}

// reconcileInventories triggers a probe wherever a node and the status disagree.
func (c *Core) reconcileInventories(now time.Time) {
	if len(c.commits) > 0 {
		return
	}
	var batch []cib.Change
	for _, st := range c.snap.CIB.Status.Nodes {
		s := c.sessions[st.Uname]
		if s == nil || s.Inventory == nil || !c.isServing(st) {
			continue
		}
		for _, m := range outcome.Reconcile(c.snap.CIB, st, s.Inventory) {
			text := m.Resource + " is probed again on " + st.Uname + ": " + m.Why
			c.say("warn", text, "node", st.Uname, "res", m.Resource)
			c.happened(HappenedMembership, now, st.Uname, m.Resource, text)
			c.replan(text)
			batch = append(batch, m.Changes...)
		}
		c.convertProbes(st, s.Inventory)
		s.Inventory = nil
	}
	if len(batch) > 0 {
		c.commit(nil, batch...)
	}
}

// isServing reports whether a member or remote node has a session, and is committed as joined with that session's boot and incarnation.
func (c *Core) isServing(st *cib.NodeState) bool {
	s := c.sessions[st.Uname]
	return c.isUpAs(st.Uname, st.Incarnation) && s.ID == st.ID && s.Boot == st.Boot && st.InCCM == "true"
}
