package coordinator

import (
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
)

const testPriorityDelay = 15 * time.Second

// newPriorityPair returns a pair with priority-fencing-delay, and the resource db of priority 10.
func newPriorityPair(t *testing.T) *pair {
	c := device(&cib.CIB{})
	c.Configuration.Options = append(c.Configuration.Options, cib.NVSet{Pairs: []cib.NVPair{{Name: "priority-fencing-delay", Value: "15s"}}})
	c.Configuration.Resources = append(c.Configuration.Resources, &cib.Resource{
		ID: "db", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "test", Type: "db"},
		Meta: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "priority", Value: "10"}}}},
	})
	p := newPair(t, c)
	p.cib.Status.Nodes = append(p.cib.Status.Nodes, &cib.NodeState{ID: "id-b", Uname: "b"})
	return p
}

// record adds the results of operations to a node's history. "running", "promoted" and "stopped" are results of a probe.
func (p *pair) record(node, instance, operations string) {
	p.t.Helper()
	for _, name := range strings.Fields(operations) {
		r := transition.Result{Resource: instance, Operation: name, Status: cib.OpDone, Agent: p.cib.Resource("db").Agent}
		if rc, probe := map[string]int{"running": 0, "stopped": 7, "promoted": 8}[name]; probe {
			r.Operation, r.RC = "monitor", rc
		}
		for _, change := range outcome.Changes(p.cib, p.cib.NodeState(node), r, p.now) {
			next, err := cib.Apply(p.cib, change)
			if err != nil {
				p.t.Fatal(err)
			}
			p.cib = next
		}
	}
}

// The node with the higher priority wins a fence race, however its resources became active.
func TestPriorityDecidesTheFenceRace(t *testing.T) {
	for _, c := range []struct{ name, instance, winner, loser string }{
		{"started", "db", "start", "start stop"},
		{"promoted", "db", "start promote", "start"},
		{"switched over", "db", "start promote", "start promote demote"},
		{"demoted", "db", "start promote demote", "stopped"},
		{"live-migrated", "db", "migrate_from", "start migrate_to"},
		{"found running", "db", "running", "stopped"},
		{"found promoted", "db", "promoted", "start"},
		{"unique clone", "db:1", "start", "stopped"},
	} {
		for winner, loser := range map[string]string{"id-a": "id-b", "id-b": "id-a"} {
			p := newPriorityPair(t)
			p.record(winner, c.instance, c.winner)
			p.record(loser, c.instance, c.loser)
			p.together(loser)
			want := map[string]time.Duration{"id-b": testPriorityDelay}[winner]
			if got := p.fences[0].Order.Delay; got != want {
				t.Errorf("%s on %s: id-a delays its fencing by %v, want %v", c.name, winner, got, want)
			}
		}
	}
}
