package server_test

import (
	"slices"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/server/apitest"
	"paceline/agent/server/status"
	"paceline/ctl/crm"
)

func TestARemoteNodeWithANewAddressIsNotFencedByADevice(t *testing.T) {
	const previous = "192.0.2.17:3121"
	for server, readdressed := range map[string]bool{"192.0.2.17": false, "192.0.2.71": true} {
		c := apitest.New("node1", "node2")
		conf, _, err := crm.Update(&c.Snap.CIB.Configuration, "node far:remote\nprimitive power stonith:fence_lab\nprimitive db Dummy\n"+
			"primitive far ocf:pacemaker:remote params server="+server+" meta target-role=Stopped")
		if err != nil {
			t.Fatal(err)
		}
		c.Change(cib.Change{Batch: []cib.Change{
			{Configure: &cib.Configure{Configuration: *conf}},
			{NodeStatus: &cib.NodeStatus{ID: "far", Uname: "far", InCCM: "false", Boot: "1"}},
			facts.Address.Set("far", previous),
			{RecordOp: &cib.RecordOp{NodeID: "far", Resource: "db", Agent: conf.Resource("db").Agent,
				Record: cib.OpRecord{ID: "db_last_0", Operation: "start", CallID: "1", RC: "0", OpStatus: "0", IntervalMS: "0"}}},
		}})
		client := api.NewClient(servePlans(t, c, t.TempDir()+"/socket", status.PlanBySchedule))
		st, err := client.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(st.Problems, func(p api.Problem) bool { return strings.Contains(p.Hint, previous) }) != readdressed {
			t.Errorf("%s: the problems are %+v", server, st.Problems)
		}
		if _, err = client.Fence(t.Context(), api.FenceRequest{Node: "far", Yes: true}); readdressed {
			refused(t, err, api.CodeRefused, previous)
		} else if err != nil {
			t.Errorf("%s: %v", server, err)
		}
	}
}
