package coordinator

import (
	"strings"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/network/membership"
)

func withOption(t *testing.T, c *cib.CIB, name, value string) *cib.CIB {
	t.Helper()
	next, err := cib.Apply(c, cib.Change{SetOption: &cib.SetOption{Name: name, Value: &value}})
	if err != nil {
		t.Fatal(err)
	}
	return next
}

func TestTheLeaseIsHeldOnlyWhereTimeCannotCount(t *testing.T) {
	fenced, two := device(&cib.CIB{}), []string{"id-a", "id-b"}
	byAccess := device(&cib.CIB{})
	byAccess.Configuration.Resources[0].Meta = []cib.NVSet{{Pairs: []cib.NVPair{{Name: "provides", Value: "unfencing"}}}}
	for _, c := range []struct {
		name  string
		cib   *cib.CIB
		then  func(p *pair)
		holds bool
	}{
		{"the device works", fenced, nil, true},
		{"the device fails", fenced, (*pair).fencingFails, true},
		{"a device beside the watchdog", withOption(t, fenced, "stonith-watchdog-timeout", "-1"), nil, true},
		{"maintenance-mode", withOption(t, fenced, "maintenance-mode", "true"), nil, true},
		{"fencing by access is under way", byAccess, nil, true},
		{"fencing by access has failed", byAccess, (*pair).fencingFails, true},
		{"fencing by access in maintenance-mode", withOption(t, byAccess, "maintenance-mode", "true"), nil, true},
		{"watchdogs alone", withOption(t, &cib.CIB{}, "stonith-watchdog-timeout", "-1"), nil, false},
		{"fencing is disabled", withOption(t, fenced, "stonith-enabled", "false"), nil, false},
		{"a third is being made a voter", fenced, func(p *pair) {
			p.step(LeaderIs{Voters: two, Growing: []string{"id-c"}, Committed: true, CIB: p.cib})
		}, false},
		{"three voters", fenced, func(p *pair) {
			p.step(LeaderIs{Voters: []string{"id-a", "id-b", "id-c"}, Committed: true, CIB: p.cib})
		}, false},
		{"there is a coordinator again", fenced, func(p *pair) { p.peer(membership.Alive); p.leader("id-b") }, false},
	} {
		p := newPair(t, c.cib)
		p.together("id-a")
		if c.then != nil {
			c.then(p)
		}
		if got := p.m.HoldsLease(); got != c.holds {
			t.Errorf("%s: the lease is held: %v", c.name, got)
		}
		if got := p.m.HoldDependsOn(); (len(got) > 0) != (c.cib == byAccess) {
			t.Errorf("%s: the hold depends on %v", c.name, got)
		}
	}
	p := newPair(t, fenced)
	p.peer(membership.Failed)
	if p.leader(""); p.m.HoldsLease() {
		t.Error("a node that started alone holds its lease")
	}
}

func TestTheLeaseIsHeldBetweenShortTerms(t *testing.T) {
	p := newPair(t, device(&cib.CIB{}))
	p.step(Viewed{View: p.view})
	look := func(after time.Duration, leader string, contact uint64) bool {
		p.now = p.now.Add(after)
		p.step(LeaderIs{ID: leader, Voters: []string{"id-a", "id-b"}, Committed: true, CIB: p.cib, Contact: contact, Term: contact})
		return p.m.HoldsLease()
	}
	if look(0, "id-b", 1) || look(time.Second, "id-b", 2) || !look(time.Second, "", 2) {
		t.Error("want the lease held only after the coordinator was lost")
	}
	for range 5 {
		look(time.Second, "", 2)
	}
	if p.m.HoldsLease() {
		t.Error("the lease is still held beside a reachable peer that may have taken over")
	}
	if look(0, "id-b", 3); look(time.Minute, "", 4) {
		t.Error("the lease is held on a message from before a pause")
	}
}

// fencingFails lets every try of the present fencing fail.
func (p *pair) fencingFails() {
	for p.m.fence.running() {
		p.fenced(false)
		if p.m.fence.running() {
			p.now = p.wake
			p.step(Tick{})
		}
	}
}

func TestTwoDoNotFenceInMaintenance(t *testing.T) {
	p := newPair(t, withOption(t, device(&cib.CIB{}), "maintenance-mode", "true"))
	p.together("id-a")
	if f, _ := p.m.Fencing(); len(p.fences) != 0 || !strings.Contains(f.Blocked, "maintenance-mode") {
		t.Fatalf("fence orders %+v, blocked by %q", p.fences, f.Blocked)
	}
	p.step(FenceConfirmed{Target: "b", Origin: "user root"})
	if len(p.takes) != 1 {
		t.Fatal("the operator's confirmation did not count")
	}
}
