package status

import (
	"cmp"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
	"paceline/agent/sys/lists"
	"paceline/resources/extension"
)

// verdict is the health of a resource.
type verdict struct {
	state api.HealthState
	cause string
	// disabled names the resource whose target-role keeps this one stopped.
	disabled string
}

var healthRank = map[api.HealthState]int{api.HealthStopped: 0, api.HealthHealthy: 1, api.HealthDegraded: 2, api.HealthOutage: 3}

// worse returns the worse of two verdicts, or the first of equal ones.
func worse(a, b verdict) verdict {
	if healthRank[b.state] > healthRank[a.state] {
		return b
	}
	return a
}

func outage(cause string) verdict { return verdict{state: api.HealthOutage, cause: cause} }

// healthInput is what the health of the services is derived from. Its maps are keyed by the IDs of primitives, except where noted.
type healthInput struct {
	settings *settings.Settings
	defined  map[string]*cib.Resource // every resource's configuration, by ID
	problems map[[2]string]bool       // by name and object
	plan     Plan
	status   *api.Status
	all      map[string]*api.Resource // every resource, by ID
	top      map[string]*api.Resource // the top-level resource of every resource
	lost     map[string]bool          // by node: unclean and unreachable, or missing since the cluster started
	failedOn map[string][]string
	stopping map[[2]string]bool // by primitive and node: the plan stops or demotes it
	wanted   map[string]int     // number of instances in the plan
	promoted map[string]bool    // the plan has a promoted instance
	degraded map[string][]string
	tickets  map[string][]settings.TicketDependency // those on tickets that this site does not hold
	verdicts map[string]verdict
}

// health judges the services of a complete status, and marks each with its state.
func health(c *cib.CIB, live Live, p Plan, st *api.Status) api.ServiceHealth {
	out := api.ServiceHealth{State: api.HealthHealthy, Impaired: []api.Impairment{}}
	unknown := st.Stale || live.Unheard || p.Broken != ""
	h := newHealthInput(c, p, st)
	for i := range st.Resources {
		r := &st.Resources[i]
		if r.Orphan || isFenceDevice(r) {
			continue
		}
		v := verdict{state: api.HealthUnknown}
		if !unknown {
			v = h.of(r)
		}
		if r.Health = v.state; v.state == api.HealthStopped {
			continue
		}
		out.Services++
		if v.state == api.HealthHealthy || v.state == api.HealthDegraded {
			out.Running++
		}
		if v.cause != "" {
			out.Impaired = append(out.Impaired, api.Impairment{Resource: r.ID, State: v.state, Cause: v.cause})
		}
	}
	slices.SortStableFunc(out.Impaired, func(a, b api.Impairment) int { return cmp.Compare(healthRank[b.State], healthRank[a.State]) })
	switch {
	case unknown:
		out.State = api.HealthUnknown
	case len(out.Impaired) > 0:
		out.State = out.Impaired[0].State
	}
	return out
}

func isFenceDevice(r *api.Resource) bool {
	if len(r.Children) == 0 {
		return strings.HasPrefix(r.Agent, "stonith:")
	}
	return !slices.ContainsFunc(r.Children, func(child api.Resource) bool { return !isFenceDevice(&child) })
}

func newHealthInput(c *cib.CIB, p Plan, st *api.Status) *healthInput {
	h := &healthInput{
		settings: settings.Of(&c.Configuration), defined: c.Configuration.ResourcesByID(), problems: map[[2]string]bool{},
		plan: p, status: st, all: map[string]*api.Resource{}, top: map[string]*api.Resource{}, lost: map[string]bool{},
		failedOn: map[string][]string{}, stopping: map[[2]string]bool{}, wanted: map[string]int{}, promoted: map[string]bool{},
		degraded: map[string][]string{}, tickets: map[string][]settings.TicketDependency{}, verdicts: map[string]verdict{},
	}
	for i := range st.Resources {
		for r := range extension.Walk(st.Resources[i : i+1]...) {
			h.all[r.ID], h.top[r.ID] = r, &st.Resources[i]
		}
	}
	for _, x := range st.Problems {
		h.problems[[2]string{x.Name, x.Object}] = true
	}
	for _, n := range st.Nodes {
		h.lost[n.Name] = n.State == api.NodeUnclean && !n.Online || h.hasProblem("node-missing", n.Name)
	}
	for _, f := range st.Failures {
		h.failedOn[f.Resource] = lists.AppendNew(h.failedOn[f.Resource], f.Node)
	}
	for _, a := range p.Actions {
		if a.Operation == "stop" || a.Operation == "demote" {
			h.stopping[[2]string{BaseID(a.Resource), a.Node}] = true
		}
	}
	for _, x := range p.Wanted {
		if id := BaseID(x.Resource); Runs(x) {
			h.wanted[id]++
			h.promoted[id] = h.promoted[id] || modernRole(x.Role) == "Promoted"
		}
	}
	for _, d := range degradations(c, st) {
		h.degraded[d.resource] = append(h.degraded[d.resource], d.node)
	}
	for _, d := range settings.Covered(c) {
		if !settings.HoldsTicket(c, d.Ticket) {
			h.tickets[d.Resource] = append(h.tickets[d.Resource], d)
		}
	}
	return h
}

// of judges a resource: a collection is as healthy as its worst member.
func (h *healthInput) of(r *api.Resource) verdict {
	if v, known := h.verdicts[r.ID]; known {
		return v
	}
	h.verdicts[r.ID] = outage("no node can run " + r.ID) // ends a cycle of dependencies
	v := verdict{state: api.HealthStopped}
	switch {
	case r.Kind == string(cib.KindPrimitive):
		v = h.ofPrimitive(r)
	case len(r.Children) == 0 && r.Kind == string(cib.KindBundle):
		v = h.ofBareBundle(r)
	}
	for i := range r.Children {
		if child := h.of(&r.Children[i]); i == 0 {
			v = child
		} else {
			v = worse(v, child)
		}
	}
	h.verdicts[r.ID] = v
	return v
}

// ofBareBundle judges a bundle without a primitive by its containers.
func (h *healthInput) ofBareBundle(r *api.Resource) verdict {
	if slices.ContainsFunc(h.plan.Active, func(x Placement) bool {
		return strings.HasPrefix(x.Resource, r.ID+"-") && !strings.HasPrefix(x.Resource, r.ID+"-ip-") && Runs(x) && !h.lost[x.Node]
	}) {
		return verdict{state: api.HealthHealthy}
	}
	if r.Disabled {
		return verdict{state: api.HealthStopped, disabled: r.ID}
	}
	return outage("no container of " + r.ID + " is running")
}

func (h *healthInput) ofPrimitive(r *api.Resource) verdict {
	var serving, primaries int
	var lost, failed, staying []string
	for _, i := range r.Instances {
		switch {
		case h.lost[i.Node]:
			lost = append(lost, i.Node)
		case i.Failed && (h.stopping[[2]string{r.ID, i.Node}] || r.Blocked != "" || !r.Managed):
			failed = append(failed, i.Node)
		case i.Pending != "start":
			serving++
			if i.Role == "Promoted" {
				primaries++
			}
			if !h.stopping[[2]string{r.ID, i.Node}] { // unlike the source of a migration
				staying = append(staying, i.Node)
			}
		}
	}
	cloned := h.top[r.ID].Kind == string(cib.KindClone) || h.top[r.ID].Kind == string(cib.KindBundle)
	for _, node := range h.failedOn[r.ID] {
		if (cloned || serving == 0) && !slices.Contains(r.Nodes, node) {
			failed = append(failed, node)
		}
	}
	slices.Sort(failed)
	cause := ""
	switch {
	case len(lost) > 0 && h.hasProblem("node-missing", lost[0]):
		cause = "waiting for " + List(lost) + " to join"
	case len(lost) > 0:
		cause = "waiting for " + List(lost) + " to be fenced"
	case len(failed) > 0:
		cause = r.ID + " failed on " + List(failed)
	}
	if serving == 0 {
		return h.down(r, cause)
	}
	if primaries == 0 && h.needsPrimary(r) {
		if v, ok := h.withoutTicket(r.ID, true); ok {
			return worse(verdict{state: api.HealthHealthy}, v)
		}
		if h.promoted[r.ID] && len(lost) == 0 {
			cause = r.ID + " is being promoted"
		}
		return outage(cmp.Or(cause, "no instance of "+r.ID+" is promoted"))
	}
	switch {
	case len(lost) > 0, cause != "" && (serving < h.wanted[r.ID] || serving < h.cloneMax(r)):
	case !cloned && len(staying) > 1:
		cause = r.ID + " is active on " + List(staying)
	case serving < h.wanted[r.ID]:
		cause = "more instances are about to start"
	case slices.ContainsFunc(h.status.Data, func(d api.Data) bool { return d.WritesWait && d.Resource == h.top[r.ID].ID }):
		cause = "writes are blocked until a replica is synchronous"
	case len(h.degraded[r.ID]) > 0:
		cause = "the agent of " + r.ID + " reports a problem on " + List(h.degraded[r.ID])
	default:
		return h.byProblems(r)
	}
	return verdict{state: api.HealthDegraded, cause: cause}
}

// byProblems judges a running primitive.
func (h *healthInput) byProblems(r *api.Resource) verdict {
	if h.hasProblem("balancer-without-members", r.ID) {
		return outage("no backend of " + r.ID + " accepts connections")
	}
	if r.Agent == "ocf:paceline:dlm" || r.Agent == "ocf:pacemaker:controld" {
		for _, p := range h.status.Problems { // no monitor fails while a lockspace blocks its file system
			if p.Name == "lockspace-waits" && p.Severity == api.SeverityError {
				return verdict{state: api.HealthDegraded, cause: p.What}
			}
		}
	}
	return verdict{state: api.HealthHealthy}
}

func (h *healthInput) hasProblem(name, object string) bool {
	return h.problems[[2]string{name, object}]
}

// cloneMeta returns the first of some meta attributes that the top-level resource of a primitive has.
func (h *healthInput) cloneMeta(r *api.Resource, names ...string) (string, bool) {
	top := h.defined[h.top[r.ID].ID]
	for _, name := range names {
		if value, ok := h.settings.Meta(top, nil, name); ok {
			return value, true
		}
	}
	return "", false
}

// cloneMax is the number of instances that are configured for a primitive in a clone.
func (h *healthInput) cloneMax(r *api.Resource) int {
	if value, ok := h.cloneMeta(r, "clone-max"); ok {
		return int(number64(value))
	}
	return len(h.status.Nodes)
}

func (h *healthInput) needsPrimary(r *api.Resource) bool {
	if !h.top[r.ID].Promotable || r.Disabled || modernRole(r.TargetRole) == "Unpromoted" {
		return false
	}
	most, _ := h.cloneMeta(r, "promoted-max", "master-max")
	return most != "0"
}

// withoutTicket judges a primitive that needs a ticket that this site does not hold, in order to run or to be promoted.
func (h *healthInput) withoutTicket(id string, promotion bool) (verdict, bool) {
	for _, d := range h.tickets[id] {
		switch {
		case d.Promoted && !promotion:
		case h.hasProblem("ticket-nowhere", d.Ticket):
			return outage("no site holds ticket " + d.Ticket), true
		default:
			return verdict{state: api.HealthStopped}, true
		}
	}
	return verdict{}, false
}

// down judges a primitive of which no instance is serving. own is its failure, or the loss of its node, if any.
func (h *healthInput) down(r *api.Resource, own string) verdict {
	if r.Disabled {
		return verdict{state: api.HealthStopped, disabled: r.ID}
	}
	if v, ok := h.withoutTicket(r.ID, false); ok {
		return v
	}
	switch {
	case !h.status.Quorum.Quorate:
		return outage("there is no quorum")
	case own != "":
		return outage(own)
	case !r.Managed:
		return verdict{state: api.HealthStopped}
	case h.wanted[r.ID] > 0 && r.Blocked == "":
		return outage("waiting to be started")
	}
	var whys []scheduler.Why
	if h.plan.Why != nil {
		whys = h.plan.Why(r.ID)
	}
	for _, why := range whys {
		if why.Object == "stop-all-resources" {
			return outage(why.Text)
		}
		partner := h.all[BaseID(why.Partner)]
		if why.Node != "" || partner == nil || why.Kind != scheduler.WhyOrder && why.Kind != scheduler.WhyColocation {
			continue
		}
		switch v := h.of(partner); {
		case v.disabled != "" && h.top[v.disabled] != h.top[r.ID]:
			return outage(v.disabled + " is disabled")
		case v.state == api.HealthOutage || v.state == api.HealthStopped:
			return v
		}
	}
	return outage(cmp.Or(r.Blocked, "no node can run "+r.ID))
}
