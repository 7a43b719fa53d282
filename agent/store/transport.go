package store

import (
	"errors"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"paceline/resources/host/watch"
)

// transport stands between raft and the network. It answers for a ghost (a peer that is confirmed fenced, see takeover.go),
// keeps this node from voting where it must not, and knows how far each follower has come.
type transport struct {
	*raft.NetworkTransport
	layer    *layer
	rules    rules
	incoming chan raft.RPC
	work     chan func() // unbuffered: received by whoever has nothing to do, see spawn
	done     chan struct{}
	wg       sync.WaitGroup

	mu      sync.Mutex
	ghost   raft.ServerID // "" when there is none
	haunted chan struct{} // closed while there is a ghost, so that calls to it end at once
	peers   map[raft.ServerID]*peerState
	moved   watch.Signal  // a peer's matched has changed
	contact uint64        // appends exchanged, in both directions
	barred  raft.ServerID // its messages are refused: a takeover from it is about to begin

	led           time.Time     // when raft last asked for a heartbeat, which only a leader does
	leader        raft.ServerID // the last that was heard, and when
	leaderHeard   time.Time
	silence       *time.Timer // see expectLeader
	leaderChecked time.Time   // likewise
	lastActive    time.Time   // see leaveIdleMode
	lastFailure   time.Time   // when a follower last failed to take something

	// heartbeaters are the heartbeats of a leader; beating says that something sends them.
	heartbeaters map[raft.ServerID]*heartbeater
	beating      bool
}

// peerState is what a run has learned about another node. It is guarded by transport.mu.
type peerState struct {
	touched bool               // an append was exchanged as leader and follower
	term    uint64             // the newest in which it acknowledged something to this node as its leader
	matched uint64             // how far its log is known to match
	heard   time.Time          // when it last took entries, or the news that there are none
	link    raft.ServerAddress // over which it answered last, if it has several
	acked   followerProgress   // see sendCommitIndex
	sending bool               // a commit index update is in flight
}

// peer returns the state of a peer; t.mu is held.
func (t *transport) peer(id raft.ServerID) *peerState {
	if t.peers[id] == nil {
		t.peers[id] = &peerState{}
	}
	return t.peers[id]
}

// peerNow returns a copy of the state of a peer.
func (t *transport) peerNow(id raft.ServerID) peerState {
	t.mu.Lock()
	defer t.mu.Unlock()
	return *t.peer(id)
}

// rules are what the transport asks before votes pass.
type rules interface {
	// mayStand tells why this node must not become leader; nil if it may.
	mayStand() error
	// mayVote tells why this node must not vote for a candidate whose log ends there; nil if it may.
	mayVote(candidate position) error
	// sameLineage tells why a message of that term must not pass; nil if it may.
	sameLineage(term uint64) error
	// term is the current term.
	term() uint64
	// leads tells whether this node leads in that term, and committed is the commit index.
	leads(term uint64) bool
	committed() uint64
	// voters returns the IDs of the members that vote.
	voters() []string
	// vouched returns a voter in whose name a candidate may ask that this node knows without a vote; "" for any other.
	vouched(candidate raft.ServerID) raft.ServerID
	// addresses returns where a peer is now, the best link first; given is what the voter set says. There is at least one.
	addresses(id raft.ServerID, given raft.ServerAddress) []raft.ServerAddress
	// hedge is how long a call waits for its answer over one link before it is made over the next as well.
	hedge() time.Duration
	timings() Timings
	// lookForLeader has a follower stand for election now if its leader was silent for too long; not while retime runs.
	lookForLeader()
	// retime changes the times of a leader; one call at a time.
	retime(leaderTimes)
	// offer says that raft is about to be given a leader's snapshot that ends there. What it returns ends that with raft's error, and tells
	// whether the log was found to hold all of it, so that raft took none.
	offer(end position) (held func(error) bool)
	// trim leaves out of what a leader appends what a snapshot covers here.
	trim(m *raft.AppendEntriesRequest)
}

var (
	errGhostCalls  = errors.New("this node has taken over: the caller is recorded as fenced")
	errGhostCalled = errors.New("the peer is recorded as fenced")
)

var (
	_ raft.WithPreVote = (*transport)(nil)
	_ raft.WithClose   = (*transport)(nil)
)

func newTransport(net *raft.NetworkTransport, l *layer, r rules) *transport {
	t := &transport{
		NetworkTransport: net, layer: l, rules: r,
		incoming: make(chan raft.RPC), work: make(chan func()), done: make(chan struct{}),
		haunted: make(chan struct{}),
		peers:   map[raft.ServerID]*peerState{}, heartbeaters: map[raft.ServerID]*heartbeater{},
	}
	t.wg.Go(t.pump)
	return t
}

// setGhost makes the transport answer in the place of the peer; "" ends it.
func (t *transport) setGhost(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ghost == id {
		return
	}
	if t.ghost != "" {
		t.haunted = make(chan struct{})
	}
	t.ghost = id
	if id != "" {
		close(t.haunted)
	}
}

// bar refuses everything that comes from the peer from now on, if nothing was exchanged since the contact given; else it
// returns false. An empty peer ends it.
func (t *transport) bar(id raft.ServerID, contact uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if id != "" && t.contact != contact {
		return false
	}
	t.barred = id
	return true
}

func (t *transport) isGhost(id raft.ServerID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return id != "" && t.ghost == id
}

func (t *transport) hauntedBy() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.haunted
}

func (t *transport) noteMatch(id raft.ServerID, term, index uint64, heartbeat bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peer(id)
	p.touched, p.term = true, max(p.term, term)
	t.contact++
	if heartbeat {
		return
	}
	p.heard = time.Now()
	if p.matched != index {
		p.matched = index
		t.moved.Notify()
	}
}

// spawn runs f beside its caller. Who has run something waits for more: an idle leader makes a call for every heartbeat, and
// a new goroutine's stack grows through TLS and encoding each time.
func (t *transport) spawn(f func()) {
	select {
	case t.work <- f:
		return
	default:
	}
	t.wg.Go(func() {
		for {
			f()
			select {
			case f = <-t.work:
			case <-t.done:
				return
			}
		}
	})
}

// AppendEntriesPipeline is refused: every append passes AppendEntries, where a ghost can answer for it. The log is small.
func (t *transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (t *transport) RequestVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if err := t.rules.mayStand(); err != nil {
		return err
	}
	return call(t, id, t.ways(id, addr), identified(t.NetworkTransport.RequestVote), req, resp,
		&raft.RequestVoteResponse{RPCHeader: req.RPCHeader, Term: req.Term, Granted: true})
}

func (t *transport) RequestPreVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if err := t.rules.mayStand(); err != nil {
		return err
	}
	if t.awaitsLeader("") || t.abstains() {
		*resp = raft.RequestPreVoteResponse{RPCHeader: req.RPCHeader, Term: req.Term}
		return nil
	}
	return call(t, id, t.ways(id, addr), identified(t.NetworkTransport.RequestPreVote), req, resp,
		&raft.RequestPreVoteResponse{RPCHeader: req.RPCHeader, Term: req.Term, Granted: true})
}

func (t *transport) InstallSnapshot(id raft.ServerID, addr raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	if t.isGhost(id) {
		*resp = raft.InstallSnapshotResponse{RPCHeader: req.RPCHeader, Term: req.Term, Success: true}
		_, err := io.Copy(io.Discard, data)
		return err
	}
	// Not through call: the reader must not be read after this returns.
	err := t.NetworkTransport.InstallSnapshot(id, t.ways(id, addr)[0], req, resp, data)
	if err == nil && resp.Success {
		t.noteMatch(id, req.Term, req.LastLogIndex, false)
	}
	return err
}

func (t *transport) TimeoutNow(id raft.ServerID, addr raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	// Once only: a copy that comes late would have the new leader stand again.
	return call(t, id, t.ways(id, addr)[:1], t.NetworkTransport.TimeoutNow, req, resp, nil)
}

// Consumer gives raft what came in and passed the rules.
func (t *transport) Consumer() <-chan raft.RPC { return t.incoming }

// SetHeartbeatHandler is raft's way past its main loop; the rules hold there too.
func (t *transport) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		if err := t.admit(rpc); err != nil {
			reject(rpc, err)
			return
		}
		handle(rpc)
	})
}

func (t *transport) pump() {
	for {
		select {
		case rpc := <-t.NetworkTransport.Consumer():
			if err := t.admit(rpc); err != nil {
				reject(rpc, err)
				continue
			}
			if m, ok := rpc.Command.(*raft.InstallSnapshotRequest); ok {
				t.install(rpc, m)
				continue
			}
			select {
			case t.incoming <- rpc:
			case <-t.done:
				reject(rpc, raft.ErrTransportShutdown)
			}
		case <-t.done:
			return
		}
	}
}

// install gives raft a leader's snapshot, and waits for its answer. Where the log holds all of it the leader is told that it is here.
func (t *transport) install(rpc raft.RPC, m *raft.InstallSnapshotRequest) {
	answer := make(chan raft.RPCResponse, 1)
	held := t.rules.offer(position{m.LastLogTerm, m.LastLogIndex})
	own := rpc
	own.RespChan = answer
	select {
	case t.incoming <- own:
	case <-t.done:
		held(nil)
		reject(rpc, raft.ErrTransportShutdown)
		return
	}
	select {
	case a := <-answer:
		if held(a.Error) {
			a = raft.RPCResponse{Response: &raft.InstallSnapshotResponse{RPCHeader: m.RPCHeader, Term: m.Term, Success: true}}
		}
		rpc.RespChan <- a
	case <-t.done: // raft may still read the stream: nobody answers, and the connection ends with the transport
		held(nil)
	}
}

// admit decides on a message that came in.
func (t *transport) admit(rpc raft.RPC) error {
	header, ok := rpc.Command.(raft.WithRPCHeader)
	if !ok {
		return errors.New("message has no header")
	}
	if term, ok := termOf(rpc); ok {
		if err := t.rules.sameLineage(term); err != nil {
			return err
		}
	}
	from := raft.ServerID(header.GetRPCHeader().ID)
	t.mu.Lock()
	ghost := from != "" && (t.ghost == from || t.barred == from)
	t.mu.Unlock()
	if ghost {
		return errGhostCalls
	}
	switch m := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		t.vouch(&m.RPCHeader)
		return t.rules.mayVote(position{m.LastLogTerm, m.LastLogIndex})
	case *raft.RequestPreVoteRequest:
		if t.awaitsLeader(from) { // one voter's stall, or a false report that only it has heard, starts no election
			return errLeaderAwaited
		}
		t.vouch(&m.RPCHeader)
		return t.rules.mayVote(position{m.LastLogTerm, m.LastLogIndex})
	case *raft.TimeoutNowRequest:
		return t.rules.mayStand()
	case *raft.AppendEntriesRequest:
		if m.Term >= t.rules.term() && from != "" {
			t.noteLeader(from)
		}
		t.rules.trim(m)
	}
	return nil
}

// vouch has a candidate ask in the name of a voter where raft would refuse it for what this node has missed.
func (t *transport) vouch(h *raft.RPCHeader) {
	if id := t.rules.vouched(raft.ServerID(h.ID)); id != "" {
		h.ID = []byte(id)
	}
}

func (t *transport) noteLeader(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.peer(id).touched = true
	t.expectLeader()
	t.leader, t.leaderHeard = id, time.Now()
	t.contact++
}

func reject(rpc raft.RPC, err error) {
	if rpc.Reader != nil {
		io.Copy(io.Discard, rpc.Reader) // the stream goes on behind it
	}
	rpc.Respond(nil, err)
}

// campaign makes raft stand for election now, as if a leader had asked it to take over.
func (t *transport) campaign() error {
	answer := make(chan raft.RPCResponse, 1)
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	rpc := raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: header}, RespChan: answer}
	select {
	case t.incoming <- rpc:
	case <-t.done:
		return raft.ErrTransportShutdown
	}
	select {
	case a := <-answer:
		return a.Error
	case <-t.done:
		return raft.ErrTransportShutdown
	}
}

// hangUp ends all calls, so that raft does not wait for peers when it is shut down.
func (t *transport) hangUp() {
	t.mu.Lock()
	select {
	case <-t.done:
	default:
		close(t.done)
	}
	if t.silence != nil {
		t.silence.Stop()
	}
	t.mu.Unlock()
	t.layer.hangUp()
}

// Close ends the transport and waits for its goroutines. raft calls it when it has stopped.
func (t *transport) Close() error {
	t.hangUp()
	err := t.NetworkTransport.Close()
	t.wg.Wait()
	return err
}
