package status

import (
	"cmp"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// tree builds the resources of a status.
type tree struct {
	c                  *cib.Configuration
	status             *cib.Status
	plan               Plan
	live               Live
	failed             map[[2]string]bool // node, instance
	clusterMaintenance bool

	settings *settings.Settings
	active   map[string][]Placement // by base ID
	blocked  map[string]string      // by base ID: the first reason, in alphabetical order, why nothing is done
	inFlight map[string]string      // by base ID: the first operation in flight, other than a monitor
	failedID map[string]bool
	why      map[string]string    // by base ID: why nothing of it is to run
	pending  map[[2]string]string // by node and instance: the operation under way
	absences map[string][]failure // by base ID: probes that found no agent, or nothing that it could run
}

func (t *tree) resources() []api.Resource {
	t.active, t.failedID, t.why = map[string][]Placement{}, map[string]bool{}, map[string]string{}
	t.settings, t.blocked = settings.Of(t.c), map[string]string{}
	t.underWay()
	for instance, why := range t.plan.Blocked {
		if id := BaseID(instance); t.blocked[id] == "" || why < t.blocked[id] {
			t.blocked[id] = why
		}
	}
	for _, r := range t.plan.Reasons {
		if _, why, found := strings.Cut(r.Text, " is not running: "); found && r.Node == "" && t.why[BaseID(r.Resource)] == "" {
			t.why[BaseID(r.Resource)] = why
		}
	}
	for _, p := range t.plan.Active {
		if Runs(p) {
			t.active[BaseID(p.Resource)] = append(t.active[BaseID(p.Resource)], p)
		}
	}
	for at := range t.failed {
		t.failedID[BaseID(at[1])] = true
	}
	out := []api.Resource{}
	for _, r := range t.c.Resources {
		out = append(out, t.resource(r, nil))
	}
	return append(out, t.orphans()...)
}

// underWay finds the operations that change what an instance is: starts and promotes are committed before their orders leave, of
// the others the coordinator knows.
func (t *tree) underWay() {
	t.pending, t.inFlight = map[[2]string]string{}, map[string]string{}
	for n, h := range t.status.Histories() {
		if op := instance.Of(h).Pending; op != nil {
			t.pending[[2]string{n.Uname, h.ID}] = op.Operation
		}
	}
	for _, a := range t.live.Transition.Pending {
		if a.InFlight && a.Node != "" {
			t.pending[[2]string{a.Node, a.Resource}] = a.Operation
		}
		if id := BaseID(a.Resource); a.InFlight && a.Operation != "monitor" && t.inFlight[id] == "" {
			t.inFlight[id] = strings.TrimSpace(a.Operation + " on " + a.Node)
		}
	}
}

// absent says on which nodes a probe found that a resource cannot run, unless it is active there.
func (t *tree) absent(id string, active []string) map[string]string {
	if t.absences == nil {
		t.absences = map[string][]failure{}
		for _, f := range recorded(&cib.CIB{Status: *t.status}) {
			if f.absent {
				t.absences[f.Resource] = append(t.absences[f.Resource], f)
			}
		}
	}
	var out map[string]string
	for _, f := range t.absences[id] {
		if slices.Contains(active, f.Node) {
			continue
		}
		if out == nil {
			out = map[string]string{}
		}
		out[f.Node] = f.RCText
		if f.Reason != "" {
			out[f.Node] += ": " + f.Reason
		}
	}
	return out
}

// doing returns the operation under way that changes what an instance is; empty if there is none.
func (t *tree) doing(node, instance string) string {
	for _, name := range []string{instance, BaseID(instance)} {
		if op := t.pending[[2]string{node, name}]; api.PendingRole(op) != "" {
			return op
		}
	}
	return ""
}

// resource describes one resource; ancestors are those it is part of, from the direct parent up.
func (t *tree) resource(r *cib.Resource, ancestors []*cib.Resource) api.Resource {
	out := api.Resource{ID: r.ID, Kind: string(r.Kind), Nodes: []string{}, Promotable: r.Promotable()}
	s := t.settings
	out.Managed = !t.clusterMaintenance && s.Managed(r, ancestors)
	out.Maintenance = s.MetaTrue(r, ancestors, "maintenance", false)
	if v, ok := s.Meta(r, ancestors, "target-role"); ok {
		out.TargetRole = strings.Replace(v, settings.RestartRole, "Stopped", 1)
		out.Disabled = strings.EqualFold(v, "Stopped")
	}
	if r.Kind == cib.KindPrimitive {
		out.Agent = s.Agent(r).String()
		t.fill(&out, r.ID)
		if slices.ContainsFunc(ancestors, func(a *cib.Resource) bool { return a.Kind == cib.KindClone }) {
			out.Absent = t.absent(r.ID, out.Nodes)
		}
		return out
	}
	out.Role = t.idle()
	for _, child := range r.Children {
		ch := t.resource(child, append([]*cib.Resource{r}, ancestors...))
		out.Children = append(out.Children, ch)
		out.Role = better(out.Role, ch.Role)
		out.Failed = out.Failed || ch.Failed
		out.Blocked = cmp.Or(out.Blocked, ch.Blocked)
		for _, n := range ch.Nodes {
			out.Nodes = lists.AppendNew(out.Nodes, n)
		}
	}
	return out
}

// idle is the role of what is not known to be active anywhere.
func (t *tree) idle() string {
	if t.live.Unheard || t.live.Alone != nil {
		return api.RoleUnknown
	}
	return "Stopped"
}

// fill adds what runs where to a primitive.
func (t *tree) fill(out *api.Resource, id string) {
	out.Role = t.idle()
	for _, p := range t.active[id] {
		role := modernRole(p.Role)
		doing := t.doing(p.Node, p.Resource)
		if doing == "promote" && role == "Promoted" {
			role = "Unpromoted" // it may have become promoted meanwhile, and is not before the operation has ended
		}
		in := api.Instance{Name: p.Resource, Node: p.Node, Role: role, Pending: doing, Failed: t.failed[[2]string{p.Node, p.Resource}]}
		in.Failed = in.Failed || t.failed[[2]string{p.Node, id}] // the history of an anonymous clone has no instance numbers
		out.Instances = append(out.Instances, in)
		out.Role = better(out.Role, role)
		out.Nodes = lists.AppendNew(out.Nodes, p.Node)
	}
	out.Failed, out.Pending, out.Blocked = t.failedID[id], t.inFlight[id], t.blocked[id]
	if len(out.Instances) == 0 && !out.Disabled && out.Blocked == "" && out.Role != api.RoleUnknown {
		out.Why = t.why[id]
	}
}

// orphans are instances that run and are no longer configured.
func (t *tree) orphans() []api.Resource {
	var out []api.Resource
	index, configured := map[string]int{}, t.c.ResourcesByID()
	implicit := t.implicit()
	for _, p := range t.plan.Active {
		id := BaseID(p.Resource)
		if !Runs(p) || configured[id] != nil || configured[p.Resource] != nil || implicit(id) {
			continue
		}
		i, ok := index[id]
		if !ok {
			i = len(out)
			index[id] = i
			out = append(out, api.Resource{ID: id, Kind: string(cib.KindPrimitive), Agent: t.recordedAgent(p), Role: "Started", Managed: true, Orphan: true})
		}
		out[i].Nodes = append(out[i].Nodes, p.Node)
		out[i].Instances = append(out[i].Instances, api.Instance{Name: p.Resource, Node: p.Node, Role: modernRole(p.Role)})
	}
	return out
}

// recordedAgent returns the agent with which an instance was started.
func (t *tree) recordedAgent(p Placement) string {
	for n, h := range t.status.Histories() {
		if n.Uname == p.Node && BaseID(h.ID) == BaseID(p.Resource) {
			return h.Agent.String()
		}
	}
	return ""
}

// implicit returns a test of whether a resource comes with another one: the containers, addresses and connections of a bundle, and the
// connection to a guest node.
func (t *tree) implicit() func(id string) bool {
	bundles, guests := map[string]bool{}, map[string]bool{}
	for r := range t.c.Walk() {
		if r.Kind == cib.KindBundle {
			bundles[r.ID] = true
		}
		if guest, ok := MetaOf(r.Meta, "remote-node"); ok {
			guests[guest] = true
		}
	}
	return func(id string) bool {
		for i := range len(id) {
			if id[i] == '-' && bundles[id[:i]] {
				return true
			}
		}
		return guests[id]
	}
}

// modernRole returns today's name of a role.
func modernRole(role string) string {
	switch role {
	case "Master":
		return "Promoted"
	case "Slave":
		return "Unpromoted"
	}
	return role
}

var roleRank = map[string]int{"Stopped": 0, "Unpromoted": 1, "Started": 2, "Promoted": 3}

func better(a, b string) string {
	if roleRank[b] > roleRank[a] {
		return b
	}
	return a
}
