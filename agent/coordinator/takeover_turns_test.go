package coordinator

import (
	"slices"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/network/membership"
	"paceline/fencing"
)

// orderTimes returns when a side of a split may give orders, if node a has coordinated.
func orderTimes(t *testing.T, c *cib.CIB, self, target string) (times []time.Duration) {
	p, f := newPair(t, device(&cib.CIB{})), &pairFence{}
	m := p.m
	m.snap, m.self, m.selfID, m.goesFirst, f.Target = c, self, "id-"+self, self == "a", target
	m.peer.Restart = 4 * time.Second
	held := m.delay(p.now, target)
	turn := m.turns(f, held, 0)
	for at := held + m.fixedDelays(self, target)[0]; at < 3*time.Minute; at += 250 * time.Millisecond {
		times = append(times, at+turn(p.now.Add(at), 0))
	}
	return times
}

func TestTheOrdersOfTwoNodesNeverCoincide(t *testing.T) {
	for _, delay := range []string{"0", "5s", "a:200ms", "b:200ms", "a:4500ms", "b:4500ms", "a:5s", "b:5s", "a:12s", "b:12s"} {
		for i, standby := range slices.Repeat([]string{"", "a", "b"}, 2) {
			c := device(&cib.CIB{})
			if i >= 3 { // only the second level has the delay
				first := device(&cib.CIB{}).Configuration.Resources[0]
				first.ID, c.Configuration.Resources = "first", append(c.Configuration.Resources, first)
				c.Configuration.Topology = []cib.FencingLevel{
					{TargetPattern: ".", Index: "1", Devices: []string{"first"}}, {TargetPattern: ".", Index: "2", Devices: []string{"power"}},
				}
			}
			params := &c.Configuration.Resources[0].Params[0]
			params.Pairs = append(params.Pairs, cib.NVPair{Name: "pcmk_delay_base", Value: delay}, cib.NVPair{Name: "pcmk_delay_max", Value: "30s"})
			for _, name := range []string{"a", "b"} {
				n := &cib.Node{ID: "id-" + name, Uname: name}
				if name == standby {
					n.Attributes = []cib.NVSet{{Pairs: []cib.NVPair{{Name: "standby", Value: "on"}}}}
				}
				c.Configuration.Nodes = append(c.Configuration.Nodes, n)
				c.Status.Nodes = append(c.Status.Nodes, &cib.NodeState{ID: n.ID, Uname: name, InCCM: "true", CRMD: "online", Join: "member"})
			}
			ofA, ofB, gap := orderTimes(t, c, "a", "b"), orderTimes(t, c, "b", "a"), time.Hour
			for _, a := range ofA {
				for _, b := range ofB {
					gap = min(gap, (a - b).Abs())
				}
			}
			if gap < 3*time.Second || standby != "" && (ofA[0] < ofB[0]) == (standby == "a") {
				t.Errorf("level %d, delay %s, standby %q: the first orders are at %v and %v, and the smallest gap is %v", 1+i/3, delay, standby, ofA[0], ofB[0], gap)
			}
		}
	}
}

func TestAnOperatorsRequestDoesNotMeetThePeersOrder(t *testing.T) {
	for timeout, delay := range map[string]time.Duration{"4s": 3500 * time.Millisecond, "60s": 0} {
		c := device(&cib.CIB{})
		c.Configuration.Options = []cib.NVSet{{Pairs: []cib.NVPair{{Name: cib.NodeTimeoutOption, Value: timeout}}}}
		p := newPair(t, c)
		p.view.Members[1].Since, p.m.met = p.now, p.now
		p.together("id-a")
		if p.step(FenceAsked{Target: "b", Action: fencing.Reboot, Origin: "user root"}); len(p.fences) != 1 || p.fences[0].Order.Delay != delay {
			t.Errorf("node-timeout %s: the orders are %+v", timeout, p.fences)
		}
		p.now = p.now.Add(4 * time.Second)
		if p.step(Tick{}); len(p.fences) != 1 {
			t.Errorf("node-timeout %s: later, the orders are %+v", timeout, p.fences)
		}
	}
}

func TestAFailedRequestKeepsTheTurns(t *testing.T) {
	for failures := range 8 {
		p := newPair(t, device(&cib.CIB{}))
		p.together("id-b")
		first, round := p.now.Add(p.fences[0].Order.Delay), 2*(courtesy(p.cib)+switchMargin(p.cib))
		for i := range 16 {
			at := p.now.Add(p.fences[i].Order.Delay)
			if into := at.Sub(first) % round; into > round/4 {
				t.Fatalf("a request after %d failures: order %d is given %v after the turn began", failures+1, i, into)
			}
			p.now = at.Add(700 * time.Millisecond)
			if p.fenced(false); i == failures {
				p.step(FenceAsked{Target: "b", Action: fencing.Reboot, Origin: "user root"})
			}
			for limit := p.now.Add(2 * time.Minute); len(p.fences) == i+1 && p.now.Before(limit); {
				p.pass(100 * time.Millisecond)
			}
		}
	}
}

func TestANodeThatStopsDoesNotFenceItsPeer(t *testing.T) {
	for _, committed := range []bool{false, true} {
		p := newPair(t, device(&cib.CIB{}))
		if committed {
			p.cib.NodeState("id-a").Attributes = []cib.NVSet{{Pairs: []cib.NVPair{{Name: "shutdown", Value: "1767323045"}}}}
		} else {
			p.step(Stopping{})
		}
		p.together("id-a")
		if p.pass(time.Minute); len(p.fences) > 0 {
			t.Errorf("committed: %v; orders: %+v", committed, p.fences)
		}
	}
}

func TestAnOperatorsOffOutlastsAFailedAttempt(t *testing.T) {
	p := newPair(t, device(&cib.CIB{}))
	p.together("id-a")
	p.step(FenceAsked{Target: "b", Action: fencing.Off, Origin: "user root"})
	for range 8 {
		p.fenced(false)
		p.pass(5 * time.Second)
	}
	if f, _ := p.m.Fencing(); f.Attempt < 2 || f.Action != fencing.Off {
		t.Errorf("the fencing is %+v", f)
	}
}

func TestANodeThatStopsWithdrawsItsDelayedOrder(t *testing.T) {
	p := newPair(t, device(&cib.CIB{}))
	p.together("id-b")
	if p.step(Stopping{}); p.m.Due() == p.fences[0].Order.Fence {
		t.Errorf("the first order is still due: %+v", p.fences)
	}
}

func TestOnlyALaterTermVoidsThePillOfASurvivor(t *testing.T) {
	p := newPair(t, device(&cib.CIB{}))
	p.step(Viewed{View: p.view})
	p.leader("id-a")
	p.step(LeaderIs{Voters: []string{"id-a", "id-b"}, Committed: true, CIB: p.cib, Term: 7})
	p.peer(membership.Failed)
	p.pass(5 * time.Second)
	if got := p.fences[len(p.fences)-1].Order.Device.Serial; got < fencing.Serial(7, 24*365*time.Hour) || got >= fencing.Serial(8, time.Millisecond) {
		t.Errorf("the order of term 7 has the serial %#x", got)
	}
}

func TestTheDeviceOfARemoteNodeGivesNoHeadStart(t *testing.T) {
	for hosts, want := range map[string]bool{"far": false, "far b": true} {
		c := device(&cib.CIB{})
		c.Configuration.Nodes = []*cib.Node{{ID: "id-a", Uname: "a"}, {ID: "id-b", Uname: "b"}}
		c.Configuration.Resources[0].Params = []cib.NVSet{{Pairs: []cib.NVPair{{Name: "pcmk_host_list", Value: hosts}}}}
		if got := switchMargin(c); (got > 0) != want {
			t.Errorf("a power device for %q adds %v to the head start", hosts, got)
		}
	}
}
