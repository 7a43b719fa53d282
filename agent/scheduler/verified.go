package scheduler

import (
	"slices"

	"paceline/agent/cib/instance"
	"paceline/agent/scheduler/verify"
	"paceline/agent/transition"
)

// verified returns the graph without what the verifier holds back, and the rules that it would have broken. The actions that are held back count
// as blocked.
func (w *world) verified(g *transition.Graph) (safe *transition.Graph, unsafe []string) {
	if len(g.Actions) == 0 {
		return g, nil
	}
	held := map[int]bool{}
	for _, h := range verify.Check(g, w.facts()) {
		held[h.Action.ID] = true
		if h.Why != "" {
			unsafe = append(unsafe, h.Action.Label()+": "+h.Why)
		}
	}
	if unsafe == nil {
		return g, nil
	}
	for _, a := range w.actions {
		if a.listed && held[a.id] {
			a.block("the safety check of the plan held it back, which is a bug in paceline")
		}
		a.listed = false
	}
	return w.emit(), unsafe
}

// facts describes the state before the transition to the verifier. It reads no action and no ordering.
func (w *world) facts() verify.State {
	s := verify.State{Instances: make([]verify.Instance, 0, len(w.all)), Nodes: map[string]verify.Node{}}
	for _, n := range w.nodes {
		f := verify.Node{Maintenance: n.maintenance, Lost: w.needsFencing(n)}
		if n.container() != nil {
			f.Container = n.conn.container.id
		}
		if n.conn != nil && !n.online && !f.Lost {
			f.Connection = n.conn.id
		}
		s.Nodes[n.name] = f
	}
	var unknown, shared []string // neighbors are mostly unknown on the same nodes
	for _, r := range w.all {
		if !r.primitive() {
			continue
		}
		in := verify.Instance{Name: r.id, Promoted: r.mayBePromoted(), Unmanaged: !r.managed, Harmless: r.isDevice()}
		if c := r.inClone(); c != nil {
			in.Clone, in.PromotedMax = r.base, c.clone.promotedMax
			if !c.clone.unique {
				in.Max = c.clone.max
			}
		}
		for _, n := range r.copies() {
			in.Active = append(in.Active, n.name)
		}
		unknown = unknown[:0]
		for _, n := range w.nodes {
			if w.mayBeOn(r, n) {
				unknown = append(unknown, n.name)
			}
		}
		if !slices.Equal(unknown, shared) {
			shared = slices.Clone(unknown)
		}
		in.Unknown = shared
		s.Instances = append(s.Instances, in)
	}
	return s
}

// needsFencing reports whether only a fencing ends what a node runs.
func (w *world) needsFencing(n *node) bool {
	return n.kind == kindGuest && n.needsReset || n.unclean && w.canFence(n)
}

// copies lists the nodes where a primitive is active, or where an incomplete migration may have left it.
func (r *rsc) copies() []*node {
	return append(slices.Clip(r.running), r.dangling...)
}

// mayBePromoted includes an instance whose probe has failed after an operator may have promoted it.
func (r *rsc) mayBePromoted() bool {
	if r.role == rolePromoted || r.failed && r.failedTask == taskDemote {
		return true
	}
	if !r.failed || len(r.running) == 0 {
		return false
	}
	op := r.defining(r.current())
	return instance.MayBePromoted(op) || op != nil && slices.Contains(op.Extra, instance.ResumedNote)
}

// mayBeOn reports whether a primitive may be active on a node where it was not probed. On a node that is joining and is not fenced, that
// takes evidence: a stale state, or a policy that has left it to an operator.
// The latter covers compact records, which are deleted instead of marked.
func (w *world) mayBeOn(r *rsc, n *node) bool {
	switch {
	case !w.unsearched(r, n) || r.filler || n.kind == kindPing || !n.isSearchedFor(r):
		return false
	case w.needsFencing(n):
		return true
	}
	asked := n.reached() && !n.pending && !booting(n) && !(guestIsNew(n) && slices.ContainsFunc(r.likes(), func(l *rsc) bool { return l.active(false) }))
	return w.opts.probes && !n.unclean && (asked || n.reached() && (r.stale.has(n) || n.expectedUp && n.leftRunning(r)))
}
