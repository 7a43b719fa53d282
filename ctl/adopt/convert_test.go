package adopt

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/cib/settings"
)

const pacemakerText = `<cib have-quorum="1"><configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="o" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="a"><instance_attributes id="n"><nvpair id="n1" name="rack" value="7"/></instance_attributes></node><node id="7" uname="b"/><node id="3" uname="c"/></nodes>
<resources><primitive id="web" class="ocf" provider="heartbeat" type="Dummy"><instance_attributes id="i"><nvpair id="i1" name="password" value="lrm://"/></instance_attributes></primitive>
</resources>
<constraints><rsc_ticket id="here" rsc="web" ticket="north"/><rsc_location id="drbd-fence-by-handler-r0-web" rsc="web" node="b" score="-INFINITY"/></constraints>
</configuration><status>
<node_state id="1" uname="a" in_ccm="true" crmd="online" join="member" expected="member"><transient_attributes id="1"><instance_attributes id="s">
<nvpair id="s1" name="pingd" value="1"/><nvpair id="s2" name="fail-count-web#start_0" value="2"/><nvpair id="s3" name="#feature-set" value="3"/>
<nvpair id="s4" name="terminate" value="true"/></instance_attributes></transient_attributes></node_state>
<node_state id="7" uname="b" in_ccm="true" crmd="online" join="member" expected="member"/>
<node_state id="3" uname="c" in_ccm="true" crmd="online" join="member" expected="member"/>
<tickets><ticket_state id="north" granted="true" standby="true"/><ticket_state id="unused" granted="true"/></tickets></status></cib>`

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func decode(t testing.TB, text string) *cib.CIB {
	c, _, err := cibxml.DecodeString(text)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func source(t *testing.T, replacements ...string) *Source {
	return must(NewSource(must(ParseCorosync(corosyncText)), decode(t, strings.NewReplacer(replacements...).Replace(pacemakerText))))
}

// facts describe a node that has every file, unless its name is "missing".
var facts = Facts{
	Exists: func(path string) bool { return !strings.HasSuffix(path, "missing") },
	ReadSecret: func(parameter, _ string) error {
		if parameter == "missing" {
			return errors.New("there is no such file")
		}
		return nil
	},
}

func joined() *cib.Configuration {
	return must(edited(&cib.Configuration{Nodes: []*cib.Node{
		{ID: "aaaaaaaaaaaaaaaa", Uname: "a"}, {ID: "bbbbbbbbbbbbbbbb", Uname: "b"}, {ID: "cccccccccccccccc", Uname: "c"},
	}}, State{}.Enter(Joined, "")...))
}

func TestConfigurationThereAndBack(t *testing.T) {
	s := source(t)
	conf := must(ToPaceline(s, joined()))
	live := &cib.CIB{Configuration: *conf}
	if n, _ := conf.NodeNumber("aaaaaaaaaaaaaaaa"); n != (cib.NodeNumber{Number: 1, Position: 1}) || conf.NodeByName("a").ID != "aaaaaaaaaaaaaaaa" {
		t.Errorf("node a has the number %+v and the ID %s", n, conf.NodeByName("a").ID)
	}
	if !inMaintenance(live) || !settings.WaitForAll(live) || settings.NodeTimeout(live) != s.Stall || len(conf.Constraints) != 2 {
		t.Errorf("want maintenance mode, wait-for-all, the token timeout and the constraint of DRBD's handler: %+v", conf)
	}
	if got := settings.Of(conf).Params(conf.Resource("web"))["password"]; got != "secret:file:/var/lib/pacemaker/lrm/secrets/web/password" {
		t.Errorf("the password is %q", got)
	}
	if kept := conf.KeepNotes(&cib.Configuration{}); kept.NumberText("bbbbbbbbbbbbbbbb") != "7" || must(StateOf(kept)).Phase != Joined {
		t.Error("loading another configuration loses the numbers or the phase")
	}
	live.Configuration = *must(edited(conf, setOption("fencing-enabled", "false")))
	back, want := must(ToPacemaker(s, live)), must(edited(&s.CIB.Configuration, setOption(maintenanceOption, "true")))
	if different := cibxml.Diff(want, back); len(different) > 0 {
		t.Errorf("the configuration has changed on the way: %v", different)
	}
}

func TestStateCarriesOver(t *testing.T) {
	from := source(t).CIB
	to := source(t, `name="pingd"`, `name="old"`, `value="2"`, `value="1"`, `granted="true" standby="true"`, "").CIB
	var got []string
	for _, c := range AttributeChanges(from, to, []string{"a", "b"}) {
		got = append(got, c.Node+" "+c.Name+"="+*cmp.Or(c.Value, new("")))
	}
	if want := []string{"a fail-count-web#start_0=2", "a pingd=1", "a old="}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := len(AttributeChanges(from, &cib.CIB{}, []string{"a"})); got != 2 {
		t.Errorf("%d attributes carry over, want 2: not Pacemaker's own, nor an order to fence", got)
	}
	if got := fmt.Sprint(TicketChanges(from, to), TicketChanges(to, from)); got != "[{north grant} {north standby}] [{north revoke} {north activate}]" {
		t.Error(got)
	}
}

func TestFindings(t *testing.T) {
	add := func(resource string) []string { return []string{"</resources>", resource + "</resources>"} }
	for blocker, change := range map[string][]string{
		"":                       nil,
		"runs pacemaker_remoted": add(`<primitive id="far" class="ocf" provider="pacemaker" type="remote"/>`),
		"cluster-glue plugin":    add(`<primitive id="pill" class="stonith" type="external/sbd"/>`),
		"fence agent missing":    add(`<primitive id="pdu" class="stonith" type="missing"/>`),
		"cibsecret sync":         {`name="password"`, `name="missing"`},
		"booth manages":          {`standby="true"`, `owner="1"`},
		"node c is not online":   {`uname="c" in_ccm="true" crmd="online"`, `uname="c" in_ccm="false" crmd="offline"`},
		"not in corosync.conf":   {"</nodes>", `<node id="9" uname="old"/></nodes>`},
		"compares #id":           {` node="b" score="-INFINITY"/>`, `><rule id="r" score="1"><expression id="e" attribute="#id" operation="eq" value="1"/></rule></rsc_location>`},
	} {
		s := source(t, change...)
		s.SBD = ParseSBD("#SBD_DEVICE=no\nSBD_DEVICE=\"/dev/x;/dev/y\"\n")
		s.SBD.InUse = true
		f := Assess(s, facts)
		if got := strings.Join(f.Blockers, "\n"); !strings.Contains(got, blocker) || (blocker == "") != (got == "") {
			t.Errorf("want the blocker %q, got %q", blocker, got)
		}
		for _, want := range []string{"c has 2 votes", "install paceline on arbiter", "reuse /dev/x;/dev/y"} {
			if !strings.Contains(strings.Join(f.Decisions, "\n"), want) {
				t.Errorf("want the decision %q, got %q", want, f.Decisions)
			}
		}
	}
}

func TestDecisionsWithoutMajority(t *testing.T) {
	const device = `<primitive id="pdu" class="stonith" type="fence_pdu"/></resources>`
	fenced := []string{`"stonith-enabled" value="false"`, `"stonith-enabled" value="true"`, "</resources>", device}
	ignore := []string{`"stonith-enabled" value="false"/>`, `"stonith-enabled" value="false"/><nvpair id="q" name="no-quorum-policy" value="ignore"/>`}
	twoNode := map[string]string{"two_node": "1"}
	for name, k := range map[string]struct {
		nodes   int
		quorum  map[string]string
		changes []string
		witness bool
		want    string
	}{
		"fencing":             {2, twoNode, fenced, false, ""},
		"fencing disabled":    {2, twoNode, fenced[2:], false, "will not take over, and will stop"},
		"no device":           {2, twoNode, fenced[:2], false, "will not take over"},
		"witness":             {2, twoNode, nil, true, ""},
		"no wait_for_all":     {2, map[string]string{"two_node": "1", "wait_for_all": "0"}, fenced, false, "starts alone"},
		"two ignore quorum":   {2, nil, ignore, false, "will not take over"},
		"three ignore it":     {3, nil, ignore, false, "starts nothing"},
		"three need quorum":   {3, nil, nil, false, ""},
		"one node has it all": {1, nil, ignore, false, ""},
	} {
		s, here := source(t, k.changes...), facts
		s.Members, s.Quorum, s.QDevice, here.Witness = s.Members[:k.nodes], k.quorum, "", k.witness
		for i := range s.Members {
			s.Members[i].Votes = 1
		}
		if got := strings.Join(Assess(s, here).Decisions, "\n"); !strings.Contains(got, k.want) || (k.want == "") != (got == "") {
			t.Errorf("%s: want the decision %q, got %q", name, k.want, got)
		}
	}
}

func TestWhatPacemakerWouldIgnore(t *testing.T) {
	s := source(t, `name="stonith-enabled" value="false"`, `name="no-quorum-policy" value="fence"`,
		` node="b" score="-INFINITY"/>`, `><rule id="r" score="-INFINITY"><expression id="e" attribute="#id" operation="eq" value="bbbbbbbbbbbbbbbb"/></rule></rsc_location>`,
		"</constraints>", `</constraints><alerts><alert id="people" path="mail"/><alert id="chat" path="webhook"/><alert id="pager" path="/bin/page"/></alerts>`)
	got := strings.Join(AssessReturn(s, s.CIB, &api.Status{}, false), "\n")
	for text, want := range map[string]bool{"rule r compares #id": true, "alert people": true, "alert chat": true, "alert pager": false} {
		if strings.Contains(got, text) != want {
			t.Errorf("want %q: %v, in:\n%s", text, want, got)
		}
	}
	if got, _ := settings.Of(must(ToPacemaker(s, s.CIB))).Option("no-quorum-policy"); got != "suicide" {
		t.Errorf("Pacemaker gets no-quorum-policy=%s", got)
	}
}

func TestOnlyAnActiveDLMBlocks(t *testing.T) {
	s := source(t, "</resources>", `<clone id="locking"><primitive id="dlm" class="ocf" provider="pacemaker" type="controld"/></clone></resources>`)
	if got := Assess(s, facts).Blockers; len(got) > 0 {
		t.Errorf("a stopped DLM blocks: %q", got)
	}
	running := facts
	running.Instances = []Instance{{Resource: "dlm:0", Node: "a"}, {Resource: "dlm:1", Node: "b"}}
	const want = "dlm runs the DLM"
	if got := Assess(s, running).Blockers; len(got) != 1 || !strings.Contains(got[0], want) {
		t.Errorf("got the blockers %q", got)
	}
	s.CIB.Status.Nodes[0].Resources = []*cib.ResourceHistory{{ID: "dlm", Ops: []*cib.OpRecord{{Operation: "start", CallID: "1", RC: "0", OpStatus: "0"}}}}
	if got := AssessReturn(s, s.CIB, &api.Status{}, false); !strings.Contains(strings.Join(got, "\n"), want) {
		t.Errorf("the way back has the blockers %q", got)
	}
}

func TestBlockersOfTheWayBack(t *testing.T) {
	frozen := source(t, `name="stonith-enabled" value="false"`, `name="maintenance-mode" value="true"`)
	status := &api.Status{Nodes: []api.Node{{Name: "a"}, {Name: "arbiter", Role: api.RoleWitness}}}
	if got := AssessReturn(frozen, frozen.CIB, status, true); len(got) > 0 {
		t.Errorf("blocked: %q", got)
	}
	status.Nodes = append(status.Nodes, api.Node{Name: "new"})
	live := source(t, "heartbeat", "paceline", "lrm://", "secret:file:/x", `"stonith-enabled" value="false"`, `"stonith-watchdog-timeout" value="-1"`).CIB
	got := strings.Join(AssessReturn(source(t), live, status, false), "\n")
	for _, want := range []string{"not in maintenance mode", "node new", "only paceline has", "secret reference", "sbd does not run"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

func TestObjections(t *testing.T) {
	theirs := must(ParseMonitor([]byte(`<pacemaker-result><resources>
<resource id="power" resource_agent="stonith:fence_x" role="Started"><node name="a"/></resource><resource id="off" role="Stopped"/>
<clone><resource id="db:0" role="Master"><node name="a"/></resource><resource id="db:1" role="Slave"><node name="b"/></resource></clone></resources></pacemaker-result>`)))
	ours := func(promoted string) []Instance {
		role := map[string]string{promoted: "Promoted"}
		return Instances([]api.Resource{{Children: []api.Resource{{Instances: []api.Instance{
			{Name: "db:0", Node: "b", Role: role["b"]}, {Name: "db:1", Node: "a", Role: role["a"]},
		}}}}})
	}
	plan := must(ParseGraph([]byte(`<transition_graph>
<synapse><action_set><rsc_op operation="start" on_node="a"><primitive id="power" class="stonith"/></rsc_op></action_set></synapse>
<synapse><action_set><rsc_op operation="monitor" on_node="a"><primitive id="db" class="ocf"/></rsc_op></action_set></synapse>
<synapse><action_set><pseudo_event operation="start"/></action_set></synapse>
<synapse><action_set><rsc_op operation="stop" on_node="b"><primitive id="db" class="ocf"/></rsc_op></action_set></synapse>
<synapse><action_set><crm_event operation="stonith" on_node="c"><attributes CRM_meta_stonith_action="reboot"/></crm_event></action_set></synapse></transition_graph>`)))
	if got := Objections(theirs, ours("a"), "Pacemaker", plan[:1]); len(got) > 0 {
		t.Errorf("objections to the same state: %q", got)
	}
	want := []string{
		"only Pacemaker finds db on a, promoted", "only paceline finds db on a", "Pacemaker plans the stop of db on b", "Pacemaker plans the fencing of c",
	}
	if got := Objections(theirs, ours(""), "Pacemaker", plan); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := fmt.Sprint(Decide(source(t, ` standby="true"`, "").CIB, time.Unix(0, 0))); got != "[start of web on a]" {
		t.Errorf("paceline plans %s", got)
	}
}

func TestPromotionThatConfirmsARole(t *testing.T) {
	known := []Instance{{Resource: "db", Node: "a", Promoted: true}, {Resource: "db", Node: "b"}}
	probed := []Instance{{Resource: "db", Node: "a"}, {Resource: "db", Node: "b"}}
	for nodes, accepted := range map[string]bool{"a": true, "b": false, "a b": false, "": false} {
		var plan []Decision
		for node := range strings.FieldsSeq(nodes) {
			plan = append(plan, Decision{Operation: "promote", Resource: "db", Node: node})
		}
		for _, got := range [][]string{Objections(known, probed, "paceline", plan), Objections(probed, known, "Pacemaker", plan)} {
			if (len(got) == 0) != accepted {
				t.Errorf("promotions on %q: got %q", nodes, got)
			}
		}
	}
}
