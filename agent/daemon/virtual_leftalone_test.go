package daemon

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/coordinator"
	"paceline/agent/server/status"
)

// Nobody fences in these stories, so all that is known of a lost node is what it was told.

// handsOff makes the change that begins or ends that the cluster leaves r1 alone.
type handsOff func(on bool, node *wholeNode) cib.Change

func told(on bool, yes, no string) *string {
	if on {
		return &yes
	}
	return &no
}

var handsOffR1 = map[string]handsOff{
	"maintenance of the cluster": func(on bool, _ *wholeNode) cib.Change {
		return cib.Change{SetOption: &cib.SetOption{Name: "maintenance-mode", Value: told(on, "true", "false")}}
	},
	"maintenance of the node": func(on bool, n *wholeNode) cib.Change {
		return cib.Change{SetNodeAttr: &cib.SetNodeAttr{Node: n.name, Name: "maintenance", Value: told(on, "true", "false")}}
	},
	"maintenance of the node until it boots": func(on bool, n *wholeNode) cib.Change {
		return cib.Change{SetTransient: &cib.SetTransient{NodeID: n.daemon().id.ID, Name: "maintenance", Value: told(on, "true", "false")}}
	},
	"maintenance of the resource": func(on bool, _ *wholeNode) cib.Change {
		return cib.Change{SetMeta: &cib.SetMeta{Resource: "r1", Name: "maintenance", Value: told(on, "true", "false")}}
	},
	"a resource that is not managed": func(on bool, _ *wholeNode) cib.Change {
		return cib.Change{SetMeta: &cib.SetMeta{Resource: "r1", Name: "is-managed", Value: told(on, "false", "true")}}
	},
}

// on returns the node on which a resource is; nil if that is not one.
func (w *whole) on(resource string) *wholeNode {
	on := w.activeOn(resource)
	for _, n := range w.nodes {
		if len(on) == 1 && n.name == on[0] {
			return n
		}
	}
	w.violate("%s is active on %v, not on one node", resource, on)
	return nil
}

// stays demands for a while that a resource is active on one node and nowhere else.
func (w *whole) stays(resource string, n *wholeNode, d time.Duration, what string) bool {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if on := w.activeOn(resource); !slices.Equal(on, []string{n.name}) {
			w.violate("%s: %s is active on %v, and was left on %s", what, resource, on, n.name)
			return false
		}
	}
	return true
}

// moves demands that a resource is active on another node in time.
func (w *whole) moves(resource string, from *wholeNode, within time.Duration, what string) bool {
	return w.must(within, what, func() string {
		if on := w.activeOn(resource); len(on) != 1 || on[0] == from.name {
			return fmt.Sprintf("%s is active on %v", resource, on)
		}
		return ""
	})
}

// explained says whether status tells that recovery waits for a lost node, and what an operator can do; if not, what is missing.
func (w *whole) explained(node *wholeNode, resource string) string {
	d := w.coordinator()
	if d == nil {
		return "nobody coordinates"
	}
	snap, err := member{d.current()}.Snapshot(context.Background())
	if err != nil {
		return err.Error()
	}
	live := backend{d}.Live(context.Background())
	st := status.Summarize(snap, live, status.PlanBySchedule(snap.CIB, time.Now()), time.Now())
	for _, p := range st.Problems {
		if p.Name == "recovery-blocked" && p.Object == node.name && strings.Contains(p.What, resource) && strings.Contains(p.Hint, "--confirmed "+node.name) {
			return ""
		}
	}
	return fmt.Sprintf("status does not say why %s waits: %+v", resource, st.Problems)
}

// fencingOff ends fencing, and lets r1 and r2 stay where they are.
func (w *whole) fencingOff() bool {
	no, much := "false", "1000"
	w.expectFencing()
	return w.apply("fencing is off", cib.Change{Batch: []cib.Change{
		{SetOption: &cib.SetOption{Name: "fencing-enabled", Value: &no}},
		{SetMeta: &cib.SetMeta{Resource: "r1", Name: "resource-stickiness", Value: &much}},
		{SetMeta: &cib.SetMeta{Resource: "r2", Name: "resource-stickiness", Value: &much}},
	}}) &&
		w.settle(time.Minute, false, "come to rest without fencing")
}

// What a node was told to leave alone when it was cut off runs on there. When the cluster manages it again meanwhile, it is not started
// elsewhere, also not by the next coordinator, until the node is heard or an operator says that it is off.
func TestWhatACutOffNodeWasToldToLeaveAloneStartsNowhereElse(t *testing.T) {
	for name, set := range handsOffR1 {
		for _, back := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, heard again %v", name, back), func(t *testing.T) {
				tell(t, 5, 1, func(w *whole) {
					cut := w.on("r1")
					if cut == nil || !w.fencingOff() || !w.apply(name, set(true, cut)) {
						w.violate("the story does not begin")
						return
					}
					time.Sleep(time.Second)
					w.network(0, "both", true, cut)
					if !w.stays("r1", cut, 30*time.Second, "while it is cut off") {
						return
					}
					w.apply("the end of "+name, set(false, cut))
					if !w.stays("r1", cut, 20*time.Second, "when "+name+" has ended") || !w.must(time.Second, "explain", func() string { return w.explained(cut, "r1") }) {
						return
					}
					for _, n := range w.nodes {
						if n.daemon() != nil && n.daemon() == w.coordinator() {
							w.kill(n)
							break
						}
					}
					if !w.stays("r1", cut, 30*time.Second, "with the next coordinator") {
						return
					}
					if back {
						w.network(0, "both", false, cut)
						w.stays("r1", cut, 20*time.Second, "when it is heard again")
						w.network(0, "both", true, cut)
						w.moves("r1", cut, 30*time.Second, "it was told that r1 is managed, and is cut off again: r1 starts elsewhere")
						return
					}
					cut.off(true, "a person cuts the power")
					w.sayOff(cut)
					w.moves("r1", cut, 5*time.Second, "r1 starts elsewhere after a person's word")
				})
			})
		}
	}
}

// sayOff is an operator's confirmation that a node has no power.
func (w *whole) sayOff(n *wholeNode) {
	w.coordinator().current().leadership.Post(context.Background(), coordinator.FenceConfirmed{Target: n.name, Origin: "user root"})
}

// Maintenance that begins when a node is cut off already does not reach it: it stops what it runs, and that starts elsewhere when the
// maintenance ends.
func TestMaintenanceThatDidNotReachANodeHoldsNothingBack(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		cut := w.on("r1")
		if cut == nil || !w.fencingOff() {
			return
		}
		w.network(0, "both", true, cut)
		time.Sleep(2 * time.Second) // until it is missed: of what is sent before nobody knows whether it arrived
		set := handsOffR1["maintenance of the cluster"]
		w.must(10*time.Second, "begin maintenance", func() string {
			if !w.apply("maintenance", set(true, cut)) {
				return "no change is committed"
			}
			return ""
		})
		time.Sleep(30 * time.Second)
		if on := w.activeOn("r1"); len(on) != 0 {
			w.violate("r1 is active on %v in a maintenance that found it on its way", on)
		}
		w.apply("the end of maintenance", set(false, cut))
		w.moves("r1", cut, 10*time.Second, "r1 starts elsewhere")
	})
}

// A daemon that ends gracefully during maintenance leaves its machine's services running: they do not start elsewhere either.
func TestADaemonThatLeftDuringMaintenance(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		gone, set := w.on("r1"), handsOffR1["maintenance of the cluster"]
		if gone == nil || !w.fencingOff() || !w.apply("maintenance", set(true, gone)) {
			return
		}
		time.Sleep(time.Second)
		gone.leave()
		if !w.stays("r1", gone, 20*time.Second, "when its daemon has ended") {
			return
		}
		w.apply("the end of maintenance", set(false, gone))
		if !w.stays("r1", gone, 20*time.Second, "when maintenance has ended") {
			return
		}
		gone.on()
		w.settle(time.Minute, false, "come to rest when its daemon is back")
		w.stays("r1", gone, time.Second, "when its daemon is back")
	})
}
