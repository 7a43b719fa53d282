package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"paceline/agent/cib"
	"paceline/agent/store/quorum"
	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

// Store is one node's part of the replicated CIB. Its methods may be called from any goroutine.
type Store struct {
	cfg Config

	streams   *streams
	state     atomic.Pointer[state] // the newest published
	publishMu sync.Mutex
	formatMu  sync.Mutex // see withFormat
	watchers  watch.Topic[Snapshot]
	followers watch.Topic[[]Snapshot]
	leaders   watch.Topic[Leadership]
	groups    watch.Topic[uint64]
	lineages  watch.Topic[quorum.Lineage]
	abandoned atomic.Int32 // operations that go on although their callers have given up
	outdated  atomic.Bool  // the log is to be set aside although its lineage is right: see Challenge

	closing chan struct{}
	wg      sync.WaitGroup
	life    chan struct{} // capacity 1: held by who starts or stops raft
	forced  bool          // a quorum was forced since Open; guarded by life

	mu      sync.Mutex
	closed  bool
	run     *run  // nil while raft is stopped
	cause   error // why
	changed watch.Signal
	lineage quorum.Lineage // the winning one of all that this node knows of
}

// Snapshot is one immutable state of the replicated CIB.
type Snapshot struct {
	Revision       uint64   // rises with every command that changed something
	ConfigRevision uint64   // rises with every change of the configuration
	Index, Term    uint64   // of the last command
	CIB            *cib.CIB // not to be changed
	Secrets        []Secret // sorted by name; not to be changed
	// Pending says that the caller of a Raft operation has given up, and the operation may still take effect. Whether a change is needed
	// cannot be judged meanwhile. Only Store.Snapshot sets it.
	Pending bool
	// Time is when that command was proposed, by the clock of who did. It is zero for a state that came as a snapshot.
	Time time.Time
}

// Leadership says who leads.
type Leadership struct {
	// Leader: this node leads, in Term, and Snapshot holds everything that was committed before.
	Leader   bool
	Term     uint64
	LeaderID string // "" when none is known
}

// Command is what Apply commits.
type Command struct {
	Change cib.Change
	Secret *Secret // if set, it is stored instead of Change
	// BaseRevision, if not 0, must be the configuration's revision, or the command is refused with a *Conflict.
	BaseRevision uint64
	User         string
	Message      string
	// Term, if not 0, is the term that the command was decided in: a leader of another term refuses it as not the leader. A
	// coordinator that lost its leadership, and does not know it yet, commits nothing in the name of the next.
	Term uint64
	// Private marks a change of private attributes, which aborts no transition. It is not stored.
	Private bool
}

// Open opens the store in cfg.Dir and takes part in the cluster that it knows; it does not wait for a leader. A data
// directory in use by another process, and one that is damaged beyond what the cluster can mend, are errors. A failed
// Open leaves cfg.Stream to the caller; afterwards it is the store's.
func Open(cfg Config) (_ *Store, err error) {
	defer wrap(&err, "open store")
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	s := &Store{cfg: cfg, closing: make(chan struct{}), life: make(chan struct{}, 1)}
	s.followers.Merge = joinSteps
	s.lineages.Publish(0)
	s.streams = newStreams(cfg.Stream, cfg.Address)
	r, err := s.start()
	if err != nil {
		return nil, err
	}
	s.setRun(r, nil)
	s.streams.serve()
	s.wg.Go(s.supervise)
	return s, nil
}

// Close ends the store and waits for all of its goroutines. It does not give up leadership or the vote.
func (s *Store) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	s.mu.Unlock()
	close(s.closing)
	s.wg.Wait()
	s.life <- struct{}{}
	var err error
	if r := s.setRun(nil, ErrClosed); r != nil {
		err = r.stop()
	}
	err = errors.Join(err, s.streams.close())
	s.watchers.Close()
	s.followers.Close()
	s.leaders.Close()
	s.groups.Close()
	s.lineages.Close()
	wrap(&err, "close store")
	return err
}

func (s *Store) setRun(r *run, cause error) (before *run) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before = s.run
	s.run, s.cause = r, cause
	if r != nil && s.lineage != r.disk.lineage { // it met another one while it started
		_ = r.disk.fail(errSuperseding)
	}
	s.changed.Notify()
	return before
}

func (s *Store) present() (*run, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.run, s.changed.Next()
}

// enter returns the run for one operation, which must end with leave.
func (s *Store) enter() (*run, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed && s.run != nil && s.run.enter() {
		return s.run, nil
	}
	return nil, unavailable(s.closed, s.cause)
}

// unavailable is the error of a store without a run in use.
func unavailable(closed bool, cause error) error {
	switch {
	case closed:
		return ErrClosed
	case cause != nil:
		return fmt.Errorf("%w: %w", ErrUnavailable, cause)
	}
	return ErrUnavailable
}

// supervise starts raft again after a failed write. Until the disk takes writes, the node has no part in the cluster.
func (s *Store) supervise() {
	for {
		r, changed := s.present()
		if r != nil {
			select {
			case <-s.closing:
				return
			case <-changed:
				continue
			case <-r.disk.failed:
			}
		}
		select {
		case s.life <- struct{}{}:
		case <-s.closing:
			return
		}
		if now, _ := s.present(); now == r {
			s.reopen(r)
		}
		<-s.life
	}
}

// reopen stops a run whose disk failed, if there is one, and starts the next as soon as that succeeds.
func (s *Store) reopen(r *run) {
	if r != nil {
		cause := r.disk.failure()
		if errors.Is(cause, errSuperseding) {
			s.halt(r, errSuperseding)
			s.setRun(s.start()) // without a run, supervise tries again
			return
		}
		s.cfg.Logger.Error("the disk failed; this node leaves the quorum until the disk is writable again", "cause", cause)
		s.halt(r, cause)
	}
	for pause := reopenMin; ; pause = min(2*pause, reopenMax) {
		select {
		case <-time.After(pause):
		case <-s.closing:
			return
		}
		next, err := s.startAnew()
		if err == nil {
			s.cfg.Logger.Info("the disk is writable again")
			s.setRun(next, nil)
			return
		}
		s.setRun(nil, err)
	}
}

// startAnew starts raft on a new copy of its file. After a failed write nobody knows which pages the disk has, and the kernel
// counts them as clean: what is built on them would be gone with the next power cut.
func (s *Store) startAnew() (*run, error) {
	if err := renewDatabase(s.cfg.databasePath(), s.cfg.database); err != nil {
		return nil, err
	}
	return s.start()
}

// halt takes the run out of use and stops it.
func (s *Store) halt(r *run, cause error) {
	s.setRun(nil, cause)
	r.retire()
	s.leaders.Publish(Leadership{}) // before raft has stopped: with a disk that hangs it does not
	if err := r.stop(); err != nil {
		s.cfg.Logger.Error("cannot stop raft", "cause", err)
	}
}

// Health returns nil, or why this node does not do its full part: its disk, a damaged log, a newer version's entry.
func (s *Store) Health() error {
	s.mu.Lock()
	r, cause, closed := s.run, s.cause, s.closed
	s.mu.Unlock()
	switch {
	case !closed && (errors.Is(cause, errForcing) || errors.Is(cause, errSuperseding)): // raft restarts on a healthy disk
		return nil
	case closed || r == nil:
		return unavailable(closed, cause)
	}
	return r.mayStand()
}

// operate runs an operation on raft and waits for it or for ctx. The operation ends by itself in any case.
func (s *Store) operate(ctx context.Context, what string, do func(*run, time.Duration) error) (err error) {
	defer wrap(&err, what)
	if err := ctx.Err(); err != nil {
		return err
	}
	r, err := s.enter()
	if err != nil {
		return err
	}
	bound := max(clock.Remaining(ctx, enqueueTimeout), time.Millisecond)
	ended := make(chan error, 1)
	go func() { // counted by enter
		defer r.leave()
		ended <- do(r, bound)
	}()
	select {
	case err = <-ended:
	case <-ctx.Done():
		err = fmt.Errorf("%w: %w", ErrUncertain, ctx.Err())
		s.abandoned.Add(1)
		go func() {
			<-ended //nolint:errcheck // the caller already has ErrUncertain
			s.abandoned.Add(-1)
		}()
	}
	return r.explain(err)
}

// explain turns raft's errors into ours.
func (r *run) explain(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return r.notLeader()
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return fmt.Errorf("raft did not accept it in time: %w", context.DeadlineExceeded)
	case errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrRaftShutdown):
		return fmt.Errorf("%w: %w", ErrUncertain, err)
	}
	return err
}

func (r *run) notLeader() *NotLeader {
	addr, id := r.raft.Load().LeaderWithID()
	if string(id) == r.cfg.ID { // in the middle of a change
		return &NotLeader{}
	}
	return &NotLeader{LeaderID: string(id), LeaderAddr: string(addr)}
}

// Apply commits a command and returns when it is on the disks of a majority and applied here. Only the leader can; others
// answer ErrNotLeader at once. A change that does not apply, or a *Conflict, changes nothing. After ErrUncertain the command
// may or may not take effect, now or later.
func (s *Store) Apply(ctx context.Context, c Command) (Applied, error) {
	const what = "commit"
	e := &entry{
		Change: c.Change, Secret: c.Secret, Base: c.BaseRevision, User: c.User, Message: c.Message,
		Time: time.Now().UnixMilli(),
	}
	data, err := encodeEntry(e)
	if err != nil {
		return Applied{}, fmt.Errorf("%s: %w", what, err)
	}
	var out outcome // written before the operation ends, read only when it has
	err = s.operate(ctx, what, func(r *run, bound time.Duration) error {
		node := r.raft.Load()
		if node.State() != raft.Leader || c.Term != 0 && node.CurrentTerm() != c.Term {
			return raft.ErrNotLeader
		}
		return s.withFormat(r, e.Version, func() error {
			future := node.Apply(data, bound)
			if err := future.Error(); err != nil {
				return err
			}
			out = future.Response().(outcome)
			return out.err
		})
	})
	if err != nil {
		return Applied{}, err
	}
	return out.applied, nil
}

// Barrier returns when everything that was committed before it is applied here. Only the leader can.
func (s *Store) Barrier(ctx context.Context) error {
	return s.operate(ctx, "barrier", func(r *run, bound time.Duration) error {
		return r.raft.Load().Barrier(bound).Error()
	})
}

// Verify returns nil if this node led in that term at some moment after the call. It writes nothing.
func (s *Store) Verify(ctx context.Context, term uint64) error {
	return s.operate(ctx, "verify leadership", func(r *run, _ time.Duration) error {
		node := r.raft.Load()
		if node.CurrentTerm() != term {
			return raft.ErrNotLeader
		}
		r.net.leaveIdleMode()
		if err := node.VerifyLeader().Error(); err != nil {
			return err
		}
		if node.CurrentTerm() != term {
			return raft.ErrNotLeader
		}
		return nil
	})
}

// publish makes a state visible. A state that raft replays after a start is not shown before it is newer than the one
// that is shown.
func (s *Store) publish(n *state) {
	s.publishMu.Lock()
	defer s.publishMu.Unlock()
	if old := s.state.Load(); old != nil && n.Index <= old.Index {
		return
	}
	s.show(n)
}

// show makes a state the visible one; s.publishMu is held.
func (s *Store) show(n *state) {
	s.state.Store(n)
	s.watchers.Publish(n.Snapshot)
	s.followers.Publish([]Snapshot{n.Snapshot})
}

// joinSteps appends what was committed to what a follower has not read. When there is too much, the oldest are left out: states share
// what did not change, yet none may be kept for ever.
func joinSteps(waiting, next []Snapshot) []Snapshot {
	all := append(waiting, next...)
	return all[max(0, len(all)-FollowMax):]
}

// preview shows what is known to be committed at a start, before a leader says how far that is: a node that starts alone
// can answer what the cluster looked like. It fails where raft would end the process: no snapshot can be used, or only one that
// the log does not reach back to.
func (s *Store) preview(r *run) error {
	f := newFSM(s.cfg.Apply, s.cfg.Logger, func(*state) {})
	from, err := f.restoreNewest(r.disk.snaps)
	if err != nil && (from == 0 || r.disk.tail.first > from+1) {
		return fmt.Errorf("the newest snapshot is unusable, and the log does not reach back far enough to replace it: %w", err)
	}
	for index := max(from+1, r.disk.tail.first); index != 0 && index <= r.disk.tail.commit; index++ {
		var l raft.Log
		if err := r.disk.GetLog(index, &l); err != nil {
			break
		}
		if l.Type == raft.LogCommand {
			f.Apply(&l)
		}
	}
	s.publish(f.current.Load())
	return nil
}

// Snapshot returns the newest state that this node knows. On a follower it may be behind the leader's; before a leader is
// known, it is the last that this node knew to be committed.
func (s *Store) Snapshot() Snapshot {
	pending := s.abandoned.Load() > 0 // first: what has ended by now is in the state
	snap := s.state.Load().Snapshot
	snap.Pending = pending
	return snap
}

// Watch returns a channel that holds the newest state, beginning with the present one; states in between are passed over
// when the reader is slow. It is closed when ctx or the store ends.
func (s *Store) Watch(ctx context.Context) <-chan Snapshot { return s.watchers.Subscribe(ctx) }

// Follow is Watch for who must see every state: the channel holds those since the last read, oldest first, beginning with the present one. What
// a leader sends as a snapshot is one state, and of more than FollowMax that were not read the oldest are missing: revisions tell.
func (s *Store) Follow(ctx context.Context) <-chan []Snapshot { return s.followers.Subscribe(ctx) }

// Groups returns a channel that holds the log index of the newest change of the raft group that this node knows to be
// committed, as soon as there is one: time to look at Group again. It is closed when ctx or the store ends. What a leader sends as
// a snapshot shows in Watch.
func (s *Store) Groups(ctx context.Context) <-chan uint64 { return s.groups.Subscribe(ctx) }

// Leader returns a channel that holds the newest leadership, beginning with the present one. It is closed when the store
// ends.
func (s *Store) Leader() <-chan Leadership { return s.leaders.Subscribe(context.Background()) }

// History returns the newest n commits of the configuration, newest first; n <= 0 means all that are kept.
func (s *Store) History(n int) []Commit { return s.state.Load().history.list(n) }

// At returns the configuration of that revision, or ErrUnknownRevision.
func (s *Store) At(revision uint64) (*cib.Configuration, error) {
	h := s.state.Load().history
	if c := h.at(revision); c != nil {
		return c, nil
	}
	if n := len(h.commits); n > 0 {
		return nil, fmt.Errorf("%w: revisions %d to %d are available", ErrUnknownRevision, h.commits[0].Revision-1, h.commits[n-1].Revision)
	}
	return nil, fmt.Errorf("%w: nothing has been committed yet", ErrUnknownRevision)
}
