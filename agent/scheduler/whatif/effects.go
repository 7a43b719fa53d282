package whatif

import (
	"cmp"
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/scheduler"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/resources"
)

// The kinds of effects.
const (
	Starts   = "starts"   // it was active nowhere
	Stops    = "stops"    // it is active nowhere at the end
	Moves    = "moves"    // to other nodes, being stopped in between
	Migrates = "migrates" // to another node, live
	Restarts = "restarts" // in its place
	Grows    = "grows"    // a clone: more instances
	Shrinks  = "shrinks"  // a clone: fewer instances
	Promotes = "promotes"
	Demotes  = "demotes"
	Swaps    = "swaps" // the promoted role goes to another node
)

// Effect is what a run means for one resource; the instances of a clone are taken together, for which of them is where
// means nothing to anybody.
type Effect struct {
	Resource string `json:"resource"` // without the number of an instance
	Kind     string `json:"kind"`
	From     []Spot `json:"from"`
	To       []Spot `json:"to"`
	// Outage tells that it was active and, at some time of the run, was active nowhere, or promoted nowhere where it had been
	// promoted; Lost that this lasts. A node that is lost takes what it ran with it at once.
	Outage bool   `json:"outage,omitempty"`
	Lost   bool   `json:"lost,omitempty"`
	Reason string `json:"reason,omitempty"`
}

// Spot is a node, and the role there.
type Spot struct {
	Node string `json:"node"`
	Role string `json:"role"` // Started, Unpromoted, Promoted
}

// Effects lists what changes, sorted by resource; what stays as it is is not in it. was is what was active before anything
// happened; nil means that nothing had happened before the first plan.
func (r *Run) Effects(was []scheduler.Placement) []Effect {
	if was == nil {
		was = r.First().Initial
	}
	all := r.trace(was)
	out := []Effect{}
	for _, name := range lists.SortedKeys(all) {
		t := all[name]
		slices.SortFunc(t.From, compareSpots)
		slices.SortFunc(t.To, compareSpots)
		if t.Kind = t.kind(); t.Kind != "" {
			t.Lost = len(t.To) == 0 || promoted(t.From) && !promoted(t.To)
			t.Outage = t.Lost || len(t.From) > 0 && t.active.emptied || promoted(t.From) && t.promoted.emptied
			out = append(out, t.Effect)
		}
	}
	return out
}

func compareSpots(a, b Spot) int {
	return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Role, b.Role))
}

// trace follows one resource through a run.
type trace struct {
	Effect
	active, promoted           presence
	stopped, started, migrated bool
}

// presence has the instances that are in a role.
type presence struct {
	places  []place
	emptied bool // at some time, the last one left
}

type place struct{ instance, node string }

func (p *presence) add(at place) { p.places = append(p.places, at) }

// remove removes an instance from a node, or all of them if it has no name.
func (p *presence) remove(at place) {
	if len(p.places) > 0 {
		p.places = slices.DeleteFunc(p.places, func(x place) bool { return x == at || at.instance == "" && x.node == at.node })
		p.emptied = p.emptied || len(p.places) == 0
	}
}

func (t *trace) remove(at place) {
	t.promoted.remove(at)
	t.active.remove(at)
}

// traces is keyed by resource.
type traces map[string]*trace

// of returns the trace of an instance's resource, and creates it on first use.
func (all traces) of(instance string) *trace {
	name := cib.BaseID(instance)
	if all[name] == nil {
		all[name] = &trace{Resource: name, From: []Spot{}, To: []Spot{}}
	}
	return all[name]
}

// trace follows a run from what was active before it.
func (r *Run) trace(was []scheduler.Placement) traces {
	all, lost := traces{}, map[place]bool{}
	for _, p := range was {
		t, at := all.of(p.Resource), place{p.Resource, p.Node}
		t.From = append(t.From, Spot{p.Node, p.Role})
		t.active.add(at)
		if p.Role == "Promoted" {
			t.promoted.add(at)
		}
		lost[at] = true // unless the first plan still finds it
	}
	for _, p := range r.First().Initial {
		delete(lost, place{p.Resource, p.Node})
	}
	for at := range lost {
		all.of(at.instance).remove(at)
	}
	for _, s := range r.Steps {
		for _, d := range s.Done {
			if !d.Skipped && !d.Failed {
				all.follow(d.Action)
			}
		}
		for _, x := range s.Plan.Reasons {
			if t := all.of(x.Resource); t.Reason == "" && !strings.Contains(x.Text, " stays on ") {
				t.Reason = x.Text
			}
		}
	}
	for _, p := range r.Rest.Initial {
		t := all.of(p.Resource)
		t.To = append(t.To, Spot{p.Node, p.Role})
	}
	return all
}

// follow applies an action that has succeeded.
func (all traces) follow(a *transition.Action) {
	if a.Kind == transition.KindFence && a.Operation != "on" {
		for _, t := range all {
			t.remove(place{node: a.Node})
		}
	}
	if a.Kind != transition.KindResource {
		return
	}
	switch t, at := all.of(a.Resource), (place{a.Resource, a.Node}); a.Operation {
	case resources.Stop:
		t.remove(at)
		t.stopped = true
	case resources.Start:
		t.active.add(at)
		t.started = true
	case resources.MigrateFrom:
		t.active.add(at)
		t.migrated = true
	case resources.Promote:
		t.promoted.add(at)
	case resources.Demote:
		t.promoted.remove(at)
	}
}

// kind names what became of a resource; "" for nothing.
func (t *trace) kind() string {
	from, to := nodesOf(t.From, ""), nodesOf(t.To, "")
	leads, then := nodesOf(t.From, "Promoted"), nodesOf(t.To, "Promoted")
	switch {
	case len(from)+len(to) == 0:
		return ""
	case len(from) == 0:
		return Starts
	case len(to) == 0:
		return Stops
	case len(to) > len(from):
		return Grows
	case len(to) < len(from):
		return Shrinks
	case !slices.Equal(from, to) && t.migrated && !t.started:
		return Migrates
	case !slices.Equal(from, to):
		return Moves
	case len(then) > len(leads):
		return Promotes
	case len(then) < len(leads):
		return Demotes
	case !slices.Equal(leads, then):
		return Swaps
	case t.stopped && t.started, t.promoted.emptied:
		return Restarts
	}
	return ""
}

// nodesOf lists the nodes of a role, or of all.
func nodesOf(list []Spot, role string) []string {
	var out []string
	for _, s := range list {
		if role == "" || s.Role == role {
			out = append(out, s.Node)
		}
	}
	return out
}

func promoted(list []Spot) bool { return len(nodesOf(list, "Promoted")) > 0 }

// With returns the live state under another configuration: what a commit of it would be planned for.
func With(live *cib.CIB, next *cib.Configuration) *cib.CIB {
	c := *live
	c.Configuration = *next
	return &c
}

// WithPromotionScores returns the state with a positive promotion score for the primitives on the selected nodes.
func WithPromotionScores(c *cib.CIB, on func(node string) bool, primitives ...string) *cib.CIB {
	for _, st := range c.Status.Nodes {
		if !on(st.Uname) {
			continue
		}
		for _, id := range primitives {
			if next, err := cib.Apply(c, cib.TransientChange(st.ID, "master-"+id, new("1"))); err == nil {
				c = next
			}
		}
	}
	return c
}
