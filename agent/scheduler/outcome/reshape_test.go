package outcome

import (
	"slices"
	"testing"

	"paceline/agent/cib"
	"paceline/agent/scheduler"
	"paceline/ctl/crm"
)

// settled executes plans until one is empty. It returns the state then, and the nodes on which something was probed.
func settled(t *testing.T, c *cib.CIB) (_ *cib.CIB, probed []string) {
	t.Helper()
	for range 6 {
		next, done, err := Execute(c, scheduler.Plan(c, at).Graph, at, nil)
		if err != nil {
			t.Fatal(err)
		}
		if len(done) == 0 {
			return c, probed
		}
		for _, d := range done {
			if d.Action.Operation == "monitor" && d.Action.IntervalMS == 0 {
				probed = append(probed, d.Action.Node)
			}
		}
		c = next
	}
	t.Fatal("the plans do not end")
	return nil, nil
}

// The shape of a resource decides under which names its instances are recorded.
func TestEveryInstanceIsProbedAfterAChangeOfShape(t *testing.T) {
	type shape struct {
		name, text string
		probes     int // on each node
	}
	shapes := []shape{
		{"primitive", "", 1},
		{"group", "group g web", 1},
		{"anonymous", "clone c web meta clone-max=2", 1},
		{"unique", "clone c web meta clone-max=2 globally-unique=true", 2},
		{"single unique", "clone c web meta clone-max=1 globally-unique=true", 1},
		{"unique group", "group g web\nclone c g meta clone-max=2 globally-unique=true", 2},
	}
	nodes := []string{"a", "b", "c"}
	check := func(t *testing.T, history ...shape) {
		c := &cib.CIB{Header: cib.Header{HaveQuorum: "1"}}
		for _, n := range nodes {
			c.Status.Nodes = append(c.Status.Nodes, &cib.NodeState{ID: n, Uname: n, InCCM: "true", CRMD: "online", Join: "member", Expected: "member"})
		}
		for _, s := range history {
			configuration, err := crm.Parse("property stonith-enabled=false\nnode a: a\nnode b: b\nnode c: c\nprimitive web ocf:test:svc\n" + s.text)
			if err != nil {
				t.Fatal(err)
			}
			c.Configuration = *configuration
			c, _ = settled(t, c)
			var probed []string
			for _, st := range c.Status.Nodes {
				c = after(t, c, Resumed(c, st, nil))
			}
			c, probed = settled(t, c)
			if want := slices.Repeat(nodes, s.probes); !slices.Equal(slices.Sorted(slices.Values(probed)), slices.Sorted(slices.Values(want))) {
				t.Errorf("as %s, it is probed on %v", s.name, probed)
			}
		}
	}
	for _, first := range shapes {
		for _, second := range shapes {
			t.Run(first.name+" to "+second.name+" and back", func(t *testing.T) { check(t, first, second, first) })
		}
	}
}
