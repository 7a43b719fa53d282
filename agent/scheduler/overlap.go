package scheduler

import (
	"maps"
	"slices"

	"paceline/agent/sys/lists"
	"paceline/agent/transition"
)

// Operation is in flight while a plan is made. The plan does not depend on it, except through the pending records in the CIB.
type Operation struct {
	Node string
	// Resource is the name in the node's history. Empty means that the node cannot be asked: anything may be happening there.
	Resource   string
	Task       string // empty if it is not known
	IntervalMS int64
	Digest     string
	TargetRC   int
	Peer       string // the other node of a live migration
}

// Overlap says how a plan is carried out beside operations in flight.
type Overlap struct {
	// Graph has the actions of the plan under the same IDs. One that is in flight already is a pseudo action here.
	Graph *transition.Graph
	// Gates has one entry for each operation, and so has Foreseen: whether the plan has the operation among its actions, or it changes no fact.
	// The end of any other operation calls for a new plan.
	Gates    []transition.Gate
	Foreseen []bool
	// Free are the real actions that wait for no gate, directly or through others.
	Free []*transition.Action
	// Relieved are those of Free that would wait but for an ordering that was waived.
	Relieved []*transition.Action
}

// Beside works out which actions of the plan have to wait for which operations. Fencings wait for none.
//
// If the plan contains an operation, the plan's own orderings say what waits. Otherwise the plan is
// wrong about that resource, and everything that is tied to the resource waits until the operation has ended and the next plan is made.
// A Result that Plan did not make knows no ties, so all of it waits.
func (r *Result) Beside(ops []Operation) Overlap {
	out := Overlap{Graph: r.Graph, Gates: make([]transition.Gate, len(ops)), Foreseen: make([]bool, len(ops))}
	if len(ops) > 0 && r.world != nil {
		o := newOverlap(r.world, &out)
		o.fill(ops)
		o.verifyWaivers(r.Graph)
	}
	for i, op := range ops {
		if op.Resource != "" {
			out.Gates[i].Node, out.Gates[i].Peer = op.Node, op.Peer
		}
		if r.world != nil {
			continue
		}
		for _, a := range r.Graph.Actions {
			if a.Kind != transition.KindFence {
				out.Gates[i].Holds = append(out.Gates[i].Holds, a.ID)
			}
		}
	}
	held, strictly := heldBy(out.Graph, out.Gates), heldBy(r.Graph, out.Gates)
	for _, a := range out.Graph.Actions {
		if a.Kind == transition.KindPseudo || held[a.ID] {
			continue
		}
		out.Free = append(out.Free, a)
		if strictly[a.ID] {
			out.Relieved = append(out.Relieved, a)
		}
	}
	return out
}

// heldBy returns the IDs of the actions that wait for a gate, directly or through others.
func heldBy(g *transition.Graph, gates []transition.Gate) map[int]bool {
	var todo []int
	for _, gate := range gates {
		todo = append(todo, gate.Holds...)
	}
	if len(todo) == 0 {
		return nil
	}
	held, next := map[int]bool{}, map[int][]int{}
	for _, a := range g.Actions {
		for _, id := range a.After {
			next[id] = append(next[id], a.ID)
		}
	}
	for ; len(todo) > 0; todo = todo[1:] {
		if id := todo[0]; !held[id] {
			held[id] = true
			todo = append(todo, next[id]...)
		}
	}
	return held
}

// overlap builds an Overlap. It only reads the world and the plan's graph: others use them at the same time.
type overlap struct {
	w      *world
	out    *Overlap
	byBase map[string][]*rsc
	onNode map[*node][]*action // real actions of the transition, without fencings
	ties   *ties
	waived map[*edge]bool
}

// hold is the set of actions that one operation holds.
type hold map[*action]bool

func newOverlap(w *world, out *Overlap) *overlap {
	out.Graph = &transition.Graph{Actions: slices.Clone(out.Graph.Actions)}
	o := &overlap{w: w, out: out, byBase: map[string][]*rsc{}, onNode: map[*node][]*action{}, waived: map[*edge]bool{}}
	for _, r := range w.all {
		if base, _ := splitInstance(r.id); r.primitive() {
			o.byBase[base] = append(o.byBase[base], r)
		}
	}
	for _, a := range w.actions {
		if a.holdable() {
			o.onNode[a.node] = append(o.onNode[a.node], a)
		}
	}
	return o
}

// holdable tells whether an action of the transition does something, and is no fencing.
func (a *action) holdable() bool {
	return a.listed && !a.pseudo && (a.kind == transition.KindResource || a.kind == transition.KindCluster)
}

func (a *action) isProbe() bool { return a.task == taskMonitor && a.interval == 0 }

// add holds the actions of everything in a resource that pass a test.
func (h hold) add(r *rsc, want func(*action) bool) {
	r.leaves(func(l *rsc) { h.addFrom(l.acts, want) })
}

func (h hold) addFrom(list []*action, want func(*action) bool) {
	for _, a := range list {
		if a.holdable() && want(a) {
			h[a] = true
		}
	}
}

func anyAction(*action) bool  { return true }
func notProbe(a *action) bool { return !a.isProbe() }
func endsRole(a *action) bool {
	return lowers(a.task) || a.task == taskMigrateTo
}

func (o *overlap) fill(ops []Operation) {
	o.waiveRemoteProbes()
	for i, op := range ops {
		h := hold{}
		var same *action
		if n := o.w.byName[op.Node]; op.Resource == "" {
			o.holdNode(h, n)
		} else {
			same = o.holdOperation(h, op, n)
		}
		o.holdForcers(h, same)
		o.out.Foreseen[i] = same != nil || op.Task == taskNotify
		for a := range h {
			o.out.Gates[i].Holds = append(o.out.Gates[i].Holds, a.id)
		}
		slices.Sort(o.out.Gates[i].Holds)
		if same != nil {
			o.edit(same).Kind = transition.KindPseudo
		}
	}
	o.waiveLoad()
}

// edit replaces an action of the graph by a copy, and returns that.
func (o *overlap) edit(a *action) *transition.Action {
	t := *o.out.Graph.Actions[a.id-1]
	o.out.Graph.Actions[a.id-1] = &t
	return &t
}

// holdNode holds what concerns a node that cannot be asked.
func (o *overlap) holdNode(h hold, n *node) {
	if n == nil {
		return
	}
	h.addFrom(o.onNode[n], anyAction)
	for _, r := range n.running {
		if !r.isSpare() {
			o.holdTied(h, r)
		}
	}
	if n.pending { // what is removed stops whether or not the node returns
		maps.DeleteFunc(h, func(a *action, _ bool) bool { return a.rsc != nil && a.rsc.removed && a.node != n })
	}
	for _, r := range o.w.all {
		if r.primitive() && r.assigned == n {
			h.add(r, notProbe) // it is not stopped where it is while it cannot start
		}
	}
}

// isSpare reports whether nothing on other nodes relies on a clone's instance: it is idle, neither is nor becomes a primary, and another one stays active.
func (r *rsc) isSpare() bool {
	return r.exchangeable() && max(r.role, r.next) != rolePromoted && r.pendingT == "" &&
		slices.ContainsFunc(r.equivalents(), func(l *rsc) bool { return l.current().usable() && !needsAny(l, taskStop, nil) })
}

// holdOperation holds what depends on one operation. It returns the action of the plan that is this very operation, if there is one.
func (o *overlap) holdOperation(h hold, op Operation, n *node) (same *action) {
	instances := o.instances(op.Resource, n)
	watches := op.IntervalMS > 0
	var here []*action
	for _, r := range instances {
		for _, a := range r.acts {
			if a.holdable() && a.node == n {
				here = append(here, a)
			}
		}
	}
	h.addFrom(here, anyAction)
	same = o.match(op, here)
	unplanned := same == nil && (!watches || op.TargetRC == rcNotRunning) // a recurring monitor changes no role, but that of the Stopped role must be canceled
	for _, r := range instances {
		if unplanned || r.removed {
			h.addFrom(o.onNode[n], func(a *action) bool { // it may be another name of r, or move only because of its load
				l := a.rsc
				return endsRole(a) && (l.removed && l.agent == r.agent || sharesService(l, r, n) || l.changesFreely() && l.assigned != n && l.at(l.assigned) == l.at(n))
			})
		}
		if unplanned {
			o.holdTied(h, r)
			o.holdCapacity(h, r, n)
			o.holdCapacity(h, r, o.w.byName[op.Peer])
		}
		if op.Task != taskMonitor && !watches {
			if !r.exchangeable() || r.isRunningOn(n) {
				h.add(r, notProbe)
			}
			o.holdSerial(h, r)
			o.waiveOptional(r)
		}
	}
	if unplanned && (len(instances) == 0 || instances[0].removed) {
		h.addFrom(o.onNode[n], func(a *action) bool { // another resource may be the same service, which either name's probe would find; see orderFormer
			return a.isProbe() || op.Task == taskMonitor && a.task == taskStart && (len(instances) == 0 || a.rsc.agent == instances[0].agent)
		})
		h.addFrom(o.onNode[o.w.byName[op.Peer]], (*action).isProbe)
	}
	if op.Task == taskMonitor && !watches {
		h.addRemovedBefore(here)
	}
	o.holdDeparture(h, n)
	o.holdDeparture(h, o.w.byName[op.Peer])
	return same
}

// instances returns the instances that a name in the history of a node may mean.
func (o *overlap) instances(name string, n *node) []*rsc {
	base, number := splitInstance(name)
	return lists.WithoutFunc(o.byBase[base], func(r *rsc) bool {
		return number >= 0 && r.id != name && !r.exchangeable() && r.knownAs[n] != name
	})
}

// match returns the action that is an operation in flight, among those that the plan has for its instance on its node; nil if there is none.
// It must be the first of them.
func (o *overlap) match(op Operation, here []*action) *action {
	for _, a := range here {
		t, r := o.out.Graph.Actions[a.id-1], a.rsc
		switch c := r.inClone(); {
		case t.Operation != op.Task || t.IntervalMS != op.IntervalMS || t.TargetRC != op.TargetRC:
		case slices.ContainsFunc(here, func(b *action) bool { return b != a && b.precedes(a) }):
		case a.isProbe(), a.interval > 0 && t.Digest == op.Digest:
			return a
		case c != nil && c.clone.notify || r.isRemote || len(r.fills) > 0 || inBundle(r): // what the plan does around it would be done twice
		case a.again, a.task == taskStop, a.task == taskDemote:
			return a
		}
	}
	return nil
}

// precedes reports whether a comes before another action of the same instance on the same node.
func (a *action) precedes(b *action) bool {
	return a.task == taskMigrateTo && b.task == taskStop || slices.ContainsFunc(b.in, func(e *edge) bool { return e.first == a })
}

// holdDeparture keeps a node, and the way to it, until the operation there has ended. A node that has failed is not waited for.
func (o *overlap) holdDeparture(h hold, n *node) {
	if n == nil {
		return
	}
	if leave := o.w.shutdownOf(n); leave != nil && leave.holdable() {
		h[leave] = true
	}
	if n.conn == nil || n.unclean || n.conn.failed || n.conn.container != nil && n.conn.container.failedUnder(n.conn) {
		return
	}
	h.add(n.conn, endsRole)
	if c := n.conn.container; c != nil {
		h.add(c, endsRole)
	}
}

// holdCapacity holds what would take the capacity that a resource may be using on a node without the plan's knowledge.
func (o *overlap) holdCapacity(h hold, r *rsc, n *node) {
	if n == nil || !o.w.opts.byCapacity || len(r.util) == 0 || r.assigned == n || r.isRunningOn(n) {
		return
	}
	for _, other := range o.w.all {
		if other.primitive() && len(other.util) > 0 && other.assigned == n {
			h.add(other, func(a *action) bool {
				return a.is(taskStart, taskMigrateTo, taskMigrateFrom)
			})
		}
	}
}

// holdSerial holds what must not run at the same time as an operation of a resource. The plan orders the two one way only.
func (o *overlap) holdSerial(h hold, r *rsc) {
	for _, other := range o.tied().serial[r.uber()] {
		h.add(other, func(a *action) bool { return a.task != taskMonitor })
	}
}

// holdForcers holds the starts and promotions that force a restart which has to wait. Once they are done, no later plan would know
// that the restart is due.
func (o *overlap) holdForcers(h hold, same *action) {
	seen := map[*action]bool{}
	for todo := slices.Collect(maps.Keys(h)); len(todo) > 0; todo = todo[1:] {
		a := todo[0]
		if seen[a] {
			continue
		}
		seen[a] = true
		for _, e := range a.out {
			if counts(e) && !o.waived[e] {
				todo = append(todo, e.then)
			}
		}
		if a == same || !a.holdable() || !a.interruptsInPlace() {
			continue
		}
		for _, first := range forcers(a.rsc, inverse[a.task]) {
			more := hold{}
			more.add(first.rsc, func(b *action) bool { return b.task == beginning(first.task) && !b.again })
			maps.Copy(h, more)
			todo = slices.AppendSeq(todo, maps.Keys(more))
		}
	}
}

// forcers returns the actions of other resources that make a task of a resource necessary.
func forcers(r *rsc, task string) []*action {
	var out []*action
	for x := r; x != nil; x = x.parent {
		for _, then := range x.acting(task) {
			for _, e := range then.in {
				if counts(e) && e.flags&(forcesThen|upward|restarts) == forcesThen && e.first.rsc != nil && e.first.forces(then) {
					out = append(out, e.first)
				}
			}
		}
	}
	return out
}
