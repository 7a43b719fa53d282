package coordinator

import (
	"testing"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
)

func TestARemovedResourceKeepsARaisedStopTimeout(t *testing.T) {
	w := newWorld(t, "a", "b")
	configure := func(resources ...*cib.Resource) {
		next := w.snap.CIB.Configuration
		next.Resources = resources
		w.snap.ConfigRevision++
		w.put(cib.Change{Configure: &cib.Configure{Configuration: next}})
	}
	started := cib.OpRecord{Operation: "start", RC: "0"}
	started.SetEndTimeouts(30_000, 0)
	w.put(record("a", "db", started), record("b", "db", cib.OpRecord{Operation: "stop", RC: "0"}))
	configure(&cib.Resource{
		ID: "db", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "x", Type: "db"},
		Operations: cib.Operations{Ops: []*cib.Op{{ID: "db-stop", Name: "stop", Interval: "0", Timeout: "2m"}}},
	})
	configure()
	for node, want := range map[string]int64{"a": 120_000, "b": 0} {
		op := instance.History(w.state(node), "db").Ops[0]
		if stop, _ := op.EndTimeouts(); stop != want || len(op.Extra) > 1 {
			t.Errorf("%s: the stop timeout is %d ms, want %d; attributes: %v", node, stop, want, op.Extra)
		}
	}
}
