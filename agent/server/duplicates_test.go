package server

import (
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/server/status"
	"paceline/ctl/crm"
)

func TestRenameWithOtherParametersInMaintenanceNeedsConfirmation(t *testing.T) {
	const inMaintenance = "node n1: n1 attributes maintenance=true\n"
	now := time.Unix(1900000000, 0)
	configure := func(c cib.CIB, text string) *cib.CIB {
		conf, err := crm.Parse("property stonith-enabled=false\nnode n2: n2\n" + text)
		if err != nil {
			t.Fatal(err)
		}
		c.Configuration = *conf
		return &c
	}
	running := configure(cib.CIB{}, "node n1: n1\nprimitive web ocf:test:svc params port=1\nlocation l web inf: n1")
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
		asks            bool
	}{
		{"renamed and changed", inMaintenance + "primitive web ocf:test:svc params port=1", inMaintenance + "primitive shop ocf:test:svc params port=2", true},
		{"removed earlier", inMaintenance, inMaintenance + "primitive shop ocf:test:svc params port=2", true},
		{"recognized, so it waits", inMaintenance, inMaintenance + "primitive shop ocf:test:svc params port=1", false},
		{"another agent", inMaintenance, inMaintenance + "primitive shop ocf:test:other", false},
		{"stopped first", "node n1: n1", "node n1: n1\nprimitive shop ocf:test:svc params port=2", false},
	} {
		old, next := configure(*running, test.old), configure(*running, test.next)
		why := strings.Join(dangers(edit{}, status.Preview{
			Old: &old.Configuration, Next: &next.Configuration, Before: status.PlanBySchedule(old, now), After: status.PlanBySchedule(next, now),
		}), "; ")
		if strings.Contains(why, "shop would start while the removed resource web stays active on n1") != test.asks {
			t.Errorf("%s: the confirmation is %q", test.name, why)
		}
	}
}
