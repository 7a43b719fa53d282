package daemon

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
)

func (w *whole) setClusterOption(name, value string) {
	if !w.apply("set "+name, cib.Change{SetOption: &cib.SetOption{Name: name, Value: &value}}) {
		w.violate("%s could not be set", name)
	}
}

// powerDown shuts a node down gracefully, and demands that this takes no longer than the limit.
func (w *whole) powerDown(n *wholeNode, limit time.Duration) {
	began := time.Now()
	n.leave()
	if took := time.Since(began); took > limit {
		w.violate("the shutdown of %s took %v", n.name, took)
	}
	w.kill(n)
}

func (w *whole) startsService(within time.Duration) bool {
	return w.must(within, "start r1", func() string {
		if on := w.activeOn("r1"); len(on) != 1 {
			return fmt.Sprint("it is active on ", on)
		}
		return ""
	})
}

// Both nodes are shut down, and only the one that went last boots.
func TestColdStartOfTheOnlyVoter(t *testing.T) {
	for _, c := range []struct {
		name    string
		prepare func(w *whole)
		within  time.Duration
		fences  bool
	}{
		{"by default", func(*whole) {}, 30 * time.Second, true},
		{"with wait-for-all", func(w *whole) { w.setClusterOption("wait-for-all", "true") }, 30 * time.Second, true},
		{"without startup fencing", func(w *whole) { w.setClusterOption("startup-fencing", "false") }, 10 * time.Second, false},
		{"without fencing", func(w *whole) { w.setClusterOption("stonith-enabled", "false") }, 10 * time.Second, false},
		{"without a device", func(w *whole) {
			conf := w.coordinator().current().State().Configuration
			conf.Resources = conf.Resources[1:]
			w.apply("remove the device", cib.Change{Configure: &cib.Configure{Configuration: conf}})
		}, 30 * time.Second, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			tell(t, 2, 1, func(w *whole) {
				w.expectFencing()
				c.prepare(w)
				w.powerDown(w.nodes[1], time.Minute)
				w.powerDown(w.nodes[0], time.Minute)
				w.nodes[0].on()
				w.startsService(c.within)
				w.mu.Lock()
				fenced := w.fenced > 0
				w.mu.Unlock()
				if fenced != c.fences {
					w.violate("n2 was fenced: %v", fenced)
				}
			})
		})
	}
}

func TestAReloadOfTheOnlyVoterIsNoColdStart(t *testing.T) {
	tell(t, 2, 1, func(w *whole) {
		w.powerDown(w.nodes[1], time.Minute)
		time.Sleep(3 * time.Second)
		w.nodes[0].reloadNow(time.Second)
		time.Sleep(40 * time.Second) // a fencing fails the scenario
		w.must(time.Second, "be idle", func() string { return w.rest(1) })
	})
}

// The other node's daemon is stopped for maintenance, and its machine is on.
func TestARestartOfTheOnlyVoterIsNoColdStart(t *testing.T) {
	tell(t, 2, 1, func(w *whole) {
		w.nodes[1].leave()
		time.Sleep(3 * time.Second)
		w.nodes[0].leave()
		w.nodes[0].on()
		w.startsService(10 * time.Second)
	})
}

func TestShutdownDuringAColdStart(t *testing.T) {
	tell(t, 2, 1, func(w *whole) {
		w.powerDown(w.nodes[1], time.Minute)
		w.powerDown(w.nodes[0], time.Minute)
		w.nodes[0].on()
		time.Sleep(4 * time.Second)
		w.powerDown(w.nodes[0], 5*time.Second)
		if strings.Contains(w.said(), "stops its resources without a coordinator") {
			w.violate("the shutdown was not graceful")
		}
	})
}

func TestAnyMajorityStartsAfterAShutdownOfAllNodes(t *testing.T) {
	for absent := range 3 {
		t.Run(fmt.Sprintf("without n%d", absent+1), func(t *testing.T) {
			tell(t, 3, 1, func(w *whole) {
				var all sync.WaitGroup
				for _, n := range w.nodes {
					all.Go(func() { w.powerDown(n, 30*time.Second) })
					time.Sleep(700 * time.Millisecond)
				}
				all.Wait()
				w.expectFencing()
				for i, n := range w.nodes {
					if i != absent {
						n.on()
					}
				}
				w.startsService(40 * time.Second)
			})
		})
	}
}

// The vote of a single node that shuts down is not kept: the other two still survive a failure.
func TestAFailureWhileOneNodeIsShutDown(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		w.powerDown(w.nodes[0], 30*time.Second)
		time.Sleep(time.Second)
		w.expectFencing()
		w.kill(w.nodes[1])
		w.leadsWith(w.nodes[2])
	})
}

// Five nodes are shut down one by one, and the two that left last stay off. It takes a confirmation of both to continue.
func TestColdStartWithoutTheLastTwoOfFive(t *testing.T) {
	tell(t, 5, 1, func(w *whole) {
		w.expectFencing()
		for _, n := range w.nodes {
			w.powerDown(n, time.Minute)
		}
		for _, n := range w.nodes[:3] {
			n.on()
		}
		time.Sleep(20 * time.Second)
		first := api.FenceRequest{Node: w.nodes[4].name, Confirmed: true, Yes: true, User: "root"}
		if _, err := (member{w.nodes[0].daemon().current()}).Fence(context.Background(), first); err == nil || !strings.Contains(err.Error(), "n4 may have continued") {
			w.violate("the first confirmation: %v", err)
		}
		w.confirmOff(w.nodes[0], w.nodes[3])
		w.startsService(time.Minute)
	})
}

// After a power cut, the log still records the services as running.
func TestNoServiceIsHealthyDuringAColdStart(t *testing.T) {
	for _, waitForAll := range []string{"false", "true"} {
		tell(t, 3, 1, func(w *whole) {
			w.setClusterOption("wait-for-all", waitForAll)
			w.addService("last", w.nodes[2])
			w.settle(time.Minute, false, "start the service")
			w.powerOff()
			time.Sleep(time.Second)
			w.nodes[0].on()
			w.nodes[1].on()
			time.Sleep(10 * time.Second)
			if st, err := w.coordinator().server.Status(context.Background()); err != nil {
				w.violate("status: %v", err)
			} else if st.Health.Running > 0 {
				w.violate("wait-for-all=%s: %+v", waitForAll, st.Health)
			}
			w.nodes[2].on()
			w.settle(time.Minute, false, "start")
		})
	}
}
