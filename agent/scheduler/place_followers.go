package scheduler

// A resource is placed where those that must run with it fit too, but that reserves nothing. They are therefore placed next, before an unrelated
// resource of their priority takes their capacity and they have to stop.

// followers are the primitives and groups that need capacity and must run with another.
type followers struct {
	waiting map[*rsc][]*rsc // by the top-level resource that they follow, until it is placed
	due     map[int][]*rsc  // by priority
}

// findFollowers returns the followers among the resources. There are none unless capacity limits the placement.
func (w *world) findFollowers(order []*rsc) followers {
	f := followers{waiting: map[*rsc][]*rsc{}, due: map[int][]*rsc{}}
	if !w.opts.byCapacity {
		return f
	}
	for _, r := range order {
		for _, leader := range leaders(r) {
			f.waiting[leader] = append(f.waiting[leader], r)
		}
	}
	return f
}

// leaders returns the top-level primitives and groups with which r must run, if r is a follower.
func leaders(r *rsc) (out []*rsc) {
	if r.hasInstances() || len(firstLeaf(r).util) == 0 {
		return nil
	}
	for _, c := range r.withList() {
		if c.score >= infinity && !c.pri.hasInstances() {
			out = append(out, c.pri.uber())
		}
	}
	return out
}

// release makes the followers of a placed resource due, and those of the resources that were placed for its sake.
func (f followers) release(r *rsc) {
	if len(f.waiting) == 0 {
		return
	}
	for _, follower := range f.waiting[r] {
		f.due[follower.priority] = append(f.due[follower.priority], follower)
	}
	delete(f.waiting, r)
	for _, leader := range leaders(r) {
		if f.waiting[leader] != nil {
			f.release(leader)
		}
	}
}

// placeFollowers places the due followers of a priority.
func (w *world) placeFollowers(f followers, priority int) {
	for len(f.due[priority]) > 0 {
		r := f.due[priority][0]
		f.due[priority] = f.due[priority][1:]
		w.place(r, nil)
		f.release(r)
	}
}
