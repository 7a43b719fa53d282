package attributes

import (
	"slices"
	"sync"
	"time"

	"paceline/agent/api"
	"paceline/resources/host/watch"
)

const (
	// retryWindow is how long a change that no caller waits for is retried: longer than any election.
	retryWindow = 2 * time.Minute
	// batchMax bounds the changes of one commit.
	batchMax = 200
)

// queue holds the requested attribute changes in arrival order. Those that are due together are committed together.
type queue struct {
	mu     sync.Mutex
	list   []*pendingChange
	delays map[key]time.Duration
	kick   chan struct{}
}

type key struct{ scope, node, set, name string }

type pendingChange struct {
	change api.AttributeChange
	origin string
	remote string // the requesting remote node; empty for this node's agents
	due    time.Time
	until  time.Time  // deadline for retries
	done   chan error // capacity 1
}

func newQueue() *queue {
	return &queue{delays: map[key]time.Duration{}, kick: make(chan struct{}, 1)}
}

// keyOf identifies the attribute that a change is about. Only cluster options are told apart by their set.
func keyOf(c api.AttributeChange) key {
	if c.Scope != api.ScopeOption {
		c.Set = ""
	}
	return key{c.Scope, c.Node, c.Set, c.Name}
}

// add queues changes and returns those to wait for. A dampened change replaces a queued one of the same attribute, and keeps its due time.
func (q *queue) add(r api.AttributesRequest, now time.Time, within time.Duration) []*pendingChange {
	q.mu.Lock()
	defer q.mu.Unlock()
	var wait []*pendingChange
	for _, c := range r.Changes {
		k := keyOf(c)
		if r.Delay != nil && c.Scope == api.ScopeTransient {
			if _, known := q.delays[k]; !known || r.NewDelay {
				q.delays[k] = time.Duration(*r.Delay)
			}
		}
		a := &pendingChange{change: c, origin: r.Origin, remote: r.RemoteNode, due: now, until: now.Add(within), done: make(chan error, 1)}
		delay := q.delays[k]
		if delay <= 0 {
			wait = append(wait, a)
			q.list = append(q.list, a)
			continue
		}
		a.due, a.until = now.Add(delay), now.Add(delay+retryWindow)
		same := slices.IndexFunc(q.list, func(o *pendingChange) bool { return keyOf(o.change) == k && o.due.After(now) })
		if same >= 0 && !adds(c) {
			q.list[same].change, q.list[same].remote = c, r.RemoteNode
			continue
		}
		q.list = append(q.list, a)
	}
	watch.Wake(q.kick)
	return wait
}

// popDue removes the changes to commit now, and returns when the next is due.
func (q *queue) popDue(now time.Time) (list []*pendingChange, next time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	var rest []*pendingChange
	for _, a := range q.list {
		if !a.due.After(now) && len(list) < batchMax {
			list = append(list, a)
		} else {
			rest = append(rest, a)
			if next.IsZero() || a.due.Before(next) {
				next = a.due
			}
		}
	}
	q.list = rest
	return list, next
}

// putBack requeues uncommitted changes at the head. It fails and returns those past their deadline and, if it is uncertain whether they
// were applied, the increments.
func (q *queue) putBack(list []*pendingChange, now time.Time, uncertain bool, why error) (lost []*pendingChange) {
	q.mu.Lock()
	defer q.mu.Unlock()
	var again []*pendingChange
	for _, a := range list {
		if now.After(a.until) || uncertain && adds(a.change) {
			a.done <- why
			lost = append(lost, a)
			continue
		}
		again = append(again, a)
	}
	q.list = append(again, q.list...)
	return lost
}

// pending returns the newest change of an attribute that is not committed yet.
func (q *queue) pending(k key) (value *string, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, queued := range slices.Backward(q.list) {
		if keyOf(queued.change) == k && !adds(queued.change) {
			return queued.change.Value, true
		}
	}
	return nil, false
}
