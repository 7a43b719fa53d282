package coordinator

import (
	"slices"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler"
	"paceline/agent/transition"
)

// electedAgain begins another term, with a view in which gossip has not heard some nodes since before.
func (w *world) electedAgain(voters, answered []string, silent ...string) {
	w.t.Helper()
	w.core = NewCore(w.core.cfg)
	w.changes, w.log = nil, nil
	w.view.Members = append([]membership.Member(nil), w.view.Members...)
	for i, m := range w.view.Members {
		for _, s := range silent {
			if m.Name == s {
				w.view.Members[i].Status, w.view.Members[i].Since = membership.Failed, w.now.Add(-time.Second)
			}
		}
	}
	w.step(Elected{Term: 4, Snapshot: w.snap, View: w.view, Voters: voters, Answered: answered})
}

// Who has just made a node the coordinator lives, though gossip has not heard of it again: it is not fenced for that, and keeps
// its vote. If gossip never hears of it, it is lost after the time of a lease.
func TestWhoAnsweredAtTheElectionIsNotLost(t *testing.T) {
	all := []string{"id-a", "id-b", "id-c"}
	w := newWorld(t, "a", "b", "c")
	w.electedAgain(all, []string{"id-b"}, "b", "c")
	if st := w.state("b"); !settings.InMembership(st) {
		t.Fatalf("b is lost: %+v", st)
	}
	w.sleep(w.core.cfg.Timing.JoinWait) // the voters have only just found each other: c may be on its way, too
	if st := w.state("c"); settings.InMembership(st) {
		t.Fatalf("c, which did not answer, is not lost: %+v", st)
	}
	w.sleep(2 * time.Second)
	if st := w.state("b"); !settings.InMembership(st) {
		t.Fatalf("b is lost before its lease is over: %+v", st)
	}
	w.sleep(2 * time.Second)
	if st := w.state("b"); settings.InMembership(st) {
		t.Fatalf("b is never lost: %+v", st)
	}

	w = newWorld(t, "a", "b", "c")
	next, err := cib.Apply(w.snap.CIB, cib.Change{NodeStatus: &cib.NodeStatus{
		ID: "id-b", InCCM: "false", CRMD: "offline", Join: "down", Expected: "down", Fenced: "1",
	}})
	if err != nil {
		t.Fatal(err)
	}
	w.snap = Snapshot{Revision: w.snap.Revision + 1, CIB: next}
	w.electedAgain(all, []string{"id-b"}, "b")
	w.up("a", "boot1", "inc1")
	w.up("c", "boot1", "inc1")
	w.sleep(3 * time.Second)
	if len(w.changes) != 0 {
		t.Fatalf("the voters that elected this node are changed: %+v", w.changes)
	}
	w.sleep(3 * time.Second)
	if len(w.changes) != 1 || w.changes[0].Step.Remove != "id-b" {
		t.Fatalf("changes of the voters: %+v", w.changes)
	}
}

// When the voters find each other again, after a switch started anew or the power was away, who is not heard yet is waited for as long as
// sessions are. Where the others were together all along, the dead one is lost at once.
func TestWhoMayReturnIsWaitedFor(t *testing.T) {
	all := []string{"id-a", "id-b", "id-c"}
	for _, together := range []bool{true, false} {
		w := newWorld(t, "a", "b", "c")
		w.snap.CIB = device(w.snap.CIB)
		w.view.Members[1].Since = w.now.Add(-100 * time.Millisecond)
		if together {
			w.view.Members[1].Since = w.now.Add(-time.Minute)
		}
		w.electedAgain(all, []string{"id-b"}, "c")
		w.up("a", "boot1", "inc1")
		w.up("b", "boot1", "inc1")
		if lost := !w.isOnline("c"); lost != together {
			t.Fatalf("the others were together: %v; c is lost: %v", together, lost)
		}
		if together {
			continue
		}
		before := w.plans
		w.sleep(w.core.cfg.Timing.JoinWait / 2)
		if w.plans != before || !w.isOnline("c") {
			t.Fatalf("%d plans while c may return, online: %v", w.plans-before, w.isOnline("c"))
		}
		w.view.Seq++
		w.view.Members[2] = member("c", "boot2", "inc2")
		w.step(Viewed{View: w.view})
		w.up("c", "boot2", "inc2")
		if w.plans == before || !w.isOnline("c") || len(w.fences) != 0 {
			t.Fatalf("c is back: %d plans, online: %v, %d fencings", w.plans-before, w.isOnline("c"), len(w.fences))
		}
	}
}

// A node repeats results until they are acknowledged, to every coordinator that is elected: what was forgotten of a resource
// meanwhile must not count again.
func TestAResultThatWasForgottenIsKnownToTheNextCoordinator(t *testing.T) {
	w := newWorld(t, "a", "b")
	probe := op(1, "monitor", "web", "b")
	w.next(probe)
	w.answer("web", 8, 7, cib.OpDone)
	w.next(op(1, "start", "web", "b"))
	lost := w.sent[len(w.sent)-1].Order.Numbers
	w.electedAgain([]string{"id-a"}, nil)
	w.up("a", "boot1", "inc1")
	w.up("b", "boot1", "inc1") // it does not know of the start: the resource is to be probed
	if h := w.state("b").Resources; !instance.Of(h[0]).Stale {
		t.Fatalf("not forgotten: %+v", h[0].Ops[0])
	}
	w.electedAgain([]string{"id-a"}, nil)
	w.up("a", "boot1", "inc1")
	w.up("b", "boot1", "inc1")
	w.acks = nil
	w.step(Reported{Result: transition.Result{Node: "b", Incarnation: "inc1", Resource: "web", Operation: "monitor", CallID: 8, RC: 7}})
	if h := w.state("b").Resources; !instance.Of(h[0]).Stale || len(w.acks) != 1 {
		t.Fatalf("recorded again, %d acknowledged: %+v", len(w.acks), h)
	}
	w.step(Reported{Result: transition.Result{Numbers: lost, Node: "b", Incarnation: "inc1", Resource: "web", Operation: "start", CallID: 9}})
	if h := w.state("b").Resources; len(h) != 1 || h[0].Ops[0].CallID != "9" {
		t.Fatalf("what is newer is not recorded: %+v", h)
	}
}

// A stop that an earlier coordinator ordered leaves the record of a start until it has ended. What a plan holds for it waits, unless the
// node loses its session, or gives no result for longer than any operation may take. The plans of this test hold everything.
func TestOperationsOfCoordinatorsBeforeAreAwaited(t *testing.T) {
	result := func(resource string, call int64, interval int64) Reported {
		return Reported{Result: transition.Result{Node: "b", Incarnation: "inc1", Resource: resource, Operation: "stop", IntervalMS: interval, CallID: call}}
	}
	elected := func() *world {
		w := newWorld(t, "a", "b")
		w.snap.CIB.Configuration.Resources = []*cib.Resource{{Kind: cib.KindPrimitive, ID: "db", Agent: cib.Agent{Class: "ocf", Provider: "test", Type: "Dummy"},
			Operations: cib.Operations{Ops: []*cib.Op{{ID: "db-stop", Name: "stop", Interval: "0", Timeout: "10min"}}}}}
		w.electedAgain([]string{"id-a"}, nil)
		w.up("a", "boot1", "inc1")
		w.core.cfg.Plan = func(*cib.CIB, time.Time) *scheduler.Result {
			w.plans++
			return &scheduler.Result{Graph: &transition.Graph{Actions: []*transition.Action{op(1, "start", "app", "a")}}}
		}
		w.plans = 0
		w.step(SessionUp{Node: "b", ID: "id-b", Incarnation: "inc1", Boot: "boot1", Running: []string{"web", "db"}, Unacked: []string{"web"}})
		w.sleep(10 * time.Second)
		if w.plans != 0 {
			t.Fatal("planned before the node has repeated its results")
		}
		w.step(result("web", 5, 0))
		w.sleep(9 * time.Minute)
		if p := w.core.Progress(); w.plans == 0 || len(w.sent) != 0 || p.Idle || len(p.InFlight) != 2 || len(p.Waiting) != 1 {
			t.Fatalf("%d plans, sent %v, progress %+v", w.plans, w.sent, p)
		}
		return w
	}
	w := elected()
	w.step(result("db", 6, 0))
	w.step(result("web", 7, 10000)) // of a recurring one
	if len(w.sent) != 0 {
		t.Fatal("ordered while one is in flight")
	}
	w.step(result("web", 8, 0))
	if len(w.sent) != 1 {
		t.Fatal("all have ended, and nothing is ordered")
	}
	w = elected()
	w.step(SessionDown{Node: "b", Why: "a test"})
	w.sleep(4 * time.Second)
	if len(w.sent) != 1 {
		t.Fatal("it waits for a node that is lost")
	}
	w = elected()
	w.sleep(time.Minute + inFlightMax)
	if len(w.sent) != 1 {
		t.Fatal("it waits for ever")
	}
}

// A node has rebooted and joined the previous coordinator, but the new one's gossip still has the failure of its earlier boot.
func TestAFailureOfAnEarlierBootFencesNoNode(t *testing.T) {
	for _, announces := range []bool{false, true} {
		w := newWorld(t, "a", "b", "c", "d")
		wait := w.core.cfg.Timing.JoinWait
		if announces {
			w.announce("d", "boot1", "inc1")
			wait = w.core.cfg.Timing.Restart
		}
		w.now = w.now.Add(time.Minute) // the voters have been together for long
		w.view.Members = slices.Clone(w.view.Members)
		w.view.Members[3] = member("d", "boot0", "inc0")
		w.electedAgain([]string{"id-a", "id-b", "id-c"}, []string{"id-b"}, "d")
		if w.sleep(wait - time.Millisecond); w.lost("d") {
			t.Fatalf("announced: %v: d is lost before gossip could report its present boot", announces)
		}
		if w.sleep(time.Second); !w.lost("d") {
			t.Fatalf("announced: %v: d is never lost", announces)
		}
	}
}
