package coordinator

import (
	"slices"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/network/membership"
	"paceline/agent/transition"
	"paceline/fencing"
)

// switched is a world of three voters whose devices have off and on. Several devices form one level for node c.
func switched(t *testing.T, devices ...string) *world {
	w := newWorld(t, "a", "b", "c")
	w.dropsQueries = true
	c := *w.snap.CIB
	for _, id := range devices {
		c.Configuration.Resources = append(c.Configuration.Resources, &cib.Resource{
			ID: id, Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "stonith", Type: "fence_x"},
			Params: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "ip", Value: id}, {Name: "pcmk_host_list", Value: "a b c"}, {Name: "pcmk_on_retries", Value: "0"}}}},
		})
	}
	if len(devices) > 1 {
		c.Configuration.Topology = []cib.FencingLevel{{ID: "l", Target: "c", Index: "1", Devices: devices}}
	}
	facts := cib.FenceAgentsText(map[string]string{"fence_x": cib.WithSwitching(cib.FencesPower, string(fencing.OffOn))})
	next, err := cib.Apply(&c, cib.Change{SetTransient: &cib.SetTransient{NodeID: "id-a", Name: cib.FenceAgentsAttribute, Value: &facts}})
	if err != nil {
		t.Fatal(err)
	}
	w.snap.CIB = next
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
	w.step(VotersAre{IDs: []string{"id-a", "id-b", "id-c"}})
	return w
}

// ordered returns the only fence order since the last call, which must be this one.
func (w *world) ordered(device, action string) SendFence {
	w.t.Helper()
	if len(w.fences) != 1 || w.fences[0].Order.Device.ID != device || w.fences[0].Order.Action != action {
		w.t.Fatalf("want one order, %s %s; have %+v", device, action, w.fences)
	}
	f := w.fences[0]
	w.fences = nil
	return f
}

func (w *world) noOrder(why string) {
	w.t.Helper()
	if len(w.fences) > 0 {
		w.t.Fatalf("%s: %+v", why, w.fences)
	}
}

// orderEnds reports the result of an order; an empty failure is a success.
func (w *world) orderEnds(f SendFence, failure string) {
	w.t.Helper()
	o := f.Order
	w.step(FenceReported{Result: fencing.Result{Term: o.Term, Fence: o.Fence, Step: o.Step, Node: f.Node, OK: failure == "", Detail: failure}})
}

// cutsPower reports the success of an order, and the death of its target.
func (w *world) cutsPower(f SendFence) {
	w.t.Helper()
	w.status(f.Order.Target, membership.Failed)
	w.orderEnds(f, "")
}

// loseC has c fenced with a reboot by these devices, and returns when the first "on" is due.
func (w *world) loseC(devices ...string) {
	w.t.Helper()
	w.status("c", membership.Failed)
	w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: fencing.Reboot, Node: "c"})
	for _, id := range devices {
		w.orderEnds(w.ordered(id, fencing.Off), "")
	}
	if w.state("c").Fenced == "" {
		w.t.Fatal("the confirmed off was not committed as a fencing")
	}
	w.noOrder("the power was not left off for a moment")
	w.sleep(powerOffMin)
}

func (w *world) rejoinC() {
	w.view.Members[2] = member("c", "boot2", "inc2")
	w.status("c", membership.Alive)
	w.up("c", "boot2", "inc2")
}

// reelect replaces the coordinator by one that knows only what is committed.
func (w *world) reelect(fenced ...cib.FenceEvent) {
	term := w.core.term + 1
	w.core = NewCore(w.core.cfg)
	w.step(Elected{Term: term, Snapshot: w.snap, View: w.view, Voters: []string{"id-a", "id-b", "id-c"}, Fenced: fenced})
	w.up("a", "boot1", "inc1")
	w.up("b", "boot1", "inc1")
}

func (w *world) owed() (facts.PendingOn, bool) {
	return facts.PowerOn.Of(w.state("c")), facts.PowerOn.Has(w.state("c"))
}

func TestAnUnansweredOffDelaysThePowerOn(t *testing.T) {
	for _, answered := range []bool{true, false} {
		w := switched(t, "bmc")
		w.status("c", membership.Failed)
		w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: fencing.Reboot, Node: "c"})
		first := w.ordered("bmc", fencing.Off)
		w.step(SessionDown{Node: first.Node})
		w.orderEnds(w.ordered("bmc", fencing.Off), "")
		w.up(first.Node, "boot1", "inc1")
		w.sleep(5 * time.Second)
		if w.noOrder("the first order may still cut the power"); answered {
			w.orderEnds(first, "")
		} else {
			w.sleep(first.Order.Budget)
		}
		w.ordered("bmc", fencing.On)
	}
}

func TestAnOrderThatWasLostWithItsSessionDelaysNothing(t *testing.T) {
	for name, next := range map[string]struct {
		listed func(fencing.Order) []fencing.Order
		over   bool
	}{
		"idle":             {func(fencing.Order) []fencing.Order { return []fencing.Order{} }, true},
		"busy":             {func(o fencing.Order) []fencing.Order { return []fencing.Order{o} }, false},
		"previous release": {func(fencing.Order) []fencing.Order { return nil }, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := switched(t, "bmc")
			w.loseC("bmc")
			lost := w.ordered("bmc", fencing.On)
			up := w.core.sessions[lost.Node].SessionUp
			w.step(SessionDown{Node: lost.Node})
			w.step(FenceAsked{Target: "c", Action: fencing.Off, Origin: "user root"})
			w.sleep(time.Second)
			w.noOrder("the first order may still restore the power")
			up.FenceOrders = next.listed(lost.Order)
			if w.step(up); next.over {
				w.ordered("bmc", fencing.Off)
			}
			w.noOrder("the first order may still restore the power")
		})
	}
}

func TestPowerOnIsRetriedAndReported(t *testing.T) {
	w := switched(t, "bmc")
	w.loseC("bmc")
	if !w.core.Progress().Idle {
		t.Error("the cluster waits for the power-on")
	}
	w.orderEnds(w.ordered("bmc", fencing.On), "busy")
	history := w.snap.CIB.Status.Fencing
	if p, _ := w.owed(); p.Failure == "" || len(history) != 2 || history[0].Action != fencing.Reboot || history[1].State != fencing.StateFailed {
		t.Errorf("the failure is not recorded: %+v, %+v", p, history)
	}
	w.sleep(time.Second)
	w.orderEnds(w.ordered("bmc", fencing.On), "")
	w.sleep(time.Hour)
	w.noOrder("after the success")
	left := slices.Collect(cib.Pairs(w.state("c").Attributes))
	if len(left) != 1 || left[0].Name != facts.Confirmers.Name || len(slices.Collect(facts.Powering.All(w.snap.CIB))) > 0 {
		t.Errorf("records are left: %+v", w.snap.CIB.Status.Nodes)
	}
}

func TestPowerOnIsGivenUpAfterItsWindow(t *testing.T) {
	w := switched(t, "bmc")
	w.loseC("bmc")
	for range 40 {
		if len(w.fences) > 0 {
			w.orderEnds(w.ordered("bmc", fencing.On), "dead")
		}
		w.sleep(time.Minute)
	}
	w.fences = nil
	w.reelect()
	w.sleep(time.Hour)
	w.noOrder("long after the fencing")
	if p, _ := w.owed(); p.Failure == "" {
		t.Error("the failure is no longer recorded")
	}
}

func TestPowerOnSurvivesItsCoordinator(t *testing.T) {
	w := switched(t, "bmc")
	w.loseC("bmc")
	w.ordered("bmc", fencing.On)
	w.reelect()
	w.sleep(3 * time.Second)
	w.orderEnds(w.ordered("bmc", fencing.On), "")

	// The first order may still be under way.
	w.step(FenceAsked{Target: "c", Action: fencing.Off, Origin: "user root"})
	w.sleep(fencing.TimeoutDefault - 3*time.Second)
	w.noOrder("off could be overtaken")
	w.sleep(2 * orderGrace)
	w.ordered("bmc", fencing.Off)
}

func TestPowerOnFollowsATakeover(t *testing.T) {
	w := switched(t, "bmc")
	w.status("c", membership.Failed)
	w.reelect(cib.FenceEvent{Target: "c", Action: fencing.Reboot, Device: "bmc", Origin: "takeover", State: fencing.StateOK})
	w.sleep(3 * time.Second)
	w.ordered("bmc", fencing.On)
}

func TestNoPowerOnAfter(t *testing.T) {
	rebootThenOff := func(w *world) {
		w.status("c", membership.Failed)
		w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: fencing.Reboot, Node: "c"})
		for range 2 {
			w.orderEnds(w.ordered("bmc", fencing.Off), "")
		}
	}
	off := FenceAsked{Target: "c", Action: fencing.Off, Origin: "user root"}
	failing := func(w *world) {
		w.loseC("bmc")
		w.orderEnds(w.ordered("bmc", fencing.On), "busy")
	}
	for name, story := range map[string]func(w *world){
		"a fencing with off": func(w *world) {
			w.status("c", membership.Failed)
			w.fence("c")
			w.fences = nil
		},
		"an operator's off": func(w *world) {
			w.loseC("bmc")
			on := w.ordered("bmc", fencing.On)
			w.step(off)
			w.noOrder("off could be overtaken")
			w.orderEnds(on, "busy")
			w.orderEnds(w.ordered("bmc", fencing.Off), "")
		},
		"an operator's off that failed": func(w *world) {
			failing(w)
			w.step(off)
			for range 3 {
				w.orderEnds(w.ordered("bmc", fencing.Off), "busy")
				w.sleep(2 * time.Second)
			}
		},
		"an operator's off during the reboot": func(w *world) {
			w.step(FenceAsked{Target: "c", Action: fencing.Reboot, Origin: "user root"})
			w.step(off)
			rebootThenOff(w)
		},
		"an operator's off during a reboot that the next coordinator repeats": func(w *world) {
			w.status("c", membership.Failed)
			w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: fencing.Reboot, Node: "c"})
			w.ordered("bmc", fencing.Off)
			w.sleep(time.Second)
			w.step(off)
			w.reelect()
			w.sleep(time.Hour)
			rebootThenOff(w)
		},
		"an operator's off whose coordinator died": func(w *world) {
			w.step(off)
			w.ordered("bmc", fencing.Off)
			w.reelect()
			w.status("c", membership.Failed)
			w.sleep(3 * time.Second)
			rebootThenOff(w)
		},
		"a manual confirmation": func(w *world) {
			failing(w)
			w.step(FenceConfirmed{Target: "c", Origin: "user root"})
		},
		"a rejoin": func(w *world) {
			failing(w)
			w.rejoinC()
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := switched(t, "bmc")
			story(w)
			w.sleep(time.Minute)
			w.noOrder("it is switched on")
			if p, ok := w.owed(); ok {
				t.Errorf("the next coordinator would switch it on: %+v", p)
			}
		})
	}
}

// rejoinedOnOneSupply is a world in which c is back after a fencing, although the "on" of pdu1 has failed.
func rejoinedOnOneSupply(t *testing.T) *world {
	w := switched(t, "pdu1", "pdu2")
	w.loseC("pdu1", "pdu2")
	w.orderEnds(w.ordered("pdu1", fencing.On), "busy")
	w.sleep(0)
	w.orderEnds(w.ordered("pdu2", fencing.On), "")
	w.rejoinC()
	return w
}

func TestPowerOnOfTwoSupplies(t *testing.T) {
	w := rejoinedOnOneSupply(t)
	if p, _ := w.owed(); len(p.Devices) != 1 || p.Failure == "" {
		t.Errorf("the outlet that is still off was forgotten: %+v", p)
	}
	w.sleep(time.Second)
	on := w.ordered("pdu1", fencing.On)

	// Between the two off, that order would keep the node running.
	w.status("c", membership.Failed)
	w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: fencing.Reboot, Node: "c"})
	w.noOrder("off could be overtaken")
	if fencer.UndoneUntil(w.now, w.snap.CIB, fencer.Status{Target: "c", Action: fencing.Reboot}).IsZero() {
		t.Error("a takeover would not wait")
	}
	w.orderEnds(on, "")
	w.ordered("pdu1", fencing.Off)
}

func TestRebootIsOneStepWhereTheCommitNeedsTheTarget(t *testing.T) {
	w := switched(t, "bmc")
	w.status("b", membership.Failed)
	w.step(VotersAre{IDs: []string{"id-a", "id-c"}})
	w.step(FenceAsked{Target: "c", Action: fencing.Reboot, Origin: "user root"})
	w.cutsPower(w.ordered("bmc", fencing.Reboot))
	if _, ok := w.owed(); !ok {
		t.Error("no power-on is recorded, although the agent may have left the power off")
	}
}

// Its cord may have been moved to another socket.
func TestAnOutletThatAwaitsItsPowerOnConfirmsNothingUntilItIsOn(t *testing.T) {
	w := rejoinedOnOneSupply(t)
	w.dropsQueries = false
	outletOn := false
	for _, repaired := range []bool{false, true} {
		for range 120 {
			for len(w.fences) > 0 {
				f, words := w.fences[0], saysOn
				switch w.fences = w.fences[1:]; {
				case f.Order.Device.ID != "pdu1" || f.Order.Target != "c":
				case f.Order.Action == fencing.On && !repaired:
					words = "busy"
				case f.Order.Action == fencing.On:
					outletOn = true
				case !outletOn:
					words = saysOff
				}
				w.orderEnds(f, words)
			}
			w.usableAfterHeartbeat()
		}
		if w.usableAfterHeartbeat() != repaired || outletOn != repaired {
			t.Errorf("repaired %v: on %v, and the facts are %+v", repaired, outletOn, w.state("c").Attributes)
		}
	}
}

// The node may have been shut down for a repair, so the outlet stays off until it is back.
func TestThePowerOnOfASupplyWaitsForANodeThatHasLeft(t *testing.T) {
	w := rejoinedOnOneSupply(t)
	w.next(&transition.Action{ID: 1, Kind: transition.KindCluster, Operation: "do_shutdown", Node: "c"})
	w.status("c", membership.Left)
	w.sleep(time.Minute)
	w.noOrder("the node has left")
	for i := range w.view.Members {
		if m := &w.view.Members[i]; m.Name == "c" {
			m.Incarnation = "inc3"
		}
	}
	w.status("c", membership.Alive)
	w.up("c", w.state("c").Boot, "inc3")
	w.sleep(time.Second)
	w.ordered("pdu1", fencing.On)
}
