package scheduler

import (
	"fmt"
	"slices"
	"sort"
)

// notifiedTasks are the tasks that have a phase, in the order of the phases.
var notifiedTasks = []string{taskDemote, taskStop, taskStart, taskPromote}

// phase is one kind of change in a clone of which its instances are told before and after.
type phase struct {
	task        string
	lists       map[string]any // see notifyLists
	end         *action
	pre, preOK  *action // "is about to", and everybody has been told
	post, posOK *action // "has", and everybody has been told
}

// actNotifications tells the instances of clones that asked for it what happens to the others. It runs when it is
// settled what happens.
func (w *world) actNotifications() {
	for _, r := range w.all {
		if r.isClone() && r.clone.notify && len(r.kids) > 0 {
			w.notifyClone(r)
		}
	}
}

func (w *world) notifyClone(r *rsc) {
	var phases []*phase
	for _, t := range notifiedTasks {
		begin, end := w.existing(r, t, nil), w.existing(r, ending[t], nil)
		if begin == nil || end == nil || !begin.done() && !end.done() || !w.anyReal(r, t) {
			continue
		}
		phases = append(phases, w.notifyPhase(r, t, begin, end))
	}
	if len(phases) == 0 {
		return
	}
	lists := w.notifyLists(r)
	for i, p := range phases {
		p.lists = lists
		for _, q := range phases[:i] {
			w.order(q.posOK, p.pre, 0)
		}
	}
	r.leaves(func(l *rsc) {
		for _, p := range phases {
			w.notifyInstance(l, p)
		}
		for _, t := range notifiedTasks {
			for _, a := range l.acting(t) {
				a.cloneLists = lists // some agents decide in the operation itself by what happens to the others
			}
		}
	})
	w.notifyMonitors(r, phases)
}

// anyReal tells whether some instance of the clone will really do the task. A start that is only sent again is no news: it was told of when it
// was first sent.
func (w *world) anyReal(r *rsc, task string) bool {
	return slices.ContainsFunc(leafActions(r, task), func(a *action) bool { return a.done() && !a.again })
}

func (w *world) notifyPhase(r *rsc, task string, begin, end *action) *phase {
	p := &phase{task: task, end: end}
	mark := func(op, key string) *action {
		a := w.actionVariant(r, op, nil, 0, key)
		a.key, a.notify = r.id+"_"+key+"_0", key
		a.require("")
		return a
	}
	p.pre = mark(taskNotify, "pre_notify_"+task)
	p.preOK = mark("notified", "confirmed-pre_notify_"+task)
	p.post = mark(taskNotify, "post_notify_"+end.task)
	p.posOK = mark("notified", "confirmed-post_notify_"+end.task)
	w.order(p.pre, p.preOK, 0)
	if b := r.parent; b != nil && task == taskPromote { // replicas that stop are gone before anybody is told
		w.order(w.existing(b, taskStopped, nil), p.pre, 0)
	}
	w.order(p.preOK, begin, 0)
	w.order(p.preOK, p.post, 0)
	w.order(end, p.post, 0)
	w.order(p.post, p.posOK, 0)
	for _, e := range slices.Clone(end.out) {
		if t := e.then; !inside(t.rsc, r) {
			w.order(p.posOK, t, e.flags&sameNode)
		}
	}
	return p
}

func inside(r, outer *rsc) bool {
	for ; r != nil; r = r.parent {
		if r == outer {
			return true
		}
	}
	return false
}

// notifyInstance tells one instance of one phase, where it is active at that time.
func (w *world) notifyInstance(l *rsc, p *phase) {
	started := w.anyReal(l, taskStart) // one whose start is only sent again may be up
	switch p.task {
	case taskStop, taskDemote:
		for _, n := range l.running {
			w.tell(l, n, p, "pre")
			if p.task == taskDemote || !w.will(l, taskStop, n) {
				w.tell(l, n, p, "post")
			}
		}
	case taskStart:
		for _, n := range l.running {
			if !started && !w.will(l, taskStop, n) {
				w.tell(l, n, p, "pre")
			}
		}
		w.tellAfter(l, p, false)
	case taskPromote:
		w.tellAfter(l, p, true)
	}
}

// tellAfter tells an instance where it will be active.
func (w *world) tellAfter(l *rsc, p *phase, pre bool) {
	n := l.assigned
	if n == nil || l.next < roleStarted || (!l.isRunningOn(n) || w.will(l, taskStop, n)) && !w.will(l, taskStart, n) {
		return
	}
	if pre {
		w.tell(l, n, p, "pre")
	}
	w.tell(l, n, p, "post")
}

func (w *world) tell(l *rsc, n *node, p *phase, when string) {
	if !n.operable() || !l.managed || n.bundle && !n.reached() && !raises(p.task) {
		return // a disconnected replica is connected only after what stops in its bundle
	}
	if f := w.fences[n]; f != nil && (n.kind != kindGuest || !f.done() || !raises(p.task)) {
		return // but a guest is there again when something starts on it
	}
	a := w.actionVariant(l, taskNotify, n, 0, when+"-"+p.task)
	a.notify = when + "-" + p.task
	a.require(fmt.Sprintf("instances of %s are notified of each other's actions", l.inClone().id))
	a.notifyLists = p.lists
	if when == "post" && !p.end.done() {
		a.need = false // it will not be complete
		return
	}
	if when == "pre" {
		if c := n.conn; c != nil && len(c.running) == 0 {
			w.order(w.existing(c, taskStart, c.assigned), a, yields)
		}
		w.order(p.pre, a, 0)
		w.order(a, p.preOK, 0)
		return
	}
	w.order(p.post, a, 0)
	w.order(w.existing(l, p.task, n), a, yields) // the end of the phase does not wait for a group that stays incomplete
	w.order(a, p.posOK, 0)
	if p.task == taskStop {
		for _, fence := range w.eachFence {
			w.order(fence, a, 0)
		}
	}
}

// notifyMonitors lets new recurring monitors wait until everybody has been told.
func (w *world) notifyMonitors(r *rsc, phases []*phase) {
	r.leaves(func(l *rsc) {
		for _, a := range l.acts {
			if a.task != taskMonitor || a.interval == 0 || !a.done() {
				continue
			}
			start := w.existing(l, taskStart, a.node)
			for _, p := range phases {
				if p.task != taskStop || !start.done() || start.again {
					w.order(p.posOK, a, 0)
				}
			}
		}
	})
}

// notifyLists says who is what and what happens to whom.
func (w *world) notifyLists(r *rsc) map[string]any {
	pairs := map[string][][]string{}
	var inactive []string
	put := func(list string, l *rsc, n *node) { pairs[list] = append(pairs[list], []string{l.id, n.name}) }
	r.leaves(func(l *rsc) {
		for _, n := range l.running {
			put("active", l, n)
			switch l.role {
			case rolePromoted:
				put("promoted", l, n)
			case roleUnpromoted:
				put("unpromoted", l, n)
			}
		}
		if len(l.running) == 0 {
			inactive = append(inactive, l.id)
		}
		for _, task := range notifiedTasks {
			for _, a := range l.acting(task) {
				if a.done() {
					put(task, l, a.node)
				}
			}
		}
	})
	out := map[string]any{}
	for k, v := range pairs {
		slices.SortFunc(v, slices.Compare)
		out[k] = v
	}
	if len(inactive) > 0 {
		sort.Strings(inactive)
		out["inactive"] = inactive
	}
	var nodes []string
	for _, n := range w.nodes {
		if w.mayHold(r, n) {
			nodes = append(nodes, n.name)
		}
	}
	if len(nodes) > 0 {
		sort.Strings(nodes)
		out["available_nodes"] = nodes
	}
	return out
}

// mayHold tells whether instances of a clone could ever be on a node: it is not left out of their placement. Nothing but
// its own contents ever is in the container of a bundle.
func (w *world) mayHold(r *rsc, n *node) bool {
	switch {
	case n.kind == kindPing:
		return false
	case n.bundle:
		return n.conn != nil && n.conn.uber() == r.uber()
	}
	return r.scores[n.idx] != absent && (!r.exclusive || r.discover[n] == "exclusive")
}
