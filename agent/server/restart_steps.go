package server

import (
	"context"
	"fmt"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
)

// restartStep is one commit that prepares the restart of a promotable clone.
type restartStep struct {
	name  string
	apply cib.Change
	undo  []cib.Change
}

// clientsInfix follows the ID of the replicas' ban in the IDs of the bans that go with it.
const clientsInfix = "-before-"

// restartSteps stops what is colocated with the promoted role, such as its virtual IP, and then the replicas. A primary that still takes
// writes without replicas either acknowledges them unreplicated or blocks them, and a blocked commit makes its demotion time out.
// There are no steps unless the clone has both promoted instances and replicas. The bans expire, in case no coordinator is left to remove them.
func (s *handler) restartSteps(ctx context.Context, snap status.Snapshot, clone *cib.Resource, wait time.Duration) (steps []restartStep) {
	if !clone.Promotable() {
		return nil
	}
	now := time.Now()
	members, primaries, replicas := status.Primitives(clone), map[string]bool{}, false
	for _, p := range s.planOf(ctx, snap, now).Active {
		if slices.Contains(members, status.BaseID(p.Resource)) {
			if promoted(p.Role) {
				primaries[p.Node] = true
			} else {
				replicas = true
			}
		}
	}
	if len(primaries) == 0 || !replicas {
		return nil
	}
	prefix, end := replicasBan(clone.ID), now.Add(3*wait)
	offReplicas := func(id, role string) *cib.Location {
		var nodes []cib.Expression
		for i, node := range lists.SortedKeys(primaries) {
			nodes = append(nodes, nodeExpression(fmt.Sprintf("%s-node%d", id, i+1), "ne", node))
		}
		return expiring(id, clone.ID, role, "-INFINITY", end, nodes...)
	}
	var clients []*cib.Location
	for _, resource := range withPromoted(&snap.CIB.Configuration, clone.ID) {
		ban := expiring(prefix+clientsInfix+resource, resource, "", "-INFINITY", end)
		ban.Rules[0].BooleanOp = "" // it has one expression
		clients = append(clients, ban)
	}
	if len(clients) > 0 && !lists.Overlap(members, settings.Unmanaged(snap.CIB, "")) {
		// The promoted role is pinned: the scores of the stopped clients may be all that held it in place.
		steps = append(steps, banStep("clients first", append(clients, offReplicas(prefix+"-pin", "Promoted"))...))
	}
	return append(steps, banStep("replicas first", offReplicas(prefix, "")))
}

func banStep(name string, bans ...*cib.Location) restartStep {
	step := restartStep{name: name}
	for _, ban := range bans {
		step.apply.Batch = append(step.apply.Batch, putLocation(ban))
		step.undo = append(step.undo, dropConstraint(ban.ID))
	}
	return step
}

// withPromoted lists the resources that run only beside a promoted instance of the clone.
func withPromoted(c *cib.Configuration, clone string) []string {
	var out []string
	for _, k := range c.Constraints {
		x := k.Colocation
		if x == nil || x.With != clone || !promoted(x.WithRole) || promoted(x.Role) || slices.Contains(out, x.Resource) {
			continue
		}
		if score, err := cib.ParseScore(x.Score); err == nil && score == cib.Infinity {
			out = append(out, x.Resource)
		}
	}
	return out
}

// replicasBan is the ID of the constraint that stops the replicas of a clone during its restart.
func replicasBan(clone string) string { return status.BanPrefix + clone + "-replicas" }
