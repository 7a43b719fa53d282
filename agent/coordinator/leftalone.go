package coordinator

import (
	"fmt"
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
)

// A partitioned node keeps running the resources that its last policy listed as unmanaged, whatever the configuration says by then. Without
// fencing, they would run twice once they are managed again. So the status records for each node what its policy may list
// (facts.LeftAlone), and the scheduler treats those resources as active there. The record grows before anything can stop them, and
// shrinks only when the node has acknowledged a policy without them, and has been probed. It does not change while the node has no session.
// It is committed, so the next coordinator knows it.

// policies tracks the partition policy that is sent to the nodes.
type policies struct {
	number uint64            // of the newest Inform
	since  uint64            // its revision
	config uint64            // its configuration revision
	modes  string            // its status inputs: access tokens, transient or inherited maintenance, containers of guests, watchdog releases, graces and automatic tickets
	alone  map[string]string // by node: the resources that it leaves alone
}

// broadcastPolicy sends the current policy to all sessions if it has changed. It compares the inputs instead of computing each node's policy
// in every step. The explorer checks that they cover what a node leaves alone.
func (c *Core) broadcastPolicy() {
	_, modes := settings.RemoteAccess(c.snap.CIB)
	s, selfFences := settings.Of(&c.snap.CIB.Configuration), settings.SelfFencing(c.snap.CIB)
	for _, st := range c.snap.CIB.Status.Nodes {
		c.withdraw(st, selfFences(st.Uname))
		if settings.Releasing(st) {
			modes += st.Uname + "! "
		}
		if s.NodeTrue(nil, st, "maintenance") {
			modes += st.Uname + " "
		}
		if grace := settings.GraceOf(st).Granted; grace > 0 {
			modes += fmt.Sprintf("%s+%v ", st.Uname, grace)
		}
	}
	for _, r := range c.remoteNodes() {
		if s.AnyInMaintenance(c.snap.CIB, r.Via...) {
			modes += r.Name + "< "
		}
		if r.Guest != nil {
			modes += r.Name + "@" + r.Guest.Container + " "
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
	previous := p.alone
	p.number, p.config, p.modes, p.alone = p.number+1, c.snap.ConfigRevision, modes, map[string]string{}
	p.since = c.snap.Revision
	c.recallUnwatched(previous)
	c.emit(Inform{Number: p.number, CIB: c.snap.CIB})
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

// noteHistory renews the policy after a result of a removed resource. In maintenance, it lists those that are in a node's history.
func (c *Core) noteHistory(r transition.Result) {
	if c.policies.alone[r.Node] == settings.Everything && !outcome.IsConfigured(c.snap.CIB, &cib.ResourceHistory{ID: r.Resource, Agent: r.Agent}) {
		c.policies.modes = "outdated"
	}
}

// leftAloneChanges records what a member's policy may list, unless the status is current.
func (c *Core) leftAloneChanges(st *cib.NodeState, exact bool) []cib.Change {
	want := c.leftAlone(st.Uname)
	if !exact {
		want = settings.BothLeftAlone(facts.LeftAlone.Of(st), want)
	}
	return facts.LeftAlone.Update(st, want)
}

// recordLeftAlone keeps the status in line with the nodes' policies.
func (c *Core) recordLeftAlone() {
	c.broadcastPolicy()
	for _, st := range c.snap.CIB.Status.Nodes {
		if s := c.sessions[st.Uname]; s != nil && s.up && s.ID == st.ID && (settings.Online(st) || s.remote && c.isServing(st)) {
			shrinks := s.told == c.policies.number && c.planned >= c.policies.since && facts.LeftAlone.Of(st) != c.leftAlone(st.Uname) && c.isProbed(st)
			c.commitOnce("alone:"+st.ID, c.leftAloneChanges(st, shrinks)...)
		}
	}
}

// isProbed reports whether a node has answered the probes that are due. Until then, its record is the only sign that an
// operator may have started something there. A remote node without a connection is probed only by its drain, and a guest not at all.
func (c *Core) isProbed(st *cib.NodeState) bool {
	unconnected := func(r settings.RemoteNode) bool {
		return r.ID == st.ID && !slices.ContainsFunc(r.Via, c.isUp)
	}
	if slices.ContainsFunc(c.remoteNodes(), unconnected) {
		return facts.Stranded.Of(st) && c.isAtRest()
	}
	return c.isAtRest() || !hasStaleMarks(st) && !c.compacts() // a compact record is deleted instead of marked
}

func hasStaleMarks(st *cib.NodeState) bool {
	return slices.ContainsFunc(st.Resources, func(h *cib.ResourceHistory) bool { return slices.ContainsFunc(h.Ops, instance.IsStaleMark) })
}

// inheritLeftAlone returns a new coordinator's records for all members: its predecessor may have sent them the latest policy.
func (c *Core) inheritLeftAlone() []cib.Change {
	c.broadcastPolicy()
	var out []cib.Change
	for _, st := range c.snap.CIB.Status.Nodes {
		if settings.InMembership(st) {
			out = append(out, c.leftAloneChanges(st, false)...)
		}
	}
	return out
}
