// Package admin adds load balancers to status, doctor, explain and metrics.
package admin

import (
	"paceline/agent/api"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/resources/agents/balancer/pool"
	"paceline/resources/extension"
)

// Extension covers the agents balancer and member.
var Extension = extension.Extension{
	Share:        extension.Share{Agent: extension.Builtin(pool.BalancerType), Attributes: pool.Attribute(""), Sample: pool.Connections, Named: needed},
	Faults:       clashes,
	Verify:       verify,
	ProblemKinds: problemKinds,
	Report:       report,
	Problems:     problems,
	Checks:       []extension.Check{{Name: "configuration", Run: problems}},
	Explain:      explain,
	Sections:     []extension.Section{{Title: "Balancers", Lines: func(st *api.Status) []extension.Line { return extension.TextLines(st.Balancers) }}},
	Metrics:      metrics, MetricsBefore: "ticket_granted",
}

// needed lists the node attributes that members depend on, under any rule.
func needed(c extension.Config) (names []string) {
	for _, p := range c.Primitives(extension.Builtin(pool.MemberType)) {
		for _, params := range settings.Of(&c.CIB.Configuration).ParamVariants(c.CIB.Configuration.Resource(p.ID)) {
			if name := params["needs"]; name != "" {
				names = append(names, name)
			}
		}
	}
	return names
}

func explain(st *api.Status, selected func(string) bool) (out []string) {
	for _, b := range st.Balancers {
		if selected(b.ID) {
			out = append(out, "Load balancer: "+b.Text()+".")
		}
	}
	return out
}

var metrics = []extension.Metric{
	{Name: "balancer_members", Labels: []string{"balancer", "state"},
		Help: "Number of load balancer backends in each state; if none is serving, clients get no response.",
		Collect: func(st *api.Status, emit extension.Emit) {
			for _, b := range st.Balancers {
				for _, s := range []string{api.PoolServes, api.PoolDrains, api.PoolLost, api.PoolFails} {
					n := lists.Count(b.Members, func(m api.PoolMember) bool { return m.State == s && !m.Sorry })
					emit(float64(n), b.ID, s)
				}
			}
		}},
	{Name: "balancer_connections", Labels: []string{"balancer", "node"},
		Help: "Number of connections on each load balancer backend.",
		Collect: func(st *api.Status, emit extension.Emit) {
			for _, b := range st.Balancers {
				for _, m := range b.Members {
					if !m.Server { // only nodes count their connections
						emit(float64(m.Connections), b.ID, m.Node)
					}
				}
			}
		}},
}
