package status

import (
	"fmt"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// networkProblems lists the nodes that could not serve a virtual IP. That is an error if it leaves the address without a backup.
func networkProblems(c *cib.CIB, st *api.Status) (out []api.Problem) {
	nodes, able := map[string]int{}, map[string]int{} // by resource
	each := func(f func(node string, r settings.LinkReport)) {
		for _, n := range c.Status.Nodes {
			for _, r := range settings.LinkReports(n) {
				if settings.Online(n) && !st.Stale && len(r.Resources) > 0 {
					f(n.Uname, r)
				}
			}
		}
	}
	each(func(_ string, r settings.LinkReport) {
		for _, id := range r.Resources {
			if nodes[id]++; r.Outage == "" && r.Obstacle == "" {
				able[id]++
			}
		}
	})
	each(func(node string, r settings.LinkReport) {
		p := api.Problem{Name: "address-unreachable", Severity: api.SeverityWarning, Object: node, Hint: "check the switch port, VLAN and routes of " + r.Name + " on " + node}
		switch {
		case r.Outage != "" && nodes[r.Resources[0]] > 1: // otherwise its only neighbors may have been the other nodes
			p.What = fmt.Sprintf("%s may be unable to serve %s: no neighbor responds on %s", node, List(r.Resources), r.Name)
		case r.Obstacle != "":
			p.What = fmt.Sprintf("%s cannot take over %s without a coordinator: %s", node, List(r.Resources), r.Obstacle)
		default:
			return
		}
		if able[r.Resources[0]] < 2 {
			p.Severity = api.SeverityError
		}
		out = append(out, p)
	})
	return out
}
