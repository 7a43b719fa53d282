package coordinator

import (
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/resources"
)

// priorityDelay returns how long self delays its fencing of target because target has the higher priority (priority-fencing-delay).
//
// Both nodes must reach the same result, or they fence each other at the same time. A follower whose peer may have committed other priorities
// therefore claims no lead, if its usual wait is far enough from both times at which the peer may begin.
func (t *Takeover) priorityDelay(self, target string) time.Duration {
	c := t.snap
	delay := settings.Of(&c.Configuration).Duration("priority-fencing-delay")
	unsure := target == t.self && t.undecided && !t.ledLast() && delay >= 2*headStart(c)
	if delay == 0 || unsure || nodePriority(c, target) <= nodePriority(c, self) {
		return 0
	}
	return delay
}

// RunsNothing reports whether a node is in standby or is shutting down, so that no service would remain if it won the fence race.
func RunsNothing(c *cib.CIB, node string) bool {
	st := c.NodeState(node)
	return st != nil && (facts.ShuttingDown(st) || settings.Of(&c.Configuration).NodeTrue(c.NodeByName(node), st, "standby"))
}

// idleWait returns how much longer a node that runs nothing delays its fencing, so that the peer's is over by then. The configured lead is
// sized for a slow device, so the peer gets it in full, whichever node it favors. If this node's firewall rejects connections, the peer first
// waits for a daemon restart, and may then yield its lead.
func (t *Takeover) idleWait(target string) time.Duration {
	ahead, behind := max(t.longestLead(t.self, target), 0), max(t.longestLead(target, t.self), 0)
	late := max(t.peer.Restart-t.peer.Noticed-t.peer.Silence(), 0)
	wait := 2*ahead + late
	if facts.Pill.Has(t.snap.NodeState(t.selfID)) {
		wait += switchTime // until it has read the peer's pill: otherwise the names would decide
	}
	if late > behind/2 {
		wait += yielded(t.snap, behind)
	}
	return wait
}

// nodePriority sums the priorities of a node's active instances.
func nodePriority(c *cib.CIB, node string) (sum int) {
	st := c.NodeState(node)
	if st == nil {
		return 0
	}
	s, priorities := settings.Of(&c.Configuration), map[string]int{}
	s.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		v, _ := s.Meta(r, ancestors, "priority")
		priorities[r.ID], _ = cib.ParseScore(v)
	})
	for _, h := range st.Resources {
		sum += activePriority(h, priorities)
	}
	return sum
}

// activePriority returns the priority of an active instance, plus one if it is promoted.
func activePriority(h *cib.ResourceHistory, priorities map[string]int) int {
	f, priority := instance.Of(h), priorities[cib.BaseID(h.ID)]
	state := instance.Stopped
	if op := f.Pending; op != nil && op.Operation != resources.Start && op.Operation != resources.Monitor && op.Operation != resources.Stop {
		state = instance.Started // the other operations run only on an active instance
	} else if op == nil && f.Last != nil && f.Last.Operation != resources.MigrateTo {
		state = instance.StateAfter(f.Last)
	}
	switch {
	case state == instance.Promoted && priority > 0:
		return priority + 1
	case state == instance.Promoted || state == instance.Started:
		return priority
	}
	return 0
}
