package daemon

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server/status"
	"paceline/fencing"
)

// wholeDisk is the state disk of a node, as its store sees it.
type wholeDisk struct {
	mu      sync.Mutex
	err     error
	stalled time.Time // until when
}

func (d *wholeDisk) write() error {
	d.mu.Lock()
	err, until := d.err, d.stalled
	d.mu.Unlock()
	time.Sleep(time.Until(until))
	return err
}

func (d *wholeDisk) set(err error, stall time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.err, d.stalled = err, time.Now().Add(stall)
}

// blockPeerPort drops all streams between two nodes, or ends that. Gossip still passes.
func (w *whole) blockPeerPort(blocked bool) { w.blockStreams(w.nodes[0].ip, w.nodes[1].ip, blocked) }

func (w *whole) blockStreams(a, b string, blocked bool) {
	w.wires.mu.Lock()
	defer w.wires.mu.Unlock()
	for _, ends := range [][2]string{{a, b}, {b, a}} {
		if delete(w.wires.cut, ends); blocked {
			w.wires.cut[ends] = true
		}
	}
	close(w.wires.changed)
	w.wires.changed = make(chan struct{})
}

// writeSomething makes the stores write. The change may fail.
func (w *whole) writeSomething() {
	w.apply("a change", cib.Change{SetOption: &cib.SetOption{Name: "batch-limit", Value: new("30")}})
}

// fencedOnce demands that the devices have fenced exactly once, and that the history on that node has this one fencing.
func (w *whole) fencedOnce(on, target *wholeNode, origin string) {
	w.must(time.Minute, "record one fencing", func() string {
		var ended []string
		for _, e := range on.daemon().current().State().Status.Fencing {
			if e.State != fencing.StatePending {
				ended = append(ended, e.Target+" "+e.State+" "+e.Origin)
			}
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.fenced != 1 || len(ended) != 1 || ended[0] != target.name+" "+fencing.StateOK+" "+origin {
			return fmt.Sprintf("%d fencings, and the history has %q", w.fenced, ended)
		}
		return ""
	})
}

// staysOff keeps fenced nodes from booting again.
func (w *whole) staysOff() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dark = true
}

func (w *whole) fenceFrom(n, target *wholeNode) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	reply, err := member{n.daemon().current()}.Fence(ctx, api.FenceRequest{Node: target.name, Yes: true, User: "root"})
	if err != nil || !reply.Event.OK {
		w.violate("fencing %s: %+v, %v", target.name, reply, err)
	}
}

func TestThePeerWithAFullDiskIsFenced(t *testing.T) {
	eitherOfTwo(t, func(w *whole, victim, survivor *wholeNode) {
		w.expectFencing()
		w.staysOff()
		check := w.untouched(survivor)
		victim.disk.set(syscall.ENOSPC, 0)
		w.wg.Go(w.writeSomething)
		w.must(10*time.Second, "name the cause", func() string {
			if why := survivor.daemon().current().leadership.Verdict().Reason; !strings.Contains(why, victim.name+" (its state disk is full)") {
				return why
			}
			return ""
		})
		if w.takesOver(survivor, check) {
			w.fencedOnce(survivor, victim, "takeover")
		}
	})
}

func TestABlockedPeerPortHasOneWinner(t *testing.T) {
	tell(t, 2, 1, func(w *whole) {
		w.expectFencing()
		w.setDeviceTime(10 * time.Second)
		check := w.untouched(w.nodes...)
		w.blockPeerPort(true)
		var winner, loser *wholeNode
		if !w.must(time.Minute, "fence one", func() string {
			for i, n := range w.nodes {
				if n.daemon() == nil {
					loser, winner = n, w.nodes[1-i]
					return ""
				}
			}
			check()
			return "both run"
		}) {
			return
		}
		if w.takesOver(winner, func() {}) {
			time.Sleep(2 * time.Minute) // the loser is back, and still blocked
			w.fencedOnce(winner, loser, "takeover")
			w.must(time.Second, "keep everything", w.runsAll(winner))
		}
	})
}

func TestAPeerPortThatIsBrieflyBlockedFencesNoNode(t *testing.T) {
	tell(t, 2, 1, func(w *whole) {
		before, check := w.places(), w.untouched(w.nodes...)
		w.blockPeerPort(true)
		time.Sleep(7 * time.Second) // longer than the lease
		w.blockPeerPort(false)
		time.Sleep(time.Minute)
		w.unmoved(before, "a blocked port")
		check()
	})
}

// The coordinator loses its majority by the very fencing that it ordered.
func TestTheTakeoverAdoptsTheCoordinatorsFencing(t *testing.T) {
	eitherOfTwo(t, func(w *whole, victim, survivor *wholeNode) {
		w.expectFencing()
		w.staysOff()
		w.setDeviceTime(12 * time.Second)
		leader, _ := w.sides()
		n := leader.daemon().current()
		_, _ = member{n}.Fence(cancelledAfter(w, time.Second), api.FenceRequest{Node: victim.name, Yes: true, User: "root"}) // the history tells
		if w.takesOver(survivor, func() {}) {
			w.fencedOnce(survivor, victim, "user root")
		}
	})
}

// The request waits on a node that is no longer the coordinator, and learns the result from the log alone.
func TestAFenceRequestOutlivesItsCoordinator(t *testing.T) {
	tell(t, 4, 1, func(w *whole) {
		time.Sleep(5 * time.Second)
		w.expectFencing()
		w.staysOff()
		w.setDeviceTime(4 * time.Second)
		leader := w.leaderAndOthers()[0]
		victim := w.nodes[slices.IndexFunc(w.nodes, func(n *wholeNode) bool { return !n.daemon().current().Voter() })]
		w.kill(victim)
		time.AfterFunc(time.Second, func() { leader.daemon().current().handOver(w.t.Context()) })
		began := time.Now()
		if w.fenceFrom(leader, victim); time.Since(began) > 20*time.Second {
			w.violate("the result took %v", time.Since(began))
		}
	})
}

// The next coordinator has no reason to fence a healthy node, so no result will come.
func TestADroppedFenceRequestEndsEarly(t *testing.T) {
	tell(t, 4, 1, func(w *whole) {
		time.Sleep(5 * time.Second)
		nodes := w.leaderAndOthers()
		leader, began := nodes[0].daemon().current(), time.Now()
		time.AfterFunc(time.Second, func() { leader.handOver(w.t.Context()) })
		_, err := leader.waitFence(w.t.Context(), api.FenceRequest{Node: nodes[1].name}, "off", began)
		if err == nil || !strings.Contains(err.Error(), "the coordinator has changed") || time.Since(began) > 15*time.Second {
			w.violate("got %v after %v", err, time.Since(began))
		}
	})
}

func cancelledAfter(w *whole, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	w.t.Cleanup(cancel)
	return ctx
}

func TestAnOperatorFencesThePeerWithoutACoordinator(t *testing.T) {
	eitherOfTwo(t, func(w *whole, victim, survivor *wholeNode) {
		w.apply("maintenance", cib.Change{SetOption: &cib.SetOption{Name: "maintenance-mode", Value: new("true")}})
		time.Sleep(time.Second)
		w.blockPeerPort(true)
		time.Sleep(time.Minute) // no node is fenced automatically
		w.expectFencing()
		w.staysOff()
		w.fenceFrom(survivor, victim)
		w.fencedOnce(survivor, victim, "user root")
	})
}

func TestAStallOfAllDisksStopsNothing(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			tell(t, nodes, 1, func(w *whole) {
				before, check := w.places(), w.untouched(w.nodes...)
				for _, n := range w.nodes {
					n.disk.set(nil, 40*time.Second)
				}
				w.writeSomething()
				time.Sleep(time.Minute)
				w.unmoved(before, "a stall of all disks")
				check()
			})
		})
	}
}

// An agent that sets an attribute must not wait for a coordinator while the lease is frozen.
func TestAFrozenLeaseCountsAsCutOff(t *testing.T) {
	eitherOfTwo(t, func(w *whole, victim, survivor *wholeNode) {
		w.expectFencing()
		w.setDevice("refuses")
		w.kill(victim)
		time.Sleep(time.Minute)
		if !survivor.daemon().current().CutOff() {
			w.violate("%s still expects a coordinator", survivor.name)
		}
	})
}

func TestStatusDoesNotShowWhatANodeHasStoppedItself(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		w.expectFencing()
		w.setDevice("refuses")
		n := w.nodes[slices.IndexFunc(w.nodes, func(n *wholeNode) bool { return slices.Contains(w.activeOn("r1"), n.name) })]
		w.network(0, "both", true, n)
		time.Sleep(time.Minute)
		snap, err := member{n.daemon().current()}.Snapshot(context.Background())
		live := backend{n.daemon()}.Live(context.Background())
		if err != nil {
			w.violate("no status: %v", err)
			return
		}
		plan := status.Plan{Active: []status.Placement{{Resource: "r1", Node: n.name, Role: "Started"}, {Resource: "r2", Node: "elsewhere", Role: "Started"}}}
		for _, r := range status.Summarize(snap, live, plan, time.Now()).Resources {
			if want, ok := map[string]string{"r1": "Stopped", "r2": "Started"}[r.ID]; ok && r.Role != want {
				w.violate("%s is shown as %s", r.ID, r.Role)
			}
		}
	})
}

func TestANodeWithAFullDiskDoesNotProtect(t *testing.T) {
	tell(t, 3, 1, func(w *whole) {
		leader, _ := w.term()
		for _, n := range w.nodes {
			if n.name != leader {
				n.disk.set(syscall.ENOSPC, 0)
				break
			}
		}
		w.writeSomething()
		time.Sleep(10 * time.Second)
		var st api.Status
		err := w.callAPI("GET", "/v1/status", nil, &st)
		if why := strings.Join(st.Protected.Because, "; "); err != nil || st.Protected.Yes || !strings.Contains(why, "its state disk is full") {
			w.violate("protected because %q: %v", why, err)
		}
	})
}
