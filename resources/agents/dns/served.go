package dns

import (
	"cmp"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"paceline/agent/sys/lists"
)

// served is one resource's zone as the servers see it, at all of its addresses.
type served struct {
	resource  string
	origin    string // in wire format and lower case
	zone      atomic.Pointer[zone]
	rate      atomic.Int64
	limit     *limiter
	counters  *counters
	firstTurn uint32 // random, so that the nodes do not rotate in step
	turns     turnCounters
}

// newServed returns a zone without records. They must be stored before a server gets it.
func newServed(resource, origin string, c *counters) *served {
	var wire []byte
	for label := range strings.SplitSeq(origin, ".") { // the last one is empty
		wire = append(append(wire, byte(len(label))), label...)
	}
	return &served{resource: resource, origin: string(wire), limit: newLimiter(), counters: c, firstTurn: rand.Uint32()}
}

func (z *served) queryFrom(client netip.Addr) queryContext {
	return queryContext{from: client, turn: z.firstTurn, turns: &z.turns}
}

// zoneList holds the zones of one server, longest origin first. It is immutable and never empty.
type zoneList []*served

func (l zoneList) with(z *served) zoneList {
	out := append(slices.Clone(l), z)
	slices.SortFunc(out, func(a, b *served) int {
		return cmp.Or(cmp.Compare(len(b.origin), len(a.origin)), cmp.Compare(a.origin, b.origin))
	})
	return out
}

func (l zoneList) without(z *served) zoneList {
	return lists.Without(l, z)
}

// find returns the closest zone that contains a packet's question. If there is none it returns the first, which refuses the query.
func (l zoneList) find(packet []byte) *served {
	if len(l) == 1 {
		return l[0]
	}
	for at := headerLen; at < len(packet) && packet[at] != 0 && packet[at] <= labelMax; at += 1 + int(packet[at]) {
		for _, z := range l {
			if hasName(packet[at:], z.origin) {
				return z
			}
		}
	}
	return l[0]
}

// hasName reports whether wire begins with a lower-case name in wire format, in any case.
func hasName(wire []byte, name string) bool {
	if len(wire) < len(name) {
		return false
	}
	for i, c := range wire[:len(name)] {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		if c != name[i] {
			return false
		}
	}
	return true
}
