package scheduler

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/ctl/crm"
)

// reconfigured returns the last plan after a two-node cluster has settled on each configuration in turn.
func reconfigured(t *testing.T, c *cib.CIB, texts ...string) *Result {
	t.Helper()
	if len(c.Status.Nodes) == 0 {
		c.Header.HaveQuorum = "1"
		addMember(c, "n1")
		addMember(c, "n2")
	}
	now := time.Unix(1900000000, 0)
	for _, text := range texts {
		conf, err := crm.Parse("property stonith-enabled=false\nnode n2: n2\n" + text)
		if err != nil {
			t.Fatal(err)
		}
		c.Configuration = *conf
		for range 3 {
			applyAll(c, Plan(c, now), now)
		}
	}
	return Plan(c, now)
}

func activeText(p *Result) string {
	var out []string
	for _, a := range p.Initial {
		name, _ := splitInstance(a.Resource)
		out = append(out, name+"@"+a.Node+map[string]string{"Promoted": "*"}[a.Role])
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

const (
	n1Online      = "node n1: n1\n"
	n1Maintenance = "node n1: n1 attributes maintenance=true\n"
	xOnN1         = "\nlocation home x 100: n1"
)

func TestNewNameWaitsForAFormerCopyThatIsNotStopped(t *testing.T) {
	const svc, vm = "ocf:test:svc params ", "ocf:paceline:vm params "
	for _, cluster := range []string{
		n1Maintenance,
		n1Online + "property stop-removed-resources=false\n",
		n1Online + "rsc_defaults is-managed=false\n",
	} {
		for _, c := range []struct {
			old, next string
			waits     bool
		}{
			{svc + "a=1", svc + "a=1", true},
			{svc + "a=1", svc + "a=2", false},
			{svc + "a=1", "ocf:test:other params a=1", true},
			{"ocf:test:svc", "ocf:test:other", false},
			{vm + `disk="/a /b"`, vm + `disk="/a /b" identity=x`, true},
			{vm + `disk="/a /b" memory=1G slots=s`, vm + `disk="/c /b" memory=2G`, true},
			{vm + `disk="/a /b"`, vm + "disk=/./b", true},
			{vm + `disk="/a /b"`, vm + "disk=/c", false},
		} {
			before, after := n1Online+"primitive x "+c.old+xOnN1, cluster+"primitive y "+c.next+" meta is-managed=true\nlocation home y 100: n2"
			for _, steps := range [][]string{{before, after}, {before, cluster, after}} {
				state := &cib.CIB{}
				p := reconfigured(t, state, steps...)
				if got, want := activeText(p), map[bool]string{true: "x@n1", false: "x@n1 y@n2"}[c.waits]; got != want {
					t.Errorf("%q: active are %s, want %s", steps, got, want)
					continue
				}
				const why = "x is still active on n1"
				if blocked := slices.ContainsFunc(p.Blocked, func(b Blocked) bool { return b.Resource == "y" && strings.Contains(b.Text, why) }); blocked != c.waits {
					t.Errorf("%q: blocked are %v", steps, p.Blocked)
				}
				if told := slices.ContainsFunc(p.Why("y"), func(y Why) bool { return strings.Contains(y.Text, why) }); told != c.waits {
					t.Errorf("%q: the reasons are %v", steps, p.Why("y"))
				}
				if got := activeText(reconfigured(t, state, n1Online+strings.TrimPrefix(after, cluster))); got != "y@n2" {
					t.Errorf("%q: once x can be stopped, active are %s", steps, got)
				}
			}
		}
	}
}

func TestRenamedVMWaitsWithoutRecordedDisks(t *testing.T) {
	state := &cib.CIB{}
	reconfigured(t, state, n1Online+"primitive x ocf:paceline:vm params disk=/a"+xOnN1)
	for _, op := range state.Status.Nodes[0].Resources[0].Ops {
		op.Extra = nil // as an earlier release recorded it
	}
	if got := activeText(reconfigured(t, state, n1Maintenance+"primitive y ocf:paceline:vm params disk=/a identity=x")); got != "x@n1" {
		t.Errorf("active are %s", got)
	}
}

func TestRenamedCloneStartsButIsNotPromotedBesideItsFormerPrimary(t *testing.T) {
	clone := func(id, primary string) string {
		return "primitive " + id + " ocf:test:db\nclone c" + id + " " + id + " meta promotable=true\n" +
			"location primary c" + id + " role=Promoted 100: " + primary + "\n"
	}
	state := &cib.CIB{}
	p := reconfigured(t, state, "node n1: n1 attributes master-x=5\n"+clone("x", "n1")+"location away cx -inf: n2")
	if got := activeText(p); got != "x@n1*" {
		t.Fatalf("active are %s", got)
	}
	state.Status.Nodes[1].Attributes = meta("master-y", "5")
	if got := activeText(reconfigured(t, state, n1Maintenance+clone("y", "n2"))); got != "x@n1* y@n2" {
		t.Errorf("active are %s", got)
	}
	if got := activeText(reconfigured(t, state, n1Online+clone("y", "n2"))); got != "y@n1 y@n2*" {
		t.Errorf("after the maintenance, active are %s", got)
	}
}

func TestRenamedCloneIsManagedOnNodesThatAreNotInMaintenance(t *testing.T) {
	clone := func(id string) string {
		return "primitive " + id + " ocf:test:db\nclone c " + id + " meta promotable=true\n"
	}
	state, now := &cib.CIB{}, time.Unix(1900000000, 0)
	reconfigured(t, state)
	state.Status.Nodes[1].Attributes = meta("master-x", "5", "master-y", "5")
	if got := activeText(reconfigured(t, state, n1Online+clone("x"))); got != "x@n1 x@n2*" {
		t.Fatalf("active are %s", got)
	}
	conf, err := crm.Parse("property stonith-enabled=false\nnode n2: n2\n" + n1Maintenance + clone("y"))
	if err != nil {
		t.Fatal(err)
	}
	state.Configuration = *conf
	probed, _, err := outcome.Execute(state, Plan(state, now).Graph, now, func(a *transition.Action) outcome.Verdict {
		return outcome.Verdict{Failed: cib.BaseID(a.Resource) == "y" && a.Node == "n2" && a.Operation == taskMonitor, RC: rcPromoted}
	})
	if err != nil {
		t.Fatal(err)
	}
	state = owned(probed)
	transition.Definition{Origins: []transition.Ref{transition.RefOf("x")}}.Store(instance.On(state.NodeState("n2"), "y").Last) // as the coordinator records it
	if got := activeText(reconfigured(t, state, n1Maintenance+clone("y"))); got != "x@n1 y@n2*" {
		t.Errorf("active are %s", got)
	}
	if got := activeText(reconfigured(t, state, n1Maintenance+clone("y")+"location away c -inf: n2")); got != "x@n1" {
		t.Errorf("after a ban, active are %s", got)
	}
}

func TestResourceThatRunsBesideAFormerCopyIsStillMoved(t *testing.T) {
	const y = "primitive y ocf:test:svc\nlocation there y inf: "
	state := &cib.CIB{}
	reconfigured(t, state, n1Online+y+"n2\nprimitive x ocf:test:svc"+xOnN1)
	conf, err := crm.Parse("property stonith-enabled=false stop-removed-resources=false\nnode n2: n2\n" + n1Online + y + "n1")
	if err != nil {
		t.Fatal(err)
	}
	state.Configuration = *conf
	p := Plan(state, time.Unix(1900000000, 0))
	if !slices.ContainsFunc(p.Graph.Actions, func(a *transition.Action) bool { return a.Resource == "y" && a.Operation == taskStart }) {
		t.Errorf("y does not start; blocked are %v", p.Blocked)
	}
}

func TestNewNameWaitsWhenTheFormerNameIsReused(t *testing.T) {
	const x = "primitive x ocf:test:svc params "
	state := &cib.CIB{}
	after := x + "a=2" + xOnN1 + "\nprimitive y ocf:test:svc params a=1\nlocation away y 100: n2"
	if got := activeText(reconfigured(t, state, n1Online+x+"a=1"+xOnN1, n1Maintenance+after)); got != "x@n1" {
		t.Errorf("active are %s", got)
	}
	if got := activeText(reconfigured(t, state, n1Online+after)); got != "x@n1 y@n2" {
		t.Errorf("after the maintenance, active are %s", got)
	}
}

// A VM keeps the disks that it booted with when its configuration changes.
func TestVMWaitsForADiskThatAnotherVMStillUses(t *testing.T) {
	const x, y = n1Online + "primitive x ocf:paceline:vm meta allow-migrate=true params disk=", "\nprimitive y ocf:paceline:vm params disk=/a"
	now := time.Unix(1900000000, 0)
	for name, meanwhile := range map[string]func(*cib.CIB){
		"nothing":   func(*cib.CIB) {},
		"migration": func(c *cib.CIB) { reconfigured(t, c, x+"/b\nlocation home x inf: n2") },
		"refresh": func(c *cib.CIB) {
			next, err := cib.Apply(c, cib.Change{Batch: refresh(c, "x", "n1")})
			if err != nil {
				t.Fatal(err)
			}
			probed, _, err := outcome.Execute(next, &transition.Graph{Actions: []*transition.Action{{
				ID: 1, Kind: transition.KindResource, Resource: "x", Node: "n1", Operation: taskMonitor, Agent: settings.VMAgent,
				Digest: cib.ParametersDigest(map[string]string{"disk": "/b"}),
			}}}, now, nil)
			if err != nil {
				t.Fatal(err)
			}
			*c = *owned(probed)
		},
	} {
		state := &cib.CIB{}
		reconfigured(t, state, x+"/a"+xOnN1)
		for _, op := range state.NodeState("n1").Resources[0].Ops {
			op.ForceRestart, op.RestartDigest = " none ", cib.ParametersDigest(nil) // every parameter can be reloaded
		}
		reconfigured(t, state, x+"/b"+xOnN1)
		meanwhile(state)
		const sticky = "\nrsc_defaults resource-stickiness=1"
		p := reconfigured(t, state, x+"/b"+y+sticky)
		if got := activeText(p); strings.Contains(got, "y@") || !strings.Contains(got, "x@") {
			t.Errorf("%s: active are %s", name, got)
		}
		if !slices.ContainsFunc(p.Why("y"), func(y Why) bool { return strings.Contains(y.Text, "paceline resource restart x") }) {
			t.Errorf("%s: the reasons are %v", name, p.Why("y"))
		}
		if got := activeText(reconfigured(t, state, x+"/b meta target-role=Stopped", x+"/b"+y)); !strings.Contains(got, "x@") || !strings.Contains(got, "y@") {
			t.Errorf("%s: after a restart, active are %s", name, got)
		}
	}
	if got := activeText(reconfigured(t, &cib.CIB{}, x+"/a"+xOnN1, x+"/a"+xOnN1+y)); got != "x@n1 y@n2" {
		t.Errorf("with a disk that both are configured to share, active are %s", got)
	}
}

// A running VM that was given the disk of another one may migrate, but not boot, while the other still has it open.
func TestRunningVMDoesNotRebootWithADiskThatAnotherVMStillUses(t *testing.T) {
	const (
		x     = "primitive x ocf:paceline:vm params disk="
		y     = "\nprimitive y ocf:paceline:vm params disk="
		rest  = "\nprimitive fs ocf:test:fs\norder after Mandatory: fs y\nlocation mount fs inf: n2"
		stays = "\nlocation place y inf: n2"
		moves = "\nlocation place y inf: n1"
		taken = x + "/x" + xOnN1 + y + `"/y /data"`
	)
	for name, c := range map[string]struct{ text, want string }{
		"no change":                 {n1Online + taken + rest + stays, "fs@n2 x@n1 y@n2"},
		"live migration":            {n1Online + taken + " meta allow-migrate=true" + rest + moves, "fs@n2 x@n1 y@n1"},
		"move":                      {n1Online + taken + rest + moves, "fs@n2 x@n1"},
		"restart with a dependency": {n1Online + taken + strings.Replace(rest, ":fs", ":fs params changed=1", 1) + stays, "fs@n2 x@n1"},
		"removed holder":            {n1Maintenance + y + `"/y /data"` + strings.Replace(rest, ":fs", ":fs params changed=1", 1) + stays, "fs@n2 x@n1"},
		"another disk":              {n1Online + x + "/x" + xOnN1 + y + `"/y /new"` + rest + moves, "fs@n2 x@n1 y@n1"},
	} {
		state := &cib.CIB{}
		reconfigured(t, state, n1Online+x+`"/x /data"`+xOnN1+y+"/y"+rest+stays)
		for _, node := range state.Status.Nodes {
			for _, h := range node.Resources {
				for _, op := range h.Ops {
					if h.Agent == settings.VMAgent {
						op.ForceRestart, op.RestartDigest = " none ", cib.ParametersDigest(nil) // every parameter can be reloaded
					}
				}
			}
		}
		if got := activeText(reconfigured(t, state, n1Online+taken+rest+stays, c.text)); got != c.want {
			t.Errorf("%s: active are %s, want %s", name, got, c.want)
		}
		stopped := n1Online + x + "/x meta target-role=Stopped" + y + `"/y /data"` + rest + stays
		if got := activeText(reconfigured(t, state, stopped)); got != "fs@n2 y@n2" {
			t.Errorf("%s: once x has stopped, active are %s", name, got)
		}
	}
}

// The history of a node that the resource has left has no stop timeout, or an outdated one.
func TestRemovedResourceKeepsItsStopTimeout(t *testing.T) {
	const (
		plain = n1Online + "primitive x ocf:test:svc"
		slow  = plain + " op stop timeout=10m"
		onN2  = "\nlocation home x inf: n2"
	)
	for name, steps := range map[string][]string{
		"never moved":                 {slow + onN2},
		"moved":                       {slow + xOnN1, slow + onN2},
		"raised before a later start": {plain + " meta target-role=Stopped" + onN2, slow + onN2},
	} {
		state := &cib.CIB{}
		reconfigured(t, state, steps...)
		state.Configuration.Resources, state.Configuration.Constraints = nil, nil
		var got []int64
		for _, a := range Plan(state, time.Unix(1900000000, 0)).Graph.Actions {
			if a.Resource == "x" && a.Operation == taskStop {
				got = append(got, a.TimeoutMS)
			}
		}
		if want := []int64{600_000}; !slices.Equal(got, want) {
			t.Errorf("%s: the stops have the timeouts %v, want %v", name, got, want)
		}
	}
}

// An operator may have promoted the replica on a node that was then lost in maintenance.
func TestARenameKeepsTheHoldOfALostNode(t *testing.T) {
	const clone = "primitive %s ocf:test:svc params svc=db\nclone c %[1]s meta promotable=true\nlocation p c role=Promoted 10: n1"
	for leftAlone, want := range map[string]int{"": 1, "*": 0} {
		c := &cib.CIB{}
		reconfigured(t, c, n1Online+fmt.Sprintf(clone, "db")+"\nrsc_defaults target-role=Unpromoted\nlocation off c -inf: n1")
		(&story{c: c}).transient("n2", cib.LeftAloneAttribute, leftAlone)
		st := c.NodeState("n2")
		st.InCCM, st.CRMD, st.Join, st.Boot = "false", "offline", "down", "1"
		promoted := reconfigured(t, c, n1Online+fmt.Sprintf(clone, "renamed")).Initial
		if promoted = slices.DeleteFunc(promoted, func(p Placement) bool { return p.Role != "Promoted" }); len(promoted) != want {
			t.Errorf("with %q left alone, the primaries are %v", leftAlone, promoted)
		}
	}
}

func TestRemovedPrimaryHoldsOnlyNewerClones(t *testing.T) {
	clone := func(id, banned string) string {
		return fmt.Sprintf("primitive %s ocf:test:db params name=%[1]s\nclone c%[1]s %[1]s meta promotable=true\nlocation l%[1]s c%[1]s -inf: %s\n", id, banned)
	}
	for graph, want := range map[string]string{"1": "x@n1* y@n2*", "3": "x@n1* y@n2"} {
		state := &cib.CIB{}
		reconfigured(t, state)
		state.Status.Nodes[0].Attributes = meta("master-x", "5")
		reconfigured(t, state, n1Online+clone("x", "n2"), n1Maintenance+clone("y", "n1"))
		order := func(node, id, graph string) { // a test's plans all have the same number
			for _, op := range instance.History(state.NodeState(node), id).Ops {
				op.TransitionKey = "1:" + graph + ":" + op.RC + ":paceline-1"
			}
		}
		order("n1", "x", "2")
		order("n1", "y", "3")
		order("n2", "y", graph)
		state.Status.Nodes[1].Attributes = meta("master-y", "5")
		if got := activeText(reconfigured(t, state, n1Maintenance+clone("y", "n1"))); got != want {
			t.Errorf("started in transition %s, active are %s", graph, got)
		}
	}
}

// The commit of a new resource asks for confirmation if Unstopped lists a removed one of its agent.
func TestARemovedResourceIsUnstoppedUnderAFrozenDependent(t *testing.T) {
	const services = "primitive d ocf:test:other\nprimitive %s ocf:test:svc params a=%d\ngroup g %[1]s\norder o Mandatory: g d\n"
	for ticket, want := range map[string]int{"": 0, "rsc_ticket k t: d loss-policy=freeze": 1} {
		p := planAfter(t, fmt.Sprintf(services, "x", 1), fmt.Sprintf(services, "y", 2)+ticket)
		if got := p.Unstopped(); len(got) != want {
			t.Errorf("with %q, Unstopped returns %v", ticket, got)
		}
	}
}
