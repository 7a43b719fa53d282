package outcome

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/resources"
)

// Until migrate_from begins, the source's record of migrate_to is the only sign that a resource may be on the target. Whatever removes that record
// must have the target probed, or the resource could be started a second time.

// Departure returns the last operation of a resource on a node if that is a migration which may have reached its target; else nil.
func Departure(source *cib.NodeState, resource string) *cib.OpRecord {
	op := instance.On(source, resource).Latest()
	if op == nil || op.Operation != resources.MigrateTo || op.MigrateTarget == source.Uname || len(op.Refusals()) > 0 {
		return nil
	}
	return op
}

// Defining returns the last operation of a resource on a node or, if it is not known to be active there, the migration that may have brought it.
func Defining(c *cib.CIB, st *cib.NodeState, resource string) *cib.OpRecord {
	last := instance.On(st, resource).Latest()
	for i := 0; st != nil && (last == nil || isStopped(last)) && i < len(c.Status.Nodes); i++ {
		if left := Departure(c.Status.Nodes[i], resource); left != nil && left.MigrateTarget == st.Uname {
			return left
		}
	}
	return last
}

// reprobeTarget returns the changes that must accompany the removal of a resource's last operation on a node. If a migration's target still
// shows the resource as stopped, it counts as active there until a probe or a stop has answered.
func reprobeTarget(c *cib.CIB, source *cib.NodeState, resource string) []cib.Change {
	left := Departure(source, resource)
	if left == nil {
		return nil
	}
	target := c.NodeState(left.MigrateTarget)
	h, agent := instance.History(target, resource), instance.History(source, resource).Agent
	f := instance.Of(h)
	// Only for a removed resource, which no probe would find, do the clocks decide.
	stoppedSince := h == nil && c.Configuration.Resource(cib.BaseID(resource)) == nil && !isPending(left) && instance.JoinedAfter(target, left)
	if f.Last != nil { // a probe of the migration's own transition has preceded it
		order := slices.Compare(instance.Transition(f.Last), instance.Transition(left))
		stoppedSince = order >= 0 && f.Last.Operation == resources.Stop || order > 0 && !isPending(left)
	}
	switch {
	case f.MayBeActive():
	case settings.InMembership(target) && !stoppedSince && agent != settings.RemoteAgent:
		return assume(target, &cib.ResourceHistory{ID: resource, Agent: agent}, left, resources.OK)
	case h != nil:
		return []cib.Change{Reprobe(target, h)}
	}
	return nil
}
