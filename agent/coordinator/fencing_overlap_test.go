package coordinator

import (
	"slices"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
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

// inheriting returns the world of a new coordinator, whose predecessor has sent an order to switch target off to the node executor.
// That node has no session yet.
func inheriting(t *testing.T, executor, target string, voters ...string) *world {
	return inheritingIn(switched(t, "bmc"), executor, target, voters...)
}

func inheritingIn(w *world, executor, target string, voters ...string) *world {
	next, err := cib.Apply(w.snap.CIB, facts.Powering.For("off:3.1.1").Set("id-"+executor, facts.PowerOrder{Target: target, Device: "bmc", Budget: time.Minute, Executor: "id-" + executor}))
	if err != nil {
		w.t.Fatal(err)
	}
	w.snap.CIB, w.core = next, NewCore(w.core.cfg)
	w.step(Elected{Term: 4, Snapshot: w.snap, View: w.view, Voters: voters})
	for _, m := range w.view.Members {
		if m.Name != executor {
			w.up(m.Name, m.Boot, m.Incarnation)
		}
	}
	return w
}

func TestARecordedOrderHoldsItsTarget(t *testing.T) {
	order := fencing.Order{Term: 3, Fence: 1, Step: 1, Action: fencing.Off, Target: "b", Budget: time.Minute}
	reboots := func(listed ...fencing.Order) func(*world) {
		return func(w *world) {
			w.view.Members[2] = member("c", "boot2", "inc2")
			w.step(Viewed{View: w.view})
			w.step(SessionUp{Node: "c", ID: "id-c", Boot: "boot2", Incarnation: "inc2", FenceOrders: append([]fencing.Order{}, listed...)})
		}
	}
	for name, c := range map[string]struct {
		then func(*world)
		held bool
	}{
		"while its executor is away":  {func(w *world) { w.sleep(time.Second) }, true},
		"while its executor lists it": {reboots(order), true},
		"until its executor omits it": {reboots(), false},
		"until it is answered":        {func(w *world) { w.step(FenceReported{fencing.Result{Term: 3, Fence: 1, Step: 1, Node: "c"}}) }, false},
		"until it has expired":        {func(w *world) { w.sleep(2 * time.Minute) }, false},
		"although its executor is fenced": {func(w *world) {
			w.status("c", membership.Failed)
			w.step(FenceConfirmed{Target: "c", Origin: "user root"})
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := inheriting(t, "c", "b", "id-a", "id-b", "id-c")
			c.then(w)
			recorded := facts.Powering.For("off:3.1.1").Has(w.state("c"))
			if held := w.core.fencer.Claims("b"); held != c.held || recorded != c.held {
				t.Errorf("held: %v, recorded: %v, want %v", held, recorded, c.held)
			}
		})
	}
}

func TestARecordedOrderOutlastsTheRemovalOfItsExecutor(t *testing.T) {
	w := inheriting(t, "c", "b", "id-a", "id-b", "id-c")
	next, err := cib.Apply(w.snap.CIB, cib.Change{Batch: settings.Removal(w.snap.CIB, "c", "id-a")})
	if err != nil {
		t.Fatal(err)
	}
	w.snap.CIB = next
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
	w.core = NewCore(w.core.cfg)
	w.step(Elected{Term: 5, Snapshot: w.snap, View: w.view, Voters: []string{"id-a", "id-b"}})
	if w.step(SessionUp{Node: "a", ID: "id-a", Boot: "boot1", Incarnation: "inc1", FenceOrders: []fencing.Order{}}); !w.core.fencer.Claims("b") {
		t.Error("b is not held")
	}
}

// A new machine with the executor's name has another journal, so its list of orders says nothing about the old one's.
func TestARecordedOrderOutlastsTheReplacementOfItsExecutor(t *testing.T) {
	w := inheriting(t, "c", "b", "id-a", "id-b", "id-c")
	next, err := cib.Apply(w.snap.CIB, cib.Change{Batch: settings.Removal(w.snap.CIB, "c", "id-a")})
	if err != nil {
		t.Fatal(err)
	}
	w.snap.CIB, w.view.Members[2].ID = next, "id-new"
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
	for term := range uint64(2) {
		w.step(Viewed{View: w.view})
		w.step(SessionUp{Node: "c", ID: "id-new", Boot: "boot1", Incarnation: "inc1", FenceOrders: []fencing.Order{}})
		if st := w.snap.CIB.NodeState("id-new"); !settings.Online(st) || !w.core.fencer.Claims("b") {
			t.Fatalf("coordinator %d: b is not held, or the new machine has not joined: %+v", term+1, st)
		}
		w.core = NewCore(w.core.cfg)
		w.step(Elected{Term: 5 + term, Snapshot: w.snap, View: w.view, Voters: []string{"id-a", "id-b"}})
	}
}

// rebootedUnderOrder returns a world in which b has booted again while an order of the previous coordinator may still switch it off.
func rebootedUnderOrder(t *testing.T, changes ...cib.Change) *world {
	w := inheriting(t, "c", "b", "id-a", "id-b", "id-c")
	next, err := cib.Apply(w.snap.CIB, cib.Change{Batch: append(changes, facts.Shutdown.Clear("id-b"))})
	if err != nil {
		t.Fatal(err)
	}
	w.snap.CIB, w.view.Members[1] = next, member("b", "boot2", "inc2")
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
	w.step(SessionDown{Node: "b"})
	w.step(Viewed{View: w.view})
	w.up("b", "boot2", "inc2")
	return w
}

func TestAnInheritedRebootEndsWithAPowerOn(t *testing.T) {
	if st := rebootedUnderOrder(t).state("b"); !slices.Equal(facts.PowerOn.Of(st).Devices, []string{"bmc"}) {
		t.Errorf("no power-on is recorded: %+v", st)
	}
}

func TestAnInheritedOffOfAnOperatorLasts(t *testing.T) {
	if st := rebootedUnderOrder(t, facts.OffAsked.Set("id-b", switched(t, "bmc").now.UnixMilli())).state("b"); facts.PowerOn.Has(st) || st.Cause != "fenced (off)" {
		t.Errorf("a reboot is recorded: %+v", st)
	}
}

func TestAnInheritedRebootRestoresAllPowerSupplies(t *testing.T) {
	w := inheritingIn(switched(t, "first", "bmc"), "b", "c", "id-a", "id-b", "id-c")
	w.view.Members[2] = member("c", "boot2", "inc2")
	w.step(SessionDown{Node: "c"})
	w.step(Viewed{View: w.view})
	w.up("c", "boot2", "inc2")
	if got := facts.PowerOn.Of(w.state("c")).Devices; !slices.Equal(got, []string{"first", "bmc"}) {
		t.Errorf("the power-on is due for %v", got)
	}
}

func TestALateOrderEndsTheSessionOfItsTarget(t *testing.T) {
	w := rebootedUnderOrder(t)
	w.step(FenceReported{fencing.Result{Term: 3, Fence: 1, Step: 1, Node: "c", OK: true}})
	if st := w.state("b"); settings.InMembership(st) {
		t.Errorf("b has joined by a session from before it was switched off: %+v", st)
	}
}

func TestTheRebootOfAHeldNodeIsRecorded(t *testing.T) {
	w := rebootedUnderOrder(t)
	if st := w.state("b"); st.Fenced == "" || settings.InMembership(st) {
		t.Errorf("b is not recorded as down: %+v", st)
	}
	w.sleep(2 * time.Minute)
	if st := w.state("b"); st.Boot != "boot2" || !settings.Online(st) {
		t.Errorf("b has not joined after the order's timeout: %+v", st)
	}
}

func TestTheOnlyReachableMemberIsNotHeld(t *testing.T) {
	w := inheriting(t, "c", "a", "id-a", "id-b", "id-c")
	for _, other := range []string{"b", "c"} {
		if !w.core.fencer.Claims("a") {
			t.Errorf("a is not held, although %s is reachable", other)
		}
		w.status(other, membership.Failed)
	}
	if w.core.fencer.Claims("a") {
		t.Error("a is held, although no other node can run the services")
	}
}

func TestTheSurvivorOfTwoIsNotHeld(t *testing.T) {
	if w := inheriting(t, "c", "a", "id-a"); w.core.fencer.Claims("a") {
		t.Error("a is held, although no other node can run the services")
	}
}

func TestAFencingOutlivesAVoterThatAnEarlierCoordinatorSwitchesOff(t *testing.T) {
	w := inheriting(t, "c", "a", "id-a", "id-b", "id-c")
	w.step(FenceAsked{Target: "c", Action: fencing.Reboot, Origin: "user root"})
	w.sleep(2 * time.Second)
	if got := w.ordered("bmc", fencing.Reboot).Node; got != "b" {
		t.Errorf("%s runs the device, want b", got)
	}
}
