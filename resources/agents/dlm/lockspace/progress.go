package lockspace

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// leaveAlone is how long a node without a coordinator waits before it leaves a lockspace by itself. It no longer uses the lockspace, so
	// that is safe; the others recover when they learn of it.
	leaveAlone = 10 * time.Second
	// joinTimeout is how long a node that joins tries to reach the members, whose locking is suspended meanwhile.
	joinTimeout = 15 * time.Second
	// A recovery has stalled when a member has not responded for contactTimeout, or a later step takes stepTimeout. Those steps take longer
	// the more locks there are.
	contactTimeout = 2 * joinTimeout
	stepTimeout    = 5 * time.Minute
	// refusalShown is how long a failed join stays in the status.
	refusalShown = 10 * time.Minute

	// The kernel does not announce the end of a recovery. The pause between two checks grows with the wait, from fastPoll to slowPoll.
	fastPoll = 20 * time.Millisecond
	slowPoll = 500 * time.Millisecond
)

// refusal is a join that failed because a node did not respond.
type refusal struct {
	awaited string
	at      time.Time
}

// Tick follows the kernel's recoveries and the passing of time.
func (n *Node) Tick(now time.Time) {
	for _, name := range slices.Sorted(maps.Keys(n.spaces)) {
		if n.fault == "" {
			n.Fail(n.follow(now, name, n.spaces[name]))
		}
	}
	maps.DeleteFunc(n.refused, func(_ string, r refusal) bool { return now.Sub(r.at) >= refusalShown })
	n.Fail(n.removePeers())
	n.flushLocks()
	n.sendReport()
}

// NextTick returns how soon Tick is due; 0 if only an event can change anything.
func (n *Node) NextTick(now time.Time) (wait time.Duration) {
	if len(n.refused) > 0 {
		wait = slowPoll
	}
	for name, l := range n.spaces {
		switch {
		case n.fault != "":
		case l.recovering() && !n.held(name):
			wait = min(cmp.Or(wait, slowPoll), max(now.Sub(l.since)/4, fastPoll))
		case l.recovering() || l.Leaving:
			wait = cmp.Or(wait, slowPoll)
		}
	}
	return wait
}

func (s Space) recovering() bool { return !s.joining() && !s.stopped() && !s.Recovered }

// held reports whether a lockspace waits for the cluster rather than for the kernels.
func (n *Node) held(name string) bool { return !n.connected || len(n.notice.Waits[name]) > 0 }

func (n *Node) resetTimers(now time.Time) {
	for _, l := range n.spaces {
		l.since = now
	}
}

func (n *Node) follow(now time.Time, name string, l *local) error {
	if l.Leaving && !n.connected {
		if now.Sub(l.since) >= leaveAlone {
			return n.drop(name, Departed)
		}
		return nil
	}
	if !l.recovering() {
		return nil
	}
	r, err := n.kernel.Recovery(name)
	if err != nil {
		return err
	}
	if r.Stage != l.stage || n.held(name) {
		l.stage, l.since = r.Stage, now
	}
	l.Recovered, l.Stalled = r.Done, ""
	overdue := func(response time.Duration) bool {
		waited := now.Sub(l.since)
		return waited >= stepTimeout || !r.Reached && waited >= response
	}
	switch {
	case !l.Admitted && r.Contact: // until now the join could fail, which frees the others
		l.Admitted = true
		delete(n.refused, name)
		return n.kernel.Finish(name, Joined)
	case !l.Admitted && overdue(joinTimeout):
		return n.refuse(now, name, n.awaited(l, r))
	case !r.Done && overdue(contactTimeout):
		l.Stalled = n.awaited(l, r)
	}
	return nil
}

// awaited returns the ID of the member that the kernel waits for, or this node's.
func (n *Node) awaited(l *local, r Recovery) string {
	for _, m := range l.Members {
		if m.Number == r.Awaited {
			return m.Node
		}
	}
	return n.self.Node
}

func (n *Node) refuse(now time.Time, name, awaited string) error {
	n.refused[name] = refusal{awaited, now}
	return n.drop(name, NoContact)
}
