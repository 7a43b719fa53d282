package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib"
)

// A stop that an earlier coordinator ordered, or a self-stop, is waited for as long as the configuration lets it take.
func TestALongStopInFlightIsAwaited(t *testing.T) {
	db := &cib.Resource{Kind: cib.KindPrimitive, ID: "db", Agent: cib.Agent{Class: "ocf", Provider: "test", Type: "Dummy"},
		Operations: cib.Operations{Ops: []*cib.Op{{ID: "db-stop", Name: "stop", Interval: "0", Timeout: "10min"}}}}
	state := &cib.NodeState{ID: "id-b", Uname: "b"}
	c := &Core{snap: Snapshot{CIB: &cib.CIB{
		Configuration: cib.Configuration{Resources: []*cib.Resource{db}}, Status: cib.Status{Nodes: []*cib.NodeState{state}},
	}}}
	now, up := time.Unix(1_800_000_000, 0), SessionUp{Node: "b", ID: "id-b", Running: []string{"db"}}
	if got := c.inFlightLimit(now, up); got <= 10*time.Minute {
		t.Errorf("a stop with a timeout of 10 min is waited for %v", got)
	}
	state.Resources = []*cib.ResourceHistory{{ID: "db", Ops: []*cib.OpRecord{{Operation: "start", OpStatus: "-1"}}}}
	if got := c.inFlightLimit(now, up); got != inFlightMax {
		t.Errorf("a start that is recorded as pending holds plans up for %v", got)
	}
}
