package plock

import "slices"

// Kind is what a process asks of the kernel.
type Kind uint8

// The kinds of calls.
const (
	Invalid  Kind = iota // of an unknown kind or lockspace
	SetLock              // F_SETLK, also to unlock
	WaitLock             // F_SETLKW
	GetLock              // F_GETLK
	Close                // the owner closed the file, or was killed while it waited; the kernel expects no answer
	Withdraw             // a signal interrupted the WaitLock with the same lock; since Linux 6.6
)

// RecordSize is the size of the kernel's struct dlm_plock_info.
const RecordSize = 64

// Call is a request from the kernel.
type Call struct {
	Kind   Kind
	Lock   Lock
	Record [RecordSize]byte // as it was read; the kernel matches an answer by its fields
}

// Result is the outcome of a call.
type Result uint8

// The results.
const (
	OK          Result = iota
	Conflicting        // Answer.Conflict is in the way
	Interrupted
	NotWaiting // a Withdraw came too late
	Unavailable
)

// Answer is the reply to a request of the kernel.
type Answer struct {
	Call     Call
	Result   Result
	Conflict Lock
}

// pending is a call that the kernel has no answer to yet.
type pending struct {
	Answer
	id      uint64
	applied bool // it has taken effect here, and waits for the arbiter's acknowledgment
	done    bool // it waits only for earlier answers
}

func (p *pending) request() Request {
	verb := map[Kind]Verb{SetLock: Try, WaitLock: Wait, GetLock: Test}[p.Call.Kind]
	return Request{ID: p.id, Verb: verb, Lock: p.Call.Lock}
}

// Client has the locks of one node's processes. Without an arbiter it releases locks, and keeps all other calls waiting.
type Client struct {
	held      Table
	pending   []*pending // in the order of arrival
	last      uint64
	connected bool
	requests  []Request
}

// NewClient returns a client that is not connected.
func NewClient() *Client { return &Client{held: Table{}} }

// Connect returns the locks for Arbiter.Load, and repeats the open requests.
func (c *Client) Connect() []Lock {
	c.connected = true
	for _, p := range c.pending {
		if !p.done {
			c.send(p.request())
		}
	}
	return c.held.All()
}

// Disconnect says that requests and replies may have been lost.
func (c *Client) Disconnect() {
	c.connected, c.requests = false, nil
	for _, p := range c.pending {
		p.done = p.done || p.applied
	}
}

// Submit takes a call.
func (c *Client) Submit(call Call) {
	c.last++
	p := &pending{Call: call, id: c.last}
	switch {
	case call.Kind == Close:
		c.held.Set(call.Lock)
		c.send(Request{ID: p.id, Verb: Applied, Lock: call.Lock})
		for _, w := range c.pending {
			// Also one that was granted: a late answer could be taken for that to a repeated call, whose lock the Close has released.
			if w.Call.Kind == WaitLock && !w.done && w.Call.Lock.sameOwner(call.Lock) {
				w.done, w.Result = true, Interrupted
				c.send(Request{ID: w.id, Verb: Cancel, Lock: w.Call.Lock})
			}
		}
		return
	case call.Kind == Withdraw:
		p.done, p.Result = true, NotWaiting
		if i := slices.IndexFunc(c.pending, func(w *pending) bool { return w.waiting() && w.Call.Lock == call.Lock }); i >= 0 {
			c.send(Request{ID: c.pending[i].id, Verb: Cancel, Lock: call.Lock})
			c.pending, p.Result = slices.Delete(c.pending, i, i+1), OK
		}
	case call.Kind == Invalid:
		p.done, p.Result = true, Unavailable
	case call.Lock.Mode == Unlocked:
		c.apply(p)
	default:
		c.send(p.request())
	}
	c.pending = append(c.pending, p)
}

func (p *pending) waiting() bool { return p.Call.Kind == WaitLock && !p.applied && !p.done }

// apply changes the locks. A call that gives something up returns only when the arbiter knows, so that other nodes find the range free
// from then on.
func (c *Client) apply(p *pending) {
	ack := c.connected && c.held.weakens(p.Call.Lock)
	c.held.Set(p.Call.Lock)
	c.send(Request{ID: p.id, Verb: Applied, Lock: p.Call.Lock, Ack: ack})
	p.applied, p.done = true, !ack
}

// Receive takes the arbiter's reply.
func (c *Client) Receive(r Reply) {
	i := slices.IndexFunc(c.pending, func(p *pending) bool { return p.id == r.ID && !p.done })
	if i < 0 {
		return // canceled
	}
	switch p := c.pending[i]; {
	case r.Conflict != nil:
		p.done, p.Result, p.Conflict = true, Conflicting, *r.Conflict
	case p.applied || p.Call.Kind == GetLock:
		p.done = true
	default:
		c.apply(p)
	}
}

// Forget releases what is left in a lockspace that this node no longer has.
func (c *Client) Forget(space string) {
	for _, l := range c.held.All() {
		if l.Space == space {
			l.Mode = Unlocked
			c.Submit(Call{Kind: Close, Lock: l})
		}
	}
}

func (c *Client) send(r Request) {
	if c.connected {
		c.requests = append(c.requests, r)
	}
}

// Drain returns the requests to send and the answers to write. Calls other than WaitLock are answered in their order, because recent kernels
// give an answer to the oldest of them.
func (c *Client) Drain() (requests []Request, answers []Answer) {
	requests, c.requests = c.requests, nil
	behind := false
	c.pending = slices.DeleteFunc(c.pending, func(p *pending) bool {
		ordered := p.Call.Kind != WaitLock
		if !p.done || ordered && behind {
			behind = behind || ordered
			return false
		}
		answers = append(answers, p.Answer)
		return true
	})
	return requests, answers
}
