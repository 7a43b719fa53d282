package store

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"paceline/resources/host/watch"
)

// run is one life of raft inside the store. A store has several only when its disk failed, a quorum was forced, or
// its log was set aside.
type run struct {
	cfg   *Config
	disk  *disk
	fsm   *fsm
	net   *transport
	raft  atomic.Pointer[raft.Raft] // nil while it starts
	wake  chan struct{}             // capacity 1: leadership may have changed
	times leaderTimes               // what retime has set
	quit  chan struct{}
	wg    sync.WaitGroup

	startedAlone atomic.Pointer[position] // where the log of an Unchallenged node ended at its start
	offered      atomic.Pointer[offered]  // the snapshot that a leader sends just now

	mu       sync.Mutex
	stopping bool
	inflight int
	idle     chan struct{} // closed when stopping and nothing is in flight
	takeover *takeover
	asked    map[raft.ServerID]time.Time // when a peer was last asked to lead
}

// openParts opens the database and the snapshots and checks them against each other.
func openParts(cfg *Config) (*disk, error) {
	if err := makePrivateDir(cfg.Dir); err != nil {
		return nil, err
	}
	snaps, covered, lost, err := openSnapshots(cfg)
	if err != nil {
		return nil, err
	}
	db, err := openDatabase(cfg.databasePath(), cfg.database)
	if err != nil {
		return nil, err
	}
	d, err := inspect(db, covered, lost.newest(), cfg.Logger)
	if err == nil {
		err = lost.discard(cfg.Logger) // only now: their loss is in the database
	}
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	d.snaps, d.self, d.fault = snaps, []byte(cfg.Address), cfg.BeforeWrite
	return d, nil
}

func (c *Config) raftConfig() *raft.Config {
	rc := raft.DefaultConfig()
	rc.LocalID = raft.ServerID(c.ID)
	rc.HeartbeatTimeout = c.Timings.Heartbeat
	rc.ElectionTimeout = c.Timings.Election
	rc.LeaderLeaseTimeout = c.Timings.Lease
	rc.CommitTimeout = c.Timings.Commit
	rc.SnapshotThreshold, rc.TrailingLogs, rc.SnapshotInterval = c.Compaction.After, c.Compaction.Keep, c.Compaction.Every
	rc.ShutdownOnRemove = false // a member that was removed and comes back replays its own removal
	rc.NoLegacyTelemetry = true
	rc.Logger = raftLogger(c.Logger)
	return rc
}

// alone returns the raft group in which this node is the only voter.
func (c *Config) alone() raft.Configuration {
	return raft.Configuration{Servers: []raft.Server{{Suffrage: raft.Voter, ID: raft.ServerID(c.ID), Address: raft.ServerAddress(c.Address)}}}
}

// addresses returns where a voter is now, the best link first; given is what the voter set says.
func (r *run) addresses(id raft.ServerID, given raft.ServerAddress) []raft.ServerAddress {
	if string(id) == r.cfg.ID {
		return []raft.ServerAddress{raft.ServerAddress(r.cfg.Address)}
	}
	var list []raft.ServerAddress
	if r.cfg.Resolve != nil {
		for _, a := range r.cfg.Resolve(string(id)) {
			list = append(list, raft.ServerAddress(a))
		}
	}
	if len(list) == 0 {
		return []raft.ServerAddress{given}
	}
	return list
}

// hedge is how long a call waits on one link before it goes over the next as well: the leader's lease must outlast it.
func (r *run) hedge() time.Duration { return r.cfg.Timings.Lease / 4 }

// timings is part of rules.
func (r *run) timings() Timings { return r.cfg.Timings }

// leads is part of rules.
func (r *run) leads(term uint64) bool {
	node := r.raft.Load()
	return node != nil && node.State() == raft.Leader && node.CurrentTerm() == term
}

// start opens the parts and runs raft on them.
func (s *Store) start() (*run, error) {
	r := &run{
		asked: map[raft.ServerID]time.Time{},
		cfg:   &s.cfg,
		wake:  make(chan struct{}, 1), quit: make(chan struct{}), idle: make(chan struct{}),
	}
	var err error
	if r.disk, err = s.openInLineage(); err != nil {
		return nil, err
	}
	r.disk.shared = r.stallIsShared
	if err = r.disk.probe(); err == nil {
		err = s.preview(r)
	}
	if err != nil {
		return nil, errors.Join(err, r.disk.close())
	}
	r.fsm = newFSM(s.cfg.Apply, s.cfg.Logger, s.publish)
	r.fsm.stopped, r.fsm.regrouped = r.nudge, s.groups.Publish
	l := s.streams.newLayer()
	r.net = newTransport(raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: l, MaxPool: connectionsPerPeer, MaxRPCsInFlight: 1, Timeout: s.cfg.Timings.RPC, Logger: raftLogger(r.cfg.Logger),
	}), l, r)
	if err := s.startRaft(r); err != nil {
		if r.raft.Load() != nil {
			return nil, errors.Join(err, r.stop())
		}
		return nil, errors.Join(err, r.net.Close(), r.disk.close())
	}
	return r, nil
}

func (s *Store) startRaft(r *run) error {
	rc := s.cfg.raftConfig()
	if s.cfg.Bootstrap {
		err := raft.BootstrapCluster(rc, r.disk, r.disk, r.disk.snaps, r.net, s.cfg.alone())
		if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
			return fmt.Errorf("bootstrap a new cluster: %w", err)
		}
	}
	r.disk.committed, r.disk.covered = r.committed, r.disk.snapshotEnd
	end, err := r.disk.logEnd()
	if err != nil {
		return err
	}
	node, err := raft.NewRaft(rc, r.fsm, r.disk, r.disk, snapshots{r.disk.snaps, r}, r.net)
	if err != nil {
		return fmt.Errorf("start raft: %w", err)
	}
	r.raft.Store(node)
	if m := r.members(); len(m) == 1 && m[0].ID == s.cfg.ID && !s.cfg.Bootstrap && !s.forced {
		r.startedAlone.Store(&end)
	}
	node.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState:
			r.nudge() // the state is read again, so that dropped wake-ups do no harm
		}
		return false // there is no channel to deliver it to
	}))
	r.wg.Go(func() { s.follow(r) })
	return s.resumeTakeover(r)
}

// committed is raft's commit index; 0 before raft runs.
func (r *run) committed() uint64 {
	if node := r.raft.Load(); node != nil {
		return node.CommitIndex()
	}
	return 0
}

// snapshotEnd is the last entry that a snapshot covers; zero if there is none.
func (d *disk) snapshotEnd() (position, error) {
	list, err := d.snaps.List()
	if err != nil || len(list) == 0 {
		return position{}, err
	}
	return position{list[0].Term, list[0].Index}, nil
}

func (r *run) nudge() {
	watch.Wake(r.wake)
}

// enter counts an operation on raft; it must be ended by leave.
func (r *run) enter() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopping {
		return false
	}
	r.inflight++
	return true
}

func (r *run) leave() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.inflight--
	if r.stopping && r.inflight == 0 {
		close(r.idle)
	}
}

// retire begins the end of the run: nothing is begun in it any more, and nothing is said of its leadership.
func (r *run) retire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopping {
		return
	}
	r.stopping = true
	if r.inflight == 0 {
		close(r.idle)
	}
	close(r.quit)
}

// stop ends raft and all that belongs to the run. Operations in flight end first: raft answers each within a leader lease,
// but forgets those that wait for the state machine when it is shut down. With a disk that hangs it takes as long as that does;
// the others hear nothing of this node meanwhile.
func (r *run) stop() error {
	r.retire()
	if r.disk.failure() != nil {
		r.net.hangUp()
	}
	select {
	case <-r.idle:
	case <-time.After(quiesceTimeout):
		r.cfg.Logger.Error("operations did not finish; stopping raft anyway")
	}
	r.net.hangUp()
	err := r.raft.Load().Shutdown().Error()
	r.wg.Wait()
	return errors.Join(err, r.disk.close())
}

func (r *run) term() uint64 {
	if node := r.raft.Load(); node != nil {
		return node.CurrentTerm()
	}
	return math.MaxUint64
}

// debt returns what the node owes still: a snapshot from the leader may have brought it.
func (r *run) debt() position {
	owed, node := r.disk.owed(), r.raft.Load()
	if owed == (position{}) || node == nil {
		return owed
	}
	stats := node.Stats()
	term, termErr := strconv.ParseUint(stats["last_snapshot_term"], 10, 64)
	index, indexErr := strconv.ParseUint(stats["last_snapshot_index"], 10, 64)
	if termErr != nil || indexErr != nil || r.disk.settle(position{term, index}) != nil {
		return owed
	}
	return r.disk.owed()
}

var errStarting = errors.New("this node is starting")

// mayStand is part of rules.
func (r *run) mayStand() error {
	if err := cmp.Or(r.disk.failure(), r.fsm.haltedBy()); err != nil {
		return err
	}
	if debt := r.debt(); debt != (position{}) {
		return debtError(debt)
	}
	return nil
}

// vouched is part of rules. raft refuses its vote to who is no voter by its own log. One that this node knows to be on its way
// may have become a voter by the word of the others; if this node missed that, and its log is the shorter one, the two could
// never elect each other, though they are a majority. By raft's rules a vote depends on terms and logs alone: the header's ID
// serves for that refusal only.
func (r *run) vouched(candidate raft.ServerID) raft.ServerID {
	var voter raft.ServerID
	onItsWay := false
	for _, m := range r.members() {
		switch {
		case m.ID == string(candidate):
			onItsWay = !m.Votes
		case m.Votes:
			voter = raft.ServerID(m.ID)
		}
	}
	if !onItsWay {
		return ""
	}
	return voter
}

// mayVote is part of rules. A node that was never admitted does not vote: it may be one that lost its log.
func (r *run) mayVote(candidate position) error {
	if r.raft.Load() == nil {
		return errStarting
	}
	if err := r.disk.failure(); err != nil {
		return err
	}
	if len(r.members()) == 0 {
		return errors.New("this node has not been admitted to a cluster")
	}
	if debt := r.debt(); candidate.before(debt) {
		return debtError(debt)
	}
	return nil
}
