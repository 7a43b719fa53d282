// Package leadership tracks Raft elections. While this node leads, it runs a coordinator and connects it to the store, the executors and
// the timeline; otherwise it tracks which node does. It also drives the two-node takeover after the peer's confirmed fencing.
//
// coordinator.Core and coordinator.Takeover make all decisions; this package executes them.
package leadership

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/executor"
	"paceline/agent/network/membership"
	"paceline/agent/network/peer"
	"paceline/agent/scheduler"
	"paceline/agent/store"
	"paceline/agent/timeline"
	"paceline/fencing/sbd"
	"paceline/resources/host/clock"
	"paceline/resources/host/parallel"
)

const (
	// barrierTimeout bounds how long a new leader takes to apply what was committed before it.
	barrierTimeout = 10 * time.Second
	// barrierPause is the delay between barrier attempts.
	barrierPause = 200 * time.Millisecond
	// progressMax bounds the wait for the coordinator's loop, which may be planning for a large cluster.
	progressMax = time.Second
)

// Config configures a Monitor.
type Config struct {
	Self        peer.Identity
	Incarnation string
	Timing      lifecycle.Timing
	Detect      time.Duration // gossip's failure detection time with two nodes
	Store       *store.Store
	Exec        *executor.Executor
	Disks       *sbd.Station       // nil without SBD
	History     *timeline.Recorder // records this node's work as coordinator; may be nil
	// Dial opens a stream to the executor of the node at that address, if necessary through another member.
	Dial func(ctx context.Context, address string) (*peer.Conn, error)
	// DialPlain opens a TCP connection to the node at that address, over any link and without a handshake.
	DialPlain peer.DialFunc
	// TicketLease returns the lease of the tickets that resources here depend on; 0 if there are none.
	TicketLease func() time.Duration
	// DialRemote opens a stream to the executor of a remote node. via names the member that relays; empty: none does.
	DialRemote func(ctx context.Context, r settings.RemoteNode) (c net.Conn, via string, err error)
	// View returns the membership, and Viewed signals its changes.
	View   func() membership.View
	Viewed func(ctx context.Context) <-chan struct{}
	// Reaches reports, within a fifth of the lease, whether a member can receive the log.
	Reaches func(membership.Member) bool
	// MayBeCopy reports whether this machine must not coordinate, although it was elected. It may be nil.
	MayBeCopy func() bool
	// Unusable is coordinator.Config.Unusable.
	Unusable func(node string) bool
	// FenceAgent says how a fence agent fences; see stonith.Fencer.How.
	FenceAgent func(ctx context.Context, agent string, run func(func())) (how string, asked bool)
	// Announce puts this node's quorum.Standing into the gossip. It may wait for the other nodes.
	Announce func(standing string)
	// CheckDisk makes a test write to the state disk. It does not wait for a disk that has stalled.
	CheckDisk func() error
	// RecordFence asks the coordinator to record a fencing result in the history. It is retried after an error.
	RecordFence func(ctx context.Context, ev cib.FenceEvent) error
	// Uptime is the clock for Permit; nil means the time since this machine's boot.
	Uptime func() time.Duration
	// CompactFrom replaces compactFrom in tests; 0 keeps it.
	CompactFrom int
	// Changed is called when the monitor's state may have changed. It must not block.
	Changed func()
	Logger  *slog.Logger
}

// Monitor tracks the leader, and runs the coordinator while this node leads.
type Monitor struct {
	c   Config
	log *slog.Logger
	ctx context.Context
	wg  sync.WaitGroup

	takeover chan func() coordinator.Event // unbuffered; evaluated in the takeover loop, so observations stay in order
	writer   chan struct{}                 // held during a commit that may change operation records

	mu      sync.Mutex
	leader  store.Leadership
	heard   bool                // see Heard
	runner  *coordinator.Runner // not nil while this node coordinates
	verdict Verdict
	leaving bool             // this node has asked to leave
	fenced  []cib.FenceEvent // confirmed while there was no coordinator; for the next Elected
	tally   Tally

	failovers failovers

	unrecorded []cib.FenceEvent // see Unrecorded

	permits    permits
	stepTimes  coordinator.StepTimes
	stopOrders stopOrders
}

// Tally counts what this node did as coordinator since its daemon started.
type Tally struct {
	Elections, Transitions, Failures, Failovers uint64
	FailoverTime, LastFailover                  time.Duration // of all failovers, and of the last one
}

// Tally returns the current counts.
func (m *Monitor) Tally() Tally {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.tally
}

// New returns a monitor that is idle until Run is called, and stops with ctx.
func New(ctx context.Context, c Config) *Monitor {
	return &Monitor{c: c, log: c.Logger, ctx: ctx, takeover: make(chan func() coordinator.Event), writer: make(chan struct{}, 1)}
}

// Run tracks elections until the monitor's context ends, and waits for its goroutines.
func (m *Monitor) Run() {
	m.wg.Go(m.takeoverLoop)
	m.wg.Go(m.syncLeaderPatience)
	m.wg.Go(m.probeReloads)
	m.watchElections()
	m.wg.Wait()
}

// syncLeaderPatience keeps the store's election timeout in line with the cluster's size.
func (m *Monitor) syncLeaderPatience() {
	lives := func(id string, silent time.Duration) bool { return m.c.Timing.LeaderLives(m.c.View(), id, silent) }
	states, groups := m.c.Store.Watch(m.ctx), m.c.Store.Groups(m.ctx)
	for open := true; open; { // both close when m.ctx ends
		m.c.Store.SetPatience(m.c.Timing.LeaderPatience(m.snapshot().CIB, len(m.Voters())), lives)
		select {
		case _, open = <-states:
		case _, open = <-groups:
		}
	}
}

// watchElections runs a coordinator while this node leads.
func (m *Monitor) watchElections() {
	elections := m.c.Store.Leader()
	stop := func() {}
	defer func() { stop() }()
	for {
		select {
		case <-m.ctx.Done():
			return
		case l, ok := <-elections:
			if !ok {
				return
			}
			stop()
			m.mu.Lock()
			m.leader = l
			m.heard = m.heard || l.LeaderID != ""
			if l.LeaderID != "" && l.LeaderID != m.c.Self.ID {
				m.fenced = nil // another node has led since, so these fencings are stale
			}
			m.mu.Unlock()
			m.askTakeover(func() coordinator.Event { return m.ledBy(l) })
			m.c.Changed()
			if l.Leader {
				stop = parallel.Start(m.ctx, func(ctx context.Context) { m.lead(ctx, l.Term) })
			}
		}
	}
}

// lead coordinates for one term.
func (m *Monitor) lead(ctx context.Context, term uint64) {
	for !m.awaitBarrier(ctx, term) || m.c.MayBeCopy != nil && m.c.MayBeCopy() {
		if !clock.Sleep(ctx, barrierPause) { // retry: an idle leader also keeps the other nodes from coordinating
			return
		}
	}
	m.abortAdmissions(ctx)
	known := m.snapshot().CIB
	m.permits.reset()
	out := &environment{m, term}
	r := coordinator.NewRunner(coordinator.Config{
		Self: m.c.Self.Node, SelfID: m.c.Self.ID, Timing: m.c.Timing, Plan: scheduler.Plan, Rand: newRand(), Compacts: m.compacts, Unusable: m.c.Unusable,
		Earlier: m.c.Store.At, FenceAgent: func(agent string) (string, bool) { return m.c.FenceAgent(m.ctx, agent, m.wg.Go) },
	}, out, coordinator.Supervision{
		Times: &m.stepTimes, StepDown: func(ctx context.Context) error { return m.c.Store.TransferLeadership(ctx, "") },
	}, m.log, m.c.Changed)
	m.mu.Lock()
	m.runner = r
	// The previous coordinator may have committed the success of an adopted fencing after all.
	fenced := slices.DeleteFunc(m.fenced, func(f cib.FenceEvent) bool {
		return slices.ContainsFunc(known.Status.Fencing, func(e *cib.FenceEvent) bool {
			return e.Target == f.Target && e.Started == f.Started && e.State == f.State
		})
	})
	m.fenced = nil
	m.mu.Unlock()
	defer func() {
		m.mu.Lock()
		m.runner = nil
		m.mu.Unlock()
		m.c.Changed()
	}()
	r.Run(ctx, coordinator.Elected{
		Term: term, Snapshot: m.snapshot(), View: m.c.View(), Voters: m.Voters(), Answered: m.c.Store.Answered(term), Fenced: fenced,
		Forked: m.forked(term),
	})
}

// abortAdmissions undoes a previous coordinator's unfinished voter admission, which would block two-node takeover.
func (m *Monitor) abortAdmissions(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	if err := m.c.Store.LetGo(ctx); err != nil { // the next admission tries again
		m.log.Warn("cannot undo an unfinished voter admission", "err", err)
	}
}

// awaitBarrier waits a limited time until all entries committed before the election are applied here.
func (m *Monitor) awaitBarrier(ctx context.Context, term uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	err := m.c.Store.Barrier(ctx)
	if err != nil {
		m.log.Warn("elected, but cannot act as coordinator yet", "term", term, "err", err)
	}
	return err == nil
}

func (m *Monitor) snapshot() coordinator.Snapshot {
	s := m.c.Store.Snapshot()
	return coordinator.Snapshot{Revision: s.Revision, ConfigRevision: s.ConfigRevision, CIB: s.CIB}
}

// Voters returns the IDs of the nodes that vote.
func (m *Monitor) Voters() []string {
	voters, _, _ := m.group()
	return voters
}

// group returns the IDs of the voters and of the nodes being admitted, and whether that configuration is committed.
func (m *Monitor) group() (voters, growing []string, committed bool) {
	members, committed := m.c.Store.Group()
	for _, m := range members {
		if m.Votes {
			voters = append(voters, m.ID)
		} else {
			growing = append(growing, m.ID)
		}
	}
	return voters, growing, committed
}

func newRand() *rand.Rand { return rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())) }
