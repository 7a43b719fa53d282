package dashboard

import (
	"fmt"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/ctl/outline"
)

func primitiveOn(id, node string) api.Resource {
	return api.Resource{
		ID: id, Kind: "primitive", Agent: "ocf:heartbeat:Dummy", Role: "Started", Managed: true, Health: api.HealthHealthy,
		Nodes: []string{node}, Instances: []api.Instance{{Name: id, Node: node, Role: "Started"}},
	}
}

// statusOf returns a healthy cluster whose resources r0, r1, ... are spread over the nodes n0, n1, ...
func statusOf(nodes, resources int) *api.Status {
	st := &api.Status{
		Quorum: api.Quorum{Quorate: true}, Protected: api.Protected{Yes: true},
		Health: api.ServiceHealth{State: api.HealthHealthy, Services: resources, Running: resources},
	}
	for i := range nodes {
		st.Nodes = append(st.Nodes, api.Node{Name: fmt.Sprint("n", i), State: api.NodeOnline, Online: true})
	}
	for i := range resources {
		st.Resources = append(st.Resources, primitiveOn(fmt.Sprint("r", i), fmt.Sprint("n", i%nodes)))
	}
	return st
}

func stopWith(st *api.Status, i int, cause string) {
	r := &st.Resources[i]
	r.Role, r.Nodes, r.Instances, r.Health = "Stopped", nil, nil, api.HealthOutage
	st.Health.State, st.Health.Running = api.HealthOutage, st.Health.Running-1
	st.Health.Impaired = append(st.Health.Impaired, api.Impairment{Resource: r.ID, State: api.HealthOutage, Cause: cause})
}

func rendered(t *testing.T, v *live, parts ...string) string {
	t.Helper()
	var all string
	for _, name := range parts {
		html, err := executeTemplate(name, v)
		if err != nil {
			t.Fatal(err)
		}
		all += string(html)
	}
	return all
}

// troubled returns a status with a failed service, a node that cannot be fenced, and a row in every table. All free text ends in suffix.
func troubled(suffix string) *api.Status {
	st := statusOf(3, 5)
	stopWith(st, 0, "r0 failed on n0 and n1"+suffix)
	stopWith(st, 1, "r0 failed on n0 and n1"+suffix)
	st.Resources[0].Why = "it failed: bad port" + suffix
	for _, node := range []string{"n0", "n1"} {
		st.Failures = append(st.Failures, api.Failure{Resource: "r0", Node: node, Operation: "start", Reason: "process 1" + node[1:] + ": bad port" + suffix, Output: "cannot bind on " + node + suffix})
	}
	blocked := "failover from n2 is blocked: the outlet is locked" + suffix
	st.Nodes[2] = api.Node{Name: "n2", State: api.NodeUnclean, Address: suffix, Version: suffix, Cause: suffix}
	st.Protected = api.Protected{Because: []string{blocked}}
	st.Problems = []api.Problem{{Name: "recovery-blocked", Severity: api.SeverityError, Object: "n2", What: blocked}}
	st.Fencing = api.Fencing{Blocked: []string{blocked}, Last: []api.FenceEvent{{Target: "n2", Detail: "the outlet is locked"}}}
	st.Data = []api.Data{{Resource: "r2", Nodes: []api.DataCopy{{Node: "n0", State: "primary"}, {Node: "n1", State: "sync", Lag: 25e6, Note: suffix}}}}
	st.Balancers = []api.Balancer{{ID: "r3", Address: "10.0.0.9" + suffix, Members: []api.PoolMember{{Node: suffix, State: api.PoolServes, Weight: 1, Share: 100}}}}
	st.Zones = []api.Zone{{Resource: "r3", Zone: "example.com" + suffix, Names: []api.ZoneName{{Name: "www" + suffix, Why: suffix}}}}
	st.Jobs = []api.Job{{ID: "r4", Node: "n1", Schedule: "02:30" + suffix}}
	st.Alerts = []api.AlertReceiver{{Alert: "ops" + suffix, Recipient: suffix, Failure: suffix}}
	return st
}

func TestOverviewLeadsWithHealthAndShowsEachCauseOnce(t *testing.T) {
	text := rendered(t, newLive("", snapshot{status: troubled("")}), liveParts...)
	if health, protection := strings.Index(text, ">Outage<"), strings.Index(text, ">Not protected<"); health < 0 || protection < health {
		t.Errorf("health is at %d and protection at %d", health, protection)
	}
	for _, once := range []string{"the outlet is locked", "bad port", "cannot bind on", "start on n0, n1", ">down<", "25ms", "10.0.0.9", "example.com", "02:30"} {
		if n := strings.Count(text, once); n != 1 {
			t.Errorf("%q is shown %d times", once, n)
		}
	}
	leaderless := troubled("")
	leaderless.Data[0].Nodes = leaderless.Data[0].Nodes[1:]
	if text := rendered(t, newLive("", snapshot{status: leaderless}), "more"); !strings.Contains(text, "no primary") || strings.Contains(text, "Switch over") {
		t.Errorf("a database without a primary is shown as:\n%s", text)
	}
}

func TestTablesEscapeText(t *testing.T) {
	if text := rendered(t, newLive("", snapshot{status: troubled(`"><script>`)}), liveParts...); strings.Contains(text, "<script>") {
		t.Errorf("text became markup:\n%s", text)
	}
}

func TestButtonsFollowRights(t *testing.T) {
	none := &api.Rights{}
	for _, x := range []struct {
		rights map[subject]*api.Rights
		want   string
	}{
		{map[subject]*api.Rights{wholeConfiguration: {All: true}}, "confirm-off switchover job-run alert-test pause-all"},
		{map[subject]*api.Rights{{"node", "n2"}: {May: []string{"fence"}}, {"resource", "r2"}: {May: []string{"start"}}}, "confirm-off"},
		{map[subject]*api.Rights{{"resource", "r2"}: {May: []string{"move"}}, {"resource", "r4"}: {May: []string{"cleanup"}}}, "switchover job-run"},
		{map[subject]*api.Rights{}, ""},
	} {
		st := troubled("")
		for _, s := range subjectsIn(st) {
			if x.rights[s] == nil {
				x.rights[s] = none
			}
		}
		var got []string
		for _, form := range strings.Split(rendered(t, newLive("", snapshot{status: st, details: details{rights: x.rights}}), liveParts...), `name="act" value="`)[1:] {
			name, _, _ := strings.Cut(form, `"`)
			got = append(got, name)
		}
		if strings.Join(got, " ") != x.want {
			t.Errorf("got the buttons %q, want %q", got, x.want)
		}
	}
}

// While the cluster is still fencing a node, the overview does not invite the operator to confirm it.
func TestConfirmationIsOfferedOnlyWhenNeeded(t *testing.T) {
	st := troubled("")
	st.Problems = nil
	for quorum, want := range map[api.Quorum]bool{{Quorate: true, Total: 3}: false, {Total: 3}: false, {Total: 2}: true} {
		st.Quorum = quorum
		if got := strings.Contains(rendered(t, newLive("", snapshot{status: st}), "findings"), "Confirm off"); got != want {
			t.Errorf("with the quorum %+v, the button is offered: %v", quorum, got)
		}
	}
}

func TestGridSearchAndPages(t *testing.T) {
	st := statusOf(100, 1000)
	stopWith(st, 777, "no node can run r777")
	st.Resources = append(st.Resources, api.Resource{ID: "shop", Kind: "group", Children: []api.Resource{primitiveOn("ip", "n5"), primitiveOn("web", "n5")}})
	v := newLive("", snapshot{status: st, details: details{outline: outline.Outline{Addresses: map[string]string{"ip": "10.0.0.100"}}}})
	if g := v.Grid(); g.Rows[0].Text != "r777" || len(g.Rows) != gridRows || len(g.Columns) > gridRows || g.Next == "" {
		t.Errorf("the first page starts with %s, and has %d rows and %d columns", g.Rows[0].Text, len(g.Rows), len(g.Columns))
	}
	seen := map[string]bool{}
	for page := range 1003/gridRows + 2 { // a page beyond the end is the last one
		for _, r := range v.grid("", page).Rows {
			seen[r.Text] = true
		}
	}
	if len(seen) != 1003 {
		t.Errorf("the pages show %d of 1003 resources", len(seen))
	}
	for query, want := range map[string]string{"10.0.0.100": "shop ip", "OUTAGE": "r777", "n1 r9": "r901", "shop": "shop ip web", "nothing": ""} {
		var got []string
		for _, r := range v.grid(query, 0).Rows {
			got = append(got, r.Text)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q finds %q, want %q", query, got, want)
		}
	}
}

// Ten times the resources on ten times the nodes may not cost a hundred times as much.
func TestLargeClustersCostLinearWork(t *testing.T) {
	cost := func(nodes, resources int) float64 {
		st := statusOf(nodes, resources)
		var ids []string
		for i, r := range st.Resources {
			if ids = append(ids, r.ID); i%2 == 0 {
				stopWith(st, i, r.ID+" failed")
				st.Failures = append(st.Failures, api.Failure{Resource: r.ID, Node: "n0", Operation: "start"})
			}
		}
		all := outline.Outline{Dependencies: []outline.Dependency{{First: ids[:resources/2], Then: ids[resources/2:]}}}
		return testing.AllocsPerRun(1, func() {
			v := newLive("", snapshot{status: st, details: details{outline: all}})
			if size := len(rendered(t, v, liveParts...)); size > 200<<10 {
				t.Errorf("the overview of %d resources has %d bytes", resources, size)
			}
			v.grid("dummy", 1)
			v.graph("")
		})
	}
	if small, large := cost(10, 100), cost(100, 1000); large > 10*small {
		t.Errorf("%v allocations for 100 resources, but %v for 1000", small, large)
	}
}

func TestGraph(t *testing.T) {
	order := func(first, then string) outline.Dependency {
		return outline.Dependency{First: []string{first}, Then: []string{then}}
	}
	with := order("r0", "r1")
	with.Colocation = true
	o := outline.Outline{Dependencies: []outline.Dependency{order("r1", "r2"), order("r0", "r1"), with, order("r0", "r2"), order("r3", "r4"), order("r4", "r3")}}
	v := newLive("", snapshot{status: statusOf(1, 6), details: details{outline: o}})
	describe := func(query string) string {
		var out []string
		for _, d := range v.graph(query).Diagrams {
			for _, b := range d.Boxes {
				out = append(out, fmt.Sprint(b.Text, "@", b.column))
			}
			for _, a := range d.Arrows {
				out = append(out, a.Text())
			}
		}
		return strings.Join(out, ", ")
	}
	cycle := "r3@1, r4@0, r4 starts after r3, r3 starts after r4"
	for query, want := range map[string]string{
		"":   "r0@0, r1@1, r2@2, r1 starts after and runs with r0, r2 starts after r0, r2 starts after r1, " + cycle,
		"r3": cycle, "r5": "r5@0",
	} {
		if got := describe(query); got != want {
			t.Errorf("query %q:\n got %s\nwant %s", query, got, want)
		}
	}
}
