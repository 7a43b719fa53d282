package coordinator

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/cib"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler"
	"paceline/agent/store/quorum"
	"paceline/agent/transition"
	"paceline/fencing"
)

// stage is an Outside in memory, of node a alone.
type stage struct {
	mu     sync.Mutex
	snap   Snapshot
	dial   func(ctx context.Context) (Session, SessionUp, error)
	refuse func(ctx context.Context) error // nil: everything is committed
}

func (s *stage) Apply(ctx context.Context, ch cib.Change, _ uint64) (Snapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refuse != nil {
		return s.snap, s.refuse(ctx)
	}
	next, err := cib.Apply(s.snap.CIB, ch)
	if err == nil {
		s.snap = Snapshot{Revision: s.snap.Revision + 1, CIB: next}
	}
	return s.snap, err
}

func (s *stage) Dial(ctx context.Context, _, _ string, _ uint64) (Session, SessionUp, error) {
	return s.dial(ctx)
}
func (s *stage) ChangeVoters(context.Context, quorum.Step, []quorum.Candidate) ([]string, error) {
	return nil, nil
}
func (s *stage) Views(ctx context.Context) <-chan membership.View {
	out := make(chan membership.View)
	context.AfterFunc(ctx, func() { close(out) })
	return out
}

func (s *stage) Record(Effect) {}

// wired is a session whose events wait for a reader, as those of real ones do.
type wired struct {
	events chan Event
	closed chan struct{}
	once   sync.Once
}

func newWired() *wired { return &wired{events: make(chan Event), closed: make(chan struct{})} }

func (w *wired) Send(transition.Order) error            { return nil }
func (w *wired) SendFence(fencing.Order) error          { return nil }
func (w *wired) SendProbes(transition.ProbeOrder) error { return nil }
func (w *wired) AskRun(AskRun) error                    { return nil }
func (w *wired) Ack(int64) error                        { return nil }
func (w *wired) Inform(*cib.CIB, uint64) error          { return nil }
func (w *wired) Heard() time.Time                       { return time.Time{} }
func (w *wired) Events() <-chan Event                   { return w.events }
func (w *wired) Close() error                           { w.once.Do(func() { close(w.closed) }); return nil }

func lead(s *stage) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	view := membership.View{Seq: 1, Members: []membership.Member{member("a", "boot1", "inc1")}}
	r := NewRunner(Config{
		Self: "a", SelfID: "id-a", Timing: lifecycle.TimingFor(time.Second, 5*time.Second), Rand: rand.New(rand.NewPCG(1, 2)),
		Plan: func(*cib.CIB, time.Time) *scheduler.Result { return &scheduler.Result{Graph: &transition.Graph{}} },
	}, s, Supervision{Times: new(StepTimes), StepDown: func(context.Context) error { return nil }}, slog.New(slog.NewTextHandler(io.Discard, nil)), func() {})
	done := make(chan struct{})
	go func() {
		defer close(done)
		r.Run(ctx, Elected{Term: 1, Snapshot: s.snap, View: view, Voters: []string{"id-a"}})
	}()
	return func() { cancel(); <-done }
}

// A session that opens while the term ends leaves nobody behind who waits for a reader of its events: the daemon could not end.
func TestASessionThatOpensTooLateIsLetGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWired()
		told := false
		s := &stage{snap: Snapshot{CIB: &cib.CIB{}}}
		s.dial = func(ctx context.Context) (Session, SessionUp, error) {
			<-ctx.Done() // and it succeeds all the same
			go func() {
				<-w.closed
				w.events <- SessionDown{Node: "a", Why: "closed"}
				told = true
				close(w.events)
			}()
			return w, SessionUp{Node: "a", ID: "id-a", Boot: "boot1", Incarnation: "inc1"}, nil
		}
		stop := lead(s)
		synctest.Wait()
		stop()
		synctest.Wait()
		if !told {
			t.Fatal("nobody read the end of the session")
		}
	})
}

// While commits are refused, as when leadership is being handed over, the coordinator tries again, and not as fast as it can.
func TestRefusedCommitsAreSpaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, tries := newWired(), 0
		s := &stage{snap: Snapshot{CIB: &cib.CIB{}}}
		s.dial = func(context.Context) (Session, SessionUp, error) {
			return w, SessionUp{Node: "a", ID: "id-a", Boot: "boot1", Incarnation: "inc1"}, nil
		}
		s.refuse = func(ctx context.Context) error {
			if tries++; tries == 1000 {
				<-ctx.Done() // else time would stand still
			}
			return errors.New("not the leader")
		}
		stop := lead(s)
		time.Sleep(time.Second)
		go func() {
			<-w.closed
			close(w.events)
		}()
		stop()
		if tries < 2 || tries > 25 {
			t.Fatalf("%d commits were tried within a second", tries)
		}
	})
}

// Two attempts to open a session can overlap after a quick reboot. Orders that were sent on the first would otherwise be waited for
// until they time out, and count as failures.
func TestAReplacedSessionIsReportedAsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &stage{dial: func(context.Context) (Session, SessionUp, error) {
			w := newWired()
			go func() {
				<-w.closed
				close(w.events)
			}()
			return w, SessionUp{Node: "a"}, nil
		}}
		r := NewRunner(Config{}, s, Supervision{}, slog.New(slog.DiscardHandler), func() {})
		defer r.closeSessions()
		for range 2 {
			go r.open(t.Context(), OpenSession{Node: "a"})
			synctest.Wait()
		}
		var lost []bool
		for len(r.in) > 0 {
			_, down := (<-r.in).(SessionDown)
			lost = append(lost, down)
		}
		if !slices.Equal(lost, []bool{false, true, false}) {
			t.Errorf("want the events up, down and up; these are down: %v", lost)
		}
	})
}

// A step of a large cluster gets several leases before the coordinator steps down: its successor would have to make the same plan.
func TestStallLimitGrowsWithTheCluster(t *testing.T) {
	for nodes, leases := range map[int]time.Duration{3: 1, 25: 1, 100: 4} {
		w, _ := crowd(t, nodes)
		synctest.Test(t, func(t *testing.T) {
			r := NewRunner(w.core.cfg, nil, Supervision{Times: new(StepTimes)}, slog.New(slog.DiscardHandler), func() {})
			r.core.snap = w.snap
			began := time.Now()
			defer r.watchStep()()
			<-r.stalled
			if took := time.Since(began); took != leases*r.lease {
				t.Errorf("%d nodes: a step counts as stalled after %v, want %v", nodes, took, leases*r.lease)
			}
		})
	}
}
