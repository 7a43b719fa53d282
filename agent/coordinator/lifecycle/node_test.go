package lifecycle

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/network/membership"
)

// walk is one node under random events, with a coordinator that commits each verdict at once.
type walk struct {
	node   Node
	now    time.Time
	e      Evidence
	record cib.NodeState
}

func (w *walk) gossip(s membership.Status) { w.e.Gossip.Status, w.e.Gossip.Since = s, w.now }

func (w *walk) disconnect() { w.e.Connected, w.e.DownSince = false, w.now }

func (w *walk) event(rng *rand.Rand) {
	alive, state := w.e.Gossip.Status == membership.Alive, w.node.State
	switch x := rng.IntN(13); {
	case x == 0 && alive:
		w.gossip(membership.Failed)
		w.e.Gossip.Refused = rng.IntN(2) == 0
	case x <= 2 && !alive:
		if w.gossip(membership.Alive); x == 2 {
			w.e.Gossip.Boot, w.e.Gossip.Incarnation = w.now.String(), w.now.String()
		}
		w.disconnect()
	case x <= 4 && alive && (state == Joining || state == Unreachable):
		w.e.Connected, w.e.Heard = true, w.now
	case x == 5 && w.e.Connected:
		w.disconnect()
	case x == 6 && state == Online && alive:
		w.record.Attributes = []cib.NVSet{{Pairs: []cib.NVPair{{Name: facts.Restart.Name, Value: w.record.Boot + " " + w.record.Incarnation}}}}
	case x == 7 && state == Online && alive:
		w.record.Expected = "down"
		w.gossip(membership.Left)
	case x == 8 && w.record.Expected == "member" && w.node.CanFence:
		w.e.FenceRuns, w.e.FenceDue = true, true
	case x == 9 && w.e.FenceRuns:
		if w.e.FenceRuns, w.e.FenceDue = false, false; rng.IntN(3) > 0 {
			w.record.InCCM, w.record.Expected, w.record.Fenced, w.e.FencedAt = "false", "down", "1", w.now
			w.disconnect()
		}
	case x == 10 && !w.node.Poll.IsZero():
		w.node.PoweredOff(w.now, w.e.Gossip.Incarnation)
	case x == 11 && w.e.Gossip.Status != "" && state != Barred && rng.IntN(4) == 0: // another machine takes its name
		w.e.Gossip.Status = ""
		w.disconnect()
	default:
		w.now = w.now.Add(time.Duration(1+rng.IntN(4000)) * time.Millisecond)
	}
}

func (w *walk) commit() {
	switch g := w.e.Gossip; w.node.State {
	case Online:
		w.record = cib.NodeState{InCCM: "true", CRMD: "online", Join: "member", Expected: "member", Boot: g.Boot, Incarnation: g.Incarnation, Attributes: w.record.Attributes}
	case Lost, Offline:
		w.record.InCCM = "false"
		w.disconnect()
	case Unreachable:
		w.e.Connected = false
	case Barred:
		w.record.Expected = "member"
	}
}

// check asserts what must hold of every verdict.
func (w *walk) check(t *testing.T) {
	t.Helper()
	n := w.node
	switch {
	case n.State == Online && (!n.Connected || n.Record.Fenced != "" && n.Record.Boot == n.Gossip.Boot):
		t.Fatalf("admitted without a session, or in a fenced boot: %+v", n)
	case n.State == Offline && n.Record.Expected == "member":
		t.Fatalf("offline, although it neither left nor was fenced: %+v", n)
	case n.State == Lost && n.silent() && !n.FenceDue && !n.IsOff() && w.now.Sub(n.silentSince) < n.NodeTimeout-n.Noticed:
		t.Fatalf("lost before node-timeout: %+v", n)
	case n.State == Lost && n.silent() && !n.CanFence && w.now.Sub(n.Gossip.Since) < 2*n.NodeLease:
		t.Fatalf("lost before it can have stopped its resources: %+v", n)
	case n.State == Lost && w.e.Gossip.Status == "" && IsMember(n.Record) && !n.CanFence && w.now.Sub(w.e.Gossip.Since) < 2*n.NodeLease:
		t.Fatalf("lost early, because it has lost its name: %+v", n)
	case n.alive() && n.IsOff():
		t.Fatalf("a device outweighs heartbeats: %+v", n)
	case n.State == Lost && w.now.Before(Refusal.End(&n)):
		t.Fatalf("lost while its daemon may be restarting: %+v", n)
	case n.State != Unreachable:
		return
	case n.Reason == "" || !n.Recheck.After(w.now) || n.Recheck.After(n.Deadline):
		t.Fatalf("a wait without a reason or a timer: %+v", n)
	}
	deadline := n.Deadline
	if n.Step(deadline.Add(-1), w.e); n.State != Unreachable {
		t.Fatalf("%s before its deadline: %+v", n.State, n)
	}
	if n.Step(deadline, w.e); n.State != Lost {
		t.Fatalf("%s at its deadline: %+v", n.State, n)
	}
}

// The diagram on the architecture page has exactly the transitions that random events lead to.
func TestDiagram(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(150) {
		rng := rand.New(rand.NewPCG(seed, 1))
		w := &walk{now: time.Unix(1e9, 0), e: Evidence{Gossip: membership.Member{Boot: "first", Incarnation: "first"}, Trouble: "no session"}}
		w.node.Cluster = &Cluster{Timing: TimingFor(time.Second, 5*time.Second), CanFence: seed%4 > 0, NodeTimeout: time.Duration(seed%3) * 5 * time.Second, Elected: w.now}
		w.node.State, w.node.Responsive, w.e.Record = Offline, w.node.Suspected, &w.record
		for i := range 800 {
			if i%2 == 0 {
				w.event(rng)
			} else {
				w.commit()
			}
			from := w.node.State
			w.node.Step(w.now, w.e)
			if w.check(t); from != w.node.State {
				seen[fmt.Sprintf("%s --> %s", from, w.node.State)] = true
			}
		}
	}
	page, err := os.ReadFile("../../../docs/contributing/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	drawn := regexp.MustCompile(`[a-z]+ --> [a-z]+`).FindAllString(string(page), -1)
	if slices.Sort(drawn); !slices.Equal(drawn, slices.Sorted(maps.Keys(seen))) {
		t.Errorf("the diagram has\n%q\nand the code\n%q", drawn, slices.Sorted(maps.Keys(seen)))
	}
}
