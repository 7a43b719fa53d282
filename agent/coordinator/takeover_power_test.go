package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/fencing"
)

const (
	saysOn      = ""
	saysOff     = "the power is off"
	saysNothing = "the device does not answer"
)

// answer is the device's to the newest question for the peer's power.
func (p *pair) answer(words string) {
	p.t.Helper()
	if len(p.asked) == 0 {
		p.t.Fatal("the device was not asked")
	}
	o := p.asked[len(p.asked)-1]
	p.step(FenceReported{Result: fencing.Result{Fence: o.Fence, Step: o.Step, Node: "a", OK: words == saysOn, Detail: words}})
}

// follows brings the pair together under the peer.
func (p *pair) follows() *pair {
	p.step(Viewed{View: p.view})
	p.leader("id-b")
	return p
}

// trusts records that all devices have reported the peer's power as on.
func (p *pair) trusts() *pair {
	seen := cib.NVPair{Name: facts.Trusted.Name}
	for _, d := range settings.Devices(p.cib) {
		seen.Value += settings.Digest(d) + " "
	}
	p.cib.Status.Nodes = append(p.cib.Status.Nodes, &cib.NodeState{ID: "id-b", Uname: "b", Attributes: []cib.NVSet{{Pairs: []cib.NVPair{seen}}}})
	return p
}

func (p *pair) loses() {
	p.leader("")
	p.peer(membership.Failed)
}

// powerWith is a cluster whose device has one parameter more.
func powerWith(name, value string) *cib.CIB {
	c := device(&cib.CIB{})
	set := c.Configuration.Resources[0].Params
	set[0].Pairs = append(set[0].Pairs, cib.NVPair{Name: name, Value: value})
	return c
}

func TestAPeerWithoutPowerIsNotWaitedFor(t *testing.T) {
	p := newPair(t, powerWith("pcmk_delay_base", "2s")).trusts().follows()
	p.loses()
	if len(p.fences) != 0 || len(p.asked) != 1 {
		t.Fatalf("orders %+v, questions %+v", p.fences, p.asked)
	}
	p.answer(saysOff)
	if len(p.fences) != 2 || p.fences[1].Order.Delay != 2*time.Second || p.m.Due() != p.fences[1].Order.Fence {
		t.Fatalf("want a second order with the configured delay alone; due is %d of %+v", p.m.Due(), p.fences)
	}
	first := p.fences[0].Order
	p.step(FenceReported{Result: fencing.Result{Fence: first.Fence, Step: first.Step, Node: "a", Detail: "refused"}})
	if len(p.takes) != 0 || len(p.asked) != 1 {
		t.Fatalf("before the fencing is confirmed: takeovers %+v, questions %+v", p.takes, p.asked)
	}
	p.fenced(true)
	if len(p.takes) != 1 || p.takes[0].Fenced.Attempt != 1 {
		t.Fatalf("takeovers: %+v", p.takes)
	}
}

func TestTheWaitForThePeerStays(t *testing.T) {
	for name, story := range map[string]func(*pair){
		"it has power":           func(p *pair) { p.answer(saysOn) },
		"the device cannot tell": func(p *pair) { p.answer(saysNothing) },
	} {
		p := newPair(t, device(&cib.CIB{})).trusts().follows()
		p.loses()
		story(p)
		if len(p.asked) != 1 || len(p.fences) != 1 || p.fences[0].Order.Delay != switchTime {
			t.Errorf("%s: orders %+v, questions %+v", name, p.fences, p.asked)
		}
	}
}

func TestNoOrderFollowsAQueryThatOutlastsTheOutage(t *testing.T) {
	for name, story := range map[string]func(*pair){
		"it is heard again":   func(p *pair) { p.peer(membership.Alive); p.answer(saysOff) },
		"it leads again":      func(p *pair) { p.leader("id-b"); p.answer(saysOn) },
		"the query times out": func(p *pair) { p.now = p.now.Add(switchTime); p.answer(saysNothing) },
	} {
		p := newPair(t, device(&cib.CIB{})).trusts().follows()
		p.loses()
		if story(p); len(p.fences) != 0 {
			t.Errorf("%s: orders %+v", name, p.fences)
		}
	}
}

func TestOnlyADeviceThatSawThePeersPowerIsBelieved(t *testing.T) {
	changed := newPair(t, device(&cib.CIB{})).trusts()
	changed.cib.Configuration.Resources = powerWith("plug", "7").Configuration.Resources
	for name, p := range map[string]*pair{"it never said": newPair(t, device(&cib.CIB{})), "it was changed since": changed} {
		if p.follows().loses(); len(p.asked) != 0 || len(p.fences) != 1 {
			t.Errorf("%s: orders %+v, questions %+v", name, p.fences, p.asked)
		}
	}
}

func TestALateOffEndsTheWaitForThePeer(t *testing.T) {
	p := newPair(t, device(&cib.CIB{})).trusts().follows()
	p.loses()
	p.answer(saysOn)
	p.now = p.wake
	p.step(Tick{})
	if p.answer(saysOff); len(p.fences) != 2 || p.fences[1].Order.Delay != 0 {
		t.Errorf("orders %+v, questions %+v", p.fences, p.asked)
	}
}

func TestDevicesWithoutPowerStateEndNoWait(t *testing.T) {
	supplies, pill, other := device(&cib.CIB{}), device(&cib.CIB{}), device(&cib.CIB{})
	second := *supplies.Configuration.Resources[0]
	second.ID = "second"
	supplies.Configuration.Resources = append(supplies.Configuration.Resources, &second)
	supplies.Configuration.Topology = []cib.FencingLevel{{ID: "both", Target: "b", Index: "1", Devices: []string{supplies.Configuration.Resources[0].ID, "second"}}}
	unnamed := device(&cib.CIB{})
	unnamed.Configuration.Topology = []cib.FencingLevel{{ID: "only", Target: "b", Index: "1", Devices: []string{"watchdog"}}}
	pill.Configuration.Resources[0].Agent.Type = "sbd"
	other.Configuration.Resources[0].Params[0].Pairs = []cib.NVPair{{Name: "pcmk_host_list", Value: "a"}}
	for name, c := range map[string]*cib.CIB{"one of two supplies": supplies, "in no level of the node": unnamed, "a pill": pill, "another node's": other} {
		p := newPair(t, c).trusts().follows()
		if p.loses(); len(p.asked) != 0 {
			p.answer(saysOff)
		}
		if p.m.peer.IsOff() {
			t.Errorf("%s: %+v", name, p.asked)
		}
	}
}

func TestANodeThatStopsFencesADeadPeerUnlessItMayHaveBeenReleased(t *testing.T) {
	for _, x := range []struct {
		leader, expected  string
		undecided, fences bool
	}{
		{"id-b", "member", false, true},
		{"id-b", "member", true, false},
		{"id-b", "down", false, false},
		{"id-a", "down", true, true},
	} {
		p := newPair(t, device(&cib.CIB{})).trusts()
		p.cib.Configuration.Options = []cib.NVSet{{Pairs: []cib.NVPair{{Name: "node-timeout", Value: "10s"}}}}
		p.view.Members[1].Since = p.now
		p.step(Viewed{View: p.view})
		p.leader(x.leader)
		p.step(Stopping{})
		p.cib.NodeState("id-a").Expected = x.expected
		p.loses()
		p.m.undecided = x.undecided
		for range 100 {
			if p.pass(100 * time.Millisecond); len(p.asked) > 0 {
				p.answer(saysOff)
			}
		}
		if len(p.fences) > 0 != x.fences {
			t.Errorf("%+v: orders %+v", x, p.fences)
		}
	}
}
