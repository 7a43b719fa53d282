package verify

import "paceline/agent/transition"

// ancestry answers what one action waits for. It searches backwards, breadth first, and only as far as the questions require.
type ancestry struct {
	actions []*transition.Action // by ID
	seen    []int                // by ID: the action from which it was last reached
	queue   []int                // begins with the action itself
	next    int                  // in queue
}

func (o *ancestry) add(a *transition.Action) {
	for len(o.actions) <= a.ID {
		o.actions, o.seen = append(o.actions, nil), append(o.seen, 0)
	}
	o.actions[a.ID] = a
}

// from begins the search for an action. It is called at most once for each.
func (o *ancestry) from(a *transition.Action) { o.queue, o.next = append(o.queue[:0], a.ID), 0 }

// follows reports whether the action waits for the one with that ID, directly or through others.
func (o *ancestry) follows(first int) bool {
	start := o.queue[0]
	for ; o.seen[first] != start && o.next < len(o.queue); o.next++ {
		for _, id := range o.actions[o.queue[o.next]].After {
			if o.seen[id] != start {
				o.seen[id], o.queue = start, append(o.queue, id)
			}
		}
	}
	return o.seen[first] == start
}
