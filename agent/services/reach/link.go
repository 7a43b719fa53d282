package reach

import (
	"net/netip"
	"slices"

	"paceline/agent/cib/settings"
	"paceline/resources/cluster"
)

const (
	// targetsMax keeps the requests below the 15 a second at which Dynamic ARP Inspection disables a port.
	targetsMax = 5
	// recoveryRounds is how long a node confirms no outage after its own network has returned. The others need as long to notice that too.
	recoveryRounds = 6
	// hurriedRounds is the number of unanswered rounds after which every second one is left out.
	hurriedRounds = 10
)

// link decides what a node reports about one link. It has no clock: it counts rounds, so a pause of the process is not an outage.
type link struct {
	settings.LinkReport
	gateways []netip.Addr
	patience int // unanswered rounds that make an outage

	last       cluster.Reply // the latest one
	overheard  netip.Addr
	misses     int
	unanswered []netip.Addr // the targets of the previous round, if none has replied
	recovering int          // rounds
}

// targets returns whom to ask next: the host that replied last or, if there is doubt, several. others are the reports of the other nodes.
func (l *link) targets(others []settings.LinkReport, neighbors func() []netip.Addr, except []netip.Addr) (out []netip.Addr, mac []byte) {
	var silent, peers []netip.Addr
	for _, o := range others {
		if peers = append(peers, o.Address); !slices.Contains(l.Confirms, o.Outage) {
			silent = append(silent, o.Silent...)
		}
	}
	switch {
	case l.misses == 0 && l.last.From.IsValid() && len(silent) == 0:
		return []netip.Addr{l.last.From}, l.last.MAC
	case l.misses > hurriedRounds && l.misses%2 == 1:
		return nil, nil
	}
	for _, a := range slices.Concat([]netip.Addr{l.last.From, l.overheard}, l.gateways, silent, peers, neighbors()) {
		if a.IsValid() && a != l.Address && len(out) < targetsMax && !slices.Contains(out, a) && !slices.Contains(except, a) {
			out = append(out, a)
		}
	}
	return out, nil
}

// record takes in the result of a round. others were read before it began. id identifies an outage that begins now.
func (l *link) record(targets []netip.Addr, reply cluster.Reply, others []settings.LinkReport, id string) {
	if !reply.From.IsValid() {
		if l.misses++; len(targets) > 0 {
			l.unanswered = targets
		}
		if reply.Overheard.IsValid() {
			l.overheard = reply.Overheard
		}
		if l.misses >= l.patience && l.Outage == "" && len(l.unanswered) > 0 {
			l.Outage, l.Silent = id, l.unanswered
		}
		return
	}
	if l.recovering--; l.misses > 1 && slices.Contains(l.unanswered, reply.From) {
		l.recovering = recoveryRounds
	}
	var confirms []string
	for _, o := range others {
		// The other node's neighbors may all have left. Its silence counts only if it has asked a host that is still there.
		proven := reply.From != o.Address && (slices.Contains(o.Silent, reply.From) || slices.Contains(o.Silent, l.Address))
		if proven && l.recovering <= 0 || slices.Contains(l.Confirms, o.Outage) {
			confirms = append(confirms, o.Outage)
		}
	}
	l.last, l.misses, l.unanswered, l.overheard = reply, 0, nil, netip.Addr{}
	l.Outage, l.Silent, l.Confirms = "", nil, confirms
}
