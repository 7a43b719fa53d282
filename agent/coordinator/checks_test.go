package coordinator

import (
	"slices"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/transition"
	"paceline/fencing"
)

// withDeviceForC is a cluster of three with one fencing device, which is for node c and is active on no other node.
func withDeviceForC(t *testing.T, params ...cib.NVPair) *world {
	t.Helper()
	w := newWorld(t, "a", "b", "c")
	w.core.cfg.FenceAgent = func(string) (string, bool) {
		return cib.FenceAgentFact(cib.FencesPower, string(fencing.SingleMachine)), true
	}
	w.snap.CIB = device(w.snap.CIB)
	w.snap.CIB.Configuration.Resources[0].Params[0].Pairs = append(params, cib.NVPair{Name: "ip", Value: "10.0.1.3"}, cib.NVPair{Name: "pcmk_host_list", Value: "c"})
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
	return w
}

// answerCheck answers the newest fence order, which has to be a monitor on that node. failure is empty for a success.
func (w *world) answerCheck(node, failure string) {
	w.t.Helper()
	if len(w.fences) == 0 {
		w.t.Fatal("the device is not checked")
	}
	last := w.fences[len(w.fences)-1]
	if last.Node != node || last.Order.Action != fencing.Monitor {
		w.t.Fatalf("the newest order is %s on %s, want a monitor on %s", last.Order.Action, last.Node, node)
	}
	o := last.Order
	w.step(FenceReported{Result: fencing.Result{Term: o.Term, Fence: o.Fence, Step: o.Step, Node: node, OK: failure == "", Detail: failure}})
}

func TestADeviceIsCheckedFromOtherNodesAndFencesFromWhereItWorks(t *testing.T) {
	w := withDeviceForC(t)
	w.answerCheck("a", "no password file")
	if got := w.core.Progress().Unchecked["c"]; !slices.Equal(got, []string{"power"}) {
		t.Errorf("unchecked before a verdict: %v", got)
	}
	w.answerCheck("b", "")
	if got := w.core.Progress().Unchecked; len(got) > 0 {
		t.Errorf("unchecked after a success: %v", got)
	}
	w.status("c", membership.Failed)
	w.log = nil
	w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: "off", Node: "c"})
	w.expectLog("commit fence-pending", "commit #powering-off:3.3.1=c power 1m0s id-b", "fence off c by b")
}

func TestADeviceThatHangsEverywhereIsRecordedAsFailed(t *testing.T) {
	w := withDeviceForC(t)
	w.sleep(2*(checkTime+checkGrace) + time.Second)
	if k := settings.Checks(w.snap.CIB); len(k) != 1 || len(k[0].Errors) != 2 || len(w.core.Progress().Unchecked) > 0 {
		t.Fatalf("checks: %+v", k)
	}
	w.sleep(time.Hour)
	if n := len(w.fences); n < 4 || n > 25 {
		t.Errorf("%d checks and power queries in an hour, want a few with growing pauses", n)
	}
}

func TestACheckInFlightDoesNotDelayAFencing(t *testing.T) {
	w := withDeviceForC(t)
	if len(w.fences) != 1 {
		t.Fatalf("%d checks are in flight, want 1", len(w.fences))
	}
	w.status("c", membership.Failed)
	w.log = nil
	w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: "off", Node: "c"})
	w.expectLog("commit fence-pending", "commit #powering-off:3.2.1=c power 1m0s id-a", "fence off c by a")
}

// A BMC that is listed for two nodes belongs to one of them at most.
func TestADeviceInConflictCutsNoPower(t *testing.T) {
	w := withDeviceForC(t, cib.NVPair{Name: "pcmk_host_map", Value: "b:1;c:2"})
	w.status("c", membership.Failed)
	w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: "off", Node: "c"})
	w.sleep(time.Minute)
	if len(w.fences) > 0 {
		t.Errorf("the device was used: %+v", w.fences[0].Order)
	}
}
