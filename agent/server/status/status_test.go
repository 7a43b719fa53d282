package status

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

func TestBaseID(t *testing.T) {
	for in, want := range map[string]string{"web": "web", "web:0": "web", "web:12": "web", "web:": "web:", "a:b": "a:b"} {
		if got := BaseID(in); got != want {
			t.Errorf("baseID(%q) = %q, want %q", in, got, want)
		}
	}
}

// What counts as a failure is what people are told; the rest is how operations normally end.
func TestFailed(t *testing.T) {
	for _, c := range []struct {
		op, interval, rc, status, key string
		want                          bool
	}{
		{"start", "0", "0", "0", "3:1:0:u", false},
		{"start", "0", "1", "0", "3:1:0:u", true},
		{"start", "0", "1", "2", "3:1:0:u", true},
		{"monitor", "0", "7", "0", "3:1:7:u", false},
		{"monitor", "0", "0", "0", "3:1:7:u", false},
		{"monitor", "0", "5", "0", "3:1:7:u", true},
		{"monitor", "0", "1", "0", "3:1:7:u", true},
		{"monitor", "10000", "7", "0", "3:1:0:u", true},
		{"monitor", "10000", "0", "0", "3:1:0:u", false},
		{"monitor", "10000", "8", "0", "3:1:8:u", false},
		{"monitor", "10000", "190", "0", "3:1:0:u", false},
		{"stop", "0", "1", "0", "3:1:0:u", true},
		{"start", "0", "193", "-1", "3:1:0:u", false},
		{"start", "0", "0", "0", "", false},
		{"start", "0", "", "0", "", false},
	} {
		rec := &cib.OpRecord{Operation: c.op, IntervalMS: c.interval, RC: c.rc, OpStatus: c.status, TransitionKey: c.key}
		if _, got := failed(rec); got != c.want {
			t.Errorf("%s_%s rc %s status %s key %q: failed is %v, want %v", c.op, c.interval, c.rc, c.status, c.key, got, c.want)
		}
	}
}

// A live migration that failed and left its resource running is told, and the resource has not failed.
func TestRefusedMigrationIsHarmless(t *testing.T) {
	op := &cib.OpRecord{ID: "vm_last_failure_0", Operation: "migrate_to", IntervalMS: "0", RC: "1", OpStatus: "0", TransitionKey: "1:1:0:u", CallID: "3"}
	op.SetRefusals([]cib.Refusal{{Node: "b", Count: 1, At: 1_800_000_000}})
	c := &cib.CIB{Status: cib.Status{Nodes: []*cib.NodeState{{ID: "a", Uname: "a", Resources: []*cib.ResourceHistory{{ID: "vm", Ops: []*cib.OpRecord{op}}}}}}}
	if f := failures(c); len(f) != 1 || !f[0].harmless {
		t.Errorf("%+v", f)
	}
}

// An agent that some node lacks just cannot run there; one that nobody has is a mistake.
func TestAnAgentThatNobodyHasIsAFailure(t *testing.T) {
	probe := func(node, rc string) *cib.NodeState {
		return &cib.NodeState{ID: node, Uname: node, Resources: []*cib.ResourceHistory{{ID: "web", Ops: []*cib.OpRecord{{
			ID: "web_last_0", Operation: "monitor", IntervalMS: "0", RC: rc, OpStatus: "0", TransitionKey: "1:1:7:u",
		}}}}}
	}
	for _, c := range []struct {
		nodes []*cib.NodeState
		want  int
	}{
		{[]*cib.NodeState{probe("a", "5"), probe("b", "5")}, 2},
		{[]*cib.NodeState{probe("a", "5"), probe("b", "7")}, 0},
	} {
		if got := failures(&cib.CIB{Status: cib.Status{Nodes: c.nodes}}); len(got) != c.want {
			t.Errorf("%d failures, want %d: %+v", len(got), c.want, got)
		}
	}
}

func TestList(t *testing.T) {
	var many []string
	for i := range 12 {
		many = append(many, fmt.Sprint("r", i))
	}
	for want, in := range map[string][]string{"": nil, "a": {"a"}, "a and b": {"a", "b"}, "r0, r1, r2, r3, r4, r5, r6, r7 and 4 more": many} {
		if got := List(in); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// One word for a node, from what gossip, the commit, the fencer and the plan say.
func TestJudge(t *testing.T) {
	up := &cib.NodeState{InCCM: "true", CRMD: "online", Join: "member", Expected: "member"}
	joining := &cib.NodeState{InCCM: "true", CRMD: "online", Join: "pending", Expected: "member"}
	gone := &cib.NodeState{InCCM: "false", CRMD: "offline", Join: "down", Expected: "member"}
	down := &cib.NodeState{InCCM: "false", CRMD: "offline", Join: "down", Expected: "down"}
	on := &cib.Node{Attributes: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "standby", Value: "on"}}}}}
	both := &cib.Node{Attributes: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "standby", Value: "on"}, {Name: "maintenance", Value: "true"}}}}}
	fencing := Live{Fencing: []api.FencePending{{Target: "n", Action: "reboot"}}}
	waking := Live{Fencing: []api.FencePending{{Target: "n", Action: "on"}}}
	for _, c := range []struct {
		name    string
		ns      *cib.NodeState
		gossip  string // "" is unknown to gossip
		conf    *cib.Node
		live    Live
		planned string
		want    api.NodeState
	}{
		{"healthy", up, MemberAlive, nil, Live{}, "", api.NodeOnline},
		{"healthy, and planned so", up, MemberAlive, nil, Live{}, "online", api.NodeOnline},
		{"standby", up, MemberAlive, on, Live{}, "", api.NodeStandby},
		{"maintenance goes before standby", up, MemberAlive, both, Live{}, "", api.NodeMaintenance},
		{"new, nothing committed yet", nil, MemberAlive, nil, Live{}, "", api.NodePending},
		{"joining", joining, MemberAlive, nil, Live{}, "", api.NodePending},
		{"back after a clean stop, not joined yet", down, MemberAlive, nil, Live{}, "", api.NodePending},
		{"vanished, not committed yet", up, MemberFailed, nil, Live{}, "online", api.NodeUnclean},
		{"vanished", gone, MemberFailed, nil, Live{}, "", api.NodeUnclean},
		{"vanished where fencing is off", gone, MemberFailed, nil, Live{}, "offline", api.NodeOffline},
		{"fenced", down, MemberFailed, nil, Live{}, "", api.NodeOffline},
		{"stopped in good order", down, MemberLeft, nil, Live{}, "", api.NodeLeft},
		{"planned unclean though it answers", up, MemberAlive, nil, Live{}, "unclean", api.NodeUnclean},
		{"being fenced though it answers", up, MemberAlive, nil, fencing, "online", api.NodeUnclean},
		{"being switched on", down, MemberFailed, nil, waking, "", api.NodeOffline},
		{"remote, unknown to gossip", up, "", nil, Live{}, "online", api.NodeOnline},
		{"never seen", nil, "", nil, Live{}, "", api.NodeOffline},
	} {
		n := api.Node{Name: "n", Role: api.RoleVoter}
		conf := c.conf
		if conf == nil {
			conf = &cib.Node{}
		}
		judgeNode(&n, settings.Of(&cib.Configuration{}), c.ns, Member{Name: "n", State: c.gossip}, c.gossip != "", conf, c.live, c.planned)
		if n.State != c.want {
			t.Errorf("%s: got %s, want %s", c.name, n.State, c.want)
		}
	}
}

// A daemon that has heard nobody since it started does not show the services of its old log as if they ran.
func TestUnheardStatusSaysNothingOfServices(t *testing.T) {
	web := &cib.Resource{ID: "web", Kind: cib.KindPrimitive}
	c := &cib.CIB{Configuration: cib.Configuration{Resources: []*cib.Resource{web, {ID: "g", Kind: cib.KindGroup, Children: []*cib.Resource{{ID: "ip", Kind: cib.KindPrimitive}}}}}}
	c.Status.Nodes = []*cib.NodeState{{ID: "1", Uname: "node1", Resources: []*cib.ResourceHistory{{ID: "web", Ops: []*cib.OpRecord{{
		ID: "web_last_failure_0", Operation: "start", IntervalMS: "0", RC: "1", OpStatus: "0", CallID: "3", TransitionKey: "1:1:0:u",
	}}}}}}
	p := Plan{Active: []Placement{{Resource: "web", Node: "node1", Role: "Started"}, {Resource: "ip", Node: "node1", Role: "Started"}}}
	live := Live{Stale: "there is no coordinator", Unheard: true}
	st := Summarize(Snapshot{CIB: c}, live, p, time.Unix(1900000000, 0))
	if web, g := st.Resources[0], st.Resources[1]; web.Role != api.RoleUnknown || g.Role != api.RoleUnknown || len(web.Nodes)+len(g.Nodes) != 0 {
		t.Errorf("web is shown as %s on %v, g as %s on %v", web.Role, web.Nodes, g.Role, g.Nodes)
	}
	if st.Counts.Active != 0 || len(st.Failures) != 0 {
		t.Errorf("%d are counted as active, with failures %v", st.Counts.Active, st.Failures)
	}
	live.Unheard = false
	if st := Summarize(Snapshot{CIB: c}, live, p, time.Unix(1900000000, 0)); st.Resources[0].Role != "Started" || len(st.Failures) != 1 {
		t.Errorf("what is known is shown as %+v, with failures %v", st.Resources[0], st.Failures)
	}
}

func TestMissingMembersAreProblems(t *testing.T) {
	c := &cib.CIB{Configuration: cib.Configuration{Nodes: []*cib.Node{{ID: "3", Uname: "node3"}}}}
	lost := time.Unix(1900000020, 0)
	st := Summarize(Snapshot{CIB: c}, Live{Missing: []Missing{{Node: "node3", Lost: lost}}}, Plan{}, time.Unix(1900000000, 0))
	for _, p := range st.Problems {
		if p.Name == "node-missing" && p.Object == "node3" && strings.Contains(p.What, lost.Local().Format(time.TimeOnly)) && strings.Contains(p.What, "considered failed and fenced") {
			return
		}
	}
	t.Errorf("nobody is told of node3: %+v", st.Problems)
}

func TestKeptResourceIsAProblem(t *testing.T) {
	st := Summarize(Snapshot{CIB: &cib.CIB{}}, Live{Kept: []string{"db"}}, Plan{}, time.Unix(1900000000, 0))
	if !slices.ContainsFunc(st.Problems, func(p api.Problem) bool { return p.Name == "scheduling-loop" && p.Object == "db" }) {
		t.Errorf("the loop is not reported: %+v", st.Problems)
	}
}

// That an agent lacks something on one node is no failure of a clone that runs on others; the status says it all the same, and a
// clean-up has the agent asked again.
func TestNotInstalledOnOneNode(t *testing.T) {
	e := explained{options: noFencing, resources: `<clone id="each">` + plainWeb + `</clone>`, n2: ran("web", "start", 0, 1799999000),
		n1: strings.Replace(ran("web", "monitor", 5, 1799999000), ` last-rc-change`, ` exit-reason="the library is missing here" last-rc-change`, 1)}
	snap, _, st := e.seen(t)
	if got := st.Resources[0].Children[0].Absent; len(st.Failures) > 0 || len(got) != 1 || got["n1"] != "not installed: the library is missing here" {
		t.Errorf("failures %v, absent %v", st.Failures, got)
	}
	if _, names, _ := ForgetFailures(snap.CIB, "", map[string]bool{"web": true}); len(names) != 1 || names[0] != "web on n1" {
		t.Errorf("a clean-up forgets %v", names)
	}
}

// While an instance is being promoted nobody may take it for promoted.
func TestPromotingIsNotPromoted(t *testing.T) {
	record := strings.Replace(ran("web", "promote", 193, 1799999000), `op-status="0"`, `op-status="-1"`, 1)
	e := explained{options: noFencing, n1: record, resources: `<clone id="each"><meta_attributes id="pm"><nvpair id="pm1" name="promotable" value="true"/></meta_attributes>` + plainWeb + `</clone>`}
	_, _, st := e.seen(t)
	in := st.Resources[0].Children[0].Instances
	if len(in) != 1 || in[0].Role != "Unpromoted" || in[0].State() != "Promoting" || st.Resources[0].Role != "Unpromoted" {
		t.Errorf("the clone is %s, its instances are %+v", st.Resources[0].Role, in)
	}
}

func TestANodeIsListedOnceUntilItsRenameIsCommitted(t *testing.T) {
	snap, p, _ := explained{}.seen(t)
	st := Summarize(snap, Live{Members: []Member{{Name: "db", ID: "2", State: MemberAlive}}}, p, explainedAt)
	if len(st.Nodes) != 3 || !st.Nodes[1].Online {
		t.Errorf("got %+v", st.Nodes)
	}
}
