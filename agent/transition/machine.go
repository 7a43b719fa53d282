package transition

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Limits bound what is under way at once.
type Limits struct {
	Batch   int // orders in flight in the whole cluster (batch-limit); 0 means BatchDefault
	PerNode int // orders in flight per node (node-action-limit); 0 means PerNodeDefault
	// Migrations bounds the live migrations under way that a node takes part in, as source or as target (migration-limit); 0 or less is no limit.
	Migrations int
	// Grace is added to an operation's own budget before the coordinator gives up on its result (cluster-delay); Grace at least.
	Grace time.Duration
}

type state int

const (
	waiting   state = iota // something it comes after is not confirmed
	inFlight               // handed out, not yet confirmed
	confirmed              // its success is committed
	failed                 // ended without success: nothing that comes after it will be handed out
)

// Machine advances one graph. It is a step machine: every method returns at once, and time enters as a value. The
// zero value is not usable; see NewMachine.
type Machine struct {
	graph   *Graph
	numbers Numbers // Term, Revision and Graph of every order
	limits  Limits

	heldMigrations map[int]bool // by action; see HoldMigrations

	acceptsBatches func(node string) bool // see UseBatches
	batches        map[int]*Batch         // by action in flight

	order    []*Action // by priority descending, then ID
	byID     map[int]*Action
	state    map[int]state
	pending  map[int]int   // action -> how many of its predecessors are not confirmed
	next     map[int][]int // action -> actions that come after it, ascending
	place    map[int]int   // action -> where it is in order
	queue    queue
	flying   map[int]*Action // those in flight
	deadline map[int]time.Time
	began    map[string]time.Time // the nodes that count towards rampNodes, and when they became busy
	aborted  string
	finished int // confirmed or failed

	gates   []Gate       // one that is open is empty
	debts   map[int]bool // see owed
	shelved []*Action    // announcements whose turn came after the abort: a fencing may yet make them owed
	debtsAt int          // finished, when debts was made
}

// NewMachine returns a machine that has handed out nothing. It refuses a graph that is not one: an ID twice, an order on
// something that is not there, or a cycle (which would wait for ever).
func NewMachine(g *Graph, term, revision, number uint64, limits Limits) (*Machine, error) {
	return NewGatedMachine(g, term, revision, number, limits, nil)
}

// NewGatedMachine is NewMachine for a transition that runs beside operations in flight, each of which is a gate.
func NewGatedMachine(g *Graph, term, revision, number uint64, limits Limits, gates []Gate) (*Machine, error) {
	if limits.Batch <= 0 {
		limits.Batch = BatchDefault
	}
	if limits.PerNode <= 0 {
		limits.PerNode = PerNodeDefault
	}
	limits.Grace = max(limits.Grace, Grace)
	m := &Machine{
		graph:    g,
		numbers:  Numbers{Term: term, Revision: revision, Graph: number},
		limits:   limits,
		order:    slices.Clone(g.Actions),
		byID:     make(map[int]*Action, len(g.Actions)),
		state:    make(map[int]state, len(g.Actions)),
		pending:  make(map[int]int, len(g.Actions)),
		next:     make(map[int][]int, len(g.Actions)),
		place:    make(map[int]int, len(g.Actions)),
		queue:    queue{nodes: map[string]*positionHeap{}},
		flying:   map[int]*Action{},
		deadline: map[int]time.Time{},
		began:    map[string]time.Time{},
		gates:    slices.Clone(gates),
	}
	for _, a := range g.Actions {
		if m.byID[a.ID] != nil {
			return nil, fmt.Errorf("transition %d: duplicate action %d", number, a.ID)
		}
		m.byID[a.ID] = a
	}
	for _, a := range g.Actions {
		for _, p := range a.After {
			if m.byID[p] == nil {
				return nil, fmt.Errorf("transition %d: action %d is ordered after %d, which does not exist", number, a.ID, p)
			}
			m.pending[a.ID]++
			m.next[p] = append(m.next[p], a.ID)
		}
	}
	slices.SortFunc(m.order, func(a, b *Action) int { return cmp.Or(cmp.Compare(b.Priority, a.Priority), compareIDs(a, b)) })
	if id, ok := m.cycle(); ok {
		return nil, fmt.Errorf("transition %d: action %d waits for itself", number, id)
	}
	for _, g := range gates {
		for _, id := range g.Holds {
			m.pending[id]++
		}
	}
	batchProbes(m.order, limits.Batch)
	for i, a := range m.order {
		m.place[a.ID] = i
		if m.pending[a.ID] == 0 {
			m.enqueue(a)
		}
	}
	return m, nil
}

// cycle returns an action that is part of a cycle (Kahn's algorithm: what is left over).
func (m *Machine) cycle() (int, bool) {
	left := maps.Clone(m.pending)
	var free []int
	for _, a := range m.order {
		if left[a.ID] == 0 {
			free = append(free, a.ID)
		}
	}
	for len(free) > 0 {
		id := free[len(free)-1]
		free = free[:len(free)-1]
		for _, n := range m.next[id] {
			if left[n]--; left[n] == 0 {
				free = append(free, n)
			}
		}
	}
	for _, a := range m.order {
		if left[a.ID] > 0 {
			return a.ID, true
		}
	}
	return 0, false
}

// Ready hands out the orders whose turn has come, within the limits, best first. Pseudo actions are confirmed on the way.
// Each order is handed out once. After an abort there are none but notifications of what has been done: the next plan does not
// know that nobody was told.
func (m *Machine) Ready(now time.Time) []Order {
	shelved := m.shelved
	m.shelved = nil
	for _, a := range shelved {
		m.enqueue(a)
	}
	busy, perNode, shared := 0, map[string]int{}, batchSlots{}
	for _, a := range m.flying {
		if a.Kind == KindResource && shared.takes(m.batches[a.ID]) {
			busy++
			perNode[a.Node]++
		}
	}
	for _, g := range m.gates {
		if g.Node != "" && shared.takes(g.Batch) {
			busy++
			perNode[g.Node]++
		}
	}
	migrations := m.migrations()
	maps.DeleteFunc(m.began, func(node string, at time.Time) bool { return perNode[node] == 0 || now.Sub(at) >= rampWindow })
	room := func(node string) bool {
		return busy < m.limits.Batch && perNode[node] < m.limits.PerNode && (perNode[node] > 0 || len(m.began) < rampNodes)
	}
	var out []Order
	var held []*Action // until fewer migrations are under way
	for {
		a := m.dequeue(room)
		switch {
		case a == nil:
			if m.endSweep() {
				continue
			}
			for _, a := range held {
				m.enqueue(a)
			}
			return out
		case !m.mayGo(a): // it was owed when its turn came
			continue
		case a.Kind == KindPseudo:
			m.settle(a.ID, confirmed)
			continue
		case a.Kind == KindResource:
			if batch := m.handOutBatch(now, a, min(m.limits.Batch-busy, m.limits.PerNode-perNode[a.Node])); batch != nil {
				busy += batch[0].Batch.Width
				perNode[a.Node] += batch[0].Batch.Width
				out = append(out, batch...)
				continue
			}
			if !m.mayMigrate(a, migrations) {
				held = append(held, a)
				continue
			}
			busy++
			if perNode[a.Node]++; perNode[a.Node] == 1 {
				m.began[a.Node] = now
			}
			m.deadline[a.ID] = now.Add(a.Budget() + m.limits.Grace)
		}
		out = append(out, m.handOut(a))
	}
}

// mayGo tells whether no abort stands against an action.
func (m *Machine) mayGo(a *Action) bool {
	return m.aborted == "" || a.Kind == KindPseudo || a.isPostNotification() || a.Notify != "" && m.owed()[a.ID]
}

// Budget is how long the executor may take: the operation's time-out and start delay.
func (a *Action) Budget() time.Duration {
	t := time.Duration(a.TimeoutMS) * time.Millisecond
	if t <= 0 {
		t = TimeoutDefault
	}
	return t + time.Duration(a.StartDelayMS)*time.Millisecond
}

func (m *Machine) settle(id int, s state) {
	if old := m.state[id]; old == confirmed || old == failed {
		return
	}
	m.land(id, s)
	m.finished++
	if s == confirmed {
		m.release(m.next[id])
	}
}

// land ends an action's flight.
func (m *Machine) land(id int, s state) {
	m.state[id] = s
	delete(m.deadline, id)
	delete(m.flying, id)
	delete(m.batches, id)
}

// release removes one obstacle from each action, and queues those that have none left.
func (m *Machine) release(actions []int) {
	for _, id := range actions {
		if m.pending[id]--; m.pending[id] == 0 {
			m.enqueue(m.byID[id])
		}
	}
}

// InFlight returns the action that an order of these numbers belongs to, if it is one of this machine's and still in
// flight. It is how a result is matched: anything else is late.
func (m *Machine) InFlight(n Numbers) (*Action, bool) {
	if n.Term != m.numbers.Term || n.Graph != m.numbers.Graph {
		return nil, false
	}
	a, ok := m.flying[n.Action]
	return a, ok
}

// Confirm says that the action's success is committed. What comes after it may now become ready. It does nothing for an
// action that is not in flight.
func (m *Machine) Confirm(action int) {
	if m.state[action] == inFlight {
		m.settle(action, confirmed)
	}
}

// Fail says that the action ended without success. Nothing that comes after it is handed out any more.
func (m *Machine) Fail(action int) {
	if m.state[action] == inFlight {
		m.settle(action, failed)
	}
}

// Abort stops handing out orders, but for notifications of what has been done; those in flight still end. The first reason is
// kept.
func (m *Machine) Abort(why string) {
	if m.aborted == "" && why != "" {
		m.aborted = why
		m.dropAborted()
	}
}

// Aborted returns why the machine was aborted; empty if it was not.
func (m *Machine) Aborted() string { return m.aborted }

// Numbers returns term, revision and number of the transition.
func (m *Machine) Numbers() Numbers { return m.numbers }

// Expired returns the actions in flight whose deadline has passed, by ID, and each only once: the caller makes a result of
// it, and ends the action when that is committed.
func (m *Machine) Expired(now time.Time) []*Action {
	if now.Before(m.Deadline()) {
		return nil
	}
	out := m.inAir(func(a *Action) bool { d, ok := m.deadline[a.ID]; return ok && !now.Before(d) })
	for _, a := range out {
		delete(m.deadline, a.ID)
	}
	return out
}

// Postpone restarts the deadlines of the actions in flight on a node.
func (m *Machine) Postpone(now time.Time, node string) {
	for _, a := range m.OnNode(node) {
		if _, running := m.deadline[a.ID]; running {
			m.deadline[a.ID] = now.Add(a.Budget() + m.limits.Grace)
		}
	}
}

// OnNode returns the actions in flight that the node carries out, by ID: what is lost with it.
func (m *Machine) OnNode(node string) []*Action {
	return m.inAir(func(a *Action) bool { return a.Kind == KindResource && a.Node == node })
}

// Flying returns all actions in flight of a kind, by ID.
func (m *Machine) Flying(k Kind) []*Action {
	return m.inAir(func(a *Action) bool { return a.Kind == k })
}

func (m *Machine) inAir(want func(*Action) bool) []*Action {
	var out []*Action
	for _, a := range m.flying {
		if want(a) {
			out = append(out, a)
		}
	}
	slices.SortFunc(out, compareIDs)
	return out
}

// Deadline returns the earliest deadline of an order in flight; zero if there is none.
func (m *Machine) Deadline() time.Time {
	var first time.Time
	for _, d := range m.deadline {
		if first.IsZero() || d.Before(first) {
			first = d
		}
	}
	return first
}

// Settled reports that nothing more will come of the machine: all is confirmed, or nothing is in flight and the rest
// can not be handed out (a failure before it, or an abort). Fencings in flight do not hold it up after an abort: they
// are the fencer's, and a new transition takes them over.
func (m *Machine) Settled() bool {
	if m.finished == len(m.order) {
		return true
	}
	for _, a := range m.flying {
		if m.aborted == "" || a.Kind != KindFence {
			return false
		}
	}
	return m.queue.isEmpty() && !m.gated()
}

// Left returns how many actions other than pseudo ones are not confirmed.
func (m *Machine) Left() int {
	return len(m.inState(waiting, inFlight, failed))
}

// Real counts the actions of a graph that change or ask something: all but pseudo ones.
func (g *Graph) Real() int {
	n := 0
	for _, a := range g.Actions {
		if a.Kind != KindPseudo {
			n++
		}
	}
	return n
}

// Pending returns the real actions that are in flight and those that wait, each by ID.
func (m *Machine) Pending() (flying, waits []*Action) {
	return m.inState(inFlight), m.inState(waiting)
}

// Outcome returns the real actions by how they stand: confirmed, failed, and those that did not run or whose end is not
// known; each by ID.
func (m *Machine) Outcome() (done, broken, rest []*Action) {
	return m.inState(confirmed), m.inState(failed), m.inState(waiting, inFlight)
}

// handOut notes that an action is in flight, and returns its order.
func (m *Machine) handOut(a *Action) Order {
	m.state[a.ID], m.flying[a.ID] = inFlight, a
	n := m.numbers
	n.Action = a.ID
	return Order{Numbers: n, Action: a, Batch: m.batches[a.ID]}
}

// inState returns the real actions that are in one of the states, in the order of the graph.
func (m *Machine) inState(states ...state) (out []*Action) {
	for _, a := range m.graph.Actions {
		if a.Kind != KindPseudo && slices.Contains(states, m.state[a.ID]) {
			out = append(out, a)
		}
	}
	return out
}
