package status

import (
	"slices"

	"paceline/agent/sys/lists"
	"paceline/resources/extension"
)

// failedOn lists the nodes on which the resource counts as active only because it failed there and has not been stopped yet.
func (x explainer) failedOn() []string {
	var nodes []string
	for r := range extension.Walk(x.status.Resources...) {
		for _, i := range r.Instances {
			if i.Failed && x.mine(i.Name) && slices.Contains(x.now, i.Node) {
				nodes = append(nodes, i.Node)
			}
		}
	}
	return lists.SortUnique(nodes)
}

// failedPlacementText says where the resource has failed, where it still runs, and where it will run.
func (x explainer) failedPlacementText(failed []string) string {
	text := x.Resource + " has failed on " + List(failed)
	if rest := lists.Without(x.now, failed...); len(rest) > 0 {
		text += " and is running on " + List(rest)
	}
	for instance := range x.plan.Blocked {
		if x.mine(instance) {
			return text + "." // the summary goes on to say why nothing is done
		}
	}
	if len(x.wanted) == 0 {
		return text + "; no node can run it."
	}
	return text + "; it will run on " + List(x.wanted) + "."
}
