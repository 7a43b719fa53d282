package command

import (
	"fmt"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler"
	"paceline/agent/sys/lists"
	"paceline/resources/extension"
)

var resourceScoresCommand = command{
	path: "resource scores", short: "show the placement scores of resources on each node", run: runScores,
	long: "Use 'explain' to see the reasons behind the scores.",
	args: anyResources, flags: onlyJSON,
	examples: []string{"paceline resource scores web"},
}

// runScores shows what every node is worth to every instance now, as the scheduler sees it.
func runScores(in *invocation) error {
	state, err := in.state()
	if err != nil {
		return err
	}
	var wanted []string
	for _, id := range in.args {
		ids := inside(&state.CIB.Configuration, id)
		if len(ids) == 0 {
			return noResource(id, state.CIB.Configuration.ResourceIDs())
		}
		wanted = append(wanted, ids...)
	}
	list := lists.Filter(scheduler.Plan(state.CIB, time.Now()).Scores(), func(s scheduler.Score) bool {
		return len(wanted) == 0 || slices.Contains(wanted, cib.BaseID(s.Resource))
	})
	if in.json() {
		return in.writeJSON(struct {
			Schema   int               `json:"schema"`
			Revision uint64            `json:"revision"`
			Scores   []scheduler.Score `json:"scores"`
		}{api.Schema, state.Revision, nonNil(list)})
	}
	w := extension.Table(in.Out)
	fmt.Fprintln(w, "RESOURCE\tNODE\tSCORE")
	for _, s := range list {
		fmt.Fprintf(w, "%s\t%s\t%s\n", s.Resource, s.Node, s.Score)
	}
	return w.Flush()
}

// anyResources are the arguments of a command that shows some resources, or all.
var anyResources = []arg{{name: "RESOURCE", kind: argResource, optional: true, repeat: true}}
