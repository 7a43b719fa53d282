package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/network/membership"
	"paceline/agent/transition"
	"paceline/fencing"
)

func TestFencingsDoNotPowerOffAMajority(t *testing.T) {
	w := switched(t, "bmc")
	w.step(FenceAsked{Target: "b", Action: fencing.Reboot, Origin: "user root"})
	w.step(FenceAsked{Target: "c", Action: fencing.Reboot, Origin: "user root"})
	w.cutsPower(w.ordered("bmc", fencing.Off))
	w.step(VotersAre{IDs: []string{"id-a", "id-c"}})
	w.ordered("bmc", fencing.Reboot) // no coordinator would be left to send an "on"
}

func TestAFencingWaitsForThatOfADeadVoter(t *testing.T) {
	w := switched(t, "bmc")
	w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: fencing.Reboot, Node: "b"})
	w.ordered("bmc", fencing.Off)
	w.status("b", membership.Failed) // as with a watchdog, long before the confirmation
	if w.step(FenceAsked{Target: "c", Action: fencing.Reboot, Origin: "user root"}); w.core.fencer.Runs("c") {
		t.Error("c is fenced, although the fencing of b needs its vote")
	}
}

func TestANodeThatIsBeingFencedGetsNoWork(t *testing.T) {
	w := switched(t, "bmc")
	w.step(FenceAsked{Target: "c", Action: fencing.Off, Origin: "user root"})
	if w.next(op(1, "start", "db", "c")); len(w.sent) > 0 {
		t.Errorf("sent %+v", w.sent[0].Order.Action)
	}
}

func TestAWaitingRequestOutlastsARejoin(t *testing.T) {
	w := switched(t, "bmc")
	w.step(FenceAsked{Target: "b", Action: fencing.Reboot, Origin: "user root"})
	w.step(FenceAsked{Target: "c", Action: fencing.Off, Origin: "user root"})
	first := w.ordered("bmc", fencing.Off)
	w.up("c", "boot1", "inc2")
	w.cutsPower(first)
	if w.step(VotersAre{IDs: []string{"id-a", "id-c"}}); w.ordered("bmc", fencing.Off).Order.Target != "c" {
		t.Error("c was not switched off")
	}
}

func TestAPowerOnIsRefusedDuringAFencing(t *testing.T) {
	w := switched(t, "bmc")
	w.step(FenceAsked{Target: "c", Action: fencing.Off, Origin: "user root"})
	w.step(FenceAsked{Target: "c", Action: fencing.On, Origin: "user root"})
	if history := w.snap.CIB.Status.Fencing; history[len(history)-1].State != fencing.StateFailed {
		t.Errorf("the last record is %+v", history[len(history)-1])
	}
}

func TestARefusalKeepsAPendingPowerOnOnRecord(t *testing.T) {
	w := switched(t, "bmc")
	for _, action := range []string{fencing.On, fencing.Off, fencing.On} {
		w.step(FenceAsked{Target: "c", Action: action, Origin: "user root"})
	}
	history := w.snap.CIB.Status.Fencing
	if last := history[len(history)-1]; last.Action != fencing.On || last.State != fencing.StatePending {
		t.Errorf("the last record is %+v", last)
	}
}

// inheriting returns the world of a new coordinator whose history has an attempt to fence a node. No executor reports its order.
func inheriting(t *testing.T, node, state string, age time.Duration, rebooted bool) *world {
	w := switched(t, "bmc")
	w.now = w.now.Add(age + time.Second)
	next, err := cib.Apply(w.snap.CIB, fencer.Record(cib.FenceEvent{Target: node, Action: fencing.Reboot, State: state, Started: w.now.Add(-age).UnixMilli()}))
	if err != nil {
		t.Fatal(err)
	}
	next.NodeState("id-" + node).Since = w.now.UnixMilli() // it was lost, or kept out, after the attempt began
	for i, m := range w.view.Members {
		if rebooted && m.Name == node {
			w.view.Members[i] = member(node, "boot2", "inc2")
		}
	}
	w.snap.CIB, w.core = next, NewCore(w.core.cfg)
	w.step(Elected{Term: 4, Snapshot: w.snap, View: w.view, Voters: []string{"id-a", "id-b", "id-c"}})
	for _, m := range w.view.Members {
		w.up(m.Name, m.Boot, m.Incarnation)
	}
	return w
}

func TestAnEarlierCoordinatorsOrderKeepsItsTargetOutUntilItExpires(t *testing.T) {
	w := inheriting(t, "b", fencing.StatePending, 5*time.Second, true)
	joined := func() bool { return w.snap.CIB.NodeState("id-b").Boot == "boot2" }
	if joined() {
		t.Fatal("b has joined, although it may lose its power")
	}
	w.now = w.now.Add(2 * settings.FencingTimeout(w.snap.CIB))
	if w.step(Tick{}); w.core.fencer.Claims("b") {
		t.Error("b is still held")
	}
}

func TestAFencingOutlivesAVoterThatAnEarlierCoordinatorSwitchesOff(t *testing.T) {
	for _, c := range []struct {
		name, state      string
		age              time.Duration
		action, executor string
	}{
		{"pending", fencing.StatePending, 5 * time.Second, fencing.Reboot, "b"},
		{"expired", fencing.StatePending, time.Hour, fencing.Off, "a"},
		{"failed", fencing.StateFailed, 5 * time.Second, fencing.Off, "a"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := inheriting(t, "a", c.state, c.age, false)
			w.step(SessionDown{Node: "c", Why: "a test"})
			w.step(FenceAsked{Target: "c", Action: fencing.Reboot, Origin: "user root"})
			if got := w.ordered("bmc", c.action).Node; got != c.executor {
				t.Errorf("%s runs the device, want %s", got, c.executor)
			}
		})
	}
}
