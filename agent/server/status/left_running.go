package status

import (
	"fmt"
	"maps"
	"slices"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/resources"
)

// LeftRunning reports the unmanaged resources that a stopped daemon has left running. A plan counts them as stopped until they are managed again.
func LeftRunning(c *cib.CIB) (out []api.Problem) {
	for _, st := range c.Status.Nodes {
		if st.InCCM != "false" || st.Expected != "down" || !canFence(&c.Configuration) {
			continue
		}
		if active := outcome.StillActive(st); len(active) > 0 {
			appendTo(&out)("left-running", api.SeverityWarning, st.Uname, List(active)+" may still run on "+st.Uname+", whose daemon is stopped",
				"start pacelined there before you start anything by hand or end the maintenance")
		}
	}
	return out
}

// Away returns the remote nodes that have no session, and have neither been fenced nor left with nothing to recover. A plan does not show
// that, because it counts on the connection that is on record or that it attempts next.
func Away(c *cib.CIB, live Live) map[string]bool {
	out := map[string]bool{}
	for _, r := range settings.RemoteNodes(c) {
		if st := c.NodeState(r.ID); st != nil && st.Fenced == "" && r.Guest == nil && live.Sessions != nil && !live.Sessions[r.Name] {
			out[r.Name] = len(outcome.StillActive(st)) > 0 || (len(r.Via) > 0 || r.Lost) && !facts.ShuttingDown(st)
		}
	}
	return out
}

// Fenced describes the nodes that are fenced because of the change: those that run resources, and the lost ones that maintenance has spared.
// One that left while resources were unmanaged there is fenced when they are managed again, although only its daemon may be stopped.
func (p Preview) Fenced() []string {
	if !canFence(p.Next) {
		return nil
	}
	var out []string
	for _, node := range slices.Sorted(maps.Keys(p.After.Nodes)) {
		fences := func(a api.Action) bool { return a.Resource == "" && a.Node == node }
		offline, lost := p.Before.Nodes[node] == string(api.NodeOffline), p.Before.Nodes[node] == string(api.NodeUnclean)
		connects := func(a api.Action) bool { return a.Resource == node && a.Operation == resources.Start }
		active := slices.Sorted(maps.Keys(basesOn(p.After.Active, node)))
		switch {
		case p.Away[node] && slices.ContainsFunc(append(active, node), p.managesAgain):
			out = append(out, node+" is not connected, and may be fenced: make sure that it is reachable, runs pacelined, and that its connection is started")
		case p.After.Nodes[node] != string(api.NodeUnclean) || offline && !canFence(p.Old):
		case lost && slices.ContainsFunc(p.After.Actions, fences) && !slices.ContainsFunc(p.Before.Actions, fences):
			out = append(out, node+" would be fenced, because it is unreachable; to avoid that, wait until `paceline status` shows it online")
		case lost, len(active) == 0:
		case offline && slices.ContainsFunc(p.After.Actions, connects):
			out = append(out, node+" is reconnected, and may be fenced if that fails: make sure that it is reachable and runs pacelined")
		case p.After.Blocked[active[0]] != "" && !slices.ContainsFunc(p.After.Actions, fences):
		case !offline:
			out = append(out, node+" would be fenced: "+p.After.NodeWhy[node])
		default:
			out = append(out, fmt.Sprintf("%s would be fenced, because %s may still run there; to avoid that, first start pacelined on it, or its connection if that is stopped",
				node, List(active)))
		}
	}
	return out
}

func (p Preview) managesAgain(id string) bool {
	return p.Before.Made != nil && p.After.Made != nil && p.Before.Made.Unwatched().Primitives[id] && !p.After.Made.Unwatched().Primitives[id]
}
