package coordinator

import (
	"strconv"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/resources"
)

// priorityFormat is the log format that the first release with activePriority announces.
const priorityFormat = 3

// priorityDelay returns how long self delays its fencing of target because target has the higher priority (priority-fencing-delay).
//
// Both nodes must reach the same result, or they fence each other at the same time. So a peer of an earlier release decides the method.
func (t *Takeover) priorityDelay(self, target string) time.Duration {
	delay := settings.Of(&t.snap.Configuration).Duration("priority-fencing-delay")
	weigh := activePriority
	if m, known := t.view.ByID(t.partner); known && m.LogFormat < priorityFormat {
		weigh = legacyPriority
	}
	if delay == 0 || nodePriority(t.snap, target, weigh) <= nodePriority(t.snap, self, weigh) {
		return 0
	}
	return delay
}

// RunsNothing reports whether a node is in standby or is shutting down, so that no service would remain if it won the fence race.
func RunsNothing(c *cib.CIB, node string) bool {
	st := c.NodeState(node)
	return st != nil && (shuttingDown(c, st) || settings.Of(&c.Configuration).NodeTrue(c.NodeByName(node), st, "standby"))
}

// idleWait returns how much longer a node that runs nothing delays its fencing, so that the peer's is over by then. The configured lead is
// sized for a slow device, so the peer gets it in full, whichever node it favors. If this node's firewall rejects connections, the peer first
// waits for a daemon restart, and may then yield its lead.
func (t *Takeover) idleWait(target string) time.Duration {
	ahead, behind := max(t.longestLead(t.self, target), 0), max(t.longestLead(target, t.self), 0)
	late := max(t.refusedWait()-t.silenceWait(), 0)
	wait := 2*ahead + late
	if late > behind/2 {
		wait += yielded(t.snap, behind)
	}
	return wait
}

// nodePriority sums weigh over a node's resource histories. priorities is keyed by primitive.
func nodePriority(c *cib.CIB, node string, weigh func(h *cib.ResourceHistory, priorities map[string]int) int) (sum int) {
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
		sum += weigh(h, priorities)
	}
	return sum
}

// activePriority returns the priority of an active instance, plus one if it is promoted.
func activePriority(h *cib.ResourceHistory, priorities map[string]int) int {
	op, priority := instance.Of(h).Latest(), priorities[cib.BaseID(h.ID)]
	if op == nil || op.Operation == resources.Stop {
		return 0
	}
	if op.OpStatus == strconv.Itoa(cib.OpPending) {
		if op.Operation == resources.Start || op.Operation == resources.Monitor {
			return 0
		}
		return priority // the other operations run only on an active instance
	}
	rc, err := strconv.Atoi(op.RC)
	if err != nil || op.Operation == resources.MigrateTo {
		return 0
	}
	code := resources.ExitCode(rc)
	running := code == resources.OK || code == resources.Degraded
	promoted := code == resources.RunningPromoted || code == resources.DegradedPromoted || running && op.Operation == resources.Promote
	switch {
	case promoted && priority > 0:
		return priority + 1
	case promoted || running:
		return priority
	}
	return 0
}

// legacyPriority is the method of earlier releases. It misses every instance whose last operation is not a start.
func legacyPriority(h *cib.ResourceHistory, priorities map[string]int) (sum int) {
	if priorities[h.ID] == 0 {
		return 0
	}
	for _, op := range h.Ops {
		if op.Operation == resources.Start && op.RC == "0" {
			sum += priorities[h.ID]
		}
		if op.RC == "8" || op.Operation == resources.Promote && op.RC == "0" {
			sum++
		}
	}
	return sum
}
