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

// A daemon that is stopped in maintenance leaves its resources running. Managing them again fences the node, which must not come as a surprise.
func TestFencingANodeThatLeftInMaintenanceNeedsConfirmation(t *testing.T) {
	now := time.Unix(1900000000, 0)
	configure := func(c cib.CIB, text string) *cib.CIB {
		conf, err := crm.Parse("node n2: n2\nprimitive power stonith:fence_lab params pcmk_host_list=\"n1 n2\"\nlocation p power inf: n2\n" + text)
		if err != nil {
			t.Fatal(err)
		}
		c.Configuration = *conf
		return &c
	}
	const node, web = "node n1: n1\n", "location l web 100: n1\nprimitive web ocf:test:svc"
	const managed, maintenance, noFencing = node + web, node + web + "\nproperty maintenance-mode=true", "\nproperty stonith-enabled=false"
	running := configure(cib.CIB{}, managed)
	running.Header.HaveQuorum = "1"
	for _, name := range []string{"n1", "n2"} {
		running.Status.Nodes = append(running.Status.Nodes,
			&cib.NodeState{ID: name, Uname: name, InCCM: "true", CRMD: "online", Join: "member", Expected: "member", HasHistory: true})
	}
	running, _, err := outcome.Execute(running, status.PlanBySchedule(running, now).Made.Graph, now, nil)
	if err != nil {
		t.Fatal(err)
	}
	gone := func(expected string) *cib.CIB {
		c, st := *running, *running.NodeState("n1")
		st.InCCM, st.CRMD, st.Join, st.Expected = "false", "offline", "down", expected
		c.Status.Nodes = []*cib.NodeState{&st, running.NodeState("n2")}
		return &c
	}
	for state, want := range map[*cib.CIB]int{gone("down"): 1, gone("member"): 0, running: 0} {
		if got := status.LeftRunning(configure(*state, maintenance)); len(got) != want || want > 0 && !strings.Contains(got[0].What, "web may still run on n1") {
			t.Errorf("status reports %+v, want %d problems", got, want)
		}
	}
	for _, test := range []struct {
		name      string
		state     *cib.CIB
		old, next string
		asks      bool
	}{
		{"cluster maintenance", gone("down"), maintenance, managed, true},
		{"node maintenance", gone("down"), "node n1: n1 attributes maintenance=true\n" + web, managed, true},
		{"unmanaged", gone("down"), managed + " meta is-managed=false", managed, true},
		{"deleted", gone("down"), managed + " meta is-managed=false", node, true},
		{"still in maintenance", gone("down"), maintenance, maintenance + " batch-limit=3", false},
		{"no fencing", gone("down"), maintenance + noFencing, managed + noFencing, false},
		{"the node is unreachable", gone("member"), maintenance, managed, true},
		{"its fencing is due anyway", gone("member"), managed, managed + " meta priority=1", false},
		{"it is unreachable, and still in maintenance", gone("member"), maintenance, maintenance + " batch-limit=3", false},
		{"the node is back", running, maintenance, managed, false},
	} {
		old, next := configure(*test.state, test.old), configure(*test.state, test.next)
		why := strings.Join(dangers(edit{}, status.Preview{
			Old: &old.Configuration, Next: &next.Configuration, Before: status.PlanBySchedule(old, now), After: status.PlanBySchedule(next, now),
		}), "; ")
		if strings.Contains(why, "n1 would be fenced, because ") != test.asks {
			t.Errorf("%s: the confirmation is %q", test.name, why)
		}
	}
}

// The end of its VM's maintenance restarts a guest whose daemon is stopped. No plan shows that while the connection is on record.
func TestEndingTheMaintenanceOfADisconnectedGuestNeedsConfirmation(t *testing.T) {
	now := time.Unix(1900000000, 0)
	configure := func(c cib.CIB, meta string) *cib.CIB {
		conf, err := crm.Parse("node n1: n1\nnode guest: guest:remote\nprimitive vm ocf:test:svc meta remote-node=guest " + meta)
		if err != nil {
			t.Fatal(err)
		}
		c.Configuration = *conf
		return &c
	}
	state := configure(cib.CIB{Header: cib.Header{HaveQuorum: "1"}}, "\nproperty stonith-enabled=false")
	state.Status.Nodes = []*cib.NodeState{
		{ID: "n1", Uname: "n1", InCCM: "true", CRMD: "online", Join: "member", Expected: "member", HasHistory: true},
		{ID: "guest", Uname: "guest", HasHistory: true},
	}
	state, _, err := outcome.Execute(state, status.PlanBySchedule(state, now).Made.Graph, now, nil)
	if err != nil {
		t.Fatal(err)
	}
	exposed := func(meta string, session bool) bool {
		live := status.Live{Sessions: map[string]bool{"n1": true, "guest": session}}
		return status.Exposed(configure(*state, "maintenance=true"), configure(*state, meta), live)["guest"]
	}
	if ends, connected, lasts := exposed("", false), exposed("", true), exposed("maintenance=true priority=1", false); !ends || connected || lasts {
		t.Errorf("it asks when the maintenance ends: %v; with a session: %v; while the maintenance lasts: %v", ends, connected, lasts)
	}
}
