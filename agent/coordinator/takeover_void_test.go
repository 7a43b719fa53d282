package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/network/membership"
	"paceline/agent/store/quorum"
)

// A short partition ends during the fencing delay, so the order is refused. The device has retries left, which a void fencing never uses.
func TestAVoidFencingEndsWithItsLastOrder(t *testing.T) {
	for name, reunion := range map[string]func(*pair){
		"election, then the result": func(p *pair) { p.leader("id-b"); p.fenced(false) },
		"result, then the election": func(p *pair) { p.fenced(false); p.leader("id-b") },
	} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t, device(&cib.CIB{}))
			p.together("id-b")
			p.peer(membership.Alive)
			reunion(p)
			p.pass(time.Hour)
			if f, ok := p.m.Fencing(); ok {
				t.Errorf("an hour after the reunion a fencing is reported: %+v", f)
			}

			p.leader("")
			p.pass(time.Second)
			if rank := p.announced(); rank != quorum.Unable {
				t.Errorf("without a coordinator, and before its test write, the node announces rank %d", rank)
			}

			p.leader("id-a")
			for range steadyAfter/time.Second + 5 {
				p.pass(time.Second)
				p.leader("id-a")
			}
			p.leader("")
			p.peer(membership.Failed)
			p.leader("")
			if len(p.fences) != 2 || p.fences[1].Order.Delay != 0 {
				t.Errorf("the coordinator does not fence at once in the next partition: %+v", p.fences[1:])
			}
		})
	}
}
