package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib"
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

// The executor of the earlier order is out of reach, so only the history shows it.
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
			w := switched(t, "bmc")
			next, err := cib.Apply(w.snap.CIB, fencer.Record(cib.FenceEvent{Target: "a", Action: fencing.Reboot, State: c.state, Started: w.now.Add(-c.age).UnixMilli()}))
			if err != nil {
				t.Fatal(err)
			}
			w.snap.CIB = next
			w.step(Changed{Snapshot: w.snap, Why: "a test"})
			w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: fencing.Reboot, Node: "c"})
			if got := w.ordered("bmc", c.action).Node; got != c.executor {
				t.Errorf("%s runs the device, want %s", got, c.executor)
			}
		})
	}
}
