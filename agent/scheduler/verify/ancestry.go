package verify

import "paceline/agent/transition"

// ancestry answers what one action waits for. It searches backwards, breadth first, and only as far as the questions require.
type ancestry struct {
	after [][]int // by action ID
	seen  []int   // by action ID: the action from which it was last reached
	start int
	queue []int
}

func newAncestry(g *transition.Graph) ancestry {
	last := 0
	for _, a := range g.Actions {
		last = max(last, a.ID)
	}
	o := ancestry{after: make([][]int, last+1), seen: make([]int, last+1)}
	for _, a := range g.Actions {
		o.after[a.ID] = a.After
	}
	return o
}

// from begins the search for an action. It is called at most once for each.
func (o *ancestry) from(a *transition.Action) { o.start, o.queue = a.ID, []int{a.ID} }

// follows reports whether the action waits for first, directly or through others.
func (o *ancestry) follows(first *transition.Action) bool {
	for ; o.seen[first.ID] != o.start && len(o.queue) > 0; o.queue = o.queue[1:] {
		for _, id := range o.after[o.queue[0]] {
			if o.seen[id] != o.start {
				o.seen[id], o.queue = o.start, append(o.queue, id)
			}
		}
	}
	return o.seen[first.ID] == o.start
}
