package daemon

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
)

func (w *whole) setNodeTimeout(d time.Duration) bool {
	return w.apply("node-timeout="+d.String(), cib.Change{SetOption: &cib.SetOption{Name: cib.NodeTimeoutOption, Value: new(fmt.Sprint(d.Milliseconds(), "ms"))}})
}

// changeNodeTimeout sets the option now, and again while the faults of a random run happen: within, at and beyond the node lease.
func (w *whole) changeNodeTimeout(rng *rand.Rand) {
	set := func() {
		w.count("node-timeout")
		w.setNodeTimeout([]time.Duration{cib.NodeTimeoutMin, time.Second, cib.NodeTimeoutNew, 6 * time.Second, 10 * time.Second, 20 * time.Second}[rng.IntN(6)])
	}
	set()
	w.wg.Go(func() {
		for range rng.IntN(4) {
			time.Sleep(time.Duration(rng.Int64N(int64(5 * time.Second))))
			set()
		}
	})
}

// eachVictim runs a scenario with that node-timeout in clusters of two and three, for the coordinator and for another node.
func eachVictim(t *testing.T, timeout time.Duration, story func(w *whole, victim *wholeNode)) {
	for _, nodes := range []int{2, 3} {
		for _, leads := range []bool{true, false} {
			t.Run(fmt.Sprintf("%d nodes, the victim coordinates: %v", nodes, leads), func(t *testing.T) {
				tell(t, nodes, 1, func(w *whole) {
					if timeout > 0 && !w.setNodeTimeout(timeout) {
						w.violate("node-timeout was not set")
					}
					time.Sleep(time.Second) // the graces are granted, and the devices asked
					leader, _ := w.term()
					for _, n := range w.nodes {
						if (n.name == leader) == leads {
							story(w, n)
							return
						}
					}
				})
			})
		}
	}
}

// fencedAfter returns how long it takes until a node is fenced.
func (w *whole) fencedAfter(limit time.Duration) time.Duration {
	began := time.Now()
	w.must(limit, "a fencing", func() string {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.fenced == 0 {
			return "there was none"
		}
		return ""
	})
	return time.Since(began)
}

func TestAStallWithinNodeTimeoutCostsNothing(t *testing.T) {
	eachVictim(t, 10*time.Second, func(w *whole, victim *wholeNode) {
		before, check := w.places(), w.untouched(w.nodes...)
		w.partition([]*wholeNode{victim}, w.nodes, true)
		time.Sleep(8 * time.Second)
		for _, n := range w.nodes {
			if _, leads := n.daemon().current().leadership.Coordinator(); n != victim && (leads || len(w.nodes) == 2) {
				if state, cause := w.stateOf(n, victim.name); state != api.NodePending || !strings.Contains(cause, "unless it responds") {
					w.violate("%s shows %s as %s: %s", n.name, victim.name, state, cause)
				}
			}
		}
		w.partition([]*wholeNode{victim}, w.nodes, false)
		if w.unmoved(before, "a stall") {
			w.outage(8 * time.Second)
			w.unmoved(before, "a switch restart")
		}
		check()
	})
}

func TestAPartitionBeyondNodeTimeoutCostsOneNode(t *testing.T) {
	eachVictim(t, 10*time.Second, func(w *whole, victim *wholeNode) {
		w.expectFencing()
		w.partition([]*wholeNode{victim}, w.nodes, true)
		if took := w.fencedAfter(12 * time.Second); took < 10*time.Second {
			w.violate("a node was fenced after %v", took)
		}
		time.Sleep(10 * time.Second)
		w.partition([]*wholeNode{victim}, w.nodes, false)
		if w.settle(time.Minute, false, "come to rest") && w.fenced != 1 {
			w.violate("%d fencings", w.fenced)
		}
	})
}

func TestPowerOffEndsTheWait(t *testing.T) {
	eachVictim(t, cib.NodeTimeoutMax, func(w *whole, victim *wholeNode) {
		w.expectFencing()
		w.setDeviceTime(40 * time.Millisecond)
		victim.off(true, "a power cut")
		w.fencedAfter(1500 * time.Millisecond)
	})
}

// Gossip needs 0.6 s at least, and every node gets that time.
func TestTheShortestTimeoutWaitsOnlyForGossip(t *testing.T) {
	eachVictim(t, cib.NodeTimeoutMin, func(w *whole, victim *wholeNode) {
		before := w.places()
		w.partition([]*wholeNode{victim}, w.nodes, true)
		time.Sleep(280 * time.Millisecond)
		w.partition([]*wholeNode{victim}, w.nodes, false)
		if !w.unmoved(before, "a short stall") {
			return
		}
		const limit = 1500 * time.Millisecond
		w.expectFencing()
		w.setDeviceTime(10 * time.Millisecond)
		victim.off(true, "a power cut")
		if took := w.fencedAfter(limit); took > limit {
			w.violate("fenced after %v", took)
		}
		if w.settle(time.Minute, false, "come to rest") && w.fenced != 1 {
			w.violate("%d fencings", w.fenced)
		}
	})
}

// The closed port earns the wait also where node-timeout is not set.
func TestAKilledDaemonThatRestartsDoesNotCostItsNode(t *testing.T) {
	eachVictim(t, 0, func(w *whole, victim *wholeNode) {
		before := w.places()
		victim.off(false, "killed")
		time.Sleep(2 * time.Second)
		victim.on()
		w.unmoved(before, "a crash of the daemon")
	})
}

// Without fencing the others rely on the time in which a partitioned node stops. Lowering the option must not shorten that for a node
// which has not learned of it.
func TestLoweringNodeTimeoutDuringAPartition(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		w.apply("no fencing", cib.Change{SetOption: &cib.SetOption{Name: "stonith-enabled", Value: new("false")}})
		w.setNodeTimeout(time.Minute)
		time.Sleep(time.Second)
		victim := w.on("g1")
		check := w.untouched(victim)
		w.partition([]*wholeNode{victim}, w.nodes, true)
		time.Sleep(3 * time.Second)
		if !w.setNodeTimeout(time.Second) {
			w.violate("node-timeout was not lowered")
		}
		time.Sleep(55 * time.Second)
		check()
		w.must(15*time.Second, "recover", func() string { // a second start meanwhile is a violation
			if on := w.activeOn("g1"); len(on) != 1 || on[0] == victim.name {
				return fmt.Sprint("g1 is active on ", on)
			}
			return ""
		})
	})
}

func TestARemoteNodeIsWaitedForToo(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		far := w.remote("far")
		far.on()
		w.connect(far, "web")
		if !w.setNodeTimeout(10*time.Second) || !w.must(20*time.Second, "run web on the remote node", w.runsOn("web", "far")) {
			return
		}
		time.Sleep(time.Second)
		starts := w.started()
		isolate := func(cut bool) {
			for _, n := range w.nodes {
				w.wires.set(n.ip, far.ip, cut)
				w.wires.set(far.ip, n.ip, cut)
			}
		}
		isolate(true)
		time.Sleep(8 * time.Second)
		isolate(false)
		if time.Sleep(20 * time.Second); w.started() != starts || w.runsOn("web", "far")() != "" {
			w.violate("a stall made %d starts", w.started()-starts)
		}
		w.expectFencing()
		far.off(true, "a power cut")
		w.must(12*time.Second, "run web elsewhere", func() string {
			if len(w.activeOn("web")) == 0 {
				return "it runs nowhere"
			}
			return ""
		})
	})
}

func TestANodeTimeoutBelowTheDetectionTimeIsReported(t *testing.T) {
	tell(t, 2, 1, func(w *whole) {
		leader, _ := w.sides()
		for timeout, reported := range map[time.Duration]bool{cib.NodeTimeoutMin: true, time.Second: false} {
			w.setNodeTimeout(timeout)
			if time.Sleep(time.Second); (w.problem(leader, "node-timeout", "") == "") != reported {
				w.violate("%v: reported: %v", timeout, !reported)
			}
		}
	})
}

func TestTheSurvivorOfTwoExplainsItsWait(t *testing.T) {
	tell(t, 2, 1, func(w *whole) {
		w.setNodeTimeout(20 * time.Second)
		time.Sleep(time.Second)
		w.partition(w.nodes[:1], w.nodes, true)
		time.Sleep(3 * time.Second)
		if _, body := w.nodes[0].call("root", "GET /v1/explain?resource=n2"); !strings.Contains(body, "unless it responds") {
			w.violate("the explanation of n2 is %s", body)
		}
		if code, body := w.nodes[0].call("root", "GET /v1/explain?resource=r2"); code != http.StatusServiceUnavailable {
			w.violate("a resource is explained without a coordinator: %s", body)
		}
		w.expectFencing()
		w.mu.Lock()
		w.takes.device = 40 * time.Second
		w.mu.Unlock()
		time.Sleep(20 * time.Second)
		if code, body := w.nodes[0].call("root", "GET /v1/explain?resource=n2"); code != http.StatusOK || !strings.Contains(body, "fenc") {
			w.violate("during the fencing, the explanation of n2 is %s", body)
		}
	})
}
