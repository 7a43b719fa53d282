package extension

import (
	"iter"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
	"paceline/resources"
	"paceline/resources/cluster"
)

// Config is a committed state with its resolved parameters. It is not safe for concurrent use.
type Config struct {
	CIB    *cib.CIB
	Params *scheduler.Parameters
}

// NewConfig reads a state at a time.
func NewConfig(c *cib.CIB, now time.Time) Config { return Config{c, scheduler.ReadParameters(c, now)} }

// Primitive is a configured primitive.
type Primitive struct {
	ID     string
	Agent  resources.Agent
	Params map[string]string
}

// Builtin returns the name of a built-in agent.
func Builtin(agentType string) resources.Agent {
	return resources.Agent{Class: "ocf", Provider: "paceline", Type: agentType}
}

// Primitive resolves the agent and the parameters of a primitive.
func (c Config) Primitive(r *cib.Resource) Primitive {
	return Primitive{r.ID, c.agentOf(r), c.Params.Of(r)}
}

// Primitives lists the primitives of the given agents, in the order of the configuration.
func (c Config) Primitives(agents ...resources.Agent) []Primitive {
	var out []Primitive
	for r := range c.CIB.Configuration.Walk() { // every voter does this after each commit, so it must not build a list
		if r.Kind == cib.KindPrimitive && slices.Contains(agents, c.agentOf(r)) {
			out = append(out, c.Primitive(r))
		}
	}
	return out
}

func (c Config) agentOf(r *cib.Resource) resources.Agent {
	return resources.Agent(settings.Of(&c.CIB.Configuration).Agent(r))
}

// Outermost maps each resource ID to that of the top-level resource that contains it, or to itself.
func (c Config) Outermost() map[string]string {
	out := map[string]string{}
	for r, parent := range c.CIB.Configuration.Walk() {
		if out[r.ID] = r.ID; parent != nil {
			out[r.ID] = out[parent.ID]
		}
	}
	return out
}

// Input is what reports and checks are computed from.
type Input struct {
	Config
	Status    *api.Status
	Committed cluster.Committed
	Samples   []cluster.Sample
	// State computes what agents see. It is nil in checks, and if the scheduler has failed.
	State func() cluster.State
	// Sites are the other sites, as in State.
	Sites []cluster.Site
	// Unheard means that the daemon has had no coordinator since it started, so the recorded resource state is stale.
	Unheard bool
}

// Transient returns a transient attribute of a node, or "". ns may be nil.
func Transient(ns *cib.NodeState, name string) string {
	if ns != nil {
		for _, s := range ns.Attributes {
			if value, ok := s.Get(name); ok {
				return value
			}
		}
	}
	return ""
}

// FindNode finds a node in a status; nil if there is none.
func FindNode(nodes []api.Node, name string) *api.Node {
	if i := slices.IndexFunc(nodes, func(n api.Node) bool { return n.Name == name }); i >= 0 {
		return &nodes[i]
	}
	return nil
}

// FindResource finds a resource in a status, at any depth; nil if there is none.
func FindResource(rs []api.Resource, id string) *api.Resource {
	for r := range Walk(rs...) {
		if r.ID == id {
			return r
		}
	}
	return nil
}

// Walk yields resources of a status and everything in them, parents before children.
func Walk(rs ...api.Resource) iter.Seq[*api.Resource] {
	return func(yield func(*api.Resource) bool) { walk(rs, yield) }
}

func walk(rs []api.Resource, yield func(*api.Resource) bool) bool {
	for i := range rs {
		if !yield(&rs[i]) || !walk(rs[i].Children, yield) {
			return false
		}
	}
	return true
}

// Primitives lists the primitives among resources of a status, at any depth.
func Primitives(rs ...api.Resource) (out []api.Resource) {
	for r := range Walk(rs...) {
		if r.Kind == string(cib.KindPrimitive) {
			out = append(out, *r)
		}
	}
	return out
}
