package status

import (
	"slices"
	"strconv"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// Hazards lists the definitions that would destroy a node, or data by running a resource twice.
func Hazards(c *cib.CIB, live Live) []api.Problem {
	var out []api.Problem
	for _, h := range settings.Hazards(c, live.Vitals) {
		out = append(out, api.Problem{
			Name: "destroys-node", Severity: api.SeverityError, Object: "primitive " + strconv.Quote(h.Resource), Attribute: h.Parameter, What: h.Why, Hint: h.Hint,
		})
	}
	return slices.Concat(out, pairFaults(c), ambiguousNodes(c))
}

// ambiguousNodes lists the remote and guest nodes that have another node's name. That node would be fenced, or count as empty. Fence
// devices ignore case.
func ambiguousNodes(c *cib.CIB) (out []api.Problem) {
	defined := cib.CIB{Configuration: c.Configuration}
	defined.Configuration.Nodes = nil // a member would take precedence
	taken := map[string]bool{}
	for _, n := range c.Configuration.Members() {
		taken[strings.ToLower(n.Uname)] = true
	}
	for _, r := range settings.RemoteNodes(&defined) {
		name := strings.ToLower(r.Name)
		if taken[name] {
			appendTo(&out)("name-collision", api.SeverityError, r.Name, r.Name+" cannot be a remote or guest node: another node has that name, if case is ignored",
				"choose another name, or remove the other node first with `paceline cluster leave`")
		}
		taken[name] = true
	}
	return out
}
