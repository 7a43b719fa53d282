package scheduler

import (
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// Unwatched is what the cluster leaves to an operator, who may start, stop or move it.
type Unwatched struct {
	Nodes      nameSet         // in maintenance, or remote and disconnected
	Primitives nameSet         // unmanaged, blocked, or active on a node in maintenance, also under a former name
	Leaving    nameSet         // nodes that are shutting down, and remote nodes whose connection is about to stop
	Standby    nameSet         // nodes in standby, where a package upgrade may start a service
	Drained    nameSet         // those of Standby that an operator has put there
	Maintained nameSet         // those of Primitives that are in maintenance
	Instances  map[Hosted]bool // primitives that are active on a node in maintenance, or whose place is kept there
	Arriving   map[Hosted]bool // those of Primitives that are active on a node only by the record of their migration's source
	// Missing has those of Primitives that contain a guest, and run on no node that is up. An operator may have moved them.
	Missing nameSet
	// Filled has the roles that the plan gives to an instance, although an operator may have filled them on one of Nodes.
	Filled map[PrimitiveRole]bool
}

// Hosted is a primitive on a node.
type Hosted struct{ Primitive, Node string }

// PrimitiveRole is the started or promoted role of a primitive.
type PrimitiveRole struct {
	Primitive string
	Promoted  bool
}

// Unwatched returns what the plan leaves to an operator.
func (r *Result) Unwatched() Unwatched {
	out := Unwatched{nameSet{}, nameSet{}, nameSet{}, nameSet{}, nameSet{}, nameSet{}, map[Hosted]bool{}, map[Hosted]bool{}, nameSet{}, map[PrimitiveRole]bool{}}
	if r.world == nil {
		return out
	}
	for _, n := range r.world.nodes {
		if n.maintenance || n.kind == kindRemote && n.conn != nil && n.conn.assigned == nil && !n.online {
			out.Nodes[n.name] = true
		}
		if n.kind != kindGuest && n.shutdown && n.online {
			out.Leaving[n.name] = true
		}
		out.Standby[n.name] = n.standby
		out.Drained[n.name] = settings.True(n.attrs["standby"], false)
		for i := 0; n.maintenance && i < len(r.world.all); i++ {
			if p := r.world.all[i]; p.primitive() && (p.isRunningOn(n) || p.exchangeable() && p.inClone().clone.withheld.has(n)) {
				out.Instances[Hosted{cib.BaseID(p.id), n.name}] = true
			}
		}
	}
	for _, p := range r.world.all {
		if id := cib.BaseID(p.id); p.primitive() && (!p.managed || p.formerWhy != "") {
			out.Primitives[id], out.Maintained[id] = true, p.maintenance || r.world.opts.maintenance
			if holdsGuest(p) && p.isMissing() {
				out.Missing[id] = true
			}
			for _, n := range p.running {
				if !p.blocked && !p.removed && !everActive(p.hist.on(n)) {
					out.Arriving[Hosted{id, n.name}] = true
				}
			}
		}
	}
	for _, a := range r.world.actions {
		if p := a.rsc; len(out.Nodes) > 0 && a.done() && p != nil && p.primitive() &&
			(a.task == taskPromote || a.task == taskStart && (p.failed || len(p.running) == 0 || p.current().lost())) {
			out.Filled[PrimitiveRole{cib.BaseID(p.id), a.task == taskPromote}] = true
		}
	}
	return out
}
