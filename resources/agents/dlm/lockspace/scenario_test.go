package lockspace

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

// mounted returns three nodes, of which the first n have the lockspace a.
func mounted(t *testing.T, n int) (w *world, one, two, three *machine) {
	w = newWorld(0, 3, "")
	w.heal()
	for _, m := range w.machines[:n] {
		w.mount(m, lockedFS)
	}
	w.settle()
	t.Cleanup(func() {
		if w.violation != "" {
			t.Error(w.violation)
		}
	})
	return w, w.machines[0], w.machines[1], w.machines[2]
}

func expect(t *testing.T, m *machine, blocked bool, state State, members string, waits ...Wait) {
	t.Helper()
	m.w.settle()
	st := m.controller.Status()
	if len(st.Spaces) != 1 {
		t.Fatalf("%s has the lockspaces %+v", m.id, st.Spaces)
	}
	if s := st.Spaces[0]; st.Blocked != blocked || s.State != state || strings.Join(s.Members, " ") != members || !reflect.DeepEqual(s.Waits, waits) {
		t.Fatalf("%s has %+v, want blocked=%v %s with %q waiting for %v", m.id, st, blocked, state, members, waits)
	}
}

func TestLostNodeIsAwaitedUntilFenced(t *testing.T) {
	w, one, _, three := mounted(t, 3)
	w.powerOff(three)
	w.commit(three, func(f *Facts) { f.Lost = true })
	w.tick(time.Hour)
	expect(t, one, true, Running, "n1 n2 n3", Wait{Node: "n3", Reason: Lost})
	w.fence(three, false)
	expect(t, one, false, Running, "n1 n2")
	if _, known := one.peers[3]; known {
		t.Error("the kernel keeps its connection to the fenced node")
	}
}

func TestReloadAndElectionStopNothing(t *testing.T) {
	w, one, two, _ := mounted(t, 3)
	before := one.controller.spaces[lockedFS].Started
	w.disconnect(two)
	expect(t, one, true, Running, "n1 n2 n3", Wait{Node: "n2", Reason: Disconnected})
	expect(t, two, true, Running, "n1 n2 n3", Wait{Node: "n2", Reason: NoCoordinator})
	w.elect()
	w.heal()
	expect(t, one, false, Running, "n1 n2 n3")
	if after := one.controller.spaces[lockedFS].Started; after != before {
		t.Errorf("generation %v became %v", before, after)
	}
}

func TestDeletedRegistrationProvesNothing(t *testing.T) {
	w, one, _, three := mounted(t, 3)
	w.disconnect(three)
	w.commit(three, func(f *Facts) { f.Attribute = "" })
	w.elect()
	for _, m := range w.machines[:2] {
		w.connect(m, w.leader)
	}
	expect(t, one, true, Running, "n1 n2 n3", Wait{Node: "n3", Reason: Disconnected})
}

func TestBlockedPortFailsOnlyTheJoin(t *testing.T) {
	w, one, _, three := mounted(t, 2)
	three.blocked = true
	w.mount(three, lockedFS)
	expect(t, one, true, Recovering, "n1 n2 n3")
	w.tick(joinTimeout)
	expect(t, one, false, Running, "n1 n2")
	expect(t, three, false, Refused, "", Wait{Node: "n1", Reason: Unreachable})
}

func TestSlowRecoveryIsNotABlockedPort(t *testing.T) {
	w, _, two, three := mounted(t, 2)
	two.slow, three.slow = true, true
	w.mount(three, lockedFS)
	w.settle()
	w.tick(2 * contactTimeout)
	expect(t, two, true, Recovering, "n1 n2 n3")
	expect(t, three, true, Joining, "n1 n2 n3")
	two.slow, three.slow = false, false
	expect(t, three, false, Running, "n1 n2 n3")
}

func TestJoinWithoutProgressFailsEventually(t *testing.T) {
	w, one, _, three := mounted(t, 2)
	three.slow = true
	w.mount(three, lockedFS)
	w.settle()
	w.tick(stepTimeout)
	expect(t, one, false, Running, "n1 n2")
}

func TestStalledRecoveryIsNamedAndLetsOperationsTimeOut(t *testing.T) {
	w, one, two, three := mounted(t, 3)
	two.blocked, two.outdated = true, true // so no survey explains the stall
	w.unmount(three, lockedFS)
	w.settle()
	w.tick(contactTimeout)
	expect(t, one, false, Recovering, "n1 n2", Wait{Node: "n2", Reason: Unreachable})
	w.mount(three, lockedFS)
	expect(t, three, false, Refused, "", Wait{Node: "n2", Reason: Unreachable})
	two.blocked = false
	expect(t, one, false, Running, "n1 n2")
}

// A failed stop would get its node fenced, whichever side it is on.
func TestRecoveryOnABlockedPathHoldsOperationsUntilTheFencing(t *testing.T) {
	w, one, two, three := mounted(t, 3)
	two.blocked = true
	w.unmount(three, lockedFS)
	w.settle()
	for range fenceAfter {
		w.tick(SurveyInterval)
		w.settle()
	}
	expect(t, one, true, Recovering, "n1 n2", Wait{"n2", Unreachable, "n1"}, Wait{"n1", Unreachable, "n2"})
	for range 3 {
		w.tick(SurveyInterval)
		w.settle()
	}
	if !one.doomed || two.doomed {
		t.Fatalf("to be fenced: n1 %v, and n2, which coordinates, %v", one.doomed, two.doomed)
	}
	expect(t, two, true, Recovering, "n1 n2", Wait{Node: "n1", Reason: Lost})
	w.fence(one, false)
	expect(t, two, false, Running, "n2")
}

func TestAnswerOfAStoppedDaemonIsForgotten(t *testing.T) {
	w, one, two, _ := mounted(t, 2)
	two.blocked = true
	two.request(lockedFS, one)
	w.tick(2 * SurveyInterval)
	expect(t, one, true, Running, "n1 n2", Wait{"n1", Unreachable, "n2"})
	w.disconnect(two)
	expect(t, one, true, Running, "n1 n2", Wait{Node: "n2", Reason: Disconnected})
}

func TestLeavingNeedsNoCoordinator(t *testing.T) {
	w, one, two, _ := mounted(t, 2)
	w.disconnect(two)
	w.unmount(two, lockedFS)
	if w.tick(leaveAlone); !two.controller.Idle() {
		t.Fatal("n2 has not left")
	}
	w.mount(two, lockedFS)
	w.heal()
	expect(t, one, false, Running, "n1 n2")
}

func TestFalselyFencedNodeIsExpelled(t *testing.T) {
	w, one, two, _ := mounted(t, 2)
	truth := w.facts[two.id]
	w.fence(two, true)
	expect(t, one, false, Running, "n1")
	w.commit(two, func(f *Facts) { *f = truth })
	w.connect(two, w.leader)
	expect(t, one, true, Running, "n1", Wait{Node: "n2", Reason: Lost})
	if st := two.controller.Status(); st.Fault == "" || st.Blocked || two.spaces[lockedFS].running {
		t.Errorf("the expelled node has %+v", st)
	}
}

func TestNodeWithoutALockspaceIsNeverBlocked(t *testing.T) {
	w, _, two, three := mounted(t, 2)
	w.disconnect(two)
	if w.settle(); three.controller.Status().Blocked {
		t.Error("a lockspace of other nodes blocks n3")
	}
	if w.disconnect(three); three.controller.Status().Blocked {
		t.Error("n3 is blocked without a coordinator")
	}
}
