package status

import (
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/fencing"
	"paceline/fencing/bmc"
)

// deviceConflicts lists the fencing devices that would act on one machine for several nodes, and the BMC devices with invalid parameters.
func deviceConflicts(c *cib.CIB) []api.Problem {
	var out []api.Problem
	add := appendTo(&out)
	for _, k := range settings.Conflicts(c, c.FenceAgentScopes()) {
		add("device-conflict", api.SeverityError, k.Devices[0], k.Text, k.Hint)
	}
	for _, d := range settings.Devices(c) {
		if !fencing.NativeBMC(d.Agent) {
			continue
		}
		if err := bmc.Check(d); err != nil && !strings.Contains(err.Error(), `"secret:`) { // only the node that runs a device resolves secrets
			add(api.ProblemParameter, api.SeverityError, d.ID, "the fence device "+d.ID+" cannot work: "+err.Error(),
				"correct it with `paceline configure edit "+d.ID+"`")
		}
	}
	return out
}

// Added returns the problems whose text is not among the known ones. It changes the second list.
func Added(known, next []api.Problem) []api.Problem {
	return slices.DeleteFunc(next, func(p api.Problem) bool {
		return slices.ContainsFunc(known, func(k api.Problem) bool { return k.What == p.What })
	})
}
