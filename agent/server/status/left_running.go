package status

import (
	"fmt"
	"slices"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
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

// Exposed returns the nodes without a session whose fencing a change no longer prevents. A plan does not show them all: it waits for an
// unreachable member, and counts on the connection of a remote node that is on record or that it attempts next.
func Exposed(old, next *cib.CIB, live Live) map[string]bool {
	out := map[string]bool{}
	for _, st := range old.Status.Nodes {
		if st.Fenced != "" || live.Sessions == nil || live.Sessions[st.Uname] {
			continue
		}
		before, after := settings.LeftAlone(old, st.Uname), settings.LeftAlone(next, st.Uname)
		resumes := func(id string) bool {
			return settings.IsLeftAlone(before, cib.BaseID(id)) && !settings.IsLeftAlone(after, cib.BaseID(id))
		}
		if r, isRemote := settings.RemoteNodeByName(old, st.Uname); !isRemote {
			out[st.Uname] = st.Expected == "member" && settings.Of(&old.Configuration).Maintenance() && !settings.Of(&next.Configuration).Maintenance()
		} else if g := r.Guest; g == nil || !g.Ended && old.Resource(g.Container) != nil { // not the replica of a bundle
			active := outcome.StillActive(st)
			out[st.Uname] = slices.ContainsFunc(active, resumes) || resumes(r.Name) && (active != nil || (len(r.Via) > 0 || r.Lost) && !facts.ShuttingDown(st))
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
	for _, node := range lists.SortedKeys(p.After.Nodes) {
		fences := func(a api.Action) bool { return a.Resource == "" && a.Node == node }
		offline, lost := p.Before.Nodes[node] == string(api.NodeOffline), p.Before.Nodes[node] == string(api.NodeUnclean)
		active := lists.SortedKeys(basesOn(p.After.Active, node))
		exposed, fenced := p.Exposed[node], slices.ContainsFunc(p.After.Actions, fences)
		switch {
		case exposed && !slices.ContainsFunc(p.Old.Members(), func(n *cib.Node) bool { return n.Uname == node }):
			out = append(out, fmt.Sprintf("%s is not connected, so it may be fenced, even if its daemon is back; to avoid that, "+
				"start pacelined on it, and its connection if that is disabled, run `paceline resource cleanup %[1]s`, and wait until it is connected", node))
		case exposed, lost && fenced && !slices.ContainsFunc(p.Before.Actions, fences):
			out = append(out, node+" would be fenced, because it is unreachable; to avoid that, wait until `paceline status` shows it online")
		case p.After.Nodes[node] != string(api.NodeUnclean), offline && !canFence(p.Old), lost, len(active) == 0,
			p.After.Blocked[active[0]] != "" && !fenced:
		case !offline:
			out = append(out, node+" would be fenced: "+p.After.NodeWhy[node])
		default:
			out = append(out, fmt.Sprintf("%s would be fenced, because %s may still run there; to avoid that, first start pacelined on it, or its connection if that is stopped",
				node, List(active)))
		}
	}
	return out
}
