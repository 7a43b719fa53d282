package pool

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"

	"paceline/agent/sys/lists"
)

// Buckets is the size of the table. Maglev needs a prime, so that every node's permutation reaches every bucket. With 1,021, the shares of
// 32 backends of equal weight differ by at most 3 %.
const Buckets = 1021

// Table maps each bucket to the index of a backend; it is nil if none accepts connections. nodes are all potential backends. Each node owns
// fixed buckets, which it keeps when others come or go. Buckets of absent nodes, and those over a backend's quota, go to backends below
// their quota.
func Table(nodes []string, members []Member) []int {
	due := quotas(members)
	if due == nil {
		return nil
	}
	at := map[string]int{}
	nodes = slices.Clone(nodes)
	for i, m := range members {
		at[m.Node] = i
		nodes = append(nodes, m.Node)
	}
	nodes = lists.SortUnique(nodes)
	table := maglev(nodes)
	var free []int
	for bucket, node := range table {
		i, serves := at[nodes[node]]
		if !serves || due[i] == 0 {
			table[bucket] = -1
			free = append(free, bucket)
			continue
		}
		table[bucket] = i
		due[i]--
	}
	for _, bucket := range free {
		best, score := -1, uint64(0)
		for i, m := range members {
			if due[i] == 0 {
				continue
			}
			if h := hash(m.Node + "#" + strconv.Itoa(bucket)); best < 0 || h > score {
				best, score = i, h
			}
		}
		table[bucket] = best
		due[best]--
	}
	return table
}

// Substitute returns the backend that serves a node's own clients while that node takes no connections; the zero value if there is none.
func Substitute(node string, others []Member) netip.Addr {
	table := Table(nil, others)
	if table == nil {
		return netip.Addr{}
	}
	return others[table[hash(node)%Buckets]].Address
}

// maglev gives each node an equal share: in turn, each takes the next free bucket in its own permutation.
func maglev(nodes []string) []int {
	type walker struct{ at, step int }
	walkers := make([]walker, len(nodes))
	for i, n := range nodes {
		h := hash(n)
		walkers[i] = walker{at: int(h >> 32 % Buckets), step: int(h&0xffffffff%(Buckets-1)) + 1}
	}
	table := slices.Repeat([]int{-1}, Buckets)
	for taken := range table {
		w := &walkers[taken%len(nodes)]
		for table[w.at] >= 0 {
			w.at = (w.at + w.step) % Buckets
		}
		table[w.at] = taken % len(nodes)
	}
	return table
}

// quotas returns each backend's number of buckets by weight, rounded; nil if none accepts connections.
func quotas(members []Member) []int {
	sum := 0
	for _, m := range members {
		sum += m.share()
	}
	if sum == 0 {
		return nil
	}
	due, order, rest := make([]int, len(members)), make([]int, len(members)), Buckets
	for i, m := range members {
		due[i], order[i] = Buckets*m.share()/sum, i
		rest -= due[i]
	}
	// The largest remainders get the rest. Ties go to the first names, which maglev favours too.
	slices.SortFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(Buckets*members[b].share()%sum, Buckets*members[a].share()%sum), cmp.Compare(members[a].Node, members[b].Node))
	})
	for _, i := range order[:rest] {
		due[i]++
	}
	return due
}

// share is the effective weight.
func (m Member) share() int {
	if m.Leaving || m.Out {
		return 0
	}
	return m.Weight
}

// Shares returns each backend's percentage of new connections.
func Shares(members []Member) []int {
	out := quotas(members)
	if out == nil {
		return make([]int, len(members))
	}
	for i, n := range out {
		out[i] = (100*n + Buckets/2) / Buckets
	}
	return out
}
