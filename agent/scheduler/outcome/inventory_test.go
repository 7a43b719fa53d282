package outcome

import (
	"testing"

	"paceline/agent/cib"
)

func TestReconcile(t *testing.T) {
	op := func(id, operation, call, rc, status string) *cib.OpRecord {
		return &cib.OpRecord{ID: "web" + id, Operation: operation, IntervalMS: "0", CallID: call, RC: rc, OpStatus: status}
	}
	started, stopped := op("_last_0", "start", "4", "0", "0"), op("_last_0", "stop", "4", "0", "0")
	runs, promoted := Inventory{Active: []Held{{Resource: "web"}}}, Inventory{Active: []Held{{Resource: "web", Promoted: true}}}
	busy := map[string]bool{"web": true}
	for name, c := range map[string]struct {
		ops      []*cib.OpRecord
		inv      Inventory
		mismatch bool
	}{
		"both say that it runs":       {ops: []*cib.OpRecord{started}, inv: runs},
		"both say that it is stopped": {ops: []*cib.OpRecord{stopped}},
		"no record":                   {inv: runs, mismatch: true},
		"recorded as stopped":         {ops: []*cib.OpRecord{stopped}, inv: runs, mismatch: true},
		"recorded as not found":       {ops: []*cib.OpRecord{op("_last_0", "monitor", "1", "7", "0")}, inv: runs, mismatch: true},
		"recorded as unpromoted":      {ops: []*cib.OpRecord{started}, inv: promoted, mismatch: true},
		"recorded as promoted":        {ops: []*cib.OpRecord{op("_last_0", "promote", "5", "0", "0")}, inv: promoted},
		"unknown to the node":         {ops: []*cib.OpRecord{started}, mismatch: true},
		"a start is being reported":   {ops: []*cib.OpRecord{stopped}, inv: Inventory{Active: runs.Active, Unsettled: busy}},
		"a stop is being reported":    {ops: []*cib.OpRecord{started}, inv: Inventory{Unsettled: busy}},
		"an order is on its way":      {ops: []*cib.OpRecord{op("_last_0", "start", "-1", "193", "-1")}},
		"an order timed out":          {ops: []*cib.OpRecord{op("_monitor_1", "monitor", "4", "0", "0"), op("_last_0", "stop", "4", "1", "2")}},
		"about to be probed":          {ops: []*cib.OpRecord{started, op("_stale_0", "monitor", "-1", "193", "-1")}},
	} {
		st := &cib.NodeState{ID: "1", Uname: "a"}
		if c.ops != nil {
			st.Resources = []*cib.ResourceHistory{{ID: "web", Ops: c.ops}}
		}
		state := &cib.CIB{Status: cib.Status{Nodes: []*cib.NodeState{st}}}
		got := Reconcile(state, st, &c.inv)
		if (len(got) > 0) != c.mismatch {
			t.Errorf("%s: %+v", name, got)
		}
		if len(got) == 0 {
			continue
		}
		state = after(t, state, got[0].Changes)
		if again := Reconcile(state, state.Status.Nodes[0], &c.inv); len(again) > 0 {
			t.Errorf("%s: it is found again: %+v", name, again)
		}
		if f := web(state); !f.MayBeActive() || !f.Stale {
			t.Errorf("%s: without a probe it does not count as running", name)
		}
	}
}
