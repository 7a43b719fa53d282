package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/transition"
	"paceline/fencing"
)

const presumedTime = 27 * time.Second

// watched is a world whose nodes have nothing but their watchdogs, which they announced.
func watched(t *testing.T) *world {
	w := newWorld(t, "a", "b", "c")
	c, err := cib.Apply(w.snap.CIB, cib.Change{SetOption: &cib.SetOption{Name: "stonith-watchdog-timeout", Value: ptr("-1")}})
	if err != nil {
		t.Fatal(err)
	}
	w.snap.CIB = c
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
	w.step(VotersAre{IDs: []string{"id-a", "id-b", "id-c"}})
	for _, n := range []string{"a", "b", "c"} {
		w.step(SessionUp{Node: n, ID: "id-" + n, Boot: "boot1", Incarnation: "inc1", PresumedDead: presumedTime, Watchdog: "armed"})
	}
	return w
}

func ptr(s string) *string { return &s }

func (w *world) fenceC() {
	w.t.Helper()
	w.next(&transition.Action{ID: 1, Kind: transition.KindFence, Operation: "reboot", Node: "c"}, op(2, "start", "web", "b", 1))
}

// answerFence has the node that was asked last do what it was asked.
func (w *world) answerFence() fencing.Order {
	w.t.Helper()
	if len(w.fences) == 0 {
		w.t.Fatal("nobody was asked to fence")
	}
	f := w.fences[len(w.fences)-1]
	w.step(FenceReported{Result: fencing.Result{Term: f.Order.Term, Fence: f.Order.Fence, Step: f.Order.Step, Node: f.Node, OK: true}})
	return f.Order
}

// A lost node counts as dead the presumed time after its last session, and what it ran waits for that.
func TestALostNodeIsFencedByItsWatchdogAfterThePresumedTime(t *testing.T) {
	w := watched(t)
	w.sleep(time.Hour)
	w.status("c", membership.Failed)
	w.sleep(2 * time.Second)
	w.fenceC()
	if o := w.answerFence(); o.Action != fencing.List {
		t.Fatalf("asked to %s first", o.Action)
	}
	o := w.fences[len(w.fences)-1].Order
	if o.Action != fencing.Reboot || o.Device.ID != settings.WatchdogDevice {
		t.Fatalf("%s by %s", o.Action, o.Device.ID)
	}
	if want := presumedTime - 2*time.Second; o.Delay < want || o.Delay > want+time.Second {
		t.Errorf("it waits for %v, want %v: the session was lost two seconds ago", o.Delay, want)
	}
	if len(w.sent) != 0 {
		t.Error("something was started before the fencing")
	}
	w.answerFence()
	if len(w.sent) != 1 || w.state("c").Fenced == "" {
		t.Errorf("c is not fenced: %+v, sent %d", w.state("c"), len(w.sent))
	}
}

// One of two voters keeps its lease without a coordinator. A node without a vote resets itself however many voters are left.
func TestWithTwoVotersOnlyTheWatchdogOfANonVoterCounts(t *testing.T) {
	for voter, counts := range map[string]bool{"id-b": true, "id-c": false} {
		w := watched(t)
		w.step(VotersAre{IDs: []string{"id-a", voter}})
		w.status("c", membership.Failed)
		w.fenceC()
		if got := len(w.fences) > 0 && w.fences[0].Order.Device.ID == settings.WatchdogDevice; got != counts {
			t.Errorf("with the voters id-a and %s, the watchdog of c counts: %v", voter, got)
		}
	}
}

// A coordinator that was elected a moment ago does not know how long its predecessor kept the session: it counts anew.
func TestTheCountBeginsWithTheElection(t *testing.T) {
	w := watched(t)
	next := NewCore(w.core.cfg)
	w.core = next
	w.view.Members[2].Status = membership.Failed
	w.now = w.now.Add(time.Hour)
	w.step(Elected{Term: 4, Snapshot: w.snap, View: w.view, Voters: []string{"id-a", "id-b", "id-c"}})
	w.up("a", "boot1", "inc1")
	w.up("b", "boot1", "inc1")
	w.sleep(time.Second)
	w.fenceC()
	w.answerFence()
	if o := w.fences[len(w.fences)-1].Order; o.Action != fencing.Reboot || o.Delay < presumedTime-2*time.Second {
		t.Errorf("%s after %v, want no less than %v", o.Action, o.Delay, presumedTime-2*time.Second)
	}
}

// A session that came up although the node was to end makes the wait worth nothing.
func TestATieToTheTargetVoidsTheWait(t *testing.T) {
	w := watched(t)
	w.status("c", membership.Failed)
	w.fenceC()
	w.answerFence()
	w.sleep(time.Second)
	w.step(SessionUp{Node: "c", ID: "id-c", Boot: "boot1", Incarnation: "inc1", PresumedDead: presumedTime})
	w.answerFence()
	if w.state("c").Fenced != "" || len(w.sent) != 0 {
		t.Error("c counts as dead, and had a session meanwhile")
	}
}

// A fence_watchdog device, as Pacemaker's documents have it, is the target's own watchdog, for the nodes that it lists.
func TestAWatchdogDevice(t *testing.T) {
	for list, want := range map[string]bool{"": true, "a c": true, "a b": false} {
		w := watched(t)
		configuration := w.snap.CIB.Configuration
		r := &cib.Resource{ID: "watchdog", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "stonith", Type: "fence_watchdog"}}
		if list != "" {
			r.Params = []cib.NVSet{{ID: "p", Pairs: []cib.NVPair{{ID: "p-h", Name: "pcmk_host_list", Value: list}}}}
		}
		configuration.Resources = []*cib.Resource{r}
		c, err := cib.Apply(w.snap.CIB, cib.Change{Configure: &cib.Configure{Configuration: configuration}})
		if err != nil {
			t.Fatal(err)
		}
		if n := len(settings.Devices(c)); n != 0 {
			t.Errorf("it counts as %d devices that somebody runs", n)
		}
		if _, why := settings.PresumedDead(c, c.NodeState("id-c"), 3); (why == "") != want {
			t.Errorf("for %q: %q", list, why)
		}
	}
}

// One of two that lost the other is never saved by the watchdog, and a device that says it is one is none.
func TestAWatchdogIsNoConfiguredDevice(t *testing.T) {
	c := device(&cib.CIB{})
	c.Configuration.Resources[0].Agent.Type = settings.WatchdogDevice
	if got := settings.Devices(c); len(got) != 0 {
		t.Errorf("devices %+v", got)
	}
}
