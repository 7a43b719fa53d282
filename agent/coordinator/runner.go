package coordinator

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"paceline/agent/cib"
	"paceline/agent/network/membership"
	"paceline/agent/store/quorum"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/fencing"
	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

// Outside is what the Runner acts through. Methods may block until ctx ends.
type Outside interface {
	// Apply commits a change and returns the state that it led to. It is refused if base is not 0 and not the configuration's revision.
	Apply(ctx context.Context, ch cib.Change, base uint64) (Snapshot, error)
	// Dial opens a session to the executor of a node.
	Dial(ctx context.Context, node, addr string, term uint64) (Session, SessionUp, error)
	// ChangeVoters makes at most one change of the voter set, and returns the set. It may choose another step if a node does not respond.
	ChangeVoters(ctx context.Context, step quorum.Step, nodes []quorum.Candidate) ([]string, error)
	// Views returns the views of the membership, latest wins.
	Views(ctx context.Context) <-chan membership.View
	// Record keeps a Planned, Ended or Happened. It must not block.
	Record(e Effect)
}

// Session is a session to one executor.
type Session interface {
	Send(transition.Order) error
	SendProbes(transition.ProbeOrder) error
	SendFence(fencing.Order) error
	AskRun(AskRun) error
	Ack(callID int64) error
	// Inform tells the node what the configuration wants of it when it is cut off. Told of that number answers it.
	Inform(c *cib.CIB, number uint64) error
	// Events yields Reported, FenceReported and at last SessionDown; it is closed after that.
	Events() <-chan Event
	// Heard returns a time at which the node lived for sure.
	Heard() time.Time
	Close() error
}

const (
	// queueMax bounds the events that wait for the loop: producers then wait for it, and it never waits for them.
	queueMax = 1024
	// dialTimeout bounds the opening of a session: a TLS handshake and one exchange, with room for a slow node. With a long lease, the
	// limit is a fifth of it, because a relay needs several round trips.
	dialTimeout = 2 * time.Second
	// dialsAtOnce sessions are opened at a time, each of which has dialTurn before another one begins beside it.
	dialsAtOnce = 12
	dialTurn    = 200 * time.Millisecond
	// votersTimeout bounds one change of the voter set, catching up included.
	votersTimeout = 30 * time.Second
	// votersPause spaces attempts after a change failed.
	votersPause = time.Second
	// refusedPause spaces commits after one was refused: the core plans again at once, and while leadership is handed over, or a disk is full,
	// it would be refused thousands of times a second.
	refusedPause = 50 * time.Millisecond
	// batchMax bounds how many commits are written as one log entry.
	batchMax = 256
	// With pacedFrom sessions or more, an answer of a node waits for others until stepPerSession for each session has passed since the last step, or
	// stepPauseMax. A step visits every node, so answers then take the same share of the CPU at any size.
	pacedFrom      = 16
	stepPerSession = 100 * time.Microsecond
	stepPauseMax   = 50 * time.Millisecond
)

// Runner carries a Core's effects out while this node leads: the only goroutines of the coordinator are its own.
type Runner struct {
	core    *Core
	out     Outside
	log     *slog.Logger
	changed func() // called after each step; must not block

	supervision Supervision
	lease       time.Duration
	stalled     chan chan struct{} // yields what is closed when the stalled step ends

	in      chan Event
	inspect chan func(*Core)
	dials   chan struct{} // holds one for each session whose turn it is
	wg      sync.WaitGroup
	calm    time.Time // until when answers are gathered for the next step; of the loop alone

	mu       sync.Mutex
	sessions map[string]Session
	queue    []Commit
	kick     chan struct{} // capacity 1: the queue is not empty
}

// NewRunner returns a Runner for one term.
func NewRunner(cfg Config, out Outside, supervision Supervision, log *slog.Logger, changed func()) *Runner {
	return &Runner{
		core: NewCore(cfg), out: out, log: log, changed: changed,
		supervision: supervision, lease: cfg.Timing.NodeLease, stalled: make(chan chan struct{}),
		in: make(chan Event, queueMax), inspect: make(chan func(*Core)), dials: make(chan struct{}, dialsAtOnce),
		sessions: map[string]Session{}, kick: make(chan struct{}, 1),
	}
}

// Post hands an event to the loop, unless ctx ends first.
func (r *Runner) Post(ctx context.Context, ev Event) {
	select {
	case r.in <- ev:
	case <-ctx.Done():
	}
}

// Progress asks the loop what it is doing.
func (r *Runner) Progress(ctx context.Context) (Progress, error) {
	got := make(chan Progress, 1)
	select {
	case r.inspect <- func(c *Core) { got <- c.Progress() }:
		return <-got, nil
	case <-ctx.Done():
		return Progress{}, ctx.Err()
	}
}

// Run leads until ctx ends. It returns when every goroutine it started has ended, unless the loop is stalled.
func (r *Runner) Run(ctx context.Context, first Elected) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		r.loop(ctx, first)
	}()
	r.supervise(ctx, ended)
}

func (r *Runner) loop(ctx context.Context, first Elected) {
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		r.closeSessions()
		r.wg.Wait()
	}()
	r.wg.Go(func() { r.commitLoop(ctx) })
	r.wg.Go(func() {
		for v := range r.out.Views(ctx) {
			r.Post(ctx, Viewed{View: v})
		}
	})
	timer := time.NewTimer(time.Hour)
	r.step(ctx, timer, first)
	for {
		select {
		case <-ctx.Done():
			return
		case ev := <-r.in:
			r.step(ctx, timer, r.gather(ev)...)
		case f := <-r.inspect:
			f(r.core)
		case <-timer.C:
			r.step(ctx, timer, Tick{})
		}
	}
}

// gather returns an event with those that wait behind it, as far as they may share a step.
func (r *Runner) gather(first Event) []Event {
	events := []Event{first}
	var calm <-chan time.Time
	if pause := time.Until(r.calm); pause > 0 && isAnswer(first) {
		calm = time.After(pause)
	}
	for len(events) < queueMax && (len(r.in) > 0 || calm != nil) && Routine(events[len(events)-1]) {
		select {
		case ev := <-r.in:
			events = append(events, ev)
		case <-calm:
			calm = nil
		}
	}
	return events
}

// isAnswer reports whether an event is of a kind that all nodes may send at about the same time.
func isAnswer(ev Event) bool {
	switch ev.(type) {
	case Reported, Probed, Told, Inventoried:
		return true
	}
	return false
}

func (r *Runner) step(ctx context.Context, timer *time.Timer, events ...Event) {
	defer r.watchStep()()
	heard := r.heard()
	now := time.Now()
	r.core.Hear(heard)
	for _, e := range r.core.Step(now, events...) {
		switch e := e.(type) {
		case Commit:
			r.mu.Lock()
			r.queue = append(r.queue, e)
			r.mu.Unlock()
			watch.Wake(r.kick)
		case Send:
			r.with(ctx, e.Node, func(s Session) error { return s.Send(e.Order) })
		case SendProbes:
			r.with(ctx, e.Node, func(s Session) error { return s.SendProbes(e.Order) })
		case AskRun:
			r.with(ctx, e.Node, func(s Session) error { return s.AskRun(e) })
		case Answered:
			e.To(e.Run, e.Err)
		case SendFence:
			r.with(ctx, e.Node, func(s Session) error { return s.SendFence(e.Order) })
		case Ack:
			r.with(ctx, e.Node, func(s Session) error { return s.Ack(e.CallID) })
		case OpenSession:
			r.wg.Go(func() { r.open(ctx, e) })
		case CloseSession:
			r.drop(e.Node, nil)
		case Inform:
			for _, node := range r.nodes() {
				if e.Node == "" || e.Node == node {
					r.with(ctx, node, func(s Session) error { return s.Inform(e.CIB, e.Number) })
				}
			}
		case ChangeVoters:
			r.wg.Go(func() { r.changeVoters(ctx, e) })
		case Wake:
			timer.Reset(e.In(now))
		case Planned, Ended, Happened:
			r.out.Record(e)
		case Say:
			e.Log(ctx, r.log)
		}
	}
	if len(heard) >= pacedFrom {
		r.calm = time.Now().Add(min(time.Duration(len(heard))*stepPerSession, stepPauseMax))
	}
	r.changed()
}

// In returns the time for which to set the timer.
func (w Wake) In(now time.Time) time.Duration {
	if w.At.IsZero() {
		return time.Hour
	}
	return max(w.At.Sub(now), time.Millisecond)
}

// Log writes what is to be said as one line of the log. A level that has no name counts as info.
func (s Say) Log(ctx context.Context, log *slog.Logger) {
	var level slog.Level
	_ = level.UnmarshalText([]byte(s.Level)) // an error leaves the zero value, which is info
	log.Log(ctx, level, s.Text, s.Attrs...)
}

// with does something with a node's session. Sending must not hold up the loop: sessions queue by themselves; one that
// refuses is lost, and the core learns it.
func (r *Runner) with(ctx context.Context, node string, do func(Session) error) {
	s := r.session(node)
	why := "no session is open"
	if s != nil {
		err := do(s)
		if err == nil {
			return
		}
		why = err.Error()
		r.drop(node, s)
	}
	r.wg.Go(func() { r.Post(ctx, SessionDown{Node: node, Why: why}) })
}

// dial opens a session when its turn has come. Hundreds of handshakes at once would all be late, and so would heartbeats. A node that does not
// answer holds up the next one for dialTurn at most.
func (r *Runner) dial(ctx context.Context, e OpenSession) (Session, SessionUp, error) {
	select {
	case r.dials <- struct{}{}:
	case <-ctx.Done():
		return nil, SessionUp{}, ctx.Err()
	}
	next := sync.OnceFunc(func() { <-r.dials })
	defer next()
	defer time.AfterFunc(dialTurn, next).Stop()
	ctx, cancel := context.WithTimeout(ctx, max(dialTimeout, r.lease/5))
	defer cancel()
	return r.out.Dial(ctx, e.Node, e.Addr, r.core.term)
}

func (r *Runner) open(ctx context.Context, e OpenSession) {
	s, up, err := r.dial(ctx, e)
	if err != nil {
		r.Post(ctx, SessionDown{Node: e.Node, Why: err.Error()})
		return
	}
	r.mu.Lock()
	if ctx.Err() != nil {
		r.mu.Unlock()
		s.Close()
		for range s.Events() { // whoever fills it waits for its reader
		}
		return
	}
	old := r.sessions[e.Node]
	r.sessions[e.Node] = s
	r.mu.Unlock()
	if old != nil {
		old.Close()
		r.Post(ctx, SessionDown{Node: e.Node, Why: "a newer session replaced it"}) // orders that were sent on it may not have arrived
	}
	r.Post(ctx, up)
	for ev := range s.Events() {
		if down, ok := ev.(SessionDown); ok {
			if r.drop(e.Node, s) {
				r.Post(ctx, down)
			}
			break
		}
		// What an older session still holds is not told: the node says again, in the session that follows, what was not
		// acknowledged. So no result of an earlier boot is taken for one of the boot that has joined since.
		if r.session(e.Node) == s {
			r.Post(ctx, ev)
		}
	}
	s.Close()
}

// drop forgets a session and closes it. With s given it does so only if s is still the node's session.
func (r *Runner) drop(node string, s Session) bool {
	r.mu.Lock()
	cur := r.sessions[node]
	if cur == nil || s != nil && cur != s {
		r.mu.Unlock()
		return false
	}
	delete(r.sessions, node)
	r.mu.Unlock()
	r.wg.Go(func() { cur.Close() }) // it waits for its own goroutines: not in the loop
	return true
}

// heard returns when each node lived for sure, by its session.
func (r *Runner) heard() map[string]time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make(map[string]time.Time, len(r.sessions))
	for node, s := range r.sessions {
		out[node] = s.Heard()
	}
	return out
}

func (r *Runner) nodes() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return lists.SortedKeys(r.sessions)
}

func (r *Runner) closeSessions() {
	r.mu.Lock()
	all := r.sessions
	r.sessions = map[string]Session{}
	r.mu.Unlock()
	for _, s := range all {
		s.Close()
	}
}

func (r *Runner) changeVoters(ctx context.Context, e ChangeVoters) {
	c, cancel := context.WithTimeout(ctx, votersTimeout)
	defer cancel()
	ids, err := r.out.ChangeVoters(c, e.Step, e.Nodes)
	if err != nil && !clock.Sleep(ctx, votersPause) { // the core asks again at once
		return
	}
	r.Post(ctx, VotersAre{IDs: ids, Err: err})
}

// commitLoop writes commits in their order. Those that wait together go into one log entry; if that is refused each goes
// by itself, so that one bad change spoils no other.
func (r *Runner) commitLoop(ctx context.Context) {
	for {
		if !clock.Wait(ctx, r.kick) {
			return
		}
		for batch := r.take(); len(batch) > 0; batch = r.take() {
			r.commitAll(ctx, batch)
		}
	}
}

func (r *Runner) take() []Commit {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := min(len(r.queue), batchMax)
	if at := slices.IndexFunc(r.queue[:n], func(c Commit) bool { return c.Base != 0 }); at >= 0 {
		n = max(at, 1) // it goes by itself
	}
	batch := r.queue[:n:n]
	r.queue = r.queue[n:]
	return batch
}

func (r *Runner) commitAll(ctx context.Context, batch []Commit) {
	if len(batch) > 1 {
		var all cib.Change
		for _, c := range batch {
			all.Batch = append(all.Batch, c.Change)
		}
		if snap, err := r.out.Apply(ctx, all, 0); err == nil {
			for _, c := range batch {
				r.Post(ctx, Committed{Seq: c.Seq, Snapshot: snap})
			}
			return
		}
	}
	refused := false
	for _, c := range batch {
		snap, err := r.out.Apply(ctx, c.Change, c.Base)
		refused = refused || err != nil
		r.Post(ctx, Committed{Seq: c.Seq, Snapshot: snap, Err: err})
	}
	if refused {
		clock.Sleep(ctx, refusedPause)
	}
}

func (r *Runner) session(node string) Session {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sessions[node]
}
