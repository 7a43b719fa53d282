package alerts

import (
	"maps"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

const (
	// WaitingMax bounds the queue, to a megabyte or two.
	WaitingMax = 4000
	// AgeMax is the age at which an undelivered event is dropped.
	AgeMax = 24 * time.Hour
)

// entry is an event that waits for receivers.
type entry struct {
	Event
	For []string `json:"for"` // keys of receivers
}

// queue holds the undelivered events and each receiver's progress, on every voter. It does no I/O and is not safe for concurrent use.
type queue struct {
	state
	before *cib.CIB // the state that the next commit is compared with
}

// state is the part of a queue that nodes exchange and persist.
type state struct {
	Last    Position        `json:"last"` // of the latest event or commit
	Waiting []entry         `json:"waiting,omitempty"`
	Marks   map[string]mark `json:"marks,omitempty"`  // progress by receiver key
	Lost    map[string]int  `json:"lost,omitempty"`   // dropped events not yet reported, by receiver key
	Open    []finding       `json:"open,omitempty"`   // reported findings
	Looked  uint64          `json:"looked,omitempty"` // incremented whenever Open changes
	Firing  []Event         `json:"firing,omitempty"` // see track
	// Current is set if Firing is complete. After a restart it may not be, until the node is elected or gets the list from another.
	Current bool `json:"current,omitempty"`
}

// mark is a receiver's progress.
type mark struct {
	At   Position  `json:"at"`   // the latest delivered event
	When time.Time `json:"when"` // time of that delivery
}

// applyCommit queues the events of a revision committed at that time, and reports whether there were any.
func (q *queue) applyCommit(revision uint64, at time.Time, now *cib.CIB) bool {
	before, last := q.before, q.Last.Revision
	q.before = now
	if revision <= last && before != nil {
		return false
	}
	var events []Event
	receivers := Receivers(&now.Configuration)
	if len(receivers) > 0 {
		events = derive(before, now)
		for i := range events {
			events[i].Time = at
		}
		q.Firing, events = track(q.Firing, events, now)
	} else {
		q.Firing = nil
	}
	// Events of revisions that this node skipped get the earliest possible position, so that delivered ones are not sent again.
	first := revision
	if before != nil && last != 0 {
		first = min(revision, last+1)
	}
	for i := range events {
		events[i].At, events[i].Time = Position{first, i}, at
	}
	q.Last = Position{revision, max(len(events)-1, 0)}
	return q.add(receivers, events...)
}

// appendEvents queues events that do not come from a commit, after all others.
func (q *queue) appendEvents(receivers []Receiver, at time.Time, events ...Event) bool {
	for i := range events {
		q.Last.Number++
		events[i].At, events[i].Time = q.Last, at
	}
	return q.add(receivers, events...)
}

func (q *queue) add(receivers []Receiver, events ...Event) bool {
	before := len(q.Waiting)
	for _, e := range events {
		if before > 0 && q.Waiting[before-1].At.Compare(e.At) >= 0 && slices.ContainsFunc(q.Waiting, func(w entry) bool { return w.At == e.At }) {
			continue // already received from another node
		}
		var keys []string
		for _, r := range receivers {
			if r.Wants(e) && e.At.Compare(q.mark(r.Key)) > 0 {
				keys = append(keys, r.Key)
			}
		}
		if len(keys) > 0 {
			q.Waiting = append(q.Waiting, entry{e, keys})
		}
	}
	added := len(q.Waiting) > before
	if added && before > 0 && q.Waiting[before-1].At.Compare(q.Waiting[before].At) > 0 {
		q.sort()
	}
	q.dropOldest(len(q.Waiting) - WaitingMax)
	return added
}

func (q *queue) sort() {
	slices.SortStableFunc(q.Waiting, func(a, b entry) int { return a.At.Compare(b.At) })
}

// mark returns a receiver's progress; without any, a position before all events.
func (q *queue) mark(key string) Position {
	if m, ok := q.Marks[key]; ok {
		return m.At
	}
	return Position{Revision: 0, Number: -1}
}

func (q *queue) dropOldest(n int) {
	for ; n > 0 && len(q.Waiting) > 0; n-- {
		for _, key := range q.Waiting[0].For {
			q.countLost(key, 1)
		}
		q.Waiting = q.Waiting[1:]
	}
}

func (q *queue) countLost(key string, n int) {
	if q.Lost == nil {
		q.Lost = map[string]int{}
	}
	q.Lost[key] += n
}

// expire drops the events that are older than before.
func (q *queue) expire(before time.Time) {
	n := 0
	for n < len(q.Waiting) && q.Waiting[n].Time.Before(before) {
		n++
	}
	q.dropOldest(n)
}

// next returns the oldest events, at most max, that wait for a receiver.
func (q *queue) next(key string, max int) []Event {
	var out []Event
	for i := range q.Waiting {
		if slices.Contains(q.Waiting[i].For, key) {
			if out = append(out, q.Waiting[i].Event); len(out) == max {
				break
			}
		}
	}
	return out
}

// markDelivered advances a receiver's progress. An older position is ignored.
func (q *queue) markDelivered(key string, m mark) {
	if m.At.Compare(q.mark(key)) <= 0 {
		return
	}
	if q.Marks == nil {
		q.Marks = map[string]mark{}
	}
	q.Marks[key] = m
	q.forget(func(e Position, k string) bool { return k == key && e.Compare(m.At) <= 0 })
}

// forget removes from entries the receivers that drop selects, and then the entries without receivers.
func (q *queue) forget(drop func(at Position, key string) bool) {
	var kept []entry
	for _, e := range q.Waiting {
		keys := lists.WithoutFunc(e.For, func(k string) bool { return drop(e.At, k) })
		if len(keys) > 0 {
			kept = append(kept, entry{e.Event, keys})
		}
	}
	q.Waiting = kept
}

// retain forgets all other receivers.
func (q *queue) retain(receivers []Receiver) {
	known := map[string]bool{}
	for _, r := range receivers {
		known[r.Key] = true
	}
	q.forget(func(_ Position, key string) bool { return !known[key] })
	maps.DeleteFunc(q.Marks, func(k string, _ mark) bool { return !known[k] })
	maps.DeleteFunc(q.Lost, func(k string, _ int) bool { return !known[k] })
}

// merge adds another node's queued events and progress.
func (q *queue) merge(o state) {
	have := map[Position]bool{}
	for _, e := range q.Waiting {
		have[e.At] = true
	}
	for _, e := range o.Waiting {
		if !have[e.At] {
			q.Waiting = append(q.Waiting, e)
		}
	}
	q.sort()
	// The other node may not know that some of its events were delivered.
	q.forget(func(e Position, k string) bool { return e.Compare(q.mark(k)) <= 0 })
	for key, m := range o.Marks {
		q.markDelivered(key, m)
	}
	if o.Current && !q.Current {
		q.Firing, q.Current = o.Firing, true
	}
	if o.Looked > q.Looked {
		q.Open, q.Looked = o.Open, o.Looked
	}
	if q.Last.Revision == o.Last.Revision {
		q.Last.Number = max(q.Last.Number, o.Last.Number)
	}
}

// rewind prepares a new coordinator, whose latest revision is given. It resets later positions, which exist if the cluster was restored to
// an older state.
func (q *queue) rewind(revision uint64) {
	if q.Last.Revision > revision {
		q.Last = Position{Revision: revision}
	}
	for key, m := range q.Marks {
		if m.At.Revision > revision {
			q.Marks[key] = mark{q.Last, m.When}
		}
	}
}

func (q *queue) snapshot() state {
	s := q.state
	s.Waiting, s.Marks, s.Lost = slices.Clone(s.Waiting), maps.Clone(s.Marks), maps.Clone(s.Lost)
	return s
}

// progress returns the state that other nodes cannot derive from commits.
func (q *queue) progress() state {
	s := q.snapshot()
	s.Waiting = slices.DeleteFunc(s.Waiting, func(e entry) bool { return e.Kind != KindFinding })
	return s
}
