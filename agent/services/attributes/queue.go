package attributes

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/resources/host/watch"
)

const (
	// retryWindow is how long a dampened change of another node's attribute is retried: longer than any election.
	retryWindow = 2 * time.Minute
	// batchMax bounds the changes of one commit.
	batchMax = 200
)

// queue holds the requested attribute changes in arrival order, until they are committed or given up. Those that are due together are
// committed together.
type queue struct {
	node   string // this one
	mu     sync.Mutex
	list   []*pendingChange
	delays map[key]time.Duration
	kick   chan struct{}
}

type key struct{ scope, node, set, name string }

type pendingChange struct {
	change  api.AttributeChange
	origin  string
	remote  string  // the requesting remote node; empty for this node's agents
	private bool    // a remote node asked for a private attribute, which is stored as a transient one
	via     Carrier // on a remote node, the same for all changes of one request
	due     time.Time
	until   time.Time  // deadline for retries, unless it is own
	own     bool       // it sets a transient attribute of this node or of its host, and is retried until it is committed or replaced
	retried bool       // an attempt has failed
	done    chan error // capacity 1
}

func newChange(c api.AttributeChange, r api.AttributesRequest) *pendingChange {
	a := &pendingChange{change: c, origin: r.Origin, remote: r.RemoteNode, private: c.Scope == api.ScopePrivate, done: make(chan error, 1)}
	if a.private {
		a.change.Scope = api.ScopeTransient
	}
	return a
}

func newQueue(node string) *queue {
	return &queue{node: node, delays: map[key]time.Duration{}, kick: make(chan struct{}, 1)}
}

// keyOf identifies the attribute that a change is about. Only cluster options are told apart by their set.
func keyOf(c api.AttributeChange) key {
	if c.Scope != api.ScopeOption {
		c.Set = ""
	}
	return key{c.Scope, c.Node, c.Set, c.Name}
}

// add queues changes and returns those to wait for. A dampened change replaces a queued one of the same attribute, and keeps its due time.
func (q *queue) add(r api.AttributesRequest, via Carrier, now time.Time, within time.Duration) []*pendingChange {
	q.mu.Lock()
	defer q.mu.Unlock()
	var wait []*pendingChange
	for _, c := range r.Changes {
		a := newChange(c, r)
		c, a.via, a.due, a.until = a.change, via, now, now.Add(within)
		k := keyOf(c)
		if r.Delay != nil && c.Scope == api.ScopeTransient {
			if _, known := q.delays[k]; !known || r.NewDelay {
				q.delays[k] = time.Duration(*r.Delay)
			}
		}
		a.own = c.Scope == api.ScopeTransient && (c.Node == q.node || via != nil) && !adds(c)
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

// due returns the changes to commit now, and when the next is due.
func (q *queue) due(now time.Time) (list []*pendingChange, next time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, a := range q.list {
		if !a.due.After(now) && len(list) < batchMax {
			list = append(list, a)
		} else if next.IsZero() || a.due.Before(next) {
			next = a.due
		}
	}
	return list, next
}

// remove drops changes that the coordinator has processed.
func (q *queue) remove(list []*pendingChange) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.list = lists.Without(q.list, list...)
}

// fail notes a failed attempt to commit list. It gives up, and returns, the changes past their deadline and, if it is uncertain whether they
// were applied, the increments. An own change goes only if a later one replaces it, which bounds the queue of an isolated node.
func (q *queue) fail(list []*pendingChange, now time.Time, uncertain bool, why error) (lost []*pendingChange) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, a := range list {
		a.retried = true
		replaced := slices.ContainsFunc(q.list, func(o *pendingChange) bool {
			return o.own && keyOf(o.change) == keyOf(a.change) && o.due.After(a.due) && !o.due.After(now)
		})
		if now.After(a.until) && (!a.own || replaced) || uncertain && adds(a.change) {
			a.done <- why
			lost = append(lost, a)
		}
	}
	q.list = lists.Without(q.list, lost...)
	return lost
}

// isLate reports whether a change is this node's own, and could not be committed at once.
func (a *pendingChange) isLate() bool { return a.own && a.retried }

// hasLate reports whether a late change is still queued.
func (q *queue) hasLate() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.ContainsFunc(q.list, (*pendingChange).isLate)
}

// uncommitted returns the latest values of the own changes that are due; an empty one is a removal.
func (q *queue) uncommitted(now time.Time) map[string]string {
	q.mu.Lock()
	defer q.mu.Unlock()
	values := map[string]string{}
	for _, a := range q.list {
		if a.own && !a.due.After(now) {
			values[a.change.Name] = *cmp.Or(a.change.Value, new(""))
		}
	}
	return values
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

// query answers from the changes that are not committed yet, if there is one of that attribute.
func (q *queue) query(want api.Attribute) (list []api.Attribute, ok bool) {
	value, ok := q.pending(keyOf(api.AttributeChange{Scope: want.Scope, Node: want.Node, Set: want.Set, Name: want.Name}))
	if value != nil {
		want.Value = *value
		list = append(list, want)
	}
	return list, ok
}
