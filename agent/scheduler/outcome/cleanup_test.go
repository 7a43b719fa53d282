package outcome

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/cib/instance"
	"paceline/agent/scheduler"
	"paceline/agent/transition"
	"paceline/ctl/crm"
)

const (
	webPrimitive = `<primitive id="web" class="ocf" provider="test" type="Dummy"/>`
	started      = `operation="start" call-id="7" rc-code="0" op-status="0"`
)

// withWeb is a node that has one record of web.
func withWeb(t *testing.T, option, configured, record string) *cib.CIB {
	t.Helper()
	name, value, _ := strings.Cut(option, "=")
	c, _, err := cibxml.DecodeString(fmt.Sprintf(`<cib have-quorum="1"><configuration><crm_config><cluster_property_set id="o">
<nvpair id="o1" name="stonith-enabled" value="false"/><nvpair id="o2" name=%q value=%q/></cluster_property_set></crm_config>
<nodes><node id="1" uname="a"/></nodes><resources>%s</resources><constraints/></configuration>
<status><node_state id="1" uname="a" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources>
<lrm_resource id="web" class="ocf" provider="test" type="Dummy"><lrm_rsc_op id="web_last_0" interval="0" %s/></lrm_resource>
</lrm_resources></lrm></node_state></status></cib>`, name, value, configured, record))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func after(t *testing.T, c *cib.CIB, batch []cib.Change) *cib.CIB {
	t.Helper()
	if len(batch) == 0 {
		return c
	}
	next, err := cib.Apply(c, cib.Change{Batch: batch})
	if err != nil {
		t.Fatal(err)
	}
	return next
}

func refreshed(t *testing.T, c *cib.CIB) *cib.CIB {
	t.Helper()
	return after(t, c, Release(c, c.Status.Nodes[0], c.Status.Nodes[0].Resources[0]))
}

// stopsWhenDeleted deletes all resources, and returns the stop that is planned then; nil if there is none.
func stopsWhenDeleted(t *testing.T, c *cib.CIB) *transition.Action {
	t.Helper()
	c = new(*c)
	c.Configuration.Resources = nil
	c.Configuration.Options = withWeb(t, "batch-limit=1", "", started).Configuration.Options
	for _, a := range scheduler.Plan(c, at).Graph.Actions {
		if a.Operation == "stop" && a.Resource == "web" {
			return a
		}
	}
	return nil
}

func TestWhatIsDeletedBeforeItsProbeIsStopped(t *testing.T) {
	for record, want := range map[string]bool{
		started: true,
		`operation="start" call-id="7" rc-code="1" op-status="0"`:                                           true,
		`operation="monitor" call-id="7" rc-code="8" op-status="0"`:                                         true,
		`operation="promote" call-id="-1" rc-code="193" op-status="-1" transition-key="1:1:0:paceline-1:7"`: true,
		`operation="start" call-id="-1" rc-code="193" op-status="-1" transition-key="1:1:0:paceline-1:7"`:   true,
		`operation="monitor" call-id="7" rc-code="7" op-status="0"`:                                         false,
		`operation="monitor" call-id="7" rc-code="5" op-status="0"`:                                         false,
		`operation="stop" call-id="7" rc-code="0" op-status="0"`:                                            false,
		`operation="stop" call-id="7" rc-code="1" op-status="0"`:                                            true,
	} {
		c := refreshed(t, withWeb(t, "batch-limit=1", webPrimitive, record))
		if f := web(c); !f.Stale && f.State != instance.Unknown || f.State == instance.Failed {
			t.Errorf("%s: it is not left to its probe: %+v", record, f)
		}
		if stop := stopsWhenDeleted(t, c); (stop != nil) != want {
			t.Errorf("%s: the stop is %+v", record, stop)
		}
	}
}

func TestRefreshKeepsTheStopTimeout(t *testing.T) {
	c := withWeb(t, "batch-limit=1", webPrimitive, started)
	c.Status.Nodes[0].Resources[0].Ops[0].SetEndTimeouts(300_000, 0)
	if stop := stopsWhenDeleted(t, refreshed(t, c)); stop == nil || stop.TimeoutMS != 300_000 || stop.Agent.Type != "Dummy" {
		t.Errorf("%+v", stop)
	}
}

func TestCleanupReleasesRemovedResource(t *testing.T) {
	for option, want := range map[string]bool{"batch-limit=1": true, "maintenance-mode=true": false, "stop-orphan-resources=false": false} {
		if stop := stopsWhenDeleted(t, refreshed(t, withWeb(t, option, "", started))); (stop != nil) != want {
			t.Errorf("%s: the stop is %+v", option, stop)
		}
	}
}

func web(c *cib.CIB) instance.Facts { return instance.On(c.Status.Nodes[0], "web") }

// answered records the result of an operation of web.
func answered(t *testing.T, c *cib.CIB, r transition.Result) *cib.CIB {
	t.Helper()
	st := c.Status.Nodes[0]
	r.Node, r.Resource, r.CallID, r.Digest = "a", "web", NextCall(st), cib.ParametersDigest(nil)
	return after(t, c, Changes(c, st, r, at))
}

func TestOnlyAnOrderedProbeEndsAStaleState(t *testing.T) {
	c := refreshed(t, withWeb(t, "batch-limit=1", webPrimitive, started))
	for _, x := range []struct {
		result transition.Result
		state  instance.State
		stale  bool
	}{
		{transition.Result{Operation: "monitor"}, instance.Started, false},
		{transition.Result{Operation: "monitor", RC: 7}, instance.Stopped, false},
		{transition.Result{Operation: "monitor", RC: 8}, instance.Promoted, false},
		{transition.Result{Operation: "monitor", RC: 5}, instance.Failed, false}, // the process may outlive its package
		{transition.Result{Operation: "monitor", RC: 2}, instance.Failed, false},
		{transition.Result{Operation: "monitor", IntervalMS: 1000}, instance.Started, true},
		{transition.Result{Operation: "stop", Unasked: true}, instance.Stopped, true}, // from before the daemon stopped
	} {
		if f := web(answered(t, c, x.result)); f.State != x.state || f.Stale != x.stale {
			t.Errorf("after %+v: %+v", x.result, f)
		}
	}
}

func TestAnAgentThatCannotLookProvesNoStop(t *testing.T) {
	c := withWeb(t, "batch-limit=1", webPrimitive, started)
	for _, r := range []transition.Result{{Operation: "monitor", RC: 5}, {Operation: "monitor", RC: 2, Unasked: true}, {Operation: "stop", RC: 5}, {Operation: "monitor", RC: 5}} {
		if c = answered(t, refreshed(t, c), r); web(c).State != instance.Failed || len(scheduler.Plan(c, at).Initial) != 1 {
			t.Fatalf("after %+v: %+v", r, web(c))
		}
	}
	st := c.Status.Nodes[0]
	if c = answered(t, after(t, c, ReleaseOn(c, st, st.Resources[0])), transition.Result{Operation: "monitor", RC: 5, TargetRC: 7}); web(c).MayBeActive() {
		t.Errorf("after the operator's confirmation: %+v", web(c))
	}
}

func TestAGoodProbeReplacesAFailedOne(t *testing.T) {
	for _, rc := range []int{1, 5, 6} {
		c := answered(t, withWeb(t, "batch-limit=1", webPrimitive, started), transition.Result{Operation: "monitor", RC: rc, Unasked: true})
		if c = answered(t, c, transition.Result{Operation: "monitor"}); web(c).Failure != nil || scheduler.Plan(c, at).Graph.Real() > 0 {
			t.Errorf("after exit code %d: %+v", rc, web(c))
		}
	}
}

func TestAMissingPackageOnAPassiveNode(t *testing.T) {
	stopped := answered(t, withWeb(t, "batch-limit=1", webPrimitive, started), transition.Result{Operation: "stop"})
	missing := transition.Result{Operation: "monitor", RC: 5, TargetRC: 7}
	if f := web(answered(t, stopped, missing)); !f.Uninstalled() || f.MayBeActive() {
		t.Errorf("after a probe: %+v", f)
	}
	c := answered(t, answered(t, stopped, transition.Result{Operation: "start", RC: 5}), transition.Result{Operation: "stop", RC: 5})
	if f := web(answered(t, refreshed(t, c), missing)); f.Uninstalled() || f.MayBeActive() {
		t.Errorf("after a start, a stop and a cleanup: %+v", f)
	}
}

func TestCleanupRepeatsTheStopOfARemovedResource(t *testing.T) {
	c := answered(t, withWeb(t, "batch-limit=1", "", started), transition.Result{Operation: "stop", RC: 1})
	if st := c.Status.Nodes[0]; stopsWhenDeleted(t, after(t, c, Cleanup(c, st, st.Resources[0]))) == nil {
		t.Error("a cleanup forgets it")
	}
	if web(refreshed(t, c)).MayBeActive() {
		t.Error("a refresh by name does not release it")
	}
}

func TestARecoveredFailureStaysRecovered(t *testing.T) {
	c := withWeb(t, "batch-limit=1", webPrimitive, started)
	for _, r := range []transition.Result{{Operation: "monitor", IntervalMS: 1000, RC: 1}, {Operation: "stop"}, {Operation: "monitor", TargetRC: 7}, {Operation: "monitor"}} {
		c = answered(t, c, r)
	}
	stops := slices.ContainsFunc(scheduler.Plan(c, at).Graph.Actions, func(a *transition.Action) bool { return a.Operation == "stop" })
	if f := web(c); f.Failure == nil || f.State != instance.Started || stops {
		t.Errorf("what was started by hand after a failure has the facts %+v; stopped: %v", f, stops)
	}
}

func TestCleanupKeepsWhatAnOfflineNodeMayRun(t *testing.T) {
	failed := answered(t, withWeb(t, "batch-limit=1", webPrimitive, started), transition.Result{Operation: "stop", RC: 1})
	for want, c := range map[instance.State]*cib.CIB{instance.Failed: failed, instance.Started: answered(t, failed, transition.Result{Operation: "start"})} {
		c = after(t, c, []cib.Change{{NodeStatus: &cib.NodeStatus{ID: "1", InCCM: "false", Expected: "down"}}})
		if f := web(refreshed(t, c)); f.State != want || (f.Failure != nil) != (want == instance.Failed) {
			t.Errorf("got %+v, want state %d", f, want)
		}
	}
}

func TestNotesOfEarlierReleasesAreConverted(t *testing.T) {
	const note = `{"node_id":"","resource":"web","agent":{"class":"ocf","provider":"test","type":"Dummy"},` +
		`"record":{"id":"web_last_0","operation":"monitor","interval":"0","call-id":"0","rc-code":"8","op-status":"0"}}`
	c := withWeb(t, "batch-limit=1", webPrimitive, started)
	c = after(t, c, []cib.Change{{SetTransient: &cib.SetTransient{NodeID: "1", Name: "#unprobed-web", Value: new(note)}}})
	for want, c := range map[instance.State]*cib.CIB{instance.Started: c, instance.Promoted: after(t, c, Forget(c.Status.Nodes[0], "web"))} {
		c = after(t, c, ConvertNotes(c.Status.Nodes[0]))
		if f := web(c); f.State != want || f.Stale != (want == instance.Promoted) || attributes(c.Status.Nodes[0])["#unprobed-web"] != "" {
			t.Errorf("got %+v and %v, want state %d", f, attributes(c.Status.Nodes[0]), want)
		}
	}
}

// The stop of a removed resource is ordered without parameters. Its new name is recognized by those that it ran with.
func TestAFailedStopKeepsTheParameters(t *testing.T) {
	for _, operation := range []string{"stop", "demote"} {
		c := withWeb(t, "batch-limit=1", "", started+` op-digest="as-started"`)
		if f := web(answered(t, c, transition.Result{Operation: operation, RC: 1})); f.Last.OpDigest != "as-started" {
			t.Errorf("after a failed %s, the digest is %q", operation, f.Last.OpDigest)
		}
	}
}

func TestAnUnansweredProbeCountsAsStillActive(t *testing.T) {
	c := answered(t, withWeb(t, "batch-limit=1", webPrimitive, started), transition.Result{Operation: "stop"})
	c = after(t, c, append(Resumed(c, c.Status.Nodes[0], nil), cib.Change{SetTransient: &cib.SetTransient{NodeID: "1", Name: "shutdown", Value: new("1")}}))
	for rc, want := range map[int]int{1: 1, 7: 0} {
		if active := StillActive(answered(t, c, transition.Result{Operation: "monitor", RC: rc, TargetRC: 7}).Status.Nodes[0]); len(active) != want {
			t.Errorf("after exit code %d: %q", rc, active)
		}
	}
}

func TestAStopBeforeMigrateFromHasTheDefinitionOfTheSource(t *testing.T) {
	c := withWeb(t, "batch-limit=1", "", `operation="migrate_to" call-id="7" rc-code="0" op-status="0" migrate_source="a" migrate_target="b"`)
	want := transition.Definition{Dependencies: []transition.Dependency{{On: transition.RefOf("storage")}}}
	want.Store(c.Status.Nodes[0].Resources[0].Ops[0])
	for node, inherits := range map[string]bool{"b": true, "c": false} {
		stop := cib.OpRecord{Operation: "stop", IntervalMS: "0", OpStatus: "-1"}
		if Define(c, &cib.NodeState{Uname: node}, "web", cib.Agent{}, nil, &stop); transition.DefinitionOf(&stop).Equal(want) != inherits {
			t.Errorf("on %s: %+v", node, transition.DefinitionOf(&stop))
		}
	}
}

// A removed resource is never probed, so only a stop can show that its migration has left nothing on the target.
func TestTheTargetOfAForgottenMigrationIsStoppedOnce(t *testing.T) {
	for stoppedIn, want := range map[string]bool{"4": true, "6": false} {
		c := withWeb(t, "batch-limit=1", "", `operation="migrate_to" call-id="7" rc-code="0" op-status="0" transition-key="1:5:0:paceline-1" migrate_source="a" migrate_target="b"`)
		target := withWeb(t, "batch-limit=1", "", `operation="stop" call-id="3" rc-code="0" op-status="0" transition-key="1:`+stoppedIn+`:0:paceline-1"`).Status.Nodes[0]
		target.ID, target.Uname = "2", "b"
		c.Status.Nodes, c.Configuration.Nodes = append(c.Status.Nodes, target), append(c.Configuration.Nodes, &cib.Node{ID: "2", Uname: "b"})
		stop := stopsWhenDeleted(t, answered(t, c, transition.Result{Operation: "monitor", RC: 7, Unasked: true}))
		if (stop != nil && stop.Node == "b") != want {
			t.Errorf("after a stop in transition %s: %+v", stoppedIn, stop)
		}
	}
}

func TestAStricterPolicyLeavesAnOldFailureAlone(t *testing.T) {
	withPolicy := func(c *cib.CIB, operation, policy string) *cib.CIB {
		c = new(*c)
		configuration, err := crm.Parse("node 1: a\nprimitive power stonith:fence_test\nprimitive web ocf:test:Dummy op " + operation + " on-fail=" + policy)
		if err != nil {
			t.Fatal(err)
		}
		c.Configuration = *configuration
		return c
	}
	for _, x := range []struct {
		operation, policy string
		failure           transition.Result
	}{
		{"start interval=0", "restart", transition.Result{Operation: "start", RC: 1}},
		{"stop interval=0", "block", transition.Result{Operation: "stop", RC: 1}},
	} {
		c, _ := settled(t, withPolicy(answered(t, withWeb(t, "batch-limit=1", webPrimitive, started), x.failure), x.operation, x.policy))
		if state := scheduler.Plan(withPolicy(c, x.operation, "fence"), at).Nodes[0].State; state != "unclean" {
			t.Fatalf("%s: without a recorded policy, the node is %s", x.operation, state)
		}
		c = after(t, c, scheduler.Plan(c, at).DefinitionUpdates())
		for _, policy := range []string{"fence", "standby", "stop"} {
			if plan := scheduler.Plan(withPolicy(c, x.operation, policy), at); plan.Nodes[0].State != "online" || plan.Graph.Real() > 0 || len(plan.DefinitionUpdates()) > 0 {
				t.Errorf("%s with on-fail=%s: the node is %s, and %d actions follow", x.operation, policy, plan.Nodes[0].State, plan.Graph.Real())
			}
		}
	}
}

func TestAnEarlierPlanDoesNotUndoACleanup(t *testing.T) {
	c := withWeb(t, "batch-limit=1", webPrimitive, started)
	c = answered(t, answered(t, c, transition.Result{Operation: "start", RC: 5}), transition.Result{Operation: "stop"})
	updates := scheduler.Plan(c, at).DefinitionUpdates()
	if len(Applicable(c, updates...)) == 0 {
		t.Fatal("the policy of the failure is not recorded")
	}
	c = refreshed(t, c)
	if f := web(after(t, c, Applicable(c, cib.Change{Batch: updates}))); f.Failure != nil {
		t.Errorf("the failure is back: %+v", f.Failure)
	}
}
