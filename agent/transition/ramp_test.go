package transition

import (
	"fmt"
	"testing"
	"time"
)

// Starts on many nodes begin on a few at a time, and slow ones do not hold up the other nodes for longer than rampWindow.
func TestIdleNodesBecomeBusyGradually(t *testing.T) {
	const nodes = 3 * rampNodes
	g := &Graph{}
	for i := range 2 * nodes {
		g.Actions = append(g.Actions, &Action{ID: i + 1, Kind: KindResource, Operation: "start", Resource: fmt.Sprint("r", i), Node: fmt.Sprint("n", i%nodes)})
	}
	m, err := NewMachine(g, 1, 1, 1, Limits{})
	if err != nil {
		t.Fatal(err)
	}
	now := time.Unix(1, 0)
	expect := func(when string, want int) []Order {
		t.Helper()
		orders := m.Ready(now)
		if len(orders) != 2*want {
			t.Fatalf("%s: %d orders, want two for each of %d nodes", when, len(orders), want)
		}
		return orders
	}
	first := expect("at first", rampNodes)
	now = now.Add(rampWindow / 2)
	expect("while all are busy", 0)
	for _, o := range first {
		if o.Action.Node == "n0" {
			m.Confirm(o.Action.ID)
		}
	}
	expect("after one node is done", 1)
	now = now.Add(rampWindow / 2)
	expect("after the window", rampNodes-1)
}
