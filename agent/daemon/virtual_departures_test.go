package daemon

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/virtualtime"
)

var departureSeeds = flag.Uint64("departures", 12, "number of seeds for TestRandomDepartures")

// Of two to six nodes and perhaps a witness, all but one or two nodes shut down, in any order and at any pace. Some return, and one may reload
// or be cut off briefly. No node is fenced, and those that stay run the services and answer from the current state.
func TestRandomDepartures(t *testing.T) {
	skipIfShort(t)
	for seed := range *departureSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			size := 2 + rng.IntN(5)
			tellWithWitnesses(t, size, rng.IntN(2), func(w *whole) {
				token := w.accessToken("early")
				w.departAllBut(rng, rand.New(rand.NewPCG(seed, 1)), w.nodes[rng.IntN(size)], w.nodes[size-1])
				w.expectCurrentAnswers(token)

			})
		})
	}
}

// The witness sends heartbeats, but its peer port is blocked. A rolling restart keeps the quorum, and leaves more than one voter.
func TestARollingRestartBesideAnUnusableWitness(t *testing.T) {
	skipIfShort(t)
	for size := 2; size <= 4; size++ {
		for first := range 2 {
			t.Run(fmt.Sprint(size, " nodes from ", first), func(t *testing.T) {
				tellWithWitnesses(t, size, 1, func(w *whole) {
					for _, n := range w.nodes[:size] {
						w.blockStreams(n.ip, w.nodes[size].ip, true)
					}
					time.Sleep(time.Duration(size-2) * 40 * time.Second) // a pair need not have noticed
					for i := range size {
						n := w.nodes[(first+i)%size]
						n.leave()
						if time.Sleep(10 * time.Second); w.coordinator() == nil {
							w.violate("there is no coordinator without %s", n.name)
						}
						n.on()
						if time.Sleep(40 * time.Second); len(w.votersOf()) < 2 {
							w.violate("the voters are %v after the restart of %s", w.votersOf(), n.name)
						}
					}
				})
			})
		}
	}
}

// tellWithWitnesses is tell for nodes that join one by one, followed by the witnesses.
func tellWithWitnesses(t *testing.T, size, witnesses int, story func(w *whole)) {
	var w *whole
	virtualtime.Test(t, func(t *testing.T) {
		w = newStory(t, size+witnesses, 1)
		defer w.end()
		for _, n := range w.nodes[size:] {
			n.makeWitness(t)
		}
		for _, n := range w.nodes {
			n.on()
			time.Sleep(time.Second)
		}
		if time.Sleep(5 * time.Second); w.load() && w.startsService(time.Minute) {
			story(w)
		}
	})
	if w.bad != "" {
		t.Fatalf("%d nodes and %d witnesses: %s\n%s", size, witnesses, w.bad, w.said())
	}
}

func upTo(rng *rand.Rand, most time.Duration) time.Duration {
	return time.Duration(rng.Int64N(int64(most)))
}

func (w *whole) departAllBut(rng, mishaps *rand.Rand, staying ...*wholeNode) {
	staying = staying[rng.IntN(2):]
	pace := 10 * time.Millisecond << rng.IntN(10)
	var leaving sync.WaitGroup
	w.setNodeTimeout(10 * time.Second)
	time.Sleep(time.Second)
	cut, at, length, kind := w.shuffled(mishaps)[0], upTo(mishaps, 4*time.Second), upTo(mishaps, 2*time.Second), mishaps.IntN(3)
	leaving.Go(func() {
		switch time.Sleep(at); kind {
		case 0:
			w.network(0, "both", true, cut)
			time.Sleep(length)
			w.network(0, "both", false, cut)
		case 1:
			staying[0].reloadNow(length)
		}
	})
	order := w.nodes // as a script would: the oldest first, and the witness last
	if rng.IntN(2) == 0 {
		order = w.shuffled(rng)
	}
	for _, n := range order {
		if rng.IntN(4) == 0 {
			leaving.Wait()
		}
		if !slices.Contains(staying, n) {
			returns, away := mishaps.IntN(4) == 0, upTo(mishaps, 3*time.Second)
			leaving.Go(func() {
				if n.leave(); returns {
					time.Sleep(away)
					n.on()
				}
			})
			time.Sleep(upTo(rng, pace))
		}
	}
	began := time.Now()
	if leaving.Wait(); time.Since(began) > joinTimeout {
		w.violate("a shutdown took %v", time.Since(began))
	}
	time.Sleep(10 * time.Second)
	if on := w.activeOn("r2"); len(on) != 1 || w.coordinator() == nil {
		w.violate("r2 runs on %v, and the coordinator is %p", on, w.coordinator())
	}
}

// One voter has a full disk, or loses power too late for gossip to notice, when a vote is given up. A majority of the others remains.
func TestADepartureBesideAFailingVoter(t *testing.T) {
	skipIfShort(t)
	for _, c := range []struct{ size, witnesses, leaves, fails int }{{2, 1, 1, 1}, {4, 0, 1, 2}, {4, 0, 0, 1}} {
		for _, fault := range []string{"disk", "power"} {
			t.Run(fmt.Sprint(c, fault), func(t *testing.T) {
				tellWithWitnesses(t, c.size, c.witnesses, func(w *whole) {
					w.expectFencing()
					leaves, fails := w.nodes[c.leaves], w.nodes[c.fails]
					if fault == "disk" {
						fails.disk.set(syscall.ENOSPC, 0)
					}
					go leaves.leave()
					for limit := time.Now().Add(time.Minute); w.nodeState(leaves).Expected != "down" && time.Now().Before(limit); {
						time.Sleep(10 * time.Millisecond)
					}
					if time.Sleep(1900 * time.Millisecond); fault == "power" {
						w.kill(fails)
					}
					if time.Sleep(15 * time.Second); w.coordinator() == nil || leaves.daemon() != nil {
						w.violate("the coordinator is %p, and the departing daemon %p", w.coordinator(), leaves.daemon())
					}
				})
			})
		}
	}
}

// A node that joins through a relay cannot vote. Its peer alone must not come to depend on the witness, but can hand over through it.
func TestAWitnessIsNotTheSecondVoter(t *testing.T) {
	tellWithWitness(t, func(w *whole) {
		w.nodes[1].leave()
		w.partition(w.nodes[:1], w.nodes[1:2], true)
		time.Sleep(5 * time.Second)
		w.nodes[1].on()
		if time.Sleep(20 * time.Second); !slices.Equal(w.votersOf(), []string{"n1"}) {
			w.violate("the voters are %v", w.votersOf())
		}
		w.nodes[0].leave()
		w.votersBecome("n2")
	})
}

func TestARelayedNodeDoesNotHoldUpOtherVoters(t *testing.T) {
	skipIfShort(t)
	tellWithWitnesses(t, 4, 0, func(w *whole) {
		w.partition(w.nodes[:1], w.nodes[3:], true)
		time.Sleep(5 * time.Second)
		w.nodes[1].leave()
		w.nodes[1].on()
		if time.Sleep(10 * time.Second); !slices.Equal(w.votersOf(), []string{"n1", "n2", "n3"}) {
			w.violate("the voters are %v", w.votersOf())
		}
	})
}

// One node has a full disk, or cannot reach the peer port of another, during a rolling restart. No node is fenced, the quorum is kept, and
// no stopped node has a vote.
func TestRandomRestartsBesideAnImpairedNode(t *testing.T) {
	skipIfShort(t)
	for seed := range *departureSeeds / 3 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 2))
			tellWithWitnesses(t, 4+rng.IntN(3), 0, func(w *whole) {
				nodes := w.shuffled(rng)
				if seed%2 == 0 {
					nodes[0].disk.set(syscall.ENOSPC, 0)
				} else {
					w.blockStreams(nodes[0].ip, nodes[1].ip, true)
				}
				time.Sleep(upTo(rng, 40*time.Second))
				for _, n := range nodes[2:] {
					n.leave()
					if time.Sleep(5 * time.Second); w.coordinator() == nil || slices.ContainsFunc(w.votersOf(), func(name string) bool { return name[0] == '?' }) {
						w.violate("the voters are %v without %s; %s is impaired", w.votersOf(), n.name, nodes[0].name)
					}
					n.on()
					time.Sleep(8 * time.Second)
				}
			})
		})
	}
}

// The coordinator reaches one voter only through a relay. That voter or the witness stops, and the coordinator keeps its quorum.
func TestADepartureBesideARelayedVoter(t *testing.T) {
	skipIfShort(t)
	for _, c := range []struct{ size, witnesses, leaves int }{{3, 0, 1}, {4, 0, 1}, {2, 1, 2}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			tellWithWitnesses(t, c.size, c.witnesses, func(w *whole) {
				w.blockStreams(w.nodes[0].ip, w.nodes[1].ip, true)
				if time.Sleep(8 * time.Second); slices.Contains(w.votersOf(), w.nodes[1].name) != (c.size < 4) {
					w.violate("the voters are %v", w.votersOf())
				}
				if c.witnesses > 0 {
					w.expectFencing() // the witness is the only relay
				}
				w.nodes[c.leaves].leave()
				if time.Sleep(20 * time.Second); len(w.activeOn("r2")) != 1 || w.coordinator() == nil {
					w.violate("r2 runs on %v, and the coordinator is %p", w.activeOn("r2"), w.coordinator())
				}
			})
		})
	}
}

// The link between two voters fails just before the third one departs, too late for the coordinator to have noticed.
func TestADepartureJustAfterALinkFailure(t *testing.T) {
	skipIfShort(t)
	for _, c := range []struct{ size, witnesses int }{{3, 0}, {2, 1}} {
		for _, pause := range []time.Duration{0, time.Second, 3 * time.Second, 12 * time.Second} {
			for _, forGood := range []bool{false, true} {
				t.Run(fmt.Sprint(c, pause, forGood), func(t *testing.T) {
					tellWithWitnesses(t, c.size, c.witnesses, func(w *whole) {
						w.expectFencing() // the departing node is the only relay
						w.partition(w.nodes[:1], w.nodes[1:2], true)
						time.Sleep(pause)
						if d := w.nodes[2].daemon(); !forGood {
							w.nodes[2].leave()
						} else if _, err := d.leave(d.ctx, api.LeaveRequest{}); err != nil && !strings.Contains(err.Error(), errVoteNeeded.Error()) {
							w.violate("cluster leave: %v", err)
						}
						if time.Sleep(30 * time.Second); len(w.activeOn("r2")) != 1 || w.coordinator() == nil {
							w.violate("r2 runs on %v, and the coordinator is %p", w.activeOn("r2"), w.coordinator())
						}
					})
				})
			}
		}
	}
}

// A witness is not in the configuration, and still remembers the address of a node that has shut down.
func TestAWitnessRemembersStoppedNodes(t *testing.T) {
	tellWithWitnesses(t, 4, 1, func(w *whole) {
		w.nodes[1].leave()
		time.Sleep(5 * time.Second)
		if known := w.nodes[4].daemon().current().contact.Known(); len(known) != 4 {
			w.violate("the witness knows %v", known)
		}
	})
}

// A pair and its witness shut down together. All keep their votes, so either node can start with the witness.
func TestAMajorityStartsAfterAPairStopsWithItsWitness(t *testing.T) {
	skipIfShort(t)
	for first := range 2 {
		tellWithWitnesses(t, 2, 1, func(w *whole) {
			var leaving sync.WaitGroup
			for _, n := range slices.Backward(w.nodes) {
				leaving.Go(func() { n.leave() })
			}
			leaving.Wait()
			w.expectFencing()
			w.nodes[first].on()
			w.nodes[2].on()
			if time.Sleep(10 * time.Second); w.coordinator() == nil {
				w.violate("%s and the witness elect no coordinator", w.nodes[first].name)
			}
		})
	}
}

// The node fences its peer to complete its drain, and then has the only current log.
func TestClusterLeaveKeepsTheLogIfThePeerFailsDuringTheDrain(t *testing.T) {
	eitherOfTwo(t, func(w *whole, leaver, peer *wholeNode) {
		w.expectFencing()
		w.staysOff()
		w.kill(peer)
		d := leaver.daemon()
		if _, err := d.leave(d.ctx, api.LeaveRequest{}); err == nil || !strings.Contains(err.Error(), "only current copy") {
			w.violate("cluster leave is not refused: %v", err)
		}
	})
}

// A node that leaves may never learn that its vote was removed. If its peer then loses power, a takeover would discard what that committed alone.
func TestALeavingNodeDoesNotTakeOverFromTheOnlyVoter(t *testing.T) {
	eitherOfTwo(t, func(w *whole, leaver, peer *wholeNode) {
		w.expectFencing()
		w.staysOff()
		w.setNodeTimeout(10 * time.Second)
		time.Sleep(5 * time.Second)
		stays := peer.daemon().current()
		w.wg.Go(leaver.leave)
		for limit := time.Now().Add(time.Minute); len(stays.leadership.Voters()) > 1 && time.Now().Before(limit); {
			time.Sleep(50 * time.Microsecond)
		}
		w.partition([]*wholeNode{leaver}, []*wholeNode{peer}, true)
		time.Sleep(100 * time.Millisecond)
		w.kill(peer)
		if time.Sleep(30 * time.Second); strings.Contains(w.said(), "this node is now the only voter") {
			w.violate("%s has taken over", leaver.name)
		}
	})
}

// Otherwise the earlier machine could boot, take the name back during a short outage, and get its successor fenced.
func TestAReplacedNodeCountsAsRemoved(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		w.expectFencing()
		old := w.nodes[2].daemon().current().id.ID
		w.nodes[2].replace(20 * time.Second)
		time.Sleep(time.Minute)
		if !w.nodes[0].daemon().current().isRemoved(old) {
			w.violate("node %s may still join", old)
		}
	})
}
