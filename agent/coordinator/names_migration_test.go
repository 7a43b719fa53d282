package coordinator

import (
	"testing"

	"paceline/agent/cib"
	"paceline/agent/network/membership"
	"paceline/agent/transition"
	"paceline/resources"
)

func TestTheUnfencedTargetOfAMigrationKeepsItsName(t *testing.T) {
	record := func(operation, rc, target string, migratedAt uint64) []*cib.ResourceHistory {
		op := &cib.OpRecord{ID: "vm_last_0", Operation: operation, IntervalMS: "0", CallID: "3", RC: rc, OpStatus: "0", MigrateTarget: target}
		transition.Definition{MigratedAt: migratedAt}.Store(op)
		return []*cib.ResourceHistory{{ID: "vm", Ops: []*cib.OpRecord{op}}}
	}
	for _, test := range []struct {
		name, expected     string
		onSource, onTarget []*cib.ResourceHistory
		kept               bool
	}{
		{"the source has sent it", "member", record(resources.MigrateTo, "0", "n2", 7), nil, true},
		{"the migration has failed", "member", record(resources.MigrateTo, "1", "n2", 7), nil, true},
		{"the source has forgotten it", "member", nil, record(resources.Monitor, "7", "", 7), true},
		{"it was sent elsewhere", "member", record(resources.MigrateTo, "0", "n3", 7), nil, false},
		{"it merely ran there", "member", nil, record(resources.Start, "0", "", 0), false},
		{"the target is confirmed off", "down", record(resources.MigrateTo, "0", "n2", 7), nil, false},
	} {
		c, err := cib.Apply(&cib.CIB{}, cib.Change{SetOption: &cib.SetOption{Name: "stonith-enabled", Value: new("false")}})
		if err != nil {
			t.Fatal(err)
		}
		c.Status.Nodes = []*cib.NodeState{
			{ID: "source", Uname: "n1", InCCM: "true", Expected: "member", Resources: test.onSource},
			{ID: "target", Uname: "n2", InCCM: "false", Expected: test.expected, Resources: test.onTarget},
		}
		c.Status.Nodes[1].Attributes = []cib.NVSet{{Pairs: []cib.NVPair{{Name: cib.LeftAloneAttribute, Value: "unrelated"}}}}
		if kept := namesake(c, membership.View{}, membership.Member{ID: "new", Name: "n2"}) != nil; kept != test.kept {
			t.Errorf("%s: the new machine is kept out: %v", test.name, kept)
		}
	}
}
