package scheduler

// active lists what is active now, or after the transition.
func (w *world) active(after bool) []Placement {
	out := []Placement{}
	for _, r := range w.all {
		if r.isBundle() {
			out = append(out, w.activeReplicas(r, after)...)
		}
		if r.primitive() && !inBundle(r) {
			out = append(out, w.placements(r, after)...)
		}
	}
	return out
}

// placements lists where a primitive is active now, or after the transition.
func (w *world) placements(r *rsc, after bool) (out []Placement) {
	if after {
		return w.activeAfter(r)
	}
	for _, n := range r.running {
		out = append(out, Placement{r.id, n.name, r.roleOn(n).String()})
	}
	return out
}

// roleOn returns the role of one copy of an active primitive. In an imported state, it is the highest of all copies.
func (r *rsc) roleOn(n *node) role {
	if r.role == rolePromoted && n.stat != nil && n.stat.Boot != "" && !r.promotedOn.has(n) {
		return roleUnpromoted
	}
	return r.role
}

// inside lists what is active in the containers of bundles, now or after the transition.
func (w *world) inside(after bool) []Placement {
	var out []Placement
	for _, r := range w.top {
		if r.bundle == nil || r.bundle.inner == nil {
			continue
		}
		r.bundle.inner.leaves(func(l *rsc) { out = append(out, w.placements(l, after)...) })
	}
	return out
}

// inBundle tells whether r is a part of a bundle, which is listed by its replicas.
func inBundle(r *rsc) bool { return r.uber().isBundle() }

// activeReplicas lists the replicas of a bundle: each on its container's host, in the role of what runs inside.
func (w *world) activeReplicas(r *rsc, after bool) []Placement {
	var out []Placement
	for _, p := range r.bundle.replicas {
		for _, c := range w.placements(p.container, after) {
			if p.inst != nil {
				inner := w.placements(firstLeaf(p.inst), after)
				if len(inner) == 0 {
					continue
				}
				c.Resource, c.Role = p.conn.id, inner[0].Role
			}
			out = append(out, c)
		}
	}
	return out
}

func (w *world) activeAfter(r *rsc) (out []Placement) {
	for _, n := range r.running {
		ro := r.roleOn(n)
		switch {
		case w.will(r, taskStop, n):
			continue
		case w.will(r, taskPromote, n):
			ro = rolePromoted
		case w.will(r, taskDemote, n):
			ro = roleUnpromoted
		}
		out = append(out, Placement{r.id, n.name, ro.String()})
	}
	if n := r.assigned; n != nil && w.will(r, taskStart, n) && (!r.isRunningOn(n) || w.will(r, taskStop, n)) {
		ro := roleStarted
		if r.promotable() && w.will(r, taskPromote, n) {
			ro = rolePromoted
		} else if r.promotable() {
			ro = roleUnpromoted
		}
		out = append(out, Placement{r.id, n.name, ro.String()})
	}
	return out
}
