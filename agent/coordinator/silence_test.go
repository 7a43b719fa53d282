package coordinator

import (
	"slices"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/membership"
	"paceline/fencing"
)

func (w *world) setOption(name, value string) {
	w.t.Helper()
	c, err := cib.Apply(w.snap.CIB, cib.Change{SetOption: &cib.SetOption{Name: name, Value: &value}})
	if err != nil {
		w.t.Fatal(err)
	}
	w.snap.CIB = c
	w.snap.ConfigRevision++
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
}

// surveyed is a cluster with a node-timeout of 10 s whose device has answered for each node; for "c" with these words.
func surveyed(t *testing.T, forC string) *world {
	w := newWorld(t, "a", "b", "c")
	c, err := cib.Apply(device(w.snap.CIB), cib.Change{RecordOp: &cib.RecordOp{
		NodeID: "id-a", Resource: "power", Agent: cib.Agent{Class: "stonith", Type: "fence_x"},
		Record: cib.OpRecord{ID: "power_last_0", Operation: "start", IntervalMS: "0", CallID: "1", RC: "0", OpStatus: "0"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	w.snap.CIB = c
	w.setOption(cib.NodeTimeoutOption, "10s")
	for i := range 3 {
		if w.sleep(time.Second); len(w.fences) != i+1 {
			t.Fatalf("queries: %+v", w.fences)
		}
		w.answerPower(map[string]string{"c": forC}[w.fences[i].Order.Target])
	}
	return w
}

func (w *world) answerPower(words string) {
	w.t.Helper()
	f := w.fences[len(w.fences)-1]
	if f.Order.Action != fencing.Status || f.Node == f.Order.Target {
		w.t.Fatalf("the last order is %+v", f)
	}
	w.step(FenceReported{Result: fencing.Result{Term: f.Order.Term, Fence: f.Order.Fence, Step: 1, Node: f.Node, OK: words == saysOn, Detail: words}})
}

func TestOnlyATrustedDeviceEndsTheWait(t *testing.T) {
	w := surveyed(t, saysOn)
	w.status("c", membership.Failed)
	w.answerPower(saysOn)
	if w.sleep(5 * time.Second); !w.isOnline("c") {
		t.Fatal("lost while it has power")
	}
	if w.answerPower(saysOff); w.isOnline("c") {
		t.Fatal("waited for although its power is off")
	}

	w = surveyed(t, saysOff) // an empty outlet
	w.status("c", membership.Failed)
	if w.sleep(9 * time.Second); !w.isOnline("c") || len(w.fences) != 3 {
		t.Fatalf("online: %v; orders: %+v", w.isOnline("c"), w.fences)
	}
	if w.sleep(time.Second); w.isOnline("c") {
		t.Fatal("not lost after node-timeout")
	}

	w = surveyed(t, saysOn)
	w.snap.CIB.Configuration.Resources = powerWith("ip", "another").Configuration.Resources
	if w.status("c", membership.Failed); len(w.fences) != 3 {
		t.Fatalf("a device with other parameters is trusted: %+v", w.fences)
	}
}

func TestTheWaitFollowsTheOptionAndNotTheFlapping(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.setOption(cib.NodeTimeoutOption, "2min")
	w.status("c", membership.Failed)
	w.sleep(time.Minute)
	w.status("c", membership.Alive) // without a session
	w.status("c", membership.Failed)
	if p := w.core.Progress(); !w.isOnline("c") || len(p.Awaited) != 1 || p.Awaited[0].Wait != lifecycle.Timeout {
		t.Fatalf("not waited for: %+v", p.Awaited)
	}
	if w.setOption(cib.NodeTimeoutOption, "30s"); w.isOnline("c") {
		t.Fatal("still waited for")
	}
}

func TestTheGraceIsCoveredByThePresumedDeadTimeAtEveryMoment(t *testing.T) {
	w := watched(t)
	expect := func(when string, granted, covered time.Duration) {
		t.Helper()
		dead, why := settings.PresumedDead(w.snap.CIB, w.state("c"), 3)
		if g := settings.GraceOf(w.state("c")); g.Granted != granted || g.Bound != covered || dead < presumedTime+2*covered || covered == 0 && dead != presumedTime {
			t.Fatalf("%s: %+v, presumed dead after %v %s", when, g, dead, why)
		}
	}
	confirm := func() { w.step(Told{Node: "c", Number: w.core.policies.number}) }
	w.setOption(cib.NodeTimeoutOption, "3s")
	expect("within the lease", 0, 0)
	w.setOption(cib.NodeTimeoutOption, "63s")
	expect("raised", time.Minute, time.Minute)
	confirm()
	earlier := w.core.policies.number
	w.setOption(cib.NodeTimeoutOption, "13s")
	w.step(Told{Node: "c", Number: earlier + 1}) // the policy with the new option, and the old grace
	expect("lowered", 10*time.Second, time.Minute)
	confirm()
	expect("confirmed", 10*time.Second, 10*time.Second)

	older, err := cib.Apply(w.snap.CIB, cib.Change{SetTransient: &cib.SetTransient{NodeID: "id-c", Name: cib.PresumedDeadAttribute, Value: new("27000")}})
	if g := settings.GraceOf(older.NodeState("id-c")); err != nil || g.Granted != 0 {
		t.Fatalf("after an older coordinator: %+v, %v", g, err)
	}

	w.setOption("stonith-watchdog-timeout", "31s")
	confirm()
	expect("with an explicit watchdog timeout", 2*time.Second, 2*time.Second)

	w.status("c", membership.Failed)
	w.setOption(cib.NodeTimeoutOption, "1s")
	w.sleep(time.Minute)
	expect("lowered while it is unreachable", 2*time.Second, 2*time.Second)
}

func TestGraceWithoutFencing(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.setOption("stonith-enabled", "false")
	w.setOption(cib.NodeTimeoutOption, "1min")
	if g := settings.GraceOf(w.state("c")); g.Granted != 57*time.Second {
		t.Fatalf("%+v", g)
	}
}

// The coordinator of two fences without a delay only if the other side has waited as long, or the configured delays leave it enough of a lead.
func TestASideThatWaitedAloneYieldsTheRace(t *testing.T) {
	for _, c := range []struct {
		timeout      string
		refused      bool
		param, value string // of the device that fences this node
		after, delay time.Duration
	}{
		{timeout: "10s", after: 9500 * time.Millisecond},
		{timeout: "10s", refused: true, after: 9500 * time.Millisecond},
		{timeout: "300ms", refused: true, after: 2500 * time.Millisecond, delay: 7500 * time.Millisecond},
		// The peer's order is 1.5 s away, and its device may take 2 s.
		{timeout: "300ms", refused: true, param: "pcmk_delay_base", value: "4s", after: 2500 * time.Millisecond, delay: 7500 * time.Millisecond},
		{timeout: "300ms", refused: true, param: "delay", value: "4", after: 2500 * time.Millisecond, delay: 7500 * time.Millisecond},
		{timeout: "300ms", refused: true, param: "pcmk_delay_base", value: "10s", after: 2500 * time.Millisecond},
		{timeout: "10s", param: "pcmk_delay_base", value: "4s", after: 9500 * time.Millisecond},
	} {
		state, err := cib.Apply(&cib.CIB{}, cib.Change{SetOption: &cib.SetOption{Name: cib.NodeTimeoutOption, Value: &c.timeout}})
		if err != nil {
			t.Fatal(err)
		}
		for node, more := range map[string][]cib.NVPair{"a": {{Name: c.param, Value: c.value}}, "b": nil} {
			state.Configuration.Resources = append(state.Configuration.Resources, &cib.Resource{
				ID: "power-" + node, Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "stonith", Type: "fence_test"},
				Params: []cib.NVSet{{Pairs: append(more, cib.NVPair{Name: "pcmk_host_list", Value: node})}},
			})
		}
		p := newPair(t, state)
		m, lost := &p.view.Members[1], p.now
		m.Refused, m.Since = c.refused, lost
		for p.together("id-a"); len(p.fences) == 0 && !p.wake.IsZero(); p.step(Tick{}) {
			p.now = p.wake
		}
		if len(p.fences) != 1 || p.now.Sub(lost) != c.after || p.fences[0].Order.Delay != c.delay {
			t.Errorf("%+v: after %v, orders %+v", c, p.now.Sub(lost), p.fences)
		}
	}
}

// The session under the old name must not count as the node's return: the wait would begin again in every step.
func TestTheWaitForARenamedNodeBeginsOnce(t *testing.T) {
	w := surveyed(t, "")
	w.view.Members = slices.Clone(w.view.Members)
	w.view.Members[2].Name, w.view.Members[2].Status, w.view.Members[2].Since = "renamed", membership.Failed, w.now
	w.step(Viewed{View: w.view})
	if len(w.core.Progress().Awaited) != 1 || w.core.isUp("c") {
		t.Errorf("waits: %v; the old session is open: %v", w.core.Progress().Awaited, w.core.isUp("c"))
	}
}
