package status

import (
	"fmt"
	"maps"
	"slices"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
)

// LeftRunning reports the unmanaged resources that a stopped daemon has left running. A plan counts them as stopped until they are managed again.
func LeftRunning(c *cib.CIB) (out []api.Problem) {
	for _, st := range c.Status.Nodes {
		if st.InCCM != "false" || st.Expected != "down" || !canFence(&c.Configuration) {
			continue
		}
		if active := outcome.StillActive(st); len(active) > 0 {
			out = append(out, api.Problem{Name: "left-running", Severity: api.SeverityWarning, Object: st.Uname,
				What: List(active) + " may still run on " + st.Uname + ", whose daemon is stopped", Hint: "start pacelined there before you start anything by hand or end the maintenance"})
		}
	}
	return out
}

// Abandoned describes the nodes that left while resources were unmanaged there, and that are fenced because the change manages those again.
// Only the daemon may be stopped, while the resources still serve clients.
func (p Preview) Abandoned() []string {
	if !canFence(p.Old) || !canFence(p.Next) {
		return nil
	}
	var out []string
	for _, node := range slices.Sorted(maps.Keys(p.After.Nodes)) {
		if p.Before.Nodes[node] != string(api.NodeOffline) || p.After.Nodes[node] != string(api.NodeUnclean) {
			continue
		}
		active := bases(slices.DeleteFunc(slices.Clone(p.After.Active), func(at Placement) bool { return at.Node != node }))
		if len(active) > 0 {
			out = append(out, fmt.Sprintf("%s would be fenced, because %s may still run there; to avoid that, first start pacelined on it, or its connection if that is stopped",
				node, List(slices.Sorted(maps.Keys(active)))))
		}
	}
	return out
}
