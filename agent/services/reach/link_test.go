package reach

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"paceline/agent/cib/settings"
	"paceline/resources/cluster"
)

// Two nodes and a third host, which only the first node knows, or which is their gateway. An outage is confirmed if and only if one node
// alone is cut off; never if the switch or the third host fails, whichever node notices the failure or its end first.
func TestOnlyAnOutageOfOneNodeIsConfirmed(t *testing.T) {
	address := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}) }
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 54))
		var nodes [2]link
		for i := range nodes {
			if nodes[i].Address, nodes[i].patience = address(i), patienceMin; seed%2 == 0 {
				nodes[i].gateways = []netip.Addr{address(2)}
			}
		}
		fault := [][]int{{0}, {1}, {2}, {0, 1, 2}}[rng.IntN(4)]
		confirmed, end := map[int]bool{}, 25+rng.IntN(20)
		for round := range 60 {
			cut := func(i int) bool { return round >= 10 && round < end && slices.Contains(fault, i) }
			for _, i := range rng.Perm(2) {
				n, others := &nodes[i], []settings.LinkReport{nodes[1-i].LinkReport}
				targets, _ := n.targets(others, func() []netip.Addr { return []netip.Addr{address(2)}[i:] }, nil)
				var reply cluster.Reply
				for _, k := range rng.Perm(3) {
					if slices.Contains(targets, address(k)) && !cut(i) && !cut(k) {
						reply.From = address(k)
					}
				}
				n.record(targets, reply, others, fmt.Sprint(i, round))
				confirmed[1-i] = confirmed[1-i] || len(n.Confirms) > 0
			}
		}
		for i, n := range nodes {
			if confirmed[i] != slices.Equal(fault, []int{i}) || n.Outage != "" || n.Confirms != nil {
				t.Fatalf("seed %d, %v cut off: confirmed %v; at the end, node %d reports %+v", seed, fault, confirmed, i, n.LinkReport)
			}
		}
	}
}
