package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/server/status"
	"paceline/ctl/crm"
)

func TestRenameWithOtherParametersInMaintenanceNeedsConfirmation(t *testing.T) {
	const (
		inMaintenance = "node n1: n1 attributes maintenance=true\n"
		inCluster     = "node n1: n1\nproperty maintenance-mode=true\n"
		starts        = "shop would start while the removed resource web stays active on n1"
		differs       = "db stays promoted on n1 with other parameters than sql"
	)
	now := time.Unix(1900000000, 0)
	configure := func(c cib.CIB, text string) *cib.CIB {
		conf, err := crm.Parse("property stonith-enabled=false\nnode n2: n2\n" + text)
		if err != nil {
			t.Fatal(err)
		}
		c.Configuration = *conf
		return &c
	}
	clone := func(id string, port int) string {
		return fmt.Sprintf("primitive %s ocf:test:db params port=%d\nclone db-clone %[1]s meta promotable=true\n", id, port)
	}
	running := configure(cib.CIB{}, "node n1: n1\nprimitive web ocf:test:svc params port=1\nlocation l web inf: n1\n"+
		clone("db", 1)+"location p db-clone rule role=Promoted 100: #uname eq n1")
	running.Header.HaveQuorum = "1"
	for _, name := range []string{"n1", "n2"} {
		running.Status.Nodes = append(running.Status.Nodes,
			&cib.NodeState{ID: name, Uname: name, InCCM: "true", CRMD: "online", Join: "member", Expected: "member", HasHistory: true})
	}
	running, _, err := outcome.Execute(running, status.PlanBySchedule(running, now).Made.Graph, now, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name, old, next string
		asks            string
	}{
		{"renamed and changed", inMaintenance + "primitive web ocf:test:svc params port=1", inMaintenance + "primitive shop ocf:test:svc params port=2", starts},
		{"removed earlier", inMaintenance, inMaintenance + "primitive shop ocf:test:svc params port=2", starts},
		{"recognized, so it waits", inMaintenance, inMaintenance + "primitive shop ocf:test:svc params port=1", ""},
		{"changed, then renamed", inCluster + clone("db", 2), inCluster + clone("sql", 2), differs},
		{"only renamed", inCluster + clone("db", 1), inCluster + clone("sql", 1), ""},
		{"not promoted", inCluster, inCluster + "primitive shop ocf:test:svc params port=2", ""},
		{"another agent", inMaintenance, inMaintenance + "primitive shop ocf:test:other", ""},
		{"stopped first", "node n1: n1", "node n1: n1\nprimitive shop ocf:test:svc params port=2", ""},
	} {
		old, next := configure(*running, test.old), configure(*running, test.next)
		why := strings.Join(dangers(edit{}, status.Preview{
			Old: &old.Configuration, Next: &next.Configuration, Before: status.PlanBySchedule(old, now), After: status.PlanBySchedule(next, now),
		}), "; ")
		if !strings.Contains(why, test.asks) || test.asks == "" && strings.Contains(why, "removed resource") {
			t.Errorf("%s: the confirmation is %q", test.name, why)
		}
	}
}
