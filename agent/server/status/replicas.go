package status

import (
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/resources/cluster"
	"paceline/resources/extension"
)

// ReplicationRisks describes what the change costs replicated services that keep a primary: blocked writes, or lost failover slots.
func (p Preview) ReplicationRisks(c *cib.CIB) (blocked, lost []string) {
	copyOf := func(at Placement) cluster.Copy {
		copied, _ := cluster.ParseCopy(extension.Transient(c.NodeState(at.Node), cluster.CopyOf+BaseID(at.Resource)))
		return copied
	}
	needsReplica := map[string]bool{}
	current := func(plan Plan) map[string]int {
		count := map[string]int{}
		for _, at := range plan.Wanted {
			if id, copied := BaseID(at.Resource), copyOf(at); at.Role != "Stopped" && (copied.State == "primary" || copied.State == "sync") {
				count[id]++
				needsReplica[id] = needsReplica[id] || copied.NeedsReplica
			}
		}
		return count
	}
	before, after := current(p.Before), current(p.After)
	for _, at := range p.After.Wanted {
		if at.Role != "Promoted" {
			continue
		}
		id := BaseID(at.Resource)
		if needsReplica[id] && before[id] > 1 && after[id] == 1 {
			blocked = append(blocked, "writes to "+id+" block until it has a synchronous replica again")
		}
		if note := copyOf(at).Note; strings.HasPrefix(note, cluster.LacksSlots) && !slices.Contains(p.Before.Wanted, at) {
			lost = append(lost, "subscribers of "+id+" would lose unread changes on "+at.Node+" ("+note+"): let them catch up first")
		}
	}
	return blocked, lost
}
