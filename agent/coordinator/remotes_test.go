package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib"
)

func TestStopBudgetAddsUpWhatMayBeActive(t *testing.T) {
	history := func(operation string, stopMS int64) *cib.ResourceHistory {
		op := &cib.OpRecord{ID: operation + "_last_0", Operation: operation, IntervalMS: "0", CallID: "1", RC: "0", OpStatus: "0"}
		op.SetEndTimeouts(stopMS, 5000)
		return &cib.ResourceHistory{ID: operation, Ops: []*cib.OpRecord{op}}
	}
	st := &cib.NodeState{Resources: []*cib.ResourceHistory{history("start", 0), history("promote", 120_000), history("stop", 60_000)}}
	if got, want := stopBudget(st), (20+120+5)*time.Second; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
