package scheduler

import (
	"cmp"
	"slices"
	"strconv"

	"paceline/agent/sys/lists"
	"paceline/agent/transition"
)

// action is something that may have to be done. Most are never needed: a resource that stays has a stop and a start all
// the same, so that an ordering can force a restart on it.
type action struct {
	kind     transition.Kind
	task     string
	rsc      *rsc
	node     *node
	interval int64
	key      string

	need     bool // it must be done
	imposed  bool // need was imposed from outside of a collection, and so holds for everything in it
	again    bool // it only repeats a start that is on its way: nothing goes down for it
	alone    bool // of an interleaved instance that has none to go with it on its node
	runnable bool
	pseudo   bool
	dead     bool // replaced by another, never emitted
	why      string
	blocked  string // why it is not runnable
	minimum  int    // runnable when so many of its anyOf inputs are; 0 means that they do not matter

	futile         bool // see lessons
	restartsOthers bool // start or promotion of an instance: what is ordered after its clone restarts for it

	targetRC int
	in, out  []*edge
	marked   bool
	listed   bool // it is in the transition

	notify      string
	notifyLists map[string]any
	cloneLists  map[string]any
	cancelOf    string
	beforeStop  *action // cancel: a stop that makes it needless
	fenceOp     string
	extraMeta   map[string]string
	unless      *action // not needed when that is done
	id          int
}

type actionKey struct {
	rsc      *rsc
	task     string
	node     *node
	interval int64
	variant  string
}

// edgeFlag says what an ordering does beyond ordering.
type edgeFlag uint16

const (
	// needsFirst: then can be done only if first can be.
	needsFirst edgeFlag = 1 << iota
	// forcesThen: when first must be done, then must be too.
	forcesThen
	// forcesFirst: when then must be done, first must be too; if first cannot be, neither can then.
	forcesFirst
	// ifPromoted limits forcesFirst to resources that are promoted now.
	ifPromoted
	// restarts ties the stop of a resource to its own start.
	restarts
	// oneWay: the ordering says nothing about what already runs.
	oneWay
	// upward: need passes from a member to its collection without being imposed on the other members.
	upward
	// anyOf: then needs some of its inputs of this kind, not all.
	anyOf
	// sameNode: does not count if the two are on different nodes.
	sameNode
	// serial: they must not overlap, whichever comes first.
	serial
	// loadOnly: what leaves a node makes room for what comes.
	loadOnly
	// hidden: no ordering at all, only a way for what is impossible to spread.
	hidden
	// halves are the steps of one live migration: to do them in another order would end what is to stay up.
	halves
	// yields: the ordering is dropped if it closes a loop.
	yields
	// guards: safety rule 1 needs the ordering, so it is kept in any loop.
	guards
	// asStarted: the ordering comes from the definition that an instance runs with, and may contradict the configuration.
	asStarted
)

// edge orders two actions.
type edge struct {
	first, then *action
	flags       edgeFlag
	cut         bool // dropped to break a loop
}

// apart tells whether an edge does not count because its actions are on different nodes.
func (e *edge) apart() bool {
	return e.flags&sameNode != 0 && e.first.node != nil && e.then.node != nil && e.first.node != e.then.node
}

// action returns the action of that identity, made if missing.
func (w *world) action(r *rsc, task string, n *node, interval int64) *action {
	return w.actionVariant(r, task, n, interval, "")
}

func (w *world) actionVariant(r *rsc, task string, n *node, interval int64, variant string) *action {
	k := actionKey{r, task, n, interval, variant}
	if a := w.byKey[k]; a != nil {
		return a
	}
	a := &action{kind: transition.KindResource, task: task, rsc: r, node: n, interval: interval,
		runnable: true}
	if r != nil {
		a.key = r.id + "_" + task + "_" + strconv.FormatInt(interval, 10)
		a.futile = w.futile[a.key]
		r.acts = append(r.acts, a)
		if !r.primitive() {
			a.kind, a.pseudo = transition.KindPseudo, true
		}
	}
	w.byKey[k] = a
	w.actions = append(w.actions, a)
	if r != nil && r.primitive() {
		w.judgeRunnable(a)
	}
	return a
}

// pseudoAction returns a mark that belongs to no resource.
func (w *world) pseudoAction(key, variant string, minimum int) *action {
	a := w.actionVariant(nil, key, nil, 0, variant)
	a.pseudo, a.kind, a.key, a.minimum = true, transition.KindPseudo, key, minimum
	return a
}

// is reports whether the action has one of these tasks.
func (a *action) is(tasks ...string) bool { return slices.Contains(tasks, a.task) }

// existing returns an action that is not recurring, if it was made.
func (w *world) existing(r *rsc, task string, n *node) *action {
	return w.byKey[actionKey{r, task, n, 0, ""}]
}

// judgeRunnable decides whether an operation can be carried out where it is meant to.
func (w *world) judgeRunnable(a *action) {
	n, r := a.node, a.rsc
	switch {
	case n == nil:
		a.block("there is no node to run it on")
	case a.isLeftRunning():
	case !n.online:
		a.block(n.name + " is offline")
		if a.task == taskStop && r.managed && !n.unclean && w.opts.fencing && !n.remote() {
			w.mark(n, r.id+" cannot be stopped there: the node is offline")
		}
	case n.pending:
		a.block(n.name + " is joining or unreachable")
	case raises(a.task):
		a.blockFor(w.quorumForbids(a))
	}
}

// isLeftRunning reports whether a is a start or promotion of an unmanaged instance on an offline node that is not lost. It needs neither, so
// its dependents can stay.
func (a *action) isLeftRunning() bool {
	n, r := a.node, a.rsc
	return (n.maintenance || !r.managed && !n.expectedUp) && !n.unclean && (!n.remote() || n.holdsLease() || n.leaves()) && !n.online && r.isRunningOn(n) && raises(a.task)
}

// quorumForbids returns why a start or promotion may not happen in a partition like this one, or "".
func (w *world) quorumForbids(a *action) string {
	switch r, policy := a.rsc, w.opts.noQuorum; {
	case w.quorum, policy == quorumIgnore, r.requires == requireNothing:
	case policy == quorumFreeze:
		if !r.active(false) || r.next > r.role && r.next != roleStarted && (a.task != taskStart || !r.isRunningOn(a.node)) {
			return "there is no quorum, and no-quorum-policy is freeze"
		}
	case policy == quorumDemote && r.promotable() && a.task == taskPromote:
		return "there is no quorum, and no-quorum-policy is demote"
	case policy != quorumDemote || !r.promotable() || !r.isRunningOn(a.node):
		return "there is no quorum"
	}
	return ""
}

// block makes an action one that cannot be done.
func (a *action) block(why string) {
	if a.runnable {
		a.runnable, a.blocked = false, why
	}
}

// blockFor blocks an action for the first reason that is not empty, if there is one.
func (a *action) blockFor(reasons ...string) {
	if why := cmp.Or(reasons...); why != "" {
		a.block(why)
	}
}

// require makes an action one that must be done.
func (a *action) require(why string) bool {
	if a.need {
		return false
	}
	a.need = true
	if a.why == "" {
		a.why = why
	}
	return true
}

// follow makes the mark of a collection one that must be reached, because a member has something to do. It tells whether
// that is news for what is ordered with the mark.
func (a *action) follow(member *action) bool {
	if a.require(member.why) {
		a.again = member.again
		return true
	}
	news := a.again && !member.again
	a.again = a.again && member.again
	return news
}

// order puts first before then.
func (w *world) order(first, then *action, flags edgeFlag) {
	if first == nil || then == nil || first == then {
		return
	}
	const distinct = restarts | upward | anyOf | hidden | sameNode | yields // these would weaken another ordering of the same two actions
	for _, e := range first.out {
		if e.then == then && e.flags&distinct == flags&distinct {
			e.flags |= flags
			return
		}
	}
	e := &edge{first: first, then: then, flags: flags}
	first.out = append(first.out, e)
	then.in = append(then.in, e)
}

// orderBefore puts several actions before one.
func (w *world) orderBefore(firsts []*action, then *action, flags edgeFlag) {
	for _, first := range firsts {
		w.order(first, then, flags)
	}
}

// orderAfter puts several actions after one.
func (w *world) orderAfter(first *action, thens []*action, flags edgeFlag) {
	for _, then := range thens {
		w.order(first, then, flags)
	}
}

func (w *world) orderEach(firsts, thens []*action, flags edgeFlag) {
	for _, first := range firsts {
		w.orderAfter(first, thens, flags)
	}
}

// acting lists the actions of a resource of one task, on every node.
func (r *rsc) acting(task string) []*action {
	return lists.Filter(r.acts, func(a *action) bool { return a.task == task && a.interval == 0 && a.notify == "" && !a.dead })
}

// done tells whether the action will be in the transition. a may be nil.
func (a *action) done() bool { return a != nil && a.need && a.runnable && !a.dead }
