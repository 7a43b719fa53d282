package dashboard

import (
	"cmp"
	"slices"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/ctl/render"
	"paceline/resources/extension"
)

// instancesByNode returns the most notable instance of a resource, or of its members, on each node.
func instancesByNode(r *api.Resource) map[string]api.Instance {
	rank := func(i api.Instance) int {
		return slices.Index([]bool{i.Pending != "", i.Failed, i.Role == "Promoted", i.Role == "Unpromoted", true}, true)
	}
	at := map[string]api.Instance{}
	for r := range extension.Walk(*r) {
		for _, i := range r.Instances {
			if old, known := at[i.Node]; !known || rank(i) < rank(old) {
				at[i.Node] = i
			}
		}
	}
	return at
}

// stateOf labels a resource. health is that of its service.
func (v *live) stateOf(r *api.Resource, health api.HealthState) mark {
	active := len(r.Nodes) > 0
	lost := slices.ContainsFunc(r.Nodes, func(n string) bool { return v.unclean[n] })
	switch {
	case r.Role == api.RoleUnknown:
		return mark{bad, "Unknown"}
	case r.Health == api.HealthDegraded || lost && health == api.HealthDegraded:
		return mark{warn, "Degraded"}
	case lost:
		return mark{bad, r.Role + "?"}
	case r.Pending != "":
		return mark{busy, r.Pending}
	case r.Failed && active && health == api.HealthHealthy:
		return mark{warn, r.Role}
	case r.Failed && !r.Disabled:
		return mark{bad, "Failed"}
	case active && r.Health == api.HealthOutage:
		return mark{bad, "Down"}
	case active && (r.Blocked != "" || r.Maintenance || !r.Managed):
		return mark{warn, r.Role}
	case active:
		return mark{good, r.Role}
	case r.Disabled || health == api.HealthStopped:
		return mark{off, r.Role}
	}
	return mark{bad, cmp.Or(r.Role, "Stopped")}
}

// modesOf says what an operator has done to a resource.
func modesOf(r *api.Resource) []string {
	var out []string
	if r.Disabled {
		out = append(out, "stopped by an operator")
	}
	switch {
	case r.Maintenance:
		out = append(out, "in maintenance: not monitored or recovered")
	case !r.Managed:
		out = append(out, "unmanaged: monitored, but never started or stopped")
	}
	if r.Orphan {
		out = append(out, "no longer configured")
	}
	return out
}

// reasonsOf says why a resource is blocked or not running.
func reasonsOf(r *api.Resource) []string {
	return notes(render.Prefixed("blocked: ", r.Blocked), r.Why)
}

// place is where instances are, with their role where it says more than the state.
type place struct{ Role, Nodes string }

// placesOf groups the instances' nodes by role. A single role is omitted, because the state shows it.
func (v *live) placesOf(r *api.Resource) []place {
	at := map[string][]string{}
	for node, i := range instancesByNode(r) {
		if v.unclean[node] {
			node += " (unclean)"
		}
		if role := i.State(); role != "Stopped" { // a failed instance, which the state shows
			at[role] = append(at[role], node)
		}
	}
	if len(at) == 0 && len(r.Nodes) > 0 {
		return []place{{Nodes: some(r.Nodes)}}
	}
	var out []place
	for _, role := range lists.SortedKeys(at) { // Promoted before Started before Unpromoted
		slices.Sort(at[role])
		out = append(out, place{role, some(at[role])})
	}
	if len(out) == 1 {
		out[0].Role = ""
	}
	return out
}

// onlyPrimitive returns the primitive of a clone that has no group, or else the resource itself.
func onlyPrimitive(r *api.Resource) *api.Resource {
	if r.Kind == "clone" && len(r.Children) == 1 && r.Children[0].Kind == "primitive" {
		return &r.Children[0]
	}
	return r
}

// agentOf names a primitive's agent, or the kind of a collection.
func agentOf(r *api.Resource) string {
	if p := onlyPrimitive(r); p != r {
		return "clone of " + p.ID + ", " + p.Agent
	}
	if r.Kind == "primitive" {
		return r.Agent
	}
	return r.Kind
}
