package coordinator

import (
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
)

// probingWorld has a node a that accepts batches, and a node b of an earlier release.
func probingWorld(t *testing.T, compact bool) *world {
	w := newWorld(t, "a", "b")
	w.core.cfg.Compacts = func(*cib.CIB) bool { return compact }
	w.step(SessionUp{Node: "a", ID: "id-a", Boot: "boot1", Incarnation: "inc1", Batches: true})
	return w
}

func probe(id int, resource, node string) *transition.Action {
	a := op(id, "monitor", resource, node)
	a.TargetRC = 7
	return a
}

// stopped answers actions of the newest batch, with the call numbers 10 + ID.
func (w *world) stopped(actions ...int) {
	w.t.Helper()
	batch := w.batches[len(w.batches)-1]
	answer := transition.ProbeAnswer{Numbers: batch.Order.Numbers}
	for _, id := range actions {
		answer.Stopped = append(answer.Stopped, transition.StoppedProbe{Action: id, CallID: int64(10 + id), StartedMS: w.now.UnixMilli()})
	}
	w.step(Probed{Node: batch.Node, Answer: answer})
}

func (w *world) expectCalls(node string, want ...string) {
	w.t.Helper()
	var got []string
	for _, h := range w.state(node).Resources {
		got = append(got, h.ID+" "+h.Ops[0].CallID)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		w.t.Fatalf("%s has the records %q, want %q", node, got, want)
	}
}

func TestAStartWaitsUntilItsProbesAreCommitted(t *testing.T) {
	for compact, want := range map[bool][]string{false: {"x 11", "y 12"}, true: {"x 1", "y 1"}} {
		w := probingWorld(t, compact)
		w.next(probe(1, "x", "a"), probe(2, "y", "a"), probe(3, "x", "b"), probe(4, "y", "b"), op(5, "start", "x", "b", 1))
		if len(w.batches) != 1 || w.batches[0].Node != "a" || len(w.sent) != 2 {
			t.Fatalf("batches %+v, single orders %+v", w.batches, w.sent)
		}
		w.stopped(2)
		w.hold = true
		w.stopped(1)
		if len(w.held) != 1 {
			t.Fatalf("commits: %+v", w.held)
		}
		w.hold = false
		w.release()
		w.expectCalls("a", want...)
		if len(w.sent) != 3 {
			t.Errorf("the start was not ordered: %+v", w.sent)
		}
	}
}

func TestAnAnswerCountsOnlyForProbesInFlight(t *testing.T) {
	w := probingWorld(t, true)
	w.next(probe(1, "x", "a"), probe(2, "y", "a"), probe(3, "x", "b"), op(4, "stop", "z", "a"))
	w.stopped(3, 4, 99)
	w.expectCalls("a")
	w.step(SessionDown{Node: "a", Why: "a test"})
	w.stopped(1, 2)
	w.expectCalls("a")
}

func TestReturnedProbesAreSentAgain(t *testing.T) {
	w := probingWorld(t, true)
	w.next(probe(1, "x", "a"), probe(2, "y", "a"), probe(3, "z", "a"))
	w.step(Probed{Node: "a", Answer: transition.ProbeAnswer{Numbers: w.batches[0].Order.Numbers, Returned: []int{2, 3}}})
	if len(w.batches) != 2 || len(w.batches[1].Order.Actions) != 2 {
		t.Errorf("batches: %+v", w.batches)
	}
}

// put commits changes as an operator would.
func (w *world) put(changes ...cib.Change) {
	w.t.Helper()
	next, err := cib.Apply(w.snap.CIB, cib.Change{Batch: changes})
	if err != nil {
		w.t.Fatal(err)
	}
	w.snap.Revision, w.snap.CIB = w.snap.Revision+1, next
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
}

func record(node, resource string, op cib.OpRecord) cib.Change {
	op.ID, op.IntervalMS, op.OpStatus, op.CallID = resource+"_last_0", "0", "0", "5"
	return cib.Change{RecordOp: &cib.RecordOp{NodeID: "id-" + node, Resource: resource, Record: op}}
}

func TestProbesThatNeedAFullRecordGetOne(t *testing.T) {
	w := probingWorld(t, true)
	w.put(record("a", "known", cib.OpRecord{Operation: "start", RC: "0"}),
		record("b", "migrated", cib.OpRecord{Operation: "migrate_to", RC: "1", MigrateSource: "b", MigrateTarget: "a"}))
	w.next(probe(1, "known", "a"), probe(2, "migrated", "a"), probe(3, "new", "a"))
	w.stopped(1, 2, 3)
	w.expectCalls("a", "known 11", "migrated 12", "new 1")
}

func TestARefreshLeavesNothingBehind(t *testing.T) {
	w := probingWorld(t, true)
	w.next(probe(1, "x", "a"), probe(2, "y", "a"))
	w.stopped(1, 2)
	attributes := w.state("a").Attributes
	w.put(outcome.Resumed(w.snap.CIB, w.state("a"), nil)...)
	w.expectCalls("a")
	w.next(probe(1, "x", "a"), probe(2, "y", "a"))
	w.stopped(1)
	if w.expectCalls("a", "x 1"); !reflect.DeepEqual(w.state("a").Attributes, attributes) {
		t.Errorf("attributes: %+v", w.state("a").Attributes)
	}
}

func TestFullRecordsAreConvertedOnceACompactOneExists(t *testing.T) {
	w := probingWorld(t, true)
	probed := cib.OpRecord{Operation: "monitor", RC: "7"}
	w.put(record("b", "probed", probed), record("b", "unacked", probed), record("b", "stopped", cib.OpRecord{Operation: "stop", RC: "0"}))
	inventory := func() {
		w.step(Inventoried{Node: "b", Inventory: &outcome.Inventory{Unsettled: map[string]bool{"unacked": true}}})
	}
	inventory()
	w.expectCalls("b", "probed 5", "stopped 5", "unacked 5")
	w.next(probe(1, "x", "a"), probe(2, "y", "a"))
	w.stopped(1, 2)
	inventory()
	w.expectCalls("b", "probed 1", "stopped 5", "unacked 5")
}

func TestAnswersOfManyNodesShareAStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pause = 10 * time.Millisecond
		r := &Runner{in: make(chan Event, queueMax), calm: time.Now().Add(pause)}
		if began := time.Now(); len(r.gather(Committed{})) != 1 || time.Since(began) != 0 {
			t.Error("a commit waits for other events")
		}
		for i := range 5 {
			time.AfterFunc(time.Duration(i)*time.Millisecond, func() { r.in <- Told{} })
		}
		if began, got := time.Now(), r.gather(Told{}); len(got) != 6 || time.Since(began) != pause {
			t.Errorf("%d answers in %v", len(got), time.Since(began))
		}
		r.calm = time.Now().Add(pause)
		r.in <- SessionDown{}
		if began := time.Now(); len(r.gather(Told{})) != 2 || time.Since(began) != 0 {
			t.Error("a lost session waits for other events")
		}
	})
}
