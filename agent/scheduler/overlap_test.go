package scheduler

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
)

// recordPending records an operation as the coordinator does before its order leaves.
func recordPending(c *cib.CIB, op Operation, agent cib.Agent) error {
	rec := cib.OpRecord{
		ID: op.Resource + "_last_0", Key: outcome.OpKey(op.Resource, op.Task, 0), Operation: op.Task, IntervalMS: "0", CallID: "-1", RC: "193",
		OpStatus: strconv.Itoa(cib.OpPending), TransitionKey: "1:2:0:overlap", OpDigest: op.Digest,
	}
	switch op.Task {
	case taskStart, taskPromote:
	case taskMigrateTo:
		rec.MigrateSource, rec.MigrateTarget = op.Node, op.Peer
	case taskMigrateFrom:
		rec.MigrateSource, rec.MigrateTarget = op.Peer, op.Node
	default:
		return nil
	}
	next, err := cib.Apply(c, cib.Change{RecordOp: &cib.RecordOp{NodeID: op.Node, Resource: op.Resource, Agent: agent, Record: rec}})
	if err == nil {
		*c = *owned(next)
	}
	return err
}

// beside is the story command: it shows the plan beside one operation in flight, without probes and monitors.
func (s *story) beside(f []string) error {
	op := Operation{Node: f[0]}
	c := owned(s.c)
	if len(f) > 1 {
		op = Operation{Task: f[0], Resource: f[1], Node: f[2], Peer: strings.Join(f[3:], ""), Digest: cib.ParametersDigest(nil)}
		agent := cib.Agent{Class: "ocf", Provider: "pacemaker", Type: "remote"} // a guest's connection is not configured
		if r := c.Resource(op.Resource); r != nil {
			agent = r.Agent
		}
		if err := recordPending(c, op, agent); err != nil {
			return err
		}
	}
	p := Plan(c, s.now)
	before := bytesOf(p)
	o := p.Beside([]Operation{op})
	if string(bytesOf(p)) != string(before) {
		return fmt.Errorf("the plan itself was changed")
	}
	for i, a := range p.Graph.Actions {
		state := "waits"
		switch now := o.Graph.Actions[i]; {
		case a.Kind == transition.KindPseudo || a.Operation == taskMonitor:
			continue
		case now.Kind == transition.KindPseudo:
			state = "is in flight"
		case slices.Contains(o.Free, now):
			state = "goes"
		}
		fmt.Fprintf(&s.out, "%s: %s\n", a.Label(), state)
	}
	if !o.Foreseen[0] {
		s.out.WriteString("its end calls for a new plan\n")
	}
	return nil
}

// inFlightAfter draws some of the operations whose turn has come after a prefix of a graph.
func inFlightAfter(t *rapid.T, g, done *transition.Graph) []*transition.Action {
	waitsFor := func(id int) bool { return !slices.Contains(done.Actions, g.Actions[id-1]) }
	var out []*transition.Action
	for _, a := range g.Actions {
		if a.Kind == transition.KindResource && waitsFor(a.ID) && !slices.ContainsFunc(a.After, waitsFor) && rapid.IntRange(0, 3).Draw(t, "in flight") > 0 {
			out = append(out, a)
		}
	}
	return out
}

// conflict says why an action must not run while an operation is in flight, from the configuration alone; "" if it may.
func conflict(c *cib.CIB, flying, a *transition.Action) string {
	if a.Operation == outcome.Shutdown && a.Node == flying.Node {
		return "the node would leave"
	}
	if a.Kind != transition.KindResource {
		return ""
	}
	busy, mine := outcome.HistoryName(flying), outcome.HistoryName(a)
	if busy == mine && a.Node == flying.Node {
		return "it is the same instance"
	}
	is := func(x *transition.Action, tasks ...string) bool { return slices.Contains(tasks, x.Operation) }
	if !is(flying, taskStart, taskStop) || !is(a, taskStart, taskStop) {
		return ""
	}
	// mustWait: of two resources of which first has to run before then does, the busy one is first.
	mustWait := func(busyIsFirst bool) bool {
		return busyIsFirst && is(a, taskStart) || !busyIsFirst && is(a, taskStop)
	}
	in := func(top, id string) bool {
		r := c.Resource(top)
		return r.Kind != cib.KindClone && (top == id || slices.ContainsFunc(r.Children, func(k *cib.Resource) bool { return k.ID == id }))
	}
	for r := range c.Configuration.Walk() {
		at := func(id string) int {
			return slices.IndexFunc(r.Children, func(k *cib.Resource) bool { return k.ID == id })
		}
		if r.Kind == cib.KindGroup && at(busy) >= 0 && at(mine) >= 0 && a.Node == flying.Node && mustWait(at(busy) < at(mine)) {
			return "they are members of " + r.ID
		}
	}
	for _, k := range c.Configuration.Constraints {
		if l := k.Colocation; l != nil && l.Score == "-INFINITY" && a.Node == flying.Node && is(a, taskStart) &&
			c.Resource(l.With).Kind == cib.KindPrimitive && c.Resource(l.Resource).Kind == cib.KindPrimitive &&
			(l.With == busy && l.Resource == mine || l.With == mine && l.Resource == busy) {
			return l.ID + " keeps them apart"
		}
		o := k.Order
		if o == nil || len(o.Sets) > 0 {
			continue
		}
		first, then := in(o.First, busy) && in(o.Then, mine), in(o.First, mine) && in(o.Then, busy)
		if o.Kind == "Serialize" && (first || then) && is(a, taskStart) && is(flying, taskStart) ||
			o.Kind == "Mandatory" && o.Symmetrical == "" && (first || then) && mustWait(first) {
			return o.ID + " orders them"
		}
	}
	return ""
}

// TestBesideAnyOperations cuts transitions short with operations in flight, disturbs the cluster, and checks all that the next plan would
// do before those operations end.
func TestBesideAnyOperations(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := randomCluster(t, false)
		if rapid.IntRange(0, 3).Draw(t, "at rest before") > 0 {
			settle(t, c, false)
		}
		disturb(t, c)
		p := Plan(c, propertyTime)
		w, done := truthOf(c, p.Initial), prefix(t, p.Graph)
		for _, a := range done.Actions {
			w.play(a)
		}
		next, _, err := outcome.Execute(c, done, propertyTime, nil)
		if err != nil {
			t.Fatal(err)
		}
		*c = *owned(next)
		flying := inFlightAfter(t, p.Graph, done)
		var ops []Operation
		for _, a := range flying {
			op := Operation{Node: a.Node, Resource: outcome.HistoryName(a), Task: a.Operation, IntervalMS: a.IntervalMS, Digest: a.Digest}
			op.Peer = map[string]string{taskMigrateTo: a.Meta["migrate_target"], taskMigrateFrom: a.Meta["migrate_source"]}[a.Operation]
			if err := recordPending(c, op, a.Agent); err != nil {
				t.Fatal(err)
			}
			if a.Operation != taskStop && a.Operation != taskDemote {
				w.play(a) // what is begun may have happened, what is ended may not
			}
			ops = append(ops, op)
		}
		for _, s := range c.Status.Nodes {
			if rapid.Bool().Draw(t, "standby is taken back") {
				addTransient(s, "standby", "off")
			}
		}
		disturb(t, c)
		for _, s := range c.Status.Nodes {
			if s.InCCM == "false" && c.Resource("power") == nil {
				w.play(&transition.Action{Kind: transition.KindFence, Node: s.Uname}) // without fencing it counts as off
			}
		}
		p = Plan(c, propertyTime)
		o := p.Beside(ops)
		for _, a := range inOrder(o.Graph) {
			if !slices.Contains(o.Free, a) {
				if a.Kind == transition.KindFence {
					t.Fatalf("%s waits: %s", a.Label(), bytesOf(p))
				}
				continue
			}
			why := w.play(a)
			for _, f := range flying {
				if text := conflict(c, f, a); text != "" && c.NodeState(f.Node).InCCM == "true" {
					why = "it runs beside " + f.Label() + ": " + text
				}
			}
			if why != "" {
				t.Fatalf("%s: %s\nin flight: %+v\n%s", a.Label(), why, ops, bytesOf(p))
			}
		}
	})
}
