package coordinator

import (
	"fmt"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// A partitioned node keeps running the resources that its last policy listed as unmanaged, whatever the configuration says by then. Without
// fencing, they would run twice once they are managed again. So the status records for each node what its policy may list
// (cib.LeftAloneAttribute), and the scheduler treats those resources as active there. The record grows before anything can stop them, and
// shrinks only when the node has acknowledged a policy without them; it does not change while the node has no session. It is committed, so
// the next coordinator knows it.

// policies tracks the partition policy that is sent to the nodes.
type policies struct {
	number uint64            // of the newest Inform
	since  uint64            // its revision
	config uint64            // its configuration revision
	modes  string            // its status inputs: access tokens, transient maintenance, watchdog releases, graces and automatic tickets
	alone  map[string]string // by node: the resources that it leaves alone
}

// broadcastPolicy sends the current policy to all sessions if it has changed.
func (c *Core) broadcastPolicy() {
	_, modes := settings.RemoteAccess(c.snap.CIB)
	s := settings.Of(&c.snap.CIB.Configuration)
	for _, st := range c.snap.CIB.Status.Nodes {
		c.withdraw(st)
		if settings.Releasing(c.snap.CIB, st) {
			modes += st.Uname + "! "
		}
		if s.NodeTrue(nil, st, "maintenance") {
			modes += st.Uname + " "
		}
		if grace := settings.GraceOf(c.snap.CIB, st).Granted; grace > 0 {
			modes += fmt.Sprintf("%s+%v ", st.Uname, grace)
		}
	}
	for _, t := range c.snap.CIB.Status.Tickets {
		if quiet, ok := settings.GivenBySites(t); ok {
			_, enforced := settings.Enforced(t)
			modes += fmt.Sprintf("%q %v %v ", t.ID, quiet, enforced)
		}
	}
	p := &c.policies
	if p.number > 0 && p.config == c.snap.ConfigRevision && p.modes == modes {
		return
	}
	p.number, p.config, p.modes, p.alone = p.number+1, c.snap.ConfigRevision, modes, map[string]string{}
	p.since = c.snap.Revision
	c.recallUnwatched()
	c.effects = append(c.effects, Inform{Number: p.number, CIB: c.snap.CIB})
}

// leftAlone returns the resources that the latest policy leaves alone on a node.
func (c *Core) leftAlone(node string) string {
	v, known := c.policies.alone[node]
	if !known {
		v = settings.LeftAlone(c.snap.CIB, node)
		c.policies.alone[node] = v
	}
	return v
}

// leftAloneChange returns the change that records what a member's policy may list, or nil if the status is current.
func (c *Core) leftAloneChange(st *cib.NodeState, exact bool) *cib.Change {
	have, want := attribute(c.snap.CIB, st, cib.LeftAloneAttribute), c.leftAlone(st.Uname)
	if !exact {
		want = settings.BothLeftAlone(have, want)
	}
	if have == want {
		return nil
	}
	ch := cib.SetTransient{NodeID: st.ID, Name: cib.LeftAloneAttribute}
	if want != "" {
		ch.Value = &want
	}
	return &cib.Change{SetTransient: &ch}
}

// recordLeftAlone keeps the status in line with the nodes' policies.
func (c *Core) recordLeftAlone() {
	if c.snap.CIB == nil {
		return
	}
	c.broadcastPolicy()
	for _, st := range c.snap.CIB.Status.Nodes {
		s, key := c.sessions[st.Uname], "alone:"+st.ID
		if s == nil || !s.up || s.id != st.ID || !settings.Online(st) && (!s.remote || !c.isServing(st)) || c.busy[key] {
			continue
		}
		if ch := c.leftAloneChange(st, s.told == c.policies.number && c.planned >= c.policies.since); ch != nil {
			c.busy[key] = true
			c.commit(*ch, func(time.Time, error) { delete(c.busy, key) })
		}
	}
}

// inheritLeftAlone returns a new coordinator's records for all members: its predecessor may have sent them the latest policy.
func (c *Core) inheritLeftAlone() []cib.Change {
	c.broadcastPolicy()
	var out []cib.Change
	for _, st := range c.snap.CIB.Status.Nodes {
		if settings.True(st.InCCM, false) {
			if ch := c.leftAloneChange(st, false); ch != nil {
				out = append(out, *ch)
			}
		}
	}
	return out
}
