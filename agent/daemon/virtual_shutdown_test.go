package daemon

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/integration/lab/virtualtime"
)

// slowGroup gives g2, the last member of the group, a stop of that length within its timeout, and returns the node that runs the group.
func (w *whole) slowGroup(stop time.Duration) *wholeNode {
	w.mu.Lock()
	w.takes.long = stop
	w.mu.Unlock()
	if !w.load() || !w.settle(time.Minute, false, "apply the stop timeout") {
		w.t.Fatal(w.bad)
	}
	w.setOpTime("g2", "stop", stop)
	return w.host("g2")
}

// host returns the node on which a resource is active.
func (w *whole) host(resource string) *wholeNode {
	for _, n := range w.nodes {
		if w.isActive(resource, n) {
			return n
		}
	}
	w.t.Fatalf("%s is not active", resource)
	return nil
}

func (w *whole) isActive(resource string, n *wholeNode) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.active[resource][n.name]
}

// shutsDownInOrder sends SIGTERM, and demands that g1 outlives g2 and that the daemon exits only when nothing is active.
func (w *whole) shutsDownInOrder(n *wholeNode, within time.Duration) {
	w.wg.Go(n.leave)
	w.must(within, "shut down", func() string {
		if w.isActive("g2", n) && !w.isActive("g1", n) {
			w.violate("g1 was stopped under g2")
		}
		if n.daemon() != nil {
			return "the daemon is running"
		}
		return ""
	})
	for _, r := range []string{"r1", "r2", "g1", "g2", "cp", "cq"} {
		if w.isActive(r, n) {
			w.violate("the daemon has exited, and %s is active", r)
		}
	}
}

func TestShutdownWaitsForALongStop(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		w.shutsDownInOrder(w.slowGroup(5*time.Minute), 6*time.Minute)
		w.must(time.Minute, "move the group", func() string {
			if on := w.activeOn("g2"); len(on) != 1 {
				return fmt.Sprint("g2 is active on ", on)
			}
			return ""
		})
	})
}

// The peer and the fence device lose power, and a UPS shuts the survivor down. With two nodes its lease is held meanwhile.
func TestShutdownWithoutACoordinator(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			tell(t, nodes, 1, func(w *whole) {
				last := w.slowGroup(70 * time.Second)
				w.setDeviceTime(time.Hour)
				w.mu.Lock()
				w.calm = false
				w.mu.Unlock()
				for _, n := range w.nodes {
					if n != last {
						n.off(true, "power outage")
					}
				}
				w.shutsDownInOrder(last, 90*time.Second)
			})
		})
	}
}

// The network fails as a node shuts down, and is back early in the self-stop. No node is fenced.
func TestACoordinatorReturnsDuringAShutdown(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		n := w.slowGroup(2 * time.Minute)
		w.network(0, "both", true, w.nodes...)
		time.AfterFunc(8*time.Second, func() { w.network(0, "both", false, w.nodes...) })
		w.shutsDownInOrder(n, 3*time.Minute)
		time.Sleep(time.Minute)
	})
}

// A coordinator that returns during a long self-stop does not take the stopping resource for a running one.
func TestACoordinatorReturnsDuringASelfStop(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		conf := w.coordinator().current().State().Configuration
		conf.OpDefaults = []cib.NVSet{{ID: "d", Pairs: []cib.NVPair{{ID: "d-t", Name: "timeout", Value: "5min"}}}}
		w.apply("long timeouts", cib.Change{Configure: &cib.Configure{Configuration: conf}})
		time.Sleep(10 * time.Second)
		w.setOpTime("g1", "stop", 2*time.Minute)
		w.network(0, "both", true, w.nodes...)
		time.Sleep(8 * time.Second)
		w.network(0, "both", false, w.nodes...)
		time.Sleep(100 * time.Second)
		if on := w.activeOn("g2"); len(on) > 0 {
			w.violate("g2 is active on %v while g1 stops", on)
		}
		time.Sleep(20 * time.Second)
		w.settle(time.Minute, false, "start the group again")
	})
}

func TestClusterLeaveRefusesToForgetAnUnmanagedResource(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		n := w.host("g2")
		d := n.daemon()
		conf := d.current().State().Configuration
		conf.RscDefaults = []cib.NVSet{{ID: "d", Pairs: []cib.NVPair{{ID: "d-m", Name: "is-managed", Value: "false"}}}}
		w.apply("unmanage", cib.Change{Configure: &cib.Configure{Configuration: conf}})
		time.Sleep(5 * time.Second)
		if _, err := d.leave(d.ctx, api.LeaveRequest{}); err == nil || !strings.Contains(err.Error(), "g2") {
			w.violate("cluster leave does not name g2: %v", err)
		}
	})
}

// The same holds for a node whose daemon was stopped in maintenance, and that another node is asked to remove.
func TestRemovalRefusesToForgetWhatWasLeftRunning(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		n := w.host("g2")
		w.apply("maintenance", cib.Change{SetOption: &cib.SetOption{Name: "maintenance-mode", Value: new("true")}})
		time.Sleep(time.Second)
		n.leave()
		time.Sleep(10 * time.Second)
		d := w.coordinator()
		if _, err := d.leave(d.ctx, api.LeaveRequest{Node: n.name}); err == nil || !strings.Contains(err.Error(), "g2") {
			w.violate("the removal of %s does not name g2: %v", n.name, err)
		}
	})
}

// With the profile wan, a handover and the announcement of a leave take seconds each.
func TestShutdownOfACoordinatorOverAWAN(t *testing.T) {
	skipIfShort(t)
	virtualtime.Test(t, func(t *testing.T) {
		w := newStory(t, 2, 1)
		defer w.end()
		w.startWithProfile("wan")
		a, b := w.nodes[0].ip, w.nodes[1].ip
		w.wires.late.Store([2]string{a, b}, 200*time.Millisecond)
		w.wires.late.Store([2]string{b, a}, 200*time.Millisecond)
		for _, n := range w.nodes {
			if n.daemon() == w.coordinator() {
				n.leave()
				break
			}
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		if log := strings.Join(w.log, "\n"); strings.Contains(log, "may not have been notified") || !strings.Contains(log, "it left") {
			t.Errorf("the coordinator did not leave cleanly:\n%s", log)
		}
	})
}
