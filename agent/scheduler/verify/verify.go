// Package verify checks a finished transition graph against safety rules 1 and 2, and against what the cluster must leave alone.
//
// It is a second opinion on the scheduler. It reads only the graph and a list of facts, knows no constraint, and shares no ordering code with the
// scheduler. Check is pure. Its time is linear in the size of the graph as long as an action's preconditions are near it; the instances of an
// anonymous clone are also compared with each other.
package verify

import (
	"cmp"
	"fmt"
	"slices"

	"paceline/agent/transition"
	"paceline/resources"
)

// State is what is known before the transition. Nodes may omit those with the zero value.
type State struct {
	Instances []Instance
	Nodes     map[string]Node
}

// Instance is a primitive, or one instance of a cloned primitive.
type Instance struct {
	Name string
	// Clone is shared by the instances of one cloned primitive, of which at most PromotedMax may be promoted.
	Clone       string
	PromotedMax int
	// Max is how many instances of an anonymous clone may be active, one on each node. It is 0 for an instance that has its own identity.
	Max       int
	Active    []string // nodes where it runs, or has failed
	Unknown   []string // nodes where it may run, and was not probed
	Promoted  bool     // or its demotion failed
	Unmanaged bool
	Harmless  bool // a second copy does no harm, as with a fence device
}

// Node is the state of a node.
type Node struct {
	Maintenance bool
	Lost        bool   // it takes no orders, so only a fencing ends what it runs
	Container   string // the resource with which a guest node ends
	Connection  string // of a remote or guest node that stays disconnected: only a probe of this resource can show that it is in use
}

// Held is an action that must not run. Why is empty if it only waits for another such action.
type Held struct {
	Action *transition.Action
	Why    string
}

// Check returns the actions that break a rule, followed by those that wait for them. The rest of the graph is safe to run.
func Check(g *transition.Graph, s State) []Held {
	c := newChecker(g, s)
	var held []Held
	for _, a := range c.changes {
		if why := c.check(a); why != "" {
			held = append(held, Held{a, why})
		}
	}
	if held == nil {
		return nil
	}
	next, seen := map[int][]*transition.Action{}, map[*transition.Action]bool{}
	for _, a := range g.Actions {
		for _, id := range a.After {
			next[id] = append(next[id], a)
		}
	}
	for _, h := range held {
		seen[h.Action] = true
	}
	for i := 0; i < len(held); i++ {
		for _, a := range next[held[i].Action.ID] {
			if !seen[a] {
				seen[a], held = true, append(held, Held{Action: a})
			}
		}
	}
	return held
}

// instance is an Instance with its actions. Pseudo actions count: they stand for operations that are in flight, or implied.
type instance struct {
	*Instance
	probes   []probe
	changes  []*transition.Action
	visiting bool // a damaged history may place a container in its own guest
}

// probe has what is read of a probe. Most actions of a large graph are probes, and those of one instance are far apart in memory.
type probe struct {
	id   int
	node string
}

type checker struct {
	nodes     map[string]Node
	instances map[string]*instance
	clones    map[string][]*instance
	fencings  map[string]*transition.Action
	changes   []*transition.Action // the operations other than monitors
	order     ancestry
	probed    map[string]*transition.Action // by node: the action being checked, if it follows all probes there
}

func newChecker(g *transition.Graph, s State) *checker {
	c := &checker{
		nodes: s.Nodes, instances: make(map[string]*instance, len(s.Instances)), clones: map[string][]*instance{},
		fencings: map[string]*transition.Action{}, probed: map[string]*transition.Action{},
	}
	c.order.actions, c.order.seen = make([]*transition.Action, len(g.Actions)+1), make([]int, len(g.Actions)+1)
	for i := range s.Instances {
		in := &instance{Instance: &s.Instances[i], probes: make([]probe, 0, len(s.Instances[i].Unknown))}
		c.instances[in.Name] = in
		if in.Clone != "" {
			c.clones[in.Clone] = append(c.clones[in.Clone], in)
		}
	}
	for _, a := range g.Actions {
		c.order.add(a)
		if a.Kind == transition.KindResource && a.Operation != resources.Monitor {
			c.changes = append(c.changes, a)
		}
		switch in := c.instances[a.Resource]; {
		case a.Kind == transition.KindFence && a.Operation != "on":
			c.fencings[a.Node] = a
		case in == nil || a.IntervalMS > 0:
		case a.Operation == resources.Monitor:
			in.probes = append(in.probes, probe{a.ID, a.Node})
		default:
			in.changes = append(in.changes, a)
		}
	}
	return c
}

// check returns why an action must not run, or "".
func (c *checker) check(a *transition.Action) string {
	op := a.Operation
	activates := op == resources.Start || op == resources.Promote || op == resources.MigrateTo || op == resources.MigrateFrom
	if !activates && op != resources.Stop && op != resources.Demote && op != resources.ReloadAgent {
		return ""
	}
	switch self := c.instances[a.Resource]; {
	case self == nil:
		return "the resource is unknown"
	case self.Unmanaged:
		return "the resource is unmanaged"
	case c.nodes[a.Node].Maintenance:
		return a.Node + " is in maintenance"
	case activates && !self.Harmless:
		return c.checkExclusion(a, self)
	}
	return ""
}

// checkExclusion checks that one more instance may be active or promoted when an action begins.
func (c *checker) checkExclusion(a *transition.Action, self *instance) string {
	target, source := cmp.Or(a.Meta["migrate_target"], a.Node), a.Meta["migrate_source"]
	rivals, limit, begins, role := []*instance{self}, 1, resources.Start, "active"
	promotes := a.Operation == resources.Promote
	switch {
	case slices.Contains(self.Active, target) && !self.has(resources.Stop, target) && (!promotes || self.Promoted && !self.has(resources.Demote, target)):
		return "" // it has the role there already: the operation is repeated, or completes a migration
	case promotes:
		rivals, limit, begins, role = c.clones[self.Clone], self.PromotedMax, resources.Promote, "promoted"
	case self.Max > 0 && source != "":
		rivals, limit = c.clones[self.Clone], len(c.nodes)+len(c.instances) // a migration adds no instance
	case self.Max > 0:
		rivals, limit = c.clones[self.Clone], self.Max
	}
	c.order.from(a)
	c.noteProbes(a, rivals)
	taken, why := 0, ""
	for _, r := range rivals {
		occupies := r != self && r.has(begins, "")
		if occupies {
			why = r.Name + " also becomes " + role
		}
		for _, node := range r.Active {
			if promotes && !r.Promoted || r == self && node == source || c.ended(r, node, promotes) {
				continue
			}
			occupies, why = true, fmt.Sprintf("%s may still be %s on %s", r.Name, role, node)
			if r == self || node == target && !promotes {
				return why
			}
		}
		if occupies {
			taken++
		}
		if r != self && !promotes {
			continue // anonymous instances are unknown on the same nodes
		}
		for _, node := range r.Unknown {
			if c.probed[node] == a || c.vacated(node) {
				continue
			}
			c.probed[node] = a // it counts once
			taken, why = taken+1, fmt.Sprintf("%s may be %s on %s, where it has not been probed", r.Name, role, node)
			if node == target {
				return why
			}
		}
	}
	if taken < limit {
		return ""
	}
	return cmp.Or(why, "no instance may be "+role)
}

func (c *checker) noteProbes(self *transition.Action, rivals []*instance) {
	var late []string
	for _, r := range rivals {
		for _, p := range r.probes {
			if c.probed[p.node] = self; !c.order.follows(p.id) {
				late = append(late, p.node)
			}
		}
	}
	for _, node := range late {
		delete(c.probed, node)
	}
}

// has reports whether the graph has an operation of the instance on a node, or on any node for "".
func (in *instance) has(operation, node string) bool {
	return slices.ContainsFunc(in.changes, func(a *transition.Action) bool { return a.Operation == operation && (node == "" || a.Node == node) })
}

// ended reports whether an instance has stopped on a node by then. A demotion is enough if demoted is set.
func (c *checker) ended(in *instance, node string, demoted bool) bool {
	return !c.nodes[node].Lost && slices.ContainsFunc(in.changes, func(a *transition.Action) bool {
		return a.Node == node && (a.Operation == resources.Stop || demoted && a.Operation == resources.Demote) && c.order.follows(a.ID)
	}) || c.off(node)
}

// off reports whether a node has been fenced by then, or its container has stopped without migrating.
func (c *checker) off(node string) bool {
	if f := c.fencings[node]; f != nil {
		return c.order.follows(f.ID)
	}
	in := c.instances[c.nodes[node].Container]
	if in == nil || in.visiting {
		return false
	}
	in.visiting = true
	defer func() { in.visiting = false }()
	unanswered := func(p probe) bool { return slices.Contains(in.Unknown, p.node) && !c.order.follows(p.id) }
	return !in.has(resources.MigrateFrom, "") && !slices.ContainsFunc(in.probes, unanswered) &&
		!slices.ContainsFunc(in.Active, func(host string) bool { return !c.ended(in, host, false) })
}

// vacated reports whether a node that is not probed is off by then, or known to be out of use.
func (c *checker) vacated(node string) bool {
	in := c.instances[c.nodes[node].Connection]
	return c.off(node) || in != nil && c.found(in)
}

// found reports whether all probes of an instance have returned by then.
func (c *checker) found(in *instance) bool {
	return !slices.ContainsFunc(in.probes, func(p probe) bool { return !c.order.follows(p.id) })
}
