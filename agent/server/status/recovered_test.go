package status

import (
	"testing"
	"time"

	"paceline/agent/cib"
)

func TestAnInstanceThatWasStartedAgainIsNotFailed(t *testing.T) {
	for _, row := range []struct {
		operation, call string
		failed          bool
	}{{"start", "1", true}, {"start", "3", false}, {"migrate_from", "3", false}} {
		c := &cib.CIB{
			Configuration: cib.Configuration{Nodes: []*cib.Node{{ID: "1", Uname: "a"}}, Resources: []*cib.Resource{{ID: "web", Kind: cib.KindPrimitive}}},
			Status: cib.Status{Nodes: []*cib.NodeState{{ID: "1", Uname: "a", Resources: []*cib.ResourceHistory{{ID: "web", Ops: []*cib.OpRecord{
				{ID: "web_last_failure_0", Operation: "monitor", IntervalMS: "1000", CallID: "2", RC: "1", OpStatus: "0"},
				{ID: "web_last_0", Operation: row.operation, CallID: row.call, RC: "0", OpStatus: "0"},
			}}}}}},
		}
		st := Summarize(Snapshot{CIB: c}, Live{}, Plan{Active: []Placement{{Resource: "web", Node: "a", Role: "Started"}}}, time.Now())
		if got := st.Resources[0].Instances[0].Failed; got != row.failed || len(st.Failures) != 1 {
			t.Errorf("%s by call %s: failed %v, failures %v", row.operation, row.call, got, st.Failures)
		}
	}
}
