package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/fencing"
	"paceline/fencing/sbd"
	"paceline/resources"
	"paceline/resources/host/clock"
	"paceline/resources/host/output"
	"paceline/resources/host/secret"
	"paceline/resources/host/watch"
)

// Config is what an Executor needs. Node, Incarnation, Boot, Registry and Dir are required.
type Config struct {
	Node        string // name
	ID          string
	Incarnation string // new at each start of the daemon
	Boot        string // new at each boot of the machine
	Registry    *resources.Registry
	Dir         string // holds the journal
	Logger      *slog.Logger
	// Fence runs a device against a target and returns nil once the device confirmed it. Without it fence orders fail.
	Fence func(ctx context.Context, o fencing.Order) error
	// Suicide ends the node (watchdog, immediate reboot): no-quorum-policy suicide. Without it everything is stopped instead.
	Suicide func(reason string)
	// StopFailed is told when the node is cut off and something could not be stopped in time: whoever feeds a watchdog
	// stops doing so. It may be called more than once.
	StopFailed func(reason string)
	// Watchdog resets this machine once it is not fed any more; nil if there is none.
	Watchdog Watchdog
	// Pills says how a poison pill reaches this node now; it is nil if none ever does.
	Pills func() Pills
	// Disks is this node's SBD station, which checks Renew.Stamps and Hello.Serial; it may be nil.
	Disks *sbd.Station
	// Permits is a file that survives the daemon and not the machine's boot: for how long the site holds its tickets. Empty: a daemon that starts
	// anew ends what hangs on tickets unless a coordinator comes at once.
	Permits string
	// Screen answers an operation in the place of its agent, or returns nil to let it run; nil lets all run.
	Screen func(resources.Request) *resources.Result
	// Blocked says whether an operation may be hanging because the lock manager or an agent waits for the cluster, and when that last ended; it may be nil.
	Blocked func(operation string) (now bool, last time.Time)
	// Migrator may be nil.
	Migrator Migrator
	// Secrets has the secrets that the cluster stores; it may be nil.
	Secrets secret.Store
	// Given is a file in memory that keeps the values to mask for the next daemon, encrypted with a key in Dir; it may be empty.
	Given string
	// Machine is Welcome.Machine.
	Machine string
	// Attributes returns Welcome.Attributes; it may be nil.
	Attributes func() map[string]string
	// Outdates reports whether a plan for that revision may lack an attribute that this node set without a coordinator. It may be nil.
	Outdates func(revision uint64) bool
	// Parallel bounds operations at once; 0 means ParallelDefault.
	Parallel int
	// Uptime is the time since the machine's boot; nil means the kernel's.
	Uptime func() time.Duration

	openFile func(path string) (journalFile, error) // nil: the disk
}

// Executor carries out orders on one node. Make one with New; its methods may be called by any goroutine.
type Executor struct {
	cfg       Config
	log       *slog.Logger
	j         *journal
	timings   timings
	secrets   lastSecrets
	given     givenSecrets
	repeating atomic.Int32 // operations that have outlasted their timeouts because the node was blocked
	started   time.Time
	uptime    time.Duration   // at started
	slept     time.Duration   // suspendTime at started
	ctx       context.Context // ends operations in flight
	cancel    context.CancelFunc
	wg        sync.WaitGroup
	kick      chan struct{} // capacity 1: the lease's next tick may be earlier
	informed  watch.Signal  // a policy has arrived
	admission chan struct{} // capacity 1: held while a session is admitted
	saved     SessionLine   // under admission: the last session that the journal has written, without its Serial
	probed    chan struct{} // closed when all that New wanted to know was asked

	mu         sync.Mutex // never held across the disk, the network or an agent
	closing    bool
	quiescing  bool      // no ordered operation begins any more
	sequelDue  time.Time // until when Quiesce expects a fencing or a self-stop to continue
	lease      *leaseCore
	overdue    bool   // see suspendMonitors
	term       uint64 // the highest seen
	session    *nodeSession
	voteless   bool      // by the newest session, also after its end
	opened     time.Time // of the latest session
	access     access
	resources  map[string]*resource
	runs       map[string]*jobRun // the newest of each job
	starved    []*resource        // that wait for a slot
	busy       int                // ordered operations that run, stops left out
	monitoring int                // recurring monitors and probes that run
	fencings   int
	fenceOut   []fencing.Result // not yet sent
	fenceRuns  []*fenceRun      // under way, or recent
	lastFence  *fenceRun        // see LastFence
	seen       map[transition.Numbers]bool
	seenBefore map[transition.Numbers]bool
	probesLeft int
	phases     *rand.Rand              // of recurring monitors
	stopAlone  context.CancelFunc      // ends acting alone; nil while the node does not
	endStopAll context.CancelCauseFunc // nil unless StopAll runs
	rearming   bool                    // armLater runs
	guarded    bool                    // the watchdog is armed
	announced  Pills                   // in the latest session
	cutOffWas  string                  // why it acted alone since the last Welcome
	permits    permits
	spared     []string // see Spare
}

// New opens the journal and, where it says that this machine has run since, asks every resource that it says to be active
// how it is. It touches nothing.
func New(cfg Config) (*Executor, error) {
	if cfg.Node == "" || cfg.Incarnation == "" || cfg.Boot == "" || cfg.Registry == nil || cfg.Dir == "" {
		return nil, errors.New("start executor: node, incarnation, boot, registry and data directory are required")
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.Parallel <= 0 {
		cfg.Parallel = ParallelDefault
	}
	if cfg.Uptime == nil {
		cfg.Uptime = Uptime
	}
	seed := fnv.New64a()
	fmt.Fprint(seed, cfg.Node, "/", cfg.Incarnation)
	e := &Executor{
		cfg: cfg, log: cfg.Logger.With("node", cfg.Node), phases: rand.New(rand.NewPCG(seed.Sum64(), 1)),
		started: time.Now(), uptime: cfg.Uptime(), slept: suspendTime(),
		kick: make(chan struct{}, 1), admission: make(chan struct{}, 1), probed: make(chan struct{}),
		resources: map[string]*resource{}, runs: map[string]*jobRun{}, seen: map[transition.Numbers]bool{},
	}
	e.ctx, e.cancel = context.WithCancel(output.WithGiven(context.Background(), e.Given))
	e.permits = e.readPermits()
	var err error
	if e.j, err = openJournal(cfg.Dir, cfg.Logger, cfg.openFile, e.fill); err != nil {
		e.cancel()
		return nil, fmt.Errorf("start executor: open operation log: %w", err)
	}
	cfg.Disks.Joined(e.j.snapshot().Serial)
	e.loadGiven()
	if err := e.recover(); err != nil {
		e.cancel()
		e.j.close()
		return nil, fmt.Errorf("start executor: %w", err)
	}
	if cfg.Permits != "" {
		e.wg.Go(e.savePermits)
	}
	e.wg.Go(e.leaseLoop)
	return e, nil
}

// Uptime is the time since this machine's boot, with all that it was suspended.
func Uptime() time.Duration { return readClock(unix.CLOCK_BOOTTIME) }

func readClock(id int32) time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(id, &t) // every kernel has these clocks
	return time.Duration(t.Nano())
}

// suspendTime is how long the machine has been suspended since its boot: Go's clock does not count that.
func suspendTime() time.Duration {
	return Uptime() - readClock(unix.CLOCK_MONOTONIC)
}

// now is the time for the lease: a suspended machine was paused as much as a stopped process.
func (e *Executor) now() time.Time {
	return time.Now().Add((suspendTime() - e.slept).Round(100 * time.Millisecond))
}

// mono is the time since the machine's boot in milliseconds.
func (e *Executor) mono(t time.Time) int64 { return (e.uptime + t.Sub(e.started)).Milliseconds() }

// Clock returns the present moment by the wall clock and by the one that journals count by, since the machine's boot.
func (e *Executor) Clock() (wall time.Time, mono time.Duration) {
	now := time.Now()
	return now, milliseconds(e.mono(now))
}

func (e *Executor) fill(x *Entry) {
	now := time.Now()
	x.WallMS, x.MonoMS, x.PID = now.UnixMilli(), e.mono(now), os.Getpid()
	x.Node, x.Boot, x.Incarnation = e.cfg.Node, e.cfg.Boot, e.cfg.Incarnation
}

// recover takes over what the journal says.
func (e *Executor) recover() error {
	s := e.j.snapshot()
	e.term = s.Term
	lease := s.NodeLease
	if s.Boot != e.cfg.Boot {
		lease = 0 // nothing that could be lost runs
		if s.Boot != "" {
			e.log.Info("the machine has rebooted since the daemon last ran; no earlier resource counts as active")
		}
		if err := e.j.append(Entry{Kind: KindBoot, Reason: "the boot before was " + s.Boot}, true, journalWait); err != nil {
			return err
		}
		s.Active, s.Recurring, s.Open = nil, nil, nil
	} else {
		e.j.advanceCall(callsSkipped) // a journal without room for them may have given them out
	}
	e.lease = newLeaseCore(e.now(), lease, s.Policy)
	if err := e.j.append(Entry{Kind: KindDaemonStart}, true, journalWait); err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, r := range s.Recurring {
		res := e.resource(r.Action.Resource)
		m := e.monitor(res, r.Action, r.Numbers, r.RC, r.Status)
		if m.due = true; !m.watches() { // it reports again: a refresh may have erased all that the coordinator knew of it
			m.status = cib.OpPending
		}
		res.doubtScore(m)
		if !e.isSuspended(res, r.Action) {
			m.first = true
			e.probesLeft++
		}
	}
	for _, a := range s.Active {
		r := e.resource(a.Resource)
		if a.Role != RoleUnsure {
			e.onEvents(r, a.Action, transition.Numbers{}, a.Role)
		}
		// What has migrated away only awaits its stop. A probe would end the pause of its monitors, whose failure restarts it on the target.
		if (!e.watched(r) || interruptedOf(a.Resource, s.Open) != nil) && a.Ended != resources.MigrateTo {
			e.probesLeft++
			probe := recoveryProbe(a, s.Open, e.mono(time.Now()))
			s.Open = slices.DeleteFunc(s.Open, func(o Open) bool { return probe.awaits != nil && o == *probe.awaits })
			e.enqueue(r, probe)
		}
	}
	for _, o := range s.Open {
		e.closeInterrupted(o)
	}
	e.recoverRuns()
	for _, name := range e.names() {
		e.tendWatch(e.resources[name])
		e.pump(e.resources[name])
	}
	if e.probesLeft == 0 {
		close(e.probed)
	}
	return nil
}

func probeOf(a Active) *transition.Action {
	p := localAction(*a.Action, resources.Monitor, probeTimeout)
	if a.Role == RolePromoted {
		p.TargetRC = int(resources.RunningPromoted)
	}
	return p
}

// localAction derives an operation that no coordinator ordered from the action that started a resource.
func localAction(a transition.Action, operation string, timeout time.Duration) *transition.Action {
	a.Operation, a.TimeoutMS, a.IntervalMS, a.StartDelayMS, a.TargetRC = operation, timeout.Milliseconds(), 0, 0, int(resources.OK)
	meta := map[string]string{}
	for k, v := range a.Meta {
		if !strings.HasPrefix(k, "notify_") { // the data about other clone instances is stale
			meta[k] = v
		}
	}
	a.Own, a.Notify, a.NotifyLists, a.Meta = nil, "", nil, meta
	return &a
}

func (e *Executor) wasProbed() {
	if e.probesLeft--; e.probesLeft == 0 {
		close(e.probed)
	}
}

func (e *Executor) names() []string {
	return lists.SortedKeys(e.resources)
}

// Close ends sessions, monitors and watchers, waits for operations in flight until ctx ends, then ends those, and closes
// the journal. Resources keep running. An operation that it had to end has no result: the next daemon finds out by a
// monitor. The error says that an agent could not be ended.
func (e *Executor) Close(ctx context.Context) error {
	e.mu.Lock()
	if e.closing {
		e.mu.Unlock()
		return errors.New("close executor: already closed")
	}
	e.closing = true
	e.dropSession("the daemon is exiting")
	if e.stopAlone != nil {
		e.stopAlone()
	}
	var waits []*job
	for _, name := range e.names() {
		r := e.resources[name]
		for key := range r.monitors {
			e.dropMonitor(r, key)
		}
		e.tendWatch(r)
		e.void(r, "the daemon is exiting")
		if r.running != nil {
			if r.running.isCheck() {
				r.running.cancel()
			}
			waits = append(waits, r.running)
		}
	}
	e.mu.Unlock()
	for _, j := range waits {
		clock.Wait(ctx, j.done)
	}
	e.cancel()
	all := make(chan struct{})
	go func() { e.wg.Wait(); close(all) }()
	var err error
	select {
	case <-all:
	case <-time.After(2 * runnerGrace):
		err = errors.New("close executor: an agent is still running")
	}
	e.j.note(Entry{Kind: KindDaemonStop})
	e.j.close()
	return err
}

// Inventory lists what may be active here, in the order in which it was started.
func (e *Executor) Inventory() []Item {
	s := e.j.snapshot()
	e.mu.Lock()
	defer e.mu.Unlock()
	out := []Item{}
	for _, a := range s.Active {
		item := itemOf(a)
		if r := e.resources[a.Resource]; r != nil {
			if r.last != nil {
				item.Last = new(*r.last)
				item.Last.Output = ""
			}
			for _, key := range r.keys() {
				if m := r.monitors[key]; key.intervalMS != 0 {
					item.Recurring = append(item.Recurring, RecurringItem{Operation: key.operation, IntervalMS: key.intervalMS,
						RC: m.rc, Status: m.status, Digest: m.action.Digest})
				}
			}
		}
		out = append(out, item)
	}
	return out
}

// Status is the state of a node's tie to its coordinator, for people.
type Status struct {
	Term        uint64 // the highest seen
	Coordinator string // of the newest session
	Connected   bool
	Voteless    bool   // the newest session last reported that this node gets no log
	Epoch       int64  // of the configuration, by that session; 0: it does not say
	CutOff      string // why the node acts for itself; empty if it does not
}

// Status tells how the node is tied to its coordinator.
func (e *Executor) Status() Status {
	var s Status
	e.j.view(func(x *State) { s.Coordinator = x.Coordinator })
	e.mu.Lock()
	defer e.mu.Unlock()
	s.Term, s.Connected, s.CutOff, s.Voteless = e.term, e.session != nil, e.lease.acted, e.voteless
	if e.session != nil {
		s.Epoch = e.session.epoch
	}
	return s
}

// cancelled makes the result of an order whose agent never ran.
func (e *Executor) cancelled(j *job, why string) transition.Result {
	return e.resultOf(j, resources.Unknown, cib.OpCancelled, why)
}

// resultOf makes the result of a job.
func (e *Executor) resultOf(j *job, code resources.ExitCode, status int, reason string) transition.Result {
	a := j.action
	return transition.Result{
		RC: int(code), Status: status, ExitReason: reason,
		Numbers: j.numbers, Node: e.cfg.Node, Incarnation: e.cfg.Incarnation,
		Resource: a.Resource, Operation: a.Operation, IntervalMS: a.IntervalMS,
		CallID: j.call, StartedMS: time.Now().UnixMilli(), Unasked: j.kind != jobOrdered,
		Agent: a.Agent, Digest: a.Digest, RestartDigest: a.RestartDigest, TargetRC: a.TargetRC,
		MigrateSource: a.Meta["migrate_source"], MigrateTarget: a.Meta["migrate_target"],
		StopTimeoutMS: a.StopTimeoutMS, DemoteTimeoutMS: a.DemoteTimeoutMS,
	}
}
