package status

import (
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
)

// The line that operators rely on says yes only where a device that works reaches every member.
func TestProtectedMeansThatEveryNodeCanBeFenced(t *testing.T) {
	attrs := func(pairs ...string) []cib.NVSet {
		s := cib.NVSet{ID: "s"}
		for i := 0; i < len(pairs); i += 2 {
			s.Pairs = append(s.Pairs, cib.NVPair{ID: pairs[i], Name: pairs[i], Value: pairs[i+1]})
		}
		return []cib.NVSet{s}
	}
	device := func(id, hosts string) *cib.Resource {
		r := &cib.Resource{ID: id, Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "stonith", Type: "fence_test"}}
		if hosts != "" {
			r.Params = attrs("pcmk_host_list", hosts)
		}
		return r
	}
	far := &cib.Resource{ID: "far", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "pacemaker", Type: "remote"}}
	failure := func(node, id string) *cib.ResourceHistory {
		return &cib.ResourceHistory{ID: id, Ops: []*cib.OpRecord{
			{ID: id + "_last_failure_0", Operation: "start", IntervalMS: "0", RC: "1", OpStatus: "0", TransitionKey: "1:1:0:u", ExitReason: "no answer from " + node},
		}}
	}
	for _, x := range []struct {
		name    string
		devices []*cib.Resource
		change  func(c *cib.CIB, p *Plan)
		want    string // among the reasons; empty: protected
	}{
		{"a device for all", []*cib.Resource{device("power", "n1 n2 n3")}, nil, ""},
		{"a device that finds out", []*cib.Resource{device("power", "")}, nil, ""},
		{"one for each", []*cib.Resource{device("p1", "n1"), device("p2", "n2"), device("p3", "n3")}, nil, ""},
		{"a node that no device lists", []*cib.Resource{device("p1", "n1"), device("p2", "n2")}, nil, "no fence device covers n3"},
		{"a remote node that no device lists", []*cib.Resource{device("power", "n1 n2 n3"), far}, nil, "no fence device covers remote node far"},
		{"a remote node with a device", []*cib.Resource{device("power", "n1 n2 n3 far"), far}, nil, ""},
		{"a remote node without the level of its devices", []*cib.Resource{device("a", "n1 n2 n3 far"), device("b", "n1 n2 n3 far"), far}, func(c *cib.CIB, p *Plan) {
			c.Configuration.Nodes = append(c.Configuration.Nodes, &cib.Node{ID: "far", Uname: "far", Type: cib.NodeRemote})
			c.Status.Nodes = append(c.Status.Nodes, &cib.NodeState{ID: "far", Uname: "far", InCCM: "true"})
			p.Nodes["far"] = "online"
			c.Configuration.Topology = []cib.FencingLevel{{ID: "l", TargetPattern: "^n", Index: "1", Devices: []string{"a", "b"}}}
		}, "covers far: a may control only one power supply"},
		{"two nodes that no device lists", []*cib.Resource{device("p1", "n1")}, nil, "no fence device covers n2 and n3"},
		{"a device that fails on all nodes", []*cib.Resource{device("power", "n1 n2 n3")}, func(c *cib.CIB, p *Plan) {
			p.Active = nil
			for _, st := range c.Status.Nodes {
				st.Resources = append(st.Resources, failure(st.Uname, "power"))
			}
		}, "no working fence device covers n1, n2 and n3: power does not respond on any node (no answer from n1)"},
		{"a device that failed on one node and works on another", []*cib.Resource{device("power", "n1 n2 n3")}, func(c *cib.CIB, _ *Plan) {
			c.Status.Nodes[1].Resources = append(c.Status.Nodes[1].Resources, failure("n2", "power"))
		}, ""},
		{"a second device for what the broken one lists", []*cib.Resource{device("power", "n1 n2 n3"), device("spare", "n1 n2 n3")}, func(c *cib.CIB, p *Plan) {
			p.Active = p.Active[1:]
			c.Status.Nodes[0].Resources = append(c.Status.Nodes[0].Resources, failure("n1", "power"))
		}, ""},
		{"a device that was not started yet", []*cib.Resource{device("power", "n1 n2 n3")}, func(_ *cib.CIB, p *Plan) { p.Active = nil }, ""},
		{"a device that a person stopped", []*cib.Resource{device("power", "n1 n2 n3")}, func(c *cib.CIB, _ *Plan) {
			c.Configuration.Resources[0].Meta = attrs("target-role", "Stopped")
		}, "all fence devices are disabled"},
		{"a rehearsal that failed", []*cib.Resource{device("power", "n1 n2 n3")}, func(c *cib.CIB, _ *Plan) {
			c.Status.Fencing = []*cib.FenceEvent{{Target: "n2", Action: "test", Device: "power", State: "failed", Detail: "wrong password", Completed: 5}}
		}, "the last fence test of n2 failed: wrong password"},
		{"a requested fencing that failed", []*cib.Resource{device("power", "n1 n2 n3")}, func(c *cib.CIB, _ *Plan) {
			c.Status.Fencing = []*cib.FenceEvent{{Target: "n2", Action: "reboot", Origin: "user root", State: "failed", Detail: "power off on n1: forbidden", Completed: 5}}
		}, "the last fence test of n2 failed: power off on n1: forbidden"},
		{"a requested fencing that failed on a deleted device", []*cib.Resource{device("power", "n1 n2 n3")}, func(c *cib.CIB, _ *Plan) {
			c.Status.Fencing = []*cib.FenceEvent{{Target: "n2", Action: "reboot", Origin: "user root", State: "failed", Detail: "old off on n1 and n3: forbidden", Completed: 5}}
		}, ""},
		{"an automatic fencing that failed during an outage", []*cib.Resource{device("power", "n1 n2 n3")}, func(c *cib.CIB, _ *Plan) {
			c.Status.Fencing = []*cib.FenceEvent{{Target: "n2", Action: "reboot", Origin: "coordinator", State: "failed", Detail: "power on n1: timeout", Completed: 5}}
		}, ""},
		{"a failed test of a deleted device", []*cib.Resource{device("power", "n1 n2 n3")}, func(c *cib.CIB, _ *Plan) {
			c.Status.Fencing = []*cib.FenceEvent{{Target: "n2", Action: "test", State: "failed", Detail: "old on n1: timeout; old on n3: timeout", Completed: 5}}
		}, ""},
		{"a failed test of a deleted device that no node could run", []*cib.Resource{device("power", "n1 n2 n3")}, func(c *cib.CIB, _ *Plan) {
			c.Status.Fencing = []*cib.FenceEvent{{Target: "n2", Action: "test", State: "failed", Detail: "no online node other than the target may run old", Completed: 5}}
		}, ""},
		{"a failed test of a deleted device that no node could run, recorded by an older release", []*cib.Resource{device("power", "n1 n2 n3")}, func(c *cib.CIB, _ *Plan) {
			c.Status.Fencing = []*cib.FenceEvent{{Target: "n2", Action: "test", State: "failed", Detail: "no live node but the target may run old", Completed: 5}}
		}, ""},
		{"a failed test of a deleted fence_sbd in a topology", []*cib.Resource{device("power", "n1 n2 n3")}, func(c *cib.CIB, _ *Plan) {
			c.Status.Fencing = []*cib.FenceEvent{{Target: "n2", Action: "test", State: "failed", Detail: "level 1 cannot be used: old (fence_sbd) needs the sbd daemon", Completed: 5}}
		}, ""},
		{"a failed test of a deleted device and a configured one", []*cib.Resource{device("power", "n1 n2 n3")}, func(c *cib.CIB, _ *Plan) {
			c.Status.Fencing = []*cib.FenceEvent{{Target: "n2", Action: "test", State: "failed", Detail: "old on n1: timeout; power on n3: timeout", Completed: 5}}
		}, "the last fence test of n2 failed"},
		{"a BMC that fails its identity check", []*cib.Resource{device("power", "n1 n2 n3")}, func(c *cib.CIB, _ *Plan) {
			c.Status.Nodes[1].Attributes = attrs(facts.Unidentified.For(settings.Digest(settings.Devices(c)[0])).Name, "no reply")
		}, "covers n2: power fails (no reply)"},
		{"a topology that needs a broken device", []*cib.Resource{device("p1", ""), device("p2", "n1")}, func(c *cib.CIB, _ *Plan) {
			c.Configuration.Topology = []cib.FencingLevel{{ID: "l", Target: "n3", Index: "1", Devices: []string{"p1", "p2"}}}
		}, "covers n3: p2, which is in its fencing topology, does not list it"},
	} {
		t.Run(x.name, func(t *testing.T) {
			c := &cib.CIB{Configuration: cib.Configuration{Resources: x.devices}}
			live := Live{Quorum: api.Quorum{Quorate: true, Votes: 3, Needed: 2, Total: 3}, Coordinator: "n1", Node: "n1"}
			p := Plan{Nodes: map[string]string{}}
			for _, name := range []string{"n1", "n2", "n3"} {
				c.Configuration.Nodes = append(c.Configuration.Nodes, &cib.Node{ID: name, Uname: name})
				c.Status.Nodes = append(c.Status.Nodes, &cib.NodeState{ID: name, Uname: name, InCCM: "true", CRMD: "online", Join: "member", Expected: "member"})
				live.Members = append(live.Members, Member{Name: name, ID: name, Role: api.RoleVoter, State: MemberAlive, Session: true})
				p.Nodes[name] = "online"
			}
			for _, d := range x.devices {
				p.Active = append(p.Active, Placement{Resource: d.ID, Node: "n1", Role: "Started"})
			}
			if x.change != nil {
				x.change(c, &p)
			}
			got := Summarize(Snapshot{Revision: 1, CIB: c}, live, p, time.Unix(10, 0)).Protected
			if because := strings.Join(got.Because, "; "); got.Yes != (x.want == "") || !strings.Contains(because, x.want) {
				t.Errorf("protected is %v, because %s; want %q", got.Yes, because, x.want)
			}
		})
	}
}

// A node that has rejoined may run resources before it has a vote again, as over a relay.
func TestASingleVoterProtectsNobody(t *testing.T) {
	st := &api.Status{
		Quorum: api.Quorum{Quorate: true, Votes: 1, Needed: 1, Total: 1, Reason: "1 voter of 1"},
		Nodes:  []api.Node{{Name: "n1", State: api.NodeOnline}, {Name: "n2", State: api.NodeOnline}},
	}
	if got := protection(&cib.CIB{}, Live{}, st); !slices.Contains(got.Because, "losing one more voter stops the cluster (1 voter of 1)") {
		t.Errorf("got %+v", got)
	}
}

// Status and the coordinator have one judgement of who is dead by its watchdog: a device for watchdogs that lists other nodes excludes one.
func TestAWatchdogThatDoesNotCountProtectsNobody(t *testing.T) {
	for list, want := range map[string]string{"": "", "n1 n2 n3": "", "n1 n2": "n3 cannot be fenced by its watchdog"} {
		after := "15000"
		r := &cib.Resource{ID: "watchdog", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "stonith", Type: "fence_watchdog"}}
		if list != "" {
			r.Params = []cib.NVSet{{ID: "p", Pairs: []cib.NVPair{{ID: "h", Name: "pcmk_host_list", Value: list}}}}
		}
		c := &cib.CIB{Configuration: cib.Configuration{Resources: []*cib.Resource{r}, Options: []cib.NVSet{{ID: "o", Pairs: []cib.NVPair{
			{ID: "w", Name: "stonith-watchdog-timeout", Value: "-1"}}}}}}
		live := Live{Quorum: api.Quorum{Quorate: true, Votes: 3, Needed: 2, Total: 3}, Coordinator: "n1", Node: "n1"}
		for _, name := range []string{"n1", "n2", "n3"} {
			c.Configuration.Nodes = append(c.Configuration.Nodes, &cib.Node{ID: name, Uname: name})
			c.Status.Nodes = append(c.Status.Nodes, &cib.NodeState{ID: name, Uname: name, InCCM: "true", CRMD: "online", Join: "member", Expected: "member",
				Attributes: []cib.NVSet{{ID: "a", Pairs: []cib.NVPair{{ID: "d", Name: cib.PresumedDeadAttribute, Value: after}}}}})
			live.Members = append(live.Members, Member{Name: name, ID: name, Role: api.RoleVoter, State: MemberAlive, Session: true})
		}
		got := Summarize(Snapshot{Revision: 1, CIB: c}, live, Plan{}, time.Unix(10, 0)).Protected
		if because := strings.Join(got.Because, "; "); got.Yes != (want == "") || !strings.Contains(because, want) {
			t.Errorf("with a device for %q protected is %v, because %s", list, got.Yes, because)
		}
		// The watchdog of a lost node is the one that the recovery depends on.
		c.Status.Nodes[2].InCCM, c.Status.Nodes[2].CRMD, live.Members = "false", "offline", live.Members[:2]
		w := Summarize(Snapshot{Revision: 2, CIB: c}, live, Plan{Nodes: map[string]string{"n3": "unclean"}}, time.Unix(10, 0)).Fencing.Watchdog
		if endsByWatchdog(w, "n3") != (want == "") || slices.Contains(w.Unarmed, "n3") != (want != "") {
			t.Errorf("with a device for %q and n3 lost, the watchdogs are %+v", list, w)
		}
	}
}

// Devices with one address differ only by the nodes that they list.
func TestOnlyADeviceOfTheNodeIsCalledWrong(t *testing.T) {
	c := &cib.CIB{}
	for _, node := range []string{"n1", "n2"} {
		c.Configuration.Resources = append(c.Configuration.Resources, &cib.Resource{
			ID: "fence-" + node, Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "stonith", Type: "fence_test"},
			Params: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "pcmk_host_list", Value: node}}}},
		})
	}
	verdict := facts.WrongDevice.For(settings.AddressDigest(settings.Devices(c)[1], "n2")).Set("n2", "it reports off").SetTransient
	c.Status.Nodes = []*cib.NodeState{{ID: "n2", Uname: "n2", Attributes: []cib.NVSet{{Pairs: []cib.NVPair{{Name: verdict.Name, Value: *verdict.Value}}}}}}
	var wrong []string
	for _, p := range Summarize(Snapshot{Revision: 1, CIB: c}, Live{}, Plan{}, time.Unix(10, 0)).Problems {
		if p.Name == "device-wrong" {
			wrong = append(wrong, p.Object)
		}
	}
	if !slices.Equal(wrong, []string{"fence-n2"}) {
		t.Errorf("wrong devices: %v", wrong)
	}
	for device, counts := range map[string]bool{"fence-n2": false, "pdu+fence-n2": false, "pdu": true} {
		c.Status.Fencing = []*cib.FenceEvent{{Target: "n2", Action: "reboot", State: "ok", Device: device}}
		if got := tests(c, []api.Node{{Name: "n2", Role: api.RoleVoter}}); len(got) != 1 || got[0].OK != counts {
			t.Errorf("after a fencing by %s, the last test is %+v", device, got)
		}
	}
}

func TestRecoveryIsNotCalledBlockedWhileANodeIsAwaited(t *testing.T) {
	st := Summarize(Snapshot{CIB: &cib.CIB{}}, Live{}, Plan{}, time.Unix(10, 0))
	st.Nodes = []api.Node{{Name: "n2", State: api.NodePending, Resources: []string{"db"}}}
	plan := Plan{Blocked: map[string]string{"db": "n2 is joining or unreachable"}}
	for awaited, want := range map[string]bool{"n1": true, "n2": false} {
		list := problems(&cib.CIB{}, Live{Validation: &Validation{}, Awaited: map[string]Awaited{awaited: {State: api.NodePending}}}, plan, st, nil)
		if slices.ContainsFunc(list, func(p api.Problem) bool { return p.Name == "recovery-blocked" }) != want {
			t.Errorf("while %s is awaited: %+v", awaited, list)
		}
	}
}
