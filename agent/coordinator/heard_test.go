package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/transition"
	"paceline/fencing"
)

func (w *world) isOnline(node string) bool { return settings.Online(w.state(node)) }

// Gossip calls a node dead that answers: it is believed when the node answers no more, and at last after six leases.
func TestFailureReportForARespondingNode(t *testing.T) {
	for _, answers := range []bool{false, true} {
		w := newWorld(t, "a", "b", "c")
		hear := func() { w.core.Hear(map[string]time.Time{"c": w.now}) }
		hear()
		w.now = w.now.Add(100 * time.Millisecond)
		w.status("c", membership.Failed)
		if !w.isOnline("c") {
			t.Fatal("c answered 100 ms ago, and is lost")
		}
		began := w.now
		for w.isOnline("c") && w.now.Sub(began) < time.Minute {
			if answers {
				hear()
			}
			w.sleep(50 * time.Millisecond)
		}
		took, least, most := w.now.Sub(began), time.Duration(0), w.core.cfg.Timing.Suspected
		if answers {
			least = 6 * w.core.cfg.Timing.NodeLease
			most += least
		}
		if took < least || took > most+100*time.Millisecond {
			t.Errorf("it answers: %v; lost after %v, want %v to %v", answers, took, least, most)
		}
	}
	// A dead node has not responded since it was suspected, and a response from another incarnation does not count.
	w := newWorld(t, "a", "b", "c")
	w.core.Hear(map[string]time.Time{"c": w.now.Add(-w.core.cfg.Timing.Suspected)})
	w.status("c", membership.Failed)
	if w.isOnline("c") {
		t.Error("a dead node is waited for")
	}
	w = newWorld(t, "a", "b", "c")
	w.up("c", "boot2", "inc2")
	w.core.Hear(map[string]time.Time{"c": w.now})
	w.status("c", membership.Failed)
	if w.isOnline("c") {
		t.Error("the answer of another incarnation keeps a dead one")
	}
}

// A lost node that is reachable in another boot has been off: it is admitted, not fenced.
func TestALostNodeThatIsBackIsNotFenced(t *testing.T) {
	for _, answers := range []bool{true, false} {
		w := newWorld(t, "a", "b", "c")
		w.snap.CIB, w.dropsQueries = device(w.snap.CIB), true
		w.status("c", membership.Failed)
		w.view = membership.View{Seq: w.view.Seq + 1, Members: []membership.Member{w.view.Members[0], w.view.Members[1], member("c", "boot2", "inc2")}}
		w.view.Members[2].Since = w.now
		w.step(Viewed{View: w.view})
		w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: "reboot", Node: "c"})
		w.sleep(time.Second)
		if len(w.fences) != 0 {
			t.Fatal("a node is fenced that has just started anew")
		}
		if answers {
			w.up("c", "boot2", "inc2")
		}
		w.sleep(w.core.cfg.Timing.NodeLease)
		if answers != w.isOnline("c") || answers != (len(w.fences) == 0) {
			t.Errorf("it answers: %v; online %v, %d fencings", answers, w.isOnline("c"), len(w.fences))
		}
	}
}

// The first order against a boot says which, so that the fencing that a coordinator before ordered counts. Nothing else does.
func TestOrdersNameTheBootThatIsToEnd(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.snap.CIB = device(w.snap.CIB)
	w.status("c", membership.Failed)
	w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: "reboot", Node: "c"})
	fail := func() {
		last := w.fences[len(w.fences)-1]
		w.step(FenceReported{Result: fencing.Result{Term: last.Order.Term, Fence: last.Order.Fence, Step: last.Order.Step, Node: last.Node, Detail: "no"}})
	}
	if got := w.fences[0].Order.Boot; got != "boot1" {
		t.Errorf("the first order is against boot %q", got)
	}
	for n := len(w.fences); n < 4; n = len(w.fences) {
		fail()
		w.sleep(time.Minute)
	}
	if last := w.fences[len(w.fences)-1].Order; last.Boot != "" {
		t.Errorf("what failed is taken for done: %+v", last)
	}
	w.fence("c")
	w.status("c", membership.Alive) // in the same boot: the device lied
	w.sleep(w.core.cfg.Timing.HeardAgain)
	w.status("c", membership.Failed)
	n := len(w.fences)
	w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: "reboot", Node: "c"})
	if len(w.fences) != n {
		t.Errorf("a device that lied is used again: %+v", w.fences[n:])
	}
}
