package coordinator

import (
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler"
	"paceline/agent/transition"
	"paceline/fencing"
)

// onDisk is a world of three whose device takes a node's access to the disk away.
func onDisk(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, "a", "b", "c")
	w.core.cfg.FenceAgent = func(string) (string, bool) { return cib.UnfencedByTarget, true }
	w.snap.CIB = device(w.snap.CIB)
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
	return w
}

// Nothing is planned before it is known how the agents fence; every member's state then says it.
func TestPlansWaitForFenceAgentMetadata(t *testing.T) {
	w := newWorld(t, "a", "b")
	asked := false
	w.core.cfg.FenceAgent = func(string) (string, bool) { return map[bool]string{true: cib.UnfencedByAny}[asked], asked }
	w.snap.CIB, w.plans = device(w.snap.CIB), 0
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
	w.sleep(time.Second)
	if w.plans != 0 {
		t.Fatal("planned without knowing how the device fences")
	}
	asked = true
	w.sleep(time.Second)
	for _, n := range []string{"a", "b"} {
		if got := facts.FenceAgents.Of(w.state(n)); got != "fence_test=any" {
			t.Errorf("the state of %s says %q", n, got)
		}
	}
	if w.plans == 0 {
		t.Error("nothing was planned afterwards")
	}
	w.core.cfg.FenceAgent = func(string) (string, bool) { return "", false } // the next coordinator has not asked yet
	w.plans = 0
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
	if w.plans == 0 {
		t.Error("a plan waits for what is known already")
	}
	asked = false
	w.core.cfg.FenceAgent = func(string) (string, bool) { return "", asked }
	w.snap.CIB.Configuration.Resources[0].Agent.Type = "fence_other"
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
	w.plans = 0
	w.sleep(agentWait + time.Second)
	if w.plans == 0 {
		t.Error("an agent that never answers stops everything")
	}
}

// A node without access that runs on is no lie of the device: it is left alone, and stays out until it has restarted. Then it gets its
// access before anything else.
func TestANodeWithoutAccessStaysOutUntilItRestarts(t *testing.T) {
	w := onDisk(t)
	w.status("c", membership.Failed)
	w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: "reboot", Node: "c"})
	if o := w.answerFence(); o.Action != fencing.Off {
		t.Fatalf("the device was told to %s", o.Action)
	}
	w.fences = nil
	w.status("c", membership.Alive)
	w.sleep(time.Minute)
	st := w.state("c")
	if settings.Online(st) || st.Expected != "down" || !strings.HasSuffix(st.Cause, cib.MustRestart) {
		t.Fatalf("a node without access: %+v", st)
	}
	w.core.cfg.Plan = scheduler.Plan
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
	w.step(FenceAsked{Target: "c", Action: fencing.On, Origin: "user root"})
	for _, f := range w.fences {
		if f.Order.Target == "c" {
			t.Fatalf("c was told to %s in the life in which it was fenced", f.Order.Action)
		}
	}
	w.view.Members[2].Boot, w.view.Members[2].Incarnation = "boot2", "inc2"
	w.status("c", membership.Alive)
	w.up("c", "boot2", "inc2")
	var on *SendFence
	for _, f := range w.fences {
		if f.Order.Target == "c" {
			on = &f
		}
	}
	if on == nil || on.Order.Action != fencing.On || on.Node != "c" {
		t.Fatalf("c came back and was not given its access by itself: %+v", on)
	}
	w.step(FenceReported{Result: fencing.Result{Term: on.Order.Term, Fence: on.Order.Fence, Step: on.Order.Step, Node: on.Node, OK: true}})
	if facts.Text("#node-unfenced").Of(w.state("c")) == "" {
		t.Error("that it has its access is not noted")
	}
}

// A session can open between a fencing and its commit. The node must lose it, so that it stops its resources when its lease ends.
func TestANodeWithoutAccessKeepsNoSession(t *testing.T) {
	w := onDisk(t)
	w.fenceC()
	w.answerFence()
	st := w.state("c")
	w.up("c", st.Boot, st.Incarnation)
	if st.Fenced == "" || w.core.isUp("c") {
		t.Fatalf("c has a session: %v, with the state %+v", w.core.isUp("c"), st)
	}
}

// A node dies while it is given its access. Its fencing is one of its own, and begins when that order is surely over: else
// the access came back after it.
func TestAFencingDoesNotCountAnOrderThatGivesAccess(t *testing.T) {
	w := onDisk(t)
	w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: fencing.On, Node: "c"})
	on := w.fences[len(w.fences)-1]
	if on.Order.Action != fencing.On {
		t.Fatalf("%+v", on.Order)
	}
	w.status("c", membership.Failed)
	w.fenceC()
	w.step(FenceReported{Result: fencing.Result{Term: on.Order.Term, Fence: on.Order.Fence, Step: on.Order.Step, Node: on.Node, OK: true}})
	if len(w.sent) != 0 || w.state("c").Fenced != "" {
		t.Fatal("an order that gave access passed for a fencing")
	}
	before := len(w.fences)
	w.sleep(settings.FencingTimeout(w.snap.CIB))
	if len(w.fences) != before {
		t.Fatal("it is fenced while the order may still be carried out")
	}
	w.sleep(orderGrace + time.Second)
	if o := w.answerFence(); o.Action != fencing.Off || w.state("c").Fenced == "" {
		t.Errorf("it was not fenced afterwards: %s", o.Action)
	}
}
