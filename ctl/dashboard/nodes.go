package dashboard

import (
	"net/url"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/ctl/outline"
	"paceline/ctl/render"
	"paceline/resources/extension"
)

// nodeTables is the section "Nodes". In a large cluster, the nodes that are simply online are in Rest, which is folded.
type nodeTables struct{ Main, Rest table }

// NodeTables lists the nodes with their addresses, versions and utilization.
func (v *live) NodeTables() nodeTables {
	used := v.utilization()
	columns := []string{"Node", "State", "Address", "Version", "Resources"}
	metered := slices.ContainsFunc(v.Nodes, func(n api.Node) bool { return len(v.outline.Capacity[n.Name]) > 0 })
	if metered {
		columns = append(columns, "Utilization")
	}
	out := nodeTables{newTable("Nodes", columns...), newTable("Other nodes", columns...)}
	for _, n := range v.Nodes {
		state, note := stateOfNode(n)
		active := cell{Text: "none"}
		if v.unclean[n.Name] {
			active.Text = "unknown"
		} else if len(n.Resources) > 0 {
			active = cell{Link: link{render.Plural(len(n.Resources), "resource"), v.Base + "/resources?q=" + url.QueryEscape(n.Name)}}
		}
		cells := []cell{
			{Link: v.linkTo("node", n.Name), Notes: notes(roleOf(n))}, {Mark: state, Notes: notes(note)}, {Text: n.Address}, {Text: n.Version}, active,
		}
		if metered {
			cells = append(cells, cell{Meters: meters(used[n.Name], v.outline.Capacity[n.Name])})
		}
		if len(v.Nodes) > nodesShown && n.State == api.NodeOnline && !n.Coordinator {
			out.Rest.add(n.Name, cells...)
		} else {
			out.Main.add(n.Name, cells...)
		}
	}
	return out
}

// utilization sums the needs of the active instances on each node.
func (v *live) utilization() map[string]outline.Amounts {
	used := map[string]outline.Amounts{}
	for r := range extension.Walk(v.Resources...) {
		for name, need := range v.outline.Needs[r.ID] {
			for _, at := range r.Instances {
				if used[at.Node] == nil {
					used[at.Node] = outline.Amounts{}
				}
				if at.Role != "Stopped" {
					used[at.Node][name] += need
				}
			}
		}
	}
	return used
}

func meters(used, capacity outline.Amounts) (out []meter) {
	for _, name := range lists.SortedKeys(capacity) {
		out = append(out, meter{name, used[name], capacity[name]})
	}
	return out
}

// stateOfNode labels a node, and gives the cause of any state but online.
func stateOfNode(n api.Node) (state mark, note string) {
	state = mark{warn, string(n.State)}
	switch n.State {
	case api.NodeOnline:
		state.Class = good
	case api.NodeUnclean, api.NodeOffline:
		state.Class = bad
	case api.NodeRestarting, api.NodePending, api.NodeLeaving:
		state.Class = busy
	case api.NodeLeft:
		state.Class = off
	}
	if n.State != api.NodeOnline && n.Cause != "" {
		note = n.Cause + render.PrefixedMoment(", since ", n.Since)
	}
	return state, note
}

func roleOf(n api.Node) string {
	var roles []string
	if n.Coordinator {
		roles = append(roles, "coordinator")
	}
	if !n.IsFullMember() {
		roles = append(roles, n.Role)
	}
	return strings.Join(roles, ", ")
}
