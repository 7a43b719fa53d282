package daemon

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/integration/lab/virtualtime"
)

// leadsWith demands that a node comes to coordinate, with r1 active on it alone.
func (w *whole) leadsWith(n *wholeNode) bool {
	return w.must(40*time.Second, "run r1 on "+n.name, func() string {
		if name, _ := w.term(); name != n.name || !slices.Equal(w.activeOn("r1"), []string{n.name}) {
			return fmt.Sprintf("%q coordinates, r1 is active on %v", name, w.activeOn("r1"))
		}
		return ""
	})
}

func (w *whole) confirmOff(on, off *wholeNode) {
	request := api.FenceRequest{Node: off.name, Confirmed: true, Yes: true, User: "root"}
	if _, err := (member{on.daemon().current()}).Fence(context.Background(), request); err != nil {
		w.violate("confirm on %s that %s is off: %v", on.name, off.name, err)
	}
}

// rejoins heals everything, and demands that the losers adopt the winner's history and report their own as set aside.
func (w *whole) rejoins(winner *wholeNode, losers ...*wholeNode) {
	value := "7"
	if !w.apply("a commit of the winner", cib.Change{SetOption: &cib.SetOption{Name: "batch-limit", Value: &value}}) {
		w.violate("%s takes no commit", winner.name)
	}
	for _, n := range losers {
		w.network(0, "both", true, winner)
		n.on()
	}
	time.Sleep(time.Minute)
	if on := w.activeOn("r1"); !slices.Equal(on, []string{winner.name}) || strings.Contains(w.said(), winner.name+" is off: fenced") {
		w.violate("those that returned did not leave %s alone: r1 is active on %v", winner.name, on)
		return
	}
	w.heal()
	w.must(time.Minute, "be whole again", func() string { return w.rest(len(w.nodes)) })
	for _, n := range losers {
		w.must(10*time.Second, "have one history", func() string {
			if got, _ := n.daemon().current().State().Option("batch-limit"); got != value {
				return n.name + " lacks the winner's commit"
			}
			return w.problem(n, "log-set-aside", n.name)
		})
	}
}

// Two of three return behind a dead switch after the third was forced. They are a majority by their logs.
func TestAMajorityReturnsAfterAForcedQuorum(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		w.expectFencing()
		w.kill(w.nodes[0])
		w.kill(w.nodes[1])
		time.Sleep(5 * time.Second)
		if err := (member{w.nodes[2].daemon().current()}).ForceQuorum(context.Background()); err != nil {
			w.violate("force-quorum: %v", err)
		}
		if w.leadsWith(w.nodes[2]) {
			w.rejoins(w.nodes[2], w.nodes[:2]...)
		}
	})
}

// Each of two went on alone in its turn, the second on the operator's confirmation. That one's history wins, though its term is lower.
func TestAStaleOnlyVoterReturns(t *testing.T) {
	tell(t, 2, 1, func(w *whole) {
		w.expectFencing()
		one, other := w.nodes[0], w.nodes[1]
		w.kill(one)
		if !w.leadsWith(other) {
			return
		}
		w.kill(other)
		one.on()
		time.Sleep(3 * time.Second)
		w.confirmOff(one, other)
		if w.leadsWith(one) {
			w.rejoins(one, other)
		}
	})
}

// The node that was shut down last stays off. One confirmation, on the node with the older log, starts the other two.
func TestColdStartWithoutTheLastNode(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		w.expectFencing()
		for _, n := range w.nodes {
			n.leave()
			w.kill(n)
			time.Sleep(3 * time.Second)
		}
		w.nodes[0].on()
		w.nodes[1].on()
		time.Sleep(5 * time.Second)
		w.confirmOff(w.nodes[0], w.nodes[2])
		w.must(30*time.Second, "go on as two", func() string {
			if len(w.activeOn("r1")) != 1 {
				return "r1 runs nowhere"
			}
			return w.rest(2)
		})
	})
}

func (w *whole) force(n *wholeNode) {
	if err := (member{n.daemon().current()}).ForceQuorum(context.Background()); err != nil {
		w.violate("force-quorum on %s: %v", n.name, err)
	}
}

// The forced node has missed elections. Those that return have seen higher terms than it had, and still accept its sessions.
func TestAQuorumIsForcedOnANodeThatMissedElections(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		w.expectFencing()
		stale := w.nodes[2]
		w.kill(stale)
		for range 5 {
			if !w.must(30*time.Second, "go on as two", func() string { return w.rest(2) }) {
				return
			}
			w.coordinator().current().handOver(context.Background())
		}
		w.kill(w.nodes[0])
		w.kill(w.nodes[1])
		stale.on()
		time.Sleep(5 * time.Second)
		w.force(stale)
		if w.leadsWith(stale) {
			w.rejoins(stale, w.nodes[:2]...)
		}
	})
}

// Each of two is forced while the other is off. The later one wins, though its ID and the length of its log may say otherwise.
func TestBothSidesForceAQuorum(t *testing.T) {
	for first := range 2 {
		tellAt(t, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), 2, 1, func(w *whole) { // clocks before 2025 do not order forks
			w.expectFencing()
			earlier, later := w.nodes[first], w.nodes[1-first]
			for _, n := range []*wholeNode{earlier, later} {
				w.kill(earlier)
				w.kill(later)
				n.on()
				time.Sleep(10 * time.Second)
				w.force(n)
				if !w.leadsWith(n) {
					return
				}
			}
			w.rejoins(later, earlier)
		})
	}
}

// Two nodes are shut down one after the other, and only the first returns. Its log has the other as the only voter.
func TestColdStartOfTwoWithoutTheLastNode(t *testing.T) {
	tell(t, 2, 1, func(w *whole) {
		w.expectFencing()
		for _, n := range []*wholeNode{w.nodes[1], w.nodes[0]} {
			n.leave()
			w.kill(n)
			time.Sleep(3 * time.Second)
		}
		w.nodes[1].on()
		time.Sleep(5 * time.Second)
		w.confirmOff(w.nodes[1], w.nodes[0])
		w.startsService(30 * time.Second)
	})
}

// One node has lost its vote in a restart, and two voters die. Only the voter that survives may force a quorum.
func TestAFormerVoterDoesNotDiscardAMoreRecentLog(t *testing.T) {
	tellWithWitnesses(t, 4, 0, func(w *whole) {
		w.nodes[1].leave()
		w.votersBecome("n1", "n3", "n4")
		w.nodes[1].on()
		time.Sleep(5 * time.Second)
		w.expectFencing()
		w.kill(w.nodes[0])
		w.kill(w.nodes[2])
		time.Sleep(10 * time.Second)
		if err := (member{w.nodes[1].daemon().current()}).ForceQuorum(context.Background()); !strings.Contains(fmt.Sprint(err), "n4 has a more recent log") {
			w.violate("on the former voter: %v", err)
		}
		if err := (member{w.nodes[3].daemon().current()}).ForceQuorum(context.Background()); err != nil {
			w.violate("on the voter: %v", err)
		}
	})
}

// Two of five voters survive. One forces a quorum, and the other rejoins in the same boot.
func TestAQuorumIsForcedBesideAnotherVoter(t *testing.T) {
	skipIfShort(t)
	tellWithWitnesses(t, 5, 0, func(w *whole) {
		w.expectFencing()
		other := w.nodes[4].daemon()
		if err := (member{other.current()}).ForceQuorum(context.Background()); err == nil {
			w.violate("a quorum was forced beside a majority")
		}
		time.Sleep(5 * time.Second)
		for _, n := range w.nodes[:3] {
			w.kill(n)
		}
		time.Sleep(10 * time.Second)
		if err := (member{w.nodes[3].daemon().current()}).ForceQuorum(context.Background()); err != nil {
			w.violate("force a quorum: %v", err)
		}
		if w.votersBecome("n4", "n5"); w.nodes[4].daemon() != other {
			w.violate("n5 was fenced")
		}
	})
}

// A node is away while others join or return, so that its log may end with any set of voters. It then boots alone, while the cluster runs
// elsewhere. No confirmation may let it continue.
func TestRandomConfirmationsOnAnIsolatedNode(t *testing.T) {
	skipIfShort(t)
	for seed := range *departureSeeds / 2 {
		var w *whole
		rng := rand.New(rand.NewPCG(seed, 3))
		virtualtime.Test(t, func(t *testing.T) {
			w = newStory(t, 4+2*rng.IntN(2), 1)
			defer w.end()
			w.confirmInIsolation(2+int(seed%3), rng.IntN(2) == 0)
		})
		if w.bad != "" {
			t.Fatalf("seed %d: %s\n%s", seed, w.bad, w.said())
		}
	}
}

func (w *whole) confirmInIsolation(founders int, graceful bool) {
	inTurn := func(nodes []*wholeNode, do func(*wholeNode)) {
		for _, n := range nodes {
			do(n)
			time.Sleep(4 * time.Second)
		}
	}
	start, stop, former := func(n *wholeNode) { n.on() }, func(n *wholeNode) { n.leave() }, w.nodes[1]
	w.expectFencing()
	inTurn(w.nodes[:founders], start)
	inTurn(w.nodes[2:founders], stop)
	if graceful {
		former.leave()
	} else {
		inTurn(w.nodes[1:2], w.kill)
		w.confirmOff(w.nodes[0], former)
	}
	inTurn(w.nodes[2:], start)
	former.on()
	time.Sleep(10 * time.Second)
	former.off(true, "a power cut")
	w.partition(w.nodes[1:2], w.nodes[2:], true)
	w.kill(w.nodes[0])
	former.on()
	time.Sleep(10 * time.Second)
	_, err := member{former.daemon().current()}.Fence(context.Background(), api.FenceRequest{Node: "n1", Confirmed: true, Yes: true, User: "root"})
	if err == nil || former.daemon().current().Leads() {
		w.violate("n2 continues alone: %v", err)
	}
}

// A node returns after most others have stopped, and ends up as the only voter. Their logs still list it as stopped, and without a vote.
func TestAStoppedNodeMustBeConfirmedToo(t *testing.T) {
	skipIfShort(t)
	tellWithWitnesses(t, 5, 0, func(w *whole) {
		w.expectFencing()
		for _, i := range []int{4, 0, 1, 2} {
			w.nodes[i].leave()
		}
		w.nodes[4].on()
		w.votersBecome("n4", "n5")
		w.nodes[3].leave()
		w.partition(w.nodes[:3], w.nodes[4:], true)
		for _, n := range w.nodes[:3] {
			n.on()
		}
		time.Sleep(10 * time.Second)
		_, err := member{w.nodes[2].daemon().current()}.Fence(context.Background(), api.FenceRequest{Node: "n4", Confirmed: true, Yes: true, User: "root"})
		if !strings.Contains(fmt.Sprint(err), "n5 may have continued alone") {
			w.violate("the confirmation of n4: %v", err)
		}
	})
}
