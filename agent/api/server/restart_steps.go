package server

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/status"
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
// replicas is the ban that stops the replicas; its last expression is its expiry.
func restartSteps(c *cib.Configuration, replicas *cib.Location) []restartStep {
	expressions := replicas.Rules[0].Expressions
	var bans []*cib.Location
	for _, resource := range withPromoted(c, replicas.Resource) {
		id := replicas.ID + clientsInfix + resource
		expiry := *expressions[len(expressions)-1].Date
		expiry.ID = id + "-end"
		bans = append(bans, &cib.Location{ID: id, Resource: resource, Rules: []*cib.Rule{
			{ID: id + "-rule", Score: "-INFINITY", Expressions: []cib.Expression{{Date: &expiry}}},
		}})
	}
	var steps []restartStep
	if len(bans) > 0 {
		steps = append(steps, banStep("clients first", bans...))
	}
	return append(steps, banStep("replicas first", replicas))
}

func banStep(name string, bans ...*cib.Location) restartStep {
	step := restartStep{name: name}
	for _, ban := range bans {
		step.apply.Batch = append(step.apply.Batch, cib.Change{PutConstraint: &cib.PutConstraint{Constraint: cib.Constraint{Location: ban}}})
		step.undo = append(step.undo, cib.Change{DropConstraint: &cib.DropConstraint{ID: ban.ID}})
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
