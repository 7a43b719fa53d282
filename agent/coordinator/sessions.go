package coordinator

import (
	"cmp"
	"fmt"
	"sort"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/network/membership"
	"paceline/agent/sys/lists"
	"paceline/fencing"
)

// session is the connection to a node's executor.
type session struct {
	SessionUp        // what the node said when it last opened; its Attributes and Inventory until they are committed
	remote    bool   // it is no member
	address   string // that was dialed
	up        bool
	withdrawn bool   // see withdraw
	told      uint64 // number of the newest Inform that the node has acknowledged

	opening   bool
	failing   bool // it was logged that it cannot be opened
	downSince time.Time
	why       string
	retryAt   time.Time
	stranger  time.Time // since when another daemon responds than the one that gossip knows

	strandedSince time.Time // see markStranded

	// inFlight counts, by resource, the results still to come of operations that earlier coordinators ordered.
	inFlight   map[string]int
	inFlightBy time.Time
	repeats    []string // those of inFlight that have ended already, and come first
	repeatsBy  time.Time
}

func (c *Core) session(node string) *session {
	s := c.sessions[node]
	if s == nil {
		s = &session{}
		c.sessions[node] = s
	}
	return s
}

func (c *Core) isUp(node string) bool { return c.sessions[node] != nil && c.sessions[node].up }

func (c *Core) isUpAs(node, incarnation string) bool {
	return c.isUp(node) && c.sessions[node].Incarnation == incarnation
}

// live returns the names of the members that have a session, this one first, then sorted.
func (c *Core) live() []string {
	var out []string
	for name, s := range c.sessions {
		if s.up && name != c.cfg.Self && !s.remote {
			out = append(out, name)
		}
	}
	sort.Strings(out)
	if c.isUp(c.cfg.Self) {
		out = append([]string{c.cfg.Self}, out...)
	}
	return out
}

// open keeps trying to open a session.
func (c *Core) open(now time.Time, node, address string) {
	s := c.session(node)
	if s.downSince = cmp.Or(s.downSince, now); !s.opening && !c.before(now, s.retryAt) {
		s.opening, s.address = true, address
		c.emit(OpenSession{Node: node, Addr: address})
	}
}

// connect opens a session to a member. One with another daemon than gossip's is closed first, whichever of the two is outdated.
func (c *Core) connect(now time.Time, m membership.Member) {
	if old := c.session(m.Name); old.up {
		why := "its session and its heartbeats come from different daemon instances"
		c.dropSession(now, m.Name, why)
		s := c.session(m.Name)
		if s.stranger = cmp.Or(old.stranger, now); !old.stranger.IsZero() {
			s.downSince, s.why, s.retryAt = s.stranger, why, now.Add(c.cfg.Timing.SessionRetry)
		}
	}
	c.open(now, m.Name, m.PeerAddress())
}

func (c *Core) sessionUp(now time.Time, e SessionUp) {
	s := c.session(e.Node)
	*s = session{SessionUp: e, up: true, remote: s.remote, address: s.address, stranger: s.stranger}
	if c.policies.number > 0 { // the policy in its Hello may be older
		c.emit(Inform{Node: e.Node, Number: c.policies.number, CIB: c.snap.CIB})
	}
	c.jobs.resetNode(e.Node)
	c.tied[e.Node] = now
	c.inherit(now, s, e)
	if e.FenceOrders != nil && !s.remote {
		c.fencer.Resume(now, &cib.NodeState{ID: e.ID, Uname: e.Node}, e.FenceOrders)
	}
	c.afresh()
	c.dropStalePending(e)
}

func (c *Core) sessionDown(now time.Time, e SessionDown) {
	s := c.session(e.Node)
	s.opening, s.why, s.retryAt = false, strings.ReplaceAll(e.Why, "\n", "; "), now.Add(c.cfg.Timing.SessionRetry)
	if s.up {
		s.up, s.downSince = false, now
		c.tied[e.Node] = now
		c.say("warn", "lost the session with a node", "node", e.Node, "why", e.Why)
	} else if !s.failing && !s.downSince.IsZero() && now.Sub(s.downSince) >= sessionPatience {
		s.failing = true
		c.say("warn", "node is reachable, but no session can be opened", "node", e.Node, "why", e.Why)
	}
	c.loseOrders(now, e.Node, "the session with the node was lost")
}

// dropSession ends a node's session, if there is one, and with it what was ordered through it.
func (c *Core) dropSession(now time.Time, node, why string) {
	if s := c.sessions[node]; s != nil {
		if s.up || s.opening {
			c.emit(CloseSession{Node: node, Why: why})
			c.tied[node] = now
		}
		delete(c.sessions, node)
	}
	c.loseOrders(now, node, why)
	for _, name := range lists.SortedKeys(c.sessions) { // others relay, too
		if s := c.sessions[name]; s != nil && s.Via == node {
			c.dropSession(now, name, node+", through which it was connected, is lost")
		}
	}
}

// loseOrders ends the orders in flight on a node: their results may still come, and are then recorded as what they are.
func (c *Core) loseOrders(now time.Time, node, why string) {
	for _, m := range c.machines() {
		for _, a := range m.OnNode(node) {
			m.Fail(a.ID)
			c.replan(fmt.Sprintf("%s of %s on %s has an unknown result: %s", a.Operation, a.Resource, node, why))
		}
	}
	c.fencer.Handle(now, fencing.NodeLost{Node: node})
}
