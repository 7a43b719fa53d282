package scheduler

import (
	"slices"

	"paceline/agent/transition"
)

// actProbes makes a probe for every instance on every node whose state of it is not known.
func (w *world) actProbes() {
	for _, n := range w.nodes {
		if n.unclean || !n.online || n.kind == kindPing {
			continue
		}
		if guestIsNew(n) && (n.needsReset || n.conn.container == nil || !n.conn.container.active(false)) {
			continue // nothing can be left in it
		}
		for _, r := range w.top {
			w.probe(r, n)
		}
	}
}

// guestIsNew tells whether a node is a guest that is started (again) or moved by this transition.
func guestIsNew(n *node) bool {
	if n.kind != kindGuest {
		return false
	}
	c := n.conn.container
	if c == nil {
		return n.conn.assigned != n.conn.current()
	}
	return n.needsReset && len(c.failedOn)+len(n.running) > 0 || len(c.running) == 0 || c.assigned != c.current()
}

// probe makes the probes of r on n.
func (w *world) probe(r *rsc, n *node) {
	switch {
	case r.primitive():
		w.probePrimitive(r, n)
	case r.isBundle():
		w.probeBundle(r, n)
	case r.isClone() && !r.clone.unique:
		w.probeAnonymous(r, n)
	default:
		for _, k := range r.kids {
			w.probe(k, n)
		}
	}
}

// probeAnonymous probes once per node: by the instance that is there or shall be, else by the first.
func (w *world) probeAnonymous(r *rsc, n *node) {
	at := slices.IndexFunc(r.kids, func(k *rsc) bool { return k.claimed == n })
	if at < 0 && len(r.kids) > 0 && (!r.exclusive || r.discover[n] == "exclusive") {
		at = max(0, slices.IndexFunc(r.kids, func(k *rsc) bool { return places(k, n, "") }))
	}
	if at >= 0 {
		w.probe(r.kids[at], n)
	}
}

func (w *world) probePrimitive(r *rsc, n *node) {
	switch {
	case r.stale.has(n) && r.isRunningOn(n) && !r.removed: // where it was active, it can be probed whatever the configuration says
	case !w.opts.probes, !n.isSearchedFor(r), !w.unsearched(r, n), guestIsNew(n) && !w.mayBeOn(r, n): // a guest may migrate with its services, or fail to stop
		return
	}
	a := w.action(r, taskMonitor, n, 0)
	if a.targetRC = r.expectedCode(n); r.migratable && r.migrationSource(n) != nil {
		a.extraMeta = map[string]string{transition.MetaMigrateOrigin: r.migrationSource(n).name}
	}
	a.require("its state there is unknown")
	r.probed.add(n)
}

// isSearchedFor reports whether a node may be probed for r. A deleted connection serves only the probes that are still due.
func (n *node) isSearchedFor(r *rsc) bool {
	return n.discovery && (n.conn == nil || !n.conn.removed || r.stale.has(n) || n.leftRunning(r))
}

// afterMemberProbes lets an action wait until the members have told whether r is there. Remote nodes are left out: the way to them may
// itself wait for the action.
func (w *world) afterMemberProbes(r *rsc, then *action) {
	for _, p := range leafActions(r, taskMonitor) {
		if !p.node.remote() {
			w.order(p, then, 0)
		}
	}
}

// unsearched tells whether a primitive may be on a node of which nobody knows that.
func (w *world) unsearched(r *rsc, n *node) bool {
	if r.known.has(n) || r.removed {
		return false
	}
	if r.container != nil && r.guest == nil && !n.bundle {
		return false // it can be nowhere but in its container
	}
	if n.remote() && (r.isConnection() || r.isDevice()) || n.kind == kindGuest && (holdsGuest(r) || r.definesGuest()) {
		return false // no connection leads on from there, and no guest is in another
	}
	if n.bundle && r.scores[n.idx] == absent {
		return false
	}
	return w.discoverable(r, n)
}

// discoverable tells whether constraints allow to look for r on n.
func (w *world) discoverable(r *rsc, n *node) bool {
	for x := r; x != nil; x = x.parent {
		if x.isBundle() && (n.bundle || r.guest != nil) {
			break // what follows the containers is searched for where it can be
		}
		if x.discover[n] == "never" || x.exclusive && x.discover[n] != "exclusive" {
			return false
		}
	}
	return true
}
