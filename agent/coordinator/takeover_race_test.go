package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
)

// The peer's delay may have run out while this node stood still.
func TestAStalledCoordinatorGoesSecond(t *testing.T) {
	for stall, waits := range map[time.Duration]bool{time.Second: false, 5 * time.Second: true} {
		p := newPair(t, device(&cib.CIB{}))
		p.step(Viewed{View: p.view})
		p.leader("id-a")
		p.now = p.now.Add(stall)
		p.together("id-a")
		if got := p.fences[0].Order.Delay; (got > switchTime) != waits {
			t.Errorf("after a stall of %v, the fencing is delayed by %v", stall, got)
		}
	}
}

func TestANodeThatIsBeingFencedDoesNotFenceBack(t *testing.T) {
	for target, waits := range map[string]bool{"a": true, "c": false} {
		p := newPair(t, device(&cib.CIB{}))
		var err error
		if p.cib, err = cib.Apply(p.cib, facts.Powering.For("off:1.1.1").Set("id-a", facts.PowerOrder{Target: target, Budget: time.Minute})); err != nil {
			t.Fatal(err)
		}
		p.view.Members[1].Since = p.now
		if p.together("id-a"); (len(p.fences) == 0) != waits {
			t.Errorf("with an order against %s, the orders are %+v", target, p.fences)
		}
		if p.pass(2 * time.Minute); len(p.fences) == 0 {
			t.Error("the wait does not end")
		}
	}
}

func TestTheHeadStartFollowsTheLatestOperation(t *testing.T) {
	c := device(newWorld(t, "a", "b").snap.CIB)
	start, monitor := &cib.OpRecord{CallID: "1", RC: "0", ExecTime: "6000"}, &cib.OpRecord{CallID: "2", RC: "0", ExecTime: "100"}
	c.Status.Nodes[0].Resources = []*cib.ResourceHistory{{ID: "power", Ops: []*cib.OpRecord{monitor, start}}}
	if got, want := courtesy(c), courtesyMin+200*time.Millisecond; got != want {
		t.Errorf("the head start is %v, want %v", got, want)
	}
}

// The peer may not know of a later term, or how long it has lasted.
func TestTheLeaderOfTheLastSteadyTermGoesFirst(t *testing.T) {
	for lasts, want := range map[time.Duration]bool{0: true, steadyAfter / 2: true, steadyAfter + time.Second: false} {
		p := newPair(t, device(&cib.CIB{}))
		p.step(Viewed{View: p.view})
		p.step(LeaderIs{ID: "id-a", Voters: []string{"id-a", "id-b"}, Committed: true, CIB: p.cib, Term: 5})
		for end := p.now.Add(lasts); !p.now.After(end); p.now = p.now.Add(time.Second) {
			p.step(LeaderIs{ID: "id-b", Voters: []string{"id-a", "id-b"}, Committed: true, CIB: p.cib, Term: 6})
		}
		if p.m.goesFirst != want {
			t.Errorf("after the peer has led for %v, this node goes first: %v", lasts, p.m.goesFirst)
		}
	}
}
