package scheduler

import (
	"slices"
	"testing"

	"paceline/agent/cib"
	"paceline/ctl/crm"
)

const ownedUnit = "primitive u systemd:u meta cluster-start-only=true op monitor interval=10s\ngroup g a u b"

func addStray(c *cib.CIB) {
	addMember(c, "n4")
	c.NodeState("n4").Resources = []*cib.ResourceHistory{{ID: "u", Agent: c.Resource("u").Agent, Ops: []*cib.OpRecord{
		{ID: "u_last_0", Operation: taskMonitor, IntervalMS: "0", CallID: "1", RC: "0", OpStatus: "0", TransitionKey: "1:1:7:x"},
	}}}
}

func TestAStrayUnitIsStoppedAlone(t *testing.T) {
	c := settledCluster(t, ownedUnit)
	addStray(c)
	p := Plan(c, propertyTime)
	var got []string
	for _, a := range p.Graph.Sequence() {
		if !a.IsProbe() {
			got = append(got, a.Label())
		}
	}
	if !slices.Equal(got, []string{"stop u on n4"}) || p.Unsafe != nil {
		t.Errorf("got %q, unsafe %q", got, p.Unsafe)
	}
}

func TestNothingStartsBelowAnUnprobedUnit(t *testing.T) {
	conf, err := crm.Parse("property fencing-enabled=false\nprimitive a ocf:test:svc\nprimitive b ocf:test:svc\n" + ownedUnit)
	if err != nil {
		t.Fatal(err)
	}
	c := &cib.CIB{Header: cib.Header{HaveQuorum: "1"}, Configuration: *conf}
	addMember(c, "n1")
	if early := beforeFound(Plan(c, propertyTime).Graph, map[[2]string]bool{{"n1", "u"}: true}); early != nil {
		t.Errorf("before the unit is found running: %q", early)
	}
}

// In a graceful stop, a stray copy could write to a file system that was mounted meanwhile.
func TestAStrayUnitStopsBeforeItsGroupArrives(t *testing.T) {
	c := settledCluster(t, ownedUnit+"\nlocation l g inf: n4")
	addStray(c)
	g := Plan(c, propertyTime).Graph
	after := map[int]bool{}
	for _, a := range g.Actions {
		after[a.ID] = a.Label() == "stop u on n4"
	}
	var got []string
	for range g.Actions {
		for _, a := range g.Actions {
			if !after[a.ID] && slices.ContainsFunc(a.After, func(id int) bool { return after[id] }) {
				after[a.ID], got = true, append(got, a.Label())
			}
		}
	}
	if !slices.Contains(got, "start a on n4") || !slices.Contains(got, "start u on n4") {
		t.Errorf("after the stop of the stray copy: %q", got)
	}
}
