package status

import (
	"strconv"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// Hazards lists the resources that would destroy a node, or their data by running twice.
func Hazards(c *cib.CIB, live Live) []api.Problem {
	var out []api.Problem
	for _, h := range settings.Hazards(c, live.Vitals) {
		out = append(out, api.Problem{
			Name: "destroys-node", Severity: api.SeverityError, Object: "primitive " + strconv.Quote(h.Resource), Attribute: h.Parameter, What: h.Why, Hint: h.Hint,
		})
	}
	return append(out, pairFaults(c)...)
}

// NewHazards lists the hazards that a change introduces. Existing ones block no change, so that they can be fixed.
func NewHazards(old, next *cib.CIB, live Live) []api.Problem {
	return lists.Without(Hazards(next, live), Hazards(old, live)...)
}
