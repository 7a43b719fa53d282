package scheduler

import (
	"slices"

	"paceline/agent/scheduler/verify"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
)

// A plan has orderings that cost nothing while all operations are quick, and that protect nothing. Beside an operation in flight
// they are waived, or a recovery would wait for something that it does not need.

func (o *overlap) waive(e *edge) {
	if !counts(e) || o.waived[e] {
		return
	}
	o.waived[e] = true
	t := o.edit(e.then)
	t.After = lists.Without(t.After, e.first.id)
}

// verifyWaivers restores the orderings of the plan if the graph is unsafe without those that were waived.
func (o *overlap) verifyWaivers(plan *transition.Graph) {
	if len(o.waived) == 0 || verify.Check(o.out.Graph, o.w.facts()) == nil {
		return
	}
	for e := range o.waived {
		o.edit(e.then).After = plan.Actions[e.then.id-1].After
	}
}

// advisory tells whether an ordering is an optional one after the start of a clone that is serving already.
func (k *ordering) advisory() bool {
	if k.flags != 0 || k.inverse || k.then == nil || !k.first.hasInstances() || k.firstTask != taskStart {
		return false
	}
	return slices.ContainsFunc(k.first.instances(), func(instance *rsc) bool {
		return instance.active(true) && !instance.anyLeaf(func(l *rsc) bool {
			return l.startPending || slices.ContainsFunc(l.acting(taskStop), func(a *action) bool { return a.need })
		})
	})
}

// waiveOptional lets what is optionally ordered after a clone go on while one of its instances is busy, if another one is serving.
func (o *overlap) waiveOptional(busy *rsc) {
	c := busy.uber()
	if !c.hasInstances() {
		return
	}
	for _, k := range o.w.orderings {
		if k.first != c || !k.advisory() {
			continue
		}
		for _, then := range o.w.beginsOf(k.then, k.thenTask) {
			for _, e := range then.in {
				if e.first.rsc == c && e.first.task == taskRunning && e.flags == 0 {
					o.waive(e)
				}
			}
		}
	}
}

// waiveLoad lets starts on a node go on while stops there are held, if the node has the capacity for both.
func (o *overlap) waiveLoad() {
	if !o.w.opts.byCapacity {
		return
	}
	held := heldBy(o.out.Graph, o.out.Gates)
	for _, n := range o.w.nodes {
		mark := o.w.byKey[actionKey{nil, "load_stopped_" + n.name, nil, 0, "load"}]
		if mark == nil {
			continue
		}
		var late []*edge
		used, fits := map[string]int{}, true
		for _, e := range inputs(mark) {
			if !held[e.first.id] || e.first.rsc == nil {
				continue
			}
			late, fits = append(late, e), fits && !e.first.rsc.removed // its utilization is no longer known
			for name, amount := range e.first.rsc.util {
				used[name] += max(amount, 0)
			}
		}
		for _, e := range late {
			if fits && fitsOn(n, used) {
				o.waive(e)
			}
		}
	}
}

// waiveRemoteProbes lets actions on other nodes go on without the probes of a guest or remote node that is booting. The plan that starts
// or fences it assumes the same: nothing can be left on it.
func (o *overlap) waiveRemoteProbes() {
	for _, n := range o.w.nodes {
		if !booting(n) {
			continue
		}
		for _, p := range o.onNode[n] {
			for _, e := range p.out {
				if t := e.then; p.isProbe() && t.node != n && t.rsc != n.conn && t.rsc != n.conn.container && !t.interruptsInPlace() {
					o.waive(e)
				}
			}
		}
	}
}

// interruptsInPlace reports whether an action stops or demotes a healthy instance that stays on its node.
func (a *action) interruptsInPlace() bool {
	return lowers(a.task) && a.node != nil && a.rsc.assigned == a.node && !a.rsc.failed
}

// booting tells whether the cluster has fenced a remote node or started the container of a guest, and has had no connection to it since.
func booting(n *node) bool {
	if n.kind == kindRemote && n.conn != nil && n.stat != nil {
		return n.stat.Fenced != "" && n.stat.InCCM != "true" && len(n.stat.Resources) == 0
	}
	if n.kind != kindGuest || n.container() == nil || len(n.conn.container.running) != 1 {
		return false
	}
	if s := n.stat; s != nil && (s.InCCM == "true" || len(s.Resources) > 0) {
		return false
	}
	c := n.conn.container
	return slices.ContainsFunc(c.hist.on(c.current()), func(k *record) bool { return k.task == taskStart && !k.failed })
}
