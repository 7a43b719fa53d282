package server

import (
	"fmt"
	"slices"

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
// replicas is the ban that stops the replicas; its last expression is its expiry.
func restartSteps(c *cib.CIB, replicas *cib.Location) []restartStep {
	expressions := replicas.Rules[0].Expressions
	var bans []*cib.Location
	for _, resource := range withPromoted(&c.Configuration, replicas.Resource) {
		id := replicas.ID + clientsInfix + resource
		expiry := *expressions[len(expressions)-1].Date
		expiry.ID = id + "-end"
		bans = append(bans, &cib.Location{ID: id, Resource: resource, Rules: []*cib.Rule{
			{ID: id + "-rule", Score: "-INFINITY", Expressions: []cib.Expression{{Date: &expiry}}},
		}})
	}
	var steps []restartStep
	unmanaged := settings.Unmanaged(c, "")
	leftAlone := lists.Overlap(status.Primitives(c.Configuration.Resource(replicas.Resource)), unmanaged)
	if len(bans) > 0 && !leftAlone {
		steps = append(steps, banStep("clients first", append(bans, pinPromoted(replicas))...))
	}
	return append(steps, banStep("replicas first", replicas))
}

// pinPromoted keeps the promoted role away from the replicas. The scores of the stopped clients may be all that held it in place.
func pinPromoted(replicas *cib.Location) *cib.Location {
	id := replicas.ID + "-pin"
	rule := &cib.Rule{ID: id + "-rule", Score: "-INFINITY", BooleanOp: "and", Role: "Promoted"}
	for i, e := range replicas.Rules[0].Expressions {
		if e.Attribute != nil {
			e.Attribute = new(*e.Attribute)
			e.Attribute.ID = fmt.Sprintf("%s-node%d", id, i+1)
		} else {
			e.Date = new(*e.Date)
			e.Date.ID = id + "-end"
		}
		rule.Expressions = append(rule.Expressions, e)
	}
	return &cib.Location{ID: id, Resource: replicas.Resource, Rules: []*cib.Rule{rule}}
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
