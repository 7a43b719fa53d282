package membership

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// pacedFrom is the cluster size from which gossip can starve the nodes of CPU.
	pacedFrom = 10
	// slowestProbe bounds the interval to which probes slow down: eight times that of the profile lan.
	slowestProbe = 1200 * time.Millisecond
	// tripsPerProbe is how many round trips must fit into an interval: in the profile lan, gossip slows down from 10 ms.
	tripsPerProbe = 30
	// lateRun is the number of consecutive late probes after which a node stops asking others to probe for it. If it is only cut off
	// from some members, such a run is about as rare as picking two helpers that it cannot reach.
	lateRun = 2
)

// pace slows down gossip in a large cluster while acks are late. Otherwise a late ack causes more probes, a suspicion and a refutation that
// every node forwards, which delays acks further. A dead node slows only the few nodes that probe it.
//
// memberlist calls its methods from the one goroutine that probes.
type pace struct {
	profile Profile
	config  *memberlist.Config
	members func() int
	acked   func(name string)         // called when a member answers a probe over UDP
	list    atomic.Pointer[internals] // nil until gossip runs, and with an unsupported memberlist
	wanted  time.Duration             // probe interval; applied as a multiple of the profile's
	tick    time.Duration             // of the probes' ticker
	late    int                       // consecutive probes without a direct answer in time
}

// begin takes over the tickers of a memberlist that has just started and has no peers yet.
func (p *pace) begin(list *internals) {
	if list != nil {
		p.tick = cmp.Or(p.profile.ProbeEarly, p.profile.ProbeInterval)
		list.probe.Reset(p.tick)
		p.list.Store(list)
	}
}

// AckPayload is part of memberlist.PingDelegate.
func (p *pace) AckPayload() []byte { return nil }

// NotifyPingComplete adapts the interval to a round-trip time. It shrinks by an eighth at most.
func (p *pace) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, _ []byte) {
	if p.acked != nil {
		p.acked(n.Name)
	}
	p.late = 0
	p.set(max(p.wanted-p.wanted/8, min(tripsPerProbe*rtt, 2*p.wanted)))
}

// unanswered records a late probe. memberlist calls it to ask whether to skip the TCP probe, which is never skipped.
func (p *pace) unanswered(string) bool {
	p.late++
	p.set(2 * p.wanted)
	return false
}

// set applies a new interval. While every answer is late, indirect probes would multiply the packets and time out at the helpers, so
// they are left out. A late answer, or one over TCP, still counts until the interval ends.
func (p *pace) set(wanted time.Duration) {
	list := p.list.Load()
	if list == nil {
		return
	}
	usual, early, helpers := p.profile.ProbeInterval, time.Duration(0), p.profile.IndirectChecks
	if p.wanted = max(min(wanted, slowestProbe), usual); p.members() < pacedFrom {
		p.wanted, early = usual, p.profile.ProbeEarly
		helpers *= 2 // with up to six nodes, one working path is then enough
	}
	times := p.wanted / usual
	if times > 1 && p.late >= lateRun {
		helpers = 0
	}
	list.setProbing(p.config, times*usual, helpers)
	if tick := cmp.Or(early, times*usual); tick != p.tick {
		p.tick = tick
		list.probe.Reset(tick)
		list.gossip.Reset(times * p.profile.GossipInterval)
	}
}
