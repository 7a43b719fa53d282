package status

import (
	"fmt"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
)

// forcedStops lists the resources whose last operation on a node was a stop that succeeded only by force.
func forcedStops(c *cib.CIB) []api.Problem {
	var out []api.Problem
	for n, r := range c.Status.Histories() {
		for _, op := range r.Ops {
			if id := BaseID(r.ID); op.RC == "0" && outcome.Forced(op.Operation, op.ExitReason) {
				appendTo(&out)("forced-stop", api.SeverityWarning, id, fmt.Sprintf("%s on %s was %s", id, n.Uname, op.ExitReason),
					"raise the timeout of its stop operation if it needs longer; `paceline resource cleanup "+id+"` clears this warning")
			}
		}
	}
	return out
}
