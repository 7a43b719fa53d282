package status

import (
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler"
	"paceline/resources/cluster"
)

// Plan is the scheduler's result in API types.
type Plan struct {
	Active  []Placement  // what runs where now
	Wanted  []Placement  // what is to run where
	Actions []api.Action // how to get there, in order
	Reasons []Reason
	Blocked map[string]string // resource instance -> why nothing is done about it
	Nodes   map[string]string // node -> state as the plan sees it: online offline standby maintenance pending unclean
	// Why explains what keeps a resource's parts off nodes; may be nil. It computes lazily and is not safe for concurrent use.
	Why func(resource string) []scheduler.Why
	// Made is the scheduler's original result; may be nil.
	Made *scheduler.Result
	// NodeWhy is why a node is in its state.
	NodeWhy map[string]string
	// Broken is set if the scheduler itself failed, which is a bug in paceline. The other fields are then empty.
	Broken string
	// Problems keep the scheduler from a good plan ("resource web: no such node ...").
	Problems []string
}

// Placement is a resource instance on a node.
type Placement = scheduler.Placement

// Reason says why a resource is, or is not, on a node. Node is empty for the resource as a whole.
type Reason = scheduler.Reason

// PlanBySchedule is the Planner of a real cluster: it runs the scheduler.
func PlanBySchedule(c *cib.CIB, now time.Time) Plan { return Planned(scheduler.Plan(c, now)) }

// Planned converts a scheduler result to a Plan.
func Planned(r *scheduler.Result) Plan {
	p := Plan{
		Active: slices.Concat(r.Initial, r.InitialInside), Wanted: slices.Concat(r.Placements, r.PlacementsInside),
		Blocked: map[string]string{}, Problems: r.Problems, Made: r, Reasons: r.Reasons, Why: r.Why,
	}
	for _, a := range r.Graph.Sequence() {
		p.Actions = append(p.Actions, api.Action{Operation: a.Operation, Resource: a.Resource, Node: a.Node, Reason: a.Reason})
	}
	p.Nodes, p.NodeWhy = map[string]string{}, map[string]string{}
	for _, n := range r.Nodes {
		p.Nodes[n.Name], p.NodeWhy[n.Name] = n.State, n.Why
	}
	for _, b := range r.Blocked {
		if b.Resource != "" && p.Blocked[b.Resource] == "" {
			p.Blocked[b.Resource] = b.Text
		}
	}
	return p
}

// BaseID strips the number of a clone's instance: "ip:1" is an instance of "ip".
func BaseID(instance string) string { return cluster.Base(instance) }

// Runs reports whether the resource is active on a node.
func Runs(p Placement) bool { return p.Node != "" && p.Role != "Stopped" }
