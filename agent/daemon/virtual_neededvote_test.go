package daemon

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// While a dead voter cannot be fenced, the other voters but one shut down. The coordinator is among them, or is the one that stays.
func TestAShutdownKeepsTheQuorum(t *testing.T) {
	for _, size := range []int{3, 4, 6} {
		for stays := range 2 {
			t.Run(fmt.Sprint(size, " nodes, voter ", stays, " stays"), func(t *testing.T) {
				tell(t, size, 1, func(w *whole) {
					time.Sleep(5 * time.Second)
					ids := w.coordinator().current().leadership.Voters()
					voters := slices.DeleteFunc(slices.Clone(w.nodes), func(n *wholeNode) bool { return !slices.Contains(ids, n.daemon().current().id.ID) })
					w.refuseFencing()
					voters[len(voters)-1].off(true, "its power is cut")
					time.Sleep(4 * time.Second)
					for _, n := range slices.Delete(voters[:len(voters)-1], stays, stays+1) {
						go n.leave()
					}
					time.Sleep(20 * time.Second)
					if w.coordinator() == nil {
						w.violate("the quorum is lost")
					}
					w.setDevice("")
					time.Sleep(time.Minute)
					if on := w.activeOn("r2"); len(on) != 1 {
						w.violate("r2 runs on %v", on)
					}
				})
			})
		}
	}
}

func TestAWitnessStaysUntilADeadVoterIsFenced(t *testing.T) {
	tellWithWitness(t, func(w *whole) {
		w.refuseFencing()
		w.kill(w.nodes[1])
		time.Sleep(4 * time.Second)
		go w.nodes[2].leave()
		if time.Sleep(20 * time.Second); w.coordinator() == nil {
			w.violate("the quorum is lost")
		}
		w.setDevice("")
		time.Sleep(30 * time.Second)
		w.votersBecome("n1")
	})
}

// refuseFencing makes the device fail. A fencing is then in order, and still no agent fails.
func (w *whole) refuseFencing() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.device, w.calm, w.over = "refuses", false, true
}

// All nodes but a non-voter shut down, at once or one shortly after the other. No node is fenced, and the last one runs the services.
func TestTheVotersHandOverBeforeTheyAllExit(t *testing.T) {
	for _, size := range []int{4, 6} {
		for _, gap := range []time.Duration{0, 100 * time.Millisecond, 500 * time.Millisecond, 800 * time.Millisecond} {
			t.Run(fmt.Sprint(size, " nodes, ", gap, " apart"), func(t *testing.T) {
				tell(t, size, 1, func(w *whole) {
					time.Sleep(5 * time.Second)
					stays := slices.IndexFunc(w.nodes, func(n *wholeNode) bool { return !n.daemon().current().Voter() })
					for _, n := range slices.Delete(slices.Clone(w.nodes), stays, stays+1) {
						go n.leave()
						time.Sleep(gap)
					}
					time.Sleep(15 * time.Second)
					if on := w.activeOn("r2"); len(on) != 1 || w.coordinator() == nil {
						w.violate("r2 runs on %v, and the coordinator is %p", on, w.coordinator())
					}
				})
			})
		}
	}
}

// The only node that stays is unreachable for less than node-timeout, at any moment of the handover.
func TestTheVotersWaitForAnUnreachableSuccessor(t *testing.T) {
	for after := time.Second; after < 3*time.Second; after += 200 * time.Millisecond {
		t.Run(after.String(), func(t *testing.T) {
			tell(t, 4, 1, func(w *whole) {
				w.setNodeTimeout(10 * time.Second)
				time.Sleep(5 * time.Second)
				stays := slices.IndexFunc(w.nodes, func(n *wholeNode) bool { return !n.daemon().current().Voter() })
				for _, n := range slices.Delete(slices.Clone(w.nodes), stays, stays+1) {
					go n.leave()
				}
				time.Sleep(after)
				w.network(0, "both", true, w.nodes[stays])
				time.Sleep(3 * time.Second)
				w.network(0, "both", false, w.nodes[stays])
				time.Sleep(20 * time.Second)
				if on := w.activeOn("r2"); len(on) != 1 || w.coordinator() == nil {
					w.violate("r2 runs on %v, and the coordinator is %p", on, w.coordinator())
				}
			})
		})
	}
}

// A voter knows from its own log that it was released, if it loses the coordinator while it lingers.
func TestAReleaseOutlastsTheCoordinator(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		n := w.leaderAndOthers()[1]
		result := make(chan error, 1)
		go func() { result <- n.daemon().current().drain(n.daemon().ctx) }()
		for w.nodeState(n).Expected != "down" && len(result) == 0 {
			time.Sleep(50 * time.Millisecond)
		}
		time.Sleep(500 * time.Millisecond)
		w.network(0, "both", true, n)
		if err := <-result; err != nil {
			w.violate("%s is not released: %v", n.name, err)
		}
	})
}

// A coordinator that keeps running after its release, as when `cluster leave` is interrupted, delays a join but does not prevent it.
func TestAReleasedCoordinatorThatStaysAdmitsANode(t *testing.T) {
	tell(t, 2, 1, func(w *whole) {
		leader, follower := w.sides()
		if err := leader.daemon().current().drain(leader.daemon().ctx); err != nil {
			w.violate("%s is not released: %v", leader.name, err)
		}
		follower.leave()
		follower.on()
		time.Sleep(3 * time.Second)
		if w.nodeState(follower).Expected == "member" {
			w.violate("%s has joined while %s might exit", follower.name, leader.name)
		}
		w.must(15*time.Second, "join", w.runsOn("r2", follower.name))
	})
}
