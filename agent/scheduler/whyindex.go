package scheduler

import "paceline/agent/sys/lists"

// whyIndex lets Why answer for one resource without a pass over all. It is built with the plan, because several goroutines may ask.
type whyIndex struct {
	primitives map[string][]*rsc // by the ID and the base name of each, and of its ancestors; in the order of world.all
	awaits     map[string][]int  // by the ID of the later resource: the positions in world.orderings of those that need an active one
}

func (w *world) indexWhy() {
	w.whyIndex = whyIndex{primitives: make(map[string][]*rsc, len(w.all)), awaits: map[string][]int{}}
	for _, r := range w.all {
		if !r.primitive() {
			continue
		}
		r.names(func(name string) {
			if list := w.whyIndex.primitives[name]; len(list) == 0 || list[len(list)-1] != r {
				w.whyIndex.primitives[name] = append(list, r)
			}
		})
	}
	for i, o := range w.orderings {
		if o.then != nil && !o.inverse && o.mandatory && raises(o.firstTask) && o.flags&needsFirst != 0 {
			w.whyIndex.awaits[o.then.id] = append(w.whyIndex.awaits[o.then.id], i)
		}
	}
}

// names calls f with the ID and the base name of a resource and of its ancestors.
func (r *rsc) names(f func(string)) {
	for x := r; x != nil; x = x.parent {
		if f(x.id); x.base != x.id {
			f(x.base)
		}
	}
}

// awaited returns the positions of the orderings that keep r from starting without another resource, in ascending order.
func (w *world) awaited(r *rsc) []int {
	var at []int
	r.names(func(name string) { at = append(at, w.whyIndex.awaits[name]...) })
	return lists.SortUnique(at)
}
