package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/fencing"
)

// A poison pill cannot fence a node that has stopped, so that node counts as still stopped, unless it answers on the shared disk.
func TestColdStartWithPoisonPills(t *testing.T) {
	for _, answers := range []bool{false, true} {
		w := newWorld(t, "a")
		c := device(w.snap.CIB)
		c.Configuration.Resources[0].Agent.Type = settings.PillAgent
		c.Configuration.Nodes = append(c.Configuration.Nodes, &cib.Node{ID: "id-b", Uname: "b"})
		before := *c.Status.Nodes[0]
		before.Boot, before.Incarnation = "earlier", "earlier"
		c.Status.Nodes = []*cib.NodeState{
			&before, {ID: "id-b", Uname: "b", InCCM: "false", CRMD: "offline", Join: "down", Expected: "down", Boot: "old", Incarnation: "1"},
		}
		w.core, w.snap = NewCore(w.core.cfg), Snapshot{Revision: 100, CIB: c}
		w.step(Elected{Term: 9, Snapshot: w.snap, View: w.view, Voters: []string{"id-a"}})
		w.up("a", "boot1", "inc1")
		w.sleep(w.core.cfg.Timing.Unseen - time.Second)
		if len(w.fences) != 1 || w.fences[0].Order.Action != fencing.Status {
			t.Fatalf("want one test message, got %+v", w.fences)
		}
		o := w.fences[0].Order
		w.step(FenceReported{Result: fencing.Result{Term: o.Term, Fence: o.Fence, Step: o.Step, Node: "a", OK: answers}})
		w.sleep(time.Minute)
		if stopped := w.snap.CIB.NodeState("id-b").Expected == "down"; stopped == answers {
			t.Errorf("b answers: %v, and counts as stopped: %v", answers, stopped)
		}
	}
}

func TestAnAwaitedMemberKeepsItsName(t *testing.T) {
	w := newWorld(t, "a", "b")
	c := *w.snap.CIB
	c.Status.Nodes = []*cib.NodeState{{ID: "former", Uname: "b", InCCM: "false", Expected: "down", Incarnation: "old"}}
	marked, err := cib.Apply(&c, facts.Awaited.Set("former", "old"))
	if err != nil {
		t.Fatal(err)
	}
	if stopped, awaited := KeptOut(&c, w.view, "id-b"), KeptOut(marked, w.view, "id-b"); stopped != "" || awaited == "" {
		t.Errorf("beside a stopped member: %q; beside an awaited one: %q", stopped, awaited)
	}
}

// The log ends while the coordinator's own node is leaving. A plan without that node would fence the remote nodes that it can connect.
func TestTheFirstPlanWaitsForARebootedMember(t *testing.T) {
	w := newWorld(t, "a")
	c := *w.snap.CIB
	c.Status.Nodes = []*cib.NodeState{{ID: "id-a", Uname: "a", InCCM: "true", CRMD: "online", Join: "down", Expected: "down", Boot: "old", Incarnation: "old"}}
	w.core, w.snap = NewCore(w.core.cfg), Snapshot{Revision: 100, CIB: &c}
	if w.step(Elected{Term: 9, Snapshot: w.snap, View: w.view, Voters: []string{"id-a"}, Forked: true}); w.core.plan != nil {
		t.Error("a plan was made before the first attempt to open a session had ended")
	}
	if w.up("a", "boot1", "inc1"); w.core.plan == nil {
		t.Error("no plan follows the join")
	}
}
