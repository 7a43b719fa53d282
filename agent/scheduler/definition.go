package scheduler

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
)

// An active instance has a recorded transition.Definition. That follows the configuration until the instance is outdated, and then says how it stops.

// outdated reports whether an instance was removed, is promoted but no longer promotable, or must restart for another agent or other parameters.
func (r *rsc) outdated() bool {
	return r.removed || r.losesRoles() || r.restart && len(r.changedOn)+len(r.otherAgent) > 0
}

// losesRoles reports whether a configured instance is promoted, but is not promotable any more.
func (r *rsc) losesRoles() bool { return !r.removed && r.role == rolePromoted && !r.promotable() }

// defining returns the record with the definition of an instance on a node; nil if there is none.
func (r *rsc) defining(n *node) *cib.OpRecord {
	list := r.hist.on(n)
	for i, k := range slices.Backward(list) {
		if strings.HasSuffix(k.op.ID, "_last_0") && (k.task == taskMigrateTo || everActive(list[i:i+1])) {
			return k.op
		}
	}
	return nil
}

// runsWith returns the recorded definition of an instance on a node. The target of an incomplete migration has that of the source.
func (r *rsc) runsWith(n *node) transition.Definition {
	op := r.defining(n)
	for i := 0; op == nil && i < len(r.running); i++ {
		op = r.defining(r.running[i])
	}
	return transition.DefinitionOf(op)
}

// configured returns the definition that an instance would start with.
func (w *world) configured(r *rsc) transition.Definition {
	timeout := func(meta map[string]string) int64 {
		if ms := w.timeoutOf(meta); ms != defaultTimeoutMS {
			return ms
		}
		return 0
	}
	stop := w.opMeta(r, taskStop, 0)
	d := transition.Definition{StopTimeoutMS: timeout(stop), Dependencies: r.dependencies, UsesCapacity: len(r.util) > 0}
	d.SparesNode = stop["on-fail"] == "block" || stop["on-fail"] == "ignore"
	if r.promotable() || r.role == rolePromoted {
		d.DemoteTimeoutMS = timeout(w.opMeta(r, taskDemote, 0))
	}
	return d
}

// define adds the configured definition to an operation that may leave an instance active.
func (w *world) define(t *transition.Action, r *rsc) {
	switch t.Operation {
	case taskStop, taskNotify, taskDelete, taskCancel:
	default:
		d := w.configured(r)
		t.Definition, t.StopTimeoutMS, t.DemoteTimeoutMS = &d, d.StopTimeoutMS, d.DemoteTimeoutMS
	}
}

// timeout returns an operation's timeout in milliseconds. A redefined instance stops within the longer of the recorded and the configured one.
func (a *action) timeout(configured int64) int64 {
	if !a.rsc.outdated() || !lowers(a.task) {
		return configured
	}
	d := a.rsc.runsWith(a.node)
	ms := d.StopTimeoutMS
	if a.task == taskDemote {
		ms = d.DemoteTimeoutMS
	}
	if a.rsc.removed && ms > 0 {
		return ms
	}
	return max(cmp.Or(ms, defaultTimeoutMS), configured)
}

// findDependencies gives each primitive those that stop after it, by its group and the order constraints.
func (w *world) findDependencies() {
	for _, g := range w.all {
		if g.clone != nil && g.clone.ordered {
			g.dependOn(g, transition.DependencyOnEarlierNodes)
		}
		for i := 1; g.isGroup() && g.ordered && i < len(g.kids); i++ {
			flags := transition.DependencyMandatory | flagIf(g.inClone() != nil, transition.DependencyLocal)
			g.kids[i].dependOn(g.kids[i-1], flags)
			if g.promotable() {
				g.kids[i].dependOn(g.kids[i-1], flags|transition.DependencyOfPromoted|transition.DependencyOnPromoted)
			}
		}
	}
	for _, n := range w.nodes {
		if n.kind == kindGuest && !n.bundle && n.container() != nil {
			n.conn.dependOn(n.conn.container, 0)
		}
	}
	for _, o := range w.orderings {
		if o.ordersStops() && !strings.HasPrefix(o.id, "#") {
			o.first.dependOn(o.then, flagIf(o.flags&forcesFirst != 0, transition.DependencyMandatory)|
				flagIf(o.first.clone != nil && o.first.clone.interleave && o.then.clone != nil, transition.DependencyLocal)|
				flagIf(o.firstTask == taskDemote, transition.DependencyOfPromoted)|flagIf(o.thenTask == taskDemote, transition.DependencyOnPromoted))
		}
	}
	instances := w.instancesByRef()
	for _, r := range w.all { // a stopped instance records nothing, so its dependents record what lies beyond it
		for i := 0; r.isLive() && i < len(r.dependencies); i++ {
			for _, on := range instances[r.dependencies[i].On] {
				for k := 0; !on.isLive() && k < len(on.dependencies); k++ {
					r.dependencies = lists.AppendNew(r.dependencies, through(r.dependencies[i], on.dependencies[k]))
				}
			}
		}
	}
}

// isLive reports whether a primitive is active, or has been given a node.
func (r *rsc) isLive() bool { return len(r.running) > 0 || r.assigned != nil }

// through returns the dependency that follows from one on a resource, and one of that resource. It orders stops, and forces none.
func through(first, next transition.Dependency) transition.Dependency {
	if next.Flags&transition.DependencyOfPromoted != 0 && first.Flags&transition.DependencyOnPromoted == 0 {
		next.Flags &^= transition.DependencyOnPromoted // what precedes a stop need not precede the demotion
	}
	next.Flags &= transition.DependencyOnEarlierNodes | transition.DependencyOnPromoted | transition.DependencyLapsed | first.Flags&transition.DependencyLocal
	next.Flags |= first.Flags & (transition.DependencyOnEarlierNodes | transition.DependencyOfPromoted | transition.DependencyLapsed)
	return next
}

func (w *world) instancesByRef() map[transition.Ref][]*rsc {
	out := map[transition.Ref][]*rsc{}
	for _, r := range w.all {
		if r.primitive() {
			out[r.ref()] = append(out[r.ref()], r)
		}
	}
	return out
}

// ordersStops reports whether an ordering is between stops or demotions.
func (o *ordering) ordersStops() bool {
	return o.first != nil && o.then != nil && lowers(o.firstTask) && lowers(o.thenTask)
}

func flagIf[F edgeFlag | transition.DependencyFlags](set bool, flag F) F {
	if set {
		return flag
	}
	return 0
}

// dependOn makes the primitives in r depend on those in another resource.
func (r *rsc) dependOn(on *rsc, flags transition.DependencyFlags) {
	kids := on.kids
	switch {
	case on.primitive():
		d := transition.Dependency{On: on.ref(), Flags: flags}
		r.leaves(func(l *rsc) { l.dependencies = append(l.dependencies, d) })
	case len(kids) > 0 && (on.clone != nil || on.isGroup() && on.ordered):
		kids = kids[len(kids)-1:] // instances share their name, and the last member depends on the others
	}
	for _, k := range kids {
		r.dependOn(k, flags)
	}
}

// ref is the same for all instances of a primitive.
func (r *rsc) ref() transition.Ref { return transition.RefOf(cib.BaseID(r.id)) }

// nameOn returns the name of an active instance in the history of a node.
func (r *rsc) nameOn(n *node) string { return cmp.Or(r.knownAs[n], r.historyName()) }

// activeRefs returns the active primitives, and for each whether it has an outdated instance.
func (w *world) activeRefs() map[transition.Ref]bool {
	out := map[transition.Ref]bool{}
	for _, r := range w.all {
		if len(r.running) > 0 {
			ref := r.ref()
			out[ref] = out[ref] || r.outdated()
		}
	}
	return out
}

// DefinitionUpdates returns the changes that make the definitions of active instances follow the configuration, as after a new constraint or an upgrade.
func (r *Result) DefinitionUpdates() []cib.Change { return r.definitions }

// DefinitionUpdates is Result.DefinitionUpdates without a plan.
func DefinitionUpdates(c *cib.CIB, now time.Time) []cib.Change {
	w := unpack(c, now)
	w.unpackConstraints()
	w.checkParameters()
	w.findDependencies()
	return w.definitionUpdates()
}

func (w *world) definitionUpdates() (changes []cib.Change) {
	var refs map[transition.Ref]bool
	for _, r := range w.all {
		for _, n := range r.running {
			op := r.defining(n)
			if op == nil || r.removed || n.lost() || n.stat == nil {
				continue
			}
			old, next := transition.DefinitionOf(op), w.configured(r)
			if next.Disks, next.Origins, next.MigratedAt = old.Disks, old.Origins, old.MigratedAt; old.Disks == nil { // an earlier release may have started it
				next.Disks = w.disksOf(r)
			}
			if next.Equal(old) {
				continue
			}
			if refs == nil {
				refs = w.activeRefs()
			}
			if next = r.merged(old, next, refs); !next.Equal(old) && op.ID == r.nameOn(n)+"_last_0" {
				update := &cib.RecordOp{NodeID: n.stat.ID, Resource: r.nameOn(n), Record: *op, Amends: true}
				next.Store(&update.Record)
				changes = append(changes, cib.Change{RecordOp: update})
			}
		}
	}
	return changes
}

// merged returns the configured definition with what remains of the recorded one. An outdated instance only takes longer timeouts. Any other
// keeps its former dependencies while they are active, because it may still use them.
func (r *rsc) merged(old, next transition.Definition, refs map[transition.Ref]bool) transition.Definition {
	if r.outdated() {
		old.StopTimeoutMS, old.DemoteTimeoutMS = longer(old.StopTimeoutMS, next.StopTimeoutMS), longer(old.DemoteTimeoutMS, next.DemoteTimeoutMS)
		return old
	}
	for _, d := range old.Dependencies {
		outdated, active := refs[d.On]
		current := transition.Dependency{On: d.On, Flags: d.Flags &^ transition.DependencyLapsed}
		if active && !slices.Contains(r.dependencies, current) {
			d.Flags |= flagIf(!outdated, transition.DependencyLapsed)
			next.Dependencies = append(slices.Clip(next.Dependencies), d)
		}
	}
	return next
}

// longer returns the longer of two timeouts, where 0 is the default.
func longer(a, b int64) int64 {
	if cmp.Or(b, defaultTimeoutMS) > cmp.Or(a, defaultTimeoutMS) {
		return b
	}
	return a
}
