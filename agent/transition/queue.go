package transition

import (
	"cmp"
	"container/heap"
	"maps"
	"math"
	"slices"
	"sort"
)

// queue holds the ready actions, by their positions in the machine's order. Actions that wait for a slot on a node cost nothing while
// others are dispatched: a graph may have a hundred thousand that are ready at once.
type queue struct {
	others positionHeap             // pseudo actions, fencings, and the coordinator's own
	nodes  map[string]*positionHeap // operations, by node
	// A sweep visits positions in ascending order. Actions that become ready behind the cursor wait for the next sweep.
	cursor int
	behind []*Action
}

type positionHeap struct{ sort.IntSlice }

func (p *positionHeap) Push(x any) { p.IntSlice = append(p.IntSlice, x.(int)) }
func (p *positionHeap) Pop() any {
	last := p.IntSlice[p.Len()-1]
	p.IntSlice = p.IntSlice[:p.Len()-1]
	return last
}

func (p positionHeap) first() int {
	if p.Len() == 0 {
		return math.MaxInt
	}
	return p.IntSlice[0]
}

func (q *queue) of(a *Action) *positionHeap {
	if a.Kind != KindResource {
		return &q.others
	}
	if q.nodes[a.Node] == nil {
		q.nodes[a.Node] = &positionHeap{}
	}
	return q.nodes[a.Node]
}

// enqueue adds an action that has become ready, unless an abort forbids it.
func (m *Machine) enqueue(a *Action) {
	switch place := m.place[a.ID]; {
	case !m.mayGo(a):
		if a.Notify != "" && len(m.gates) > 0 {
			m.shelved = append(m.shelved, a)
		}
	case place < m.queue.cursor:
		m.queue.behind = append(m.queue.behind, a)
	default:
		heap.Push(m.queue.of(a), place)
	}
}

// dequeue returns the sweep's next action that has a free slot, or nil.
func (m *Machine) dequeue(room func(node string) bool) *Action {
	best, at := &m.queue.others, m.queue.others.first()
	for node, p := range m.queue.nodes {
		if p.first() < at && room(node) {
			best, at = p, p.first()
		}
	}
	if at == math.MaxInt {
		return nil
	}
	heap.Pop(best)
	m.queue.cursor = at
	return m.order[at]
}

// endSweep ends a sweep, and reports whether it left actions for the next.
func (m *Machine) endSweep() bool {
	behind := m.queue.behind
	m.queue.cursor, m.queue.behind = 0, nil
	for _, a := range behind {
		m.enqueue(a)
	}
	return len(behind) > 0
}

func (m *Machine) dropAborted() {
	old := m.queue
	m.queue = queue{nodes: map[string]*positionHeap{}}
	all := slices.AppendSeq([]*positionHeap{&old.others}, maps.Values(old.nodes))
	for _, p := range all {
		for _, place := range p.IntSlice {
			m.enqueue(m.order[place])
		}
	}
}

func (q *queue) isEmpty() bool {
	for _, p := range q.nodes {
		if p.Len() > 0 {
			return false
		}
	}
	return q.others.Len() == 0
}

// batchProbes reorders probes among their positions if they exceed the batch limit, so that a node gets several in a row. Sent singly, each
// would wake its node, and cost it a packet and a sync of its journal.
func batchProbes(order []*Action, batch int) {
	type probe struct {
		*Action
		bunch int
	}
	var at []int
	var probes []probe
	counts := map[string]int{}
	for i, a := range order {
		if a.IsProbe() {
			at, probes = append(at, i), append(probes, probe{a, counts[a.Node] / probesInARow})
			counts[a.Node]++
		}
	}
	if len(probes) <= batch {
		return
	}
	slices.SortStableFunc(probes, func(a, b probe) int {
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.bunch, b.bunch), cmp.Compare(a.Node, b.Node))
	})
	for i, p := range probes {
		order[at[i]] = p.Action
	}
}
