package daemon

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/scheduler/outcome"
)

// successor returns a new machine with the name of a node. It is off.
func (w *whole) successor(old *wholeNode) *wholeNode {
	n := &wholeNode{w: w, name: old.name, ip: "10.0.0.9", dir: old.dir + "-new"}
	n.write(false)
	w.nodes = append(w.nodes, n)
	return n
}

// startsNothing ends maintenance, and fails the test if any resource is started within a minute.
func (w *whole) startsNothing(endMaintenance func()) {
	before := w.started()
	endMaintenance()
	time.Sleep(time.Minute)
	if n := w.started() - before; n > 0 {
		w.violate("%d resources were started while the old machine still runs its own", n)
	}
}

func TestANewMachineDoesNotEraseWhatItsPredecessorLeftRunning(t *testing.T) {
	for mode, set := range handsOffR1 {
		for _, stopped := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, daemon stopped %v", mode, stopped), func(t *testing.T) {
				tell(t, 4, 1, func(w *whole) {
					old := w.nodes[3]
					w.prefer(old.name)
					if !w.settle(time.Minute, false, "move r1") || !w.fencingOff() {
						return
					}
					end := set(false, old)
					w.apply(mode, set(true, old))
					time.Sleep(2 * time.Second)
					fresh := w.successor(old)
					if stopped {
						old.leave()
					} else {
						w.network(0, "both", true, old)
					}
					time.Sleep(30 * time.Second)
					fresh.on()
					time.Sleep(15 * time.Second)
					if why := fresh.daemon().current().notMember(context.Background()); !strings.Contains(why, "its name n4 belongs to another machine") {
						w.violate("the new machine is not kept out: %q", why)
					}
					w.startsNothing(func() { w.apply("the end of "+mode, end) })

					old.off(true, "the operator cuts the power")
					w.nodes = slices.Delete(w.nodes, 3, 4)
					w.confirmOff(w.nodes[0], old)
					if w.settle(time.Minute, false, "admit the new machine") {
						w.names("n1", "n2", "n3", "n4")
					}
				})
			})
		}
	}
}

func TestANewMachineTakesTheVoteOfItsUnfencedPredecessor(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		if !w.fencingOff() {
			return
		}
		old := w.nodes[2]
		w.kill(old)
		time.Sleep(30 * time.Second)
		fresh := w.successor(old)
		w.nodes = slices.Delete(w.nodes, 2, 3)
		fresh.on()
		w.must(time.Minute, "give the new machine a vote", func() string {
			if d := w.coordinator(); d == nil || !slices.Contains(d.current().leadership.Voters(), fresh.daemon().current().id.ID) {
				return fmt.Sprint("the voters are ", w.votersOf())
			}
			return ""
		})
		w.votersBecome("n1", "n2", "n3")
	})
}

func TestANewRemoteMachineDoesNotEraseWhatItsPredecessorLeftRunning(t *testing.T) {
	for _, fencing := range []bool{true, false} {
		t.Run(fmt.Sprint("fencing ", fencing), func(t *testing.T) {
			tell(t, 3, 1, func(w *whole) {
				if !fencing && !w.fencingOff() {
					return
				}
				old := w.remote("far")
				old.on()
				w.connect(old, "web")
				if !w.must(20*time.Second, "run web on the remote node", w.runsOn("web", "far")) {
					return
				}
				time.Sleep(10 * time.Second)
				w.refuseFencing()
				w.apply("backoff", setMeta("far", "failure-backoff", "10s"))
				w.apply("maintenance", setMeta("web", "maintenance", "true"))
				time.Sleep(2 * time.Second)
				close(old.leave)
				time.Sleep(5 * time.Second)
				old.off(false, "its daemon exits") // by itself only with a control socket, which it lacks here
				time.Sleep(5 * time.Second)

				fresh := w.remote("far")
				fresh.dir += "-new"
				fresh.on()
				w.setParam("far", "server", fresh.ip)
				w.apply("cleanup", cib.Change{Batch: w.clearingConnection("far")})
				time.Sleep(30 * time.Second)
				if st := w.coordinator().current().State().NodeState("far"); !slices.Contains(outcome.StillActive(st), "web") || facts.Address.Of(st) != old.ip+":3121" {
					w.violate("the record of the old machine is gone: address %s, active %v", facts.Address.Of(st), outcome.StillActive(st))
				}
				w.startsNothing(func() { w.apply("the end of maintenance", setMeta("web", "maintenance", "false")) })
			})
		})
	}
}

// Each seed boots the machines in another order after a power outage.
func TestAReplacedMachineNeverDisplacesItsSuccessor(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			tell(t, 4, 1, func(w *whole) {
				old := w.nodes[1]
				old.leave()
				w.nodes = slices.Delete(w.nodes, 1, 2)
				time.Sleep(30 * time.Second)
				fresh := w.successor(old)
				if fresh.on(); !w.settle(time.Minute, false, "admit the new machine") {
					return
				}
				for _, n := range w.nodes {
					n.off(true, "a power outage")
				}
				time.Sleep(5 * time.Second)
				fencings, order := w.fencings(), append(slices.Clone(w.nodes), old)
				rand.New(rand.NewPCG(seed, 1)).Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
				for _, n := range order {
					n.on()
					time.Sleep(2 * time.Second)
				}
				if w.settle(4*time.Minute, false, "admit the successor again") && w.fencings() > fencings {
					w.violate("a node was fenced")
				}
				old.off(true, "it is scrapped")
			})
		})
	}
}
