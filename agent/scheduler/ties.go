package scheduler

import "slices"

// ties are the dependencies between top-level resources, whether or not the plan has actions for them.
type ties struct {
	dependents    map[*rsc][]*rsc // come after it, or are placed by it
	prerequisites map[*rsc][]*rsc // the reverse
	needs         map[*rsc][]*rsc // those of prerequisites that have to be active
	serial        map[*rsc][]*rsc
	behind        map[*rsc][]*action // by connection: the actions on its remote node
}

func (o *overlap) tied() *ties {
	if o.ties == nil {
		o.ties = o.w.ties()
	}
	return o.ties
}

func (w *world) ties() *ties {
	t := &ties{dependents: map[*rsc][]*rsc{}, prerequisites: map[*rsc][]*rsc{}, needs: map[*rsc][]*rsc{}, serial: map[*rsc][]*rsc{}, behind: map[*rsc][]*action{}}
	for _, a := range w.actions {
		if a.rsc != nil && a.node != nil && a.node.conn != nil {
			t.behind[a.node.conn] = append(t.behind[a.node.conn], a)
		}
	}
	tie := func(first, then *rsc, needed bool) {
		if first, then = first.uber(), then.uber(); first != then {
			t.dependents[first] = append(t.dependents[first], then)
			t.prerequisites[then] = append(t.prerequisites[then], first)
			if needed {
				t.needs[then] = append(t.needs[then], first)
			}
		}
	}
	before := map[*action][]*rsc{} // by the mark between two sets
	for _, k := range w.orderings {
		switch {
		case k.gateThen != nil:
			before[k.gateThen] = append(before[k.gateThen], k.first)
		case k.gate != nil:
			for _, first := range before[k.gate] {
				tie(first, k.then, true)
			}
		case k.flags&serial != 0:
			t.serial[k.first.uber()] = append(t.serial[k.first.uber()], k.then)
			t.serial[k.then.uber()] = append(t.serial[k.then.uber()], k.first)
		case k.inverse, k.advisory():
		case k.firstTask == taskStop && k.thenTask == taskStop: // written from the other end, and may be symmetrical
			tie(k.first, k.then, false)
			tie(k.then, k.first, true)
		default:
			tie(k.first, k.then, k.firstTask != taskStop)
		}
	}
	for _, c := range w.colocations {
		if c.mandatory() {
			tie(c.pri, c.dep, c.score > 0)
		}
		if c.score <= banned {
			tie(c.dep, c.pri, false)
		}
	}
	return t
}

// prerequisitesOf returns what has to be active for a top-level resource, directly or not.
func (w *world) prerequisitesOf(r *rsc) []*rsc {
	return reachable(r, w.cachedTies().needs)[1:]
}

// cachedTies may be older than the actions, so only what follows from constraints is valid.
func (w *world) cachedTies() *ties {
	if w.tied == nil {
		w.tied = w.ties()
	}
	return w.tied
}

// eachTied visits the actions that rely on the state of a resource: all of its own and of its dependents, including those on their remote nodes, and
// those that would take away something that it depends on.
func (t *ties) eachTied(r *rsc, visit func(*action)) {
	for _, then := range reachable(r.uber(), t.dependents) {
		then.leaves(func(l *rsc) {
			for _, a := range slices.Concat(l.acts, t.behind[l]) {
				visit(a)
			}
		})
	}
	for _, first := range reachable(r.uber(), t.prerequisites) {
		first.leaves(func(l *rsc) {
			for _, a := range l.acts {
				if endsRole(a) {
					visit(a)
				}
			}
		})
	}
}

// holdTied holds the actions that rely on the state of a resource.
func (o *overlap) holdTied(h hold, r *rsc) {
	o.tied().eachTied(r, func(a *action) {
		if a.holdable() {
			h[a] = true
		}
	})
}

// reachable returns a resource and all that the links lead to.
func reachable(from *rsc, links map[*rsc][]*rsc) []*rsc {
	out, seen := []*rsc{from}, map[*rsc]bool{from: true}
	for i := 0; i < len(out); i++ {
		for _, r := range links[out[i]] {
			if !seen[r] {
				seen[r] = true
				out = append(out, r)
			}
		}
	}
	return out
}
