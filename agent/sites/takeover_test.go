package sites

import (
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/sites/register"
)

// Another site takes a ticket over automatically only where this one is sure to stop.
func TestTakeoverIsOfferedOnlyWhereEnforced(t *testing.T) {
	on := "true"
	change := func(ch cib.Change) func(*siteFacts) {
		return func(f *siteFacts) {
			var err error
			if f.state, err = cib.Apply(f.state, ch); err != nil {
				t.Fatal(err)
			}
		}
	}
	n2 := func(g Guarantee) func(*siteFacts) { return func(f *siteFacts) { f.nodes["n2"] = g } }
	good := Guarantee{Watchdog: 5 * time.Second, Tickets: []string{"shop"}, At: time.Hour}
	for name, x := range map[string]struct {
		edit func(*siteFacts)
		want string
	}{
		"watchdogs":     {func(*siteFacts) {}, ""},
		"no watchdog":   {n2(Guarantee{At: time.Hour}), "no armed watchdog on n2"},
		"slow watchdog": {n2(Guarantee{Watchdog: 30 * time.Second}), "timeout of n2 (30s) is not below half"},

		"policy not taken":     {n2(Guarantee{Watchdog: time.Second, At: time.Hour}), "n2 has not confirmed"},
		"stale confirmation":   {func(f *siteFacts) { f.since = 2 * time.Hour }, "n1 has not confirmed"},
		"silent node":          {func(f *siteFacts) { delete(f.nodes, "n2") }, "n2 has not confirmed"},
		"node lost afterwards": {func(f *siteFacts) { delete(f.nodes, "n2"); f.settled = true }, ""},
		"left in maintenance": {func(f *siteFacts) {
			change(cib.Change{NodeStatus: &cib.NodeStatus{ID: "2", Expected: "down"}})(f)
			change(cib.Change{SetTransient: &cib.SetTransient{NodeID: "2", Name: cib.LeftAloneAttribute, Value: new("*")}})(f)
			delete(f.nodes, "n2")
		}, "db may still run on n2"},
		"not committed":       {func(f *siteFacts) { f.state.Status.Tickets = nil }, "have not confirmed"},
		"remote node":         {func(f *siteFacts) { f.remote = []Placement{{"db:0", "far", "Started"}} }, "runs on far, a remote node"},
		"idle remote node":    {func(f *siteFacts) { f.remote = []Placement{{"other", "far", "Started"}} }, ""},
		"remote connection":   {func(f *siteFacts) { f.remote = []Placement{{"other", "db", "Started"}} }, "other runs on db, a remote node"},
		"migration":           {func(f *siteFacts) { f.migrating = []string{"db"} }, "db is migrating"},
		"other migration":     {func(f *siteFacts) { f.migrating = []string{"other"} }, ""},
		"no plan":             {func(f *siteFacts) { f.planned = false }, "no plan yet"},
		"new coordinator":     {func(f *siteFacts) { f.planned, f.settled = false, true }, ""},
		"freeze":              {func(f *siteFacts) { f.state.Configuration.Constraints[0].Ticket.LossPolicy = "freeze" }, "loss-policy is freeze"},
		"no constraint":       {func(f *siteFacts) { f.state.Configuration.Constraints = nil }, "no rsc_ticket constraint"},
		"cluster maintenance": {change(cib.Change{SetOption: &cib.SetOption{Name: "maintenance-mode", Value: &on}}), "db is not managed"},
		"group maintenance":   {change(cib.Change{SetMeta: &cib.SetMeta{Resource: "g", Name: "maintenance", Value: &on}}), "db is not managed"},
		"node maintenance":    {change(cib.Change{SetNodeAttr: &cib.SetNodeAttr{Node: "n2", Name: "maintenance", Value: &on}}), "n2 is in maintenance"},
	} {
		c, _, err := cibxml.Decode(strings.NewReader(`<cib><configuration><crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
<resources><group id="g"><primitive id="db" class="ocf" provider="x" type="y"/></group></resources>
<constraints><rsc_ticket id="t" rsc="g" ticket="shop"/></constraints></configuration>
<status><node_state id="1" uname="n1" expected="member"/><node_state id="2" uname="n2" expected="member"/></status></cib>`))
		if err != nil {
			t.Fatal(err)
		}
		c.Status.Tickets = []*cib.TicketState{{ID: "shop", Extra: []cib.Attr{{Name: cib.EnforcedAttribute, Value: "50000"}}}}
		f := siteFacts{state: c, ticket: "shop", quiet: time.Minute, planned: true, nodes: map[string]Guarantee{"n1": good, "n2": good}}
		x.edit(&f)
		if got := f.takeover().manualReason(); (got == "") != (x.want == "") || !strings.Contains(got, x.want) {
			t.Errorf("%s: %q, want %q", name, got, x.want)
		}
	}
}

// A site of an earlier release asks for a lease that expires without being sure to stop. Only an operator takes its ticket away.
func TestEarlierReleaseIsNotTakenOver(t *testing.T) {
	old := register.Request{Kind: register.Accept, Ballot: register.Ballot{Count: 1, By: "east"}, Lease: register.Lease{Holder: "east", Epoch: 1, Wait: time.Minute}}
	m, a := register.Member{}.Step(0, old)
	if !a.Yes {
		t.Fatal("it does not get the ticket")
	}
	for _, m := range []register.Member{m, register.Resume(m.Record, 0)} {
		for off, want := range map[string]bool{"": false, "east": true} {
			if _, a := m.Step(time.Hour, register.Request{Kind: register.Prepare, Ballot: register.Ballot{Count: 2, By: "west"}, Off: off}); a.Yes != want {
				t.Errorf("with %q confirmed off the answer is %v", off, a.Yes)
			}
		}
	}
}

func TestGrantTime(t *testing.T) {
	now := time.Unix(1e9, 0)
	for value, ahead := range map[string]int64{"": 0, handover(now.Add(-time.Minute)): 0, handover(now.Add(time.Minute)): 60, handover(now.Add(24 * time.Hour)): 0} {
		if got := grantTime(now, value) - now.Unix(); got != ahead {
			t.Errorf("given back at %q: granted %d s ahead, want %d", value, got, ahead)
		}
	}
}
