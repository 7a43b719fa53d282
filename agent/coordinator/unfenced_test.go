package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib/facts"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler"
)

// The wait is for the lost node's own grace period, and outlasts an election. Once it is over, no later coordinator repeats it.
func TestPlansWaitForALostNodeWhenFencingIsDisabled(t *testing.T) {
	const grace = 20 * time.Second
	w := newWorld(t, "a", "b", "c")
	w.status("c", membership.Failed)
	w.put(facts.Grace.Set("id-c", facts.GracePeriod{Granted: grace, Bound: grace}))
	w.setOption("stonith-enabled", "false")
	w.plans = 0
	w.reelect()
	w.sleep(2*w.core.cfg.Timing.NodeLease + grace - time.Second)
	if w.plans != 0 {
		t.Fatal("planned while c may still run its resources")
	}
	if got := w.core.Progress().Awaited; len(got) != 1 || got[0].Node != "c" || got[0].Wait != lifecycle.Unfenced {
		t.Errorf("the wait is reported as %+v", got)
	}
	shown := func() string { return scheduler.Plan(w.snap.CIB, time.Time{}).Nodes[2].State }
	if shown() != "pending" {
		t.Errorf("during the wait, c and its resources are shown as %s", shown())
	}
	if w.sleep(2 * time.Second); w.plans == 0 || shown() != "offline" {
		t.Fatalf("%d plans after the wait, and c is %s", w.plans, shown())
	}
	w.plans = 0
	w.reelect()
	if w.sleep(3 * time.Second); w.plans == 0 {
		t.Error("the next coordinator waits again")
	}
}
