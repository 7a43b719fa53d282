package executor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"paceline/agent/transition"
	"paceline/fencing"
	"paceline/resources/host/watch"
)

// nodeSession is the node's end of a session with the coordinator.
type nodeSession struct {
	*wire

	hello Hello
	wake  chan struct{} // capacity 1: there may be something to send

	// Under Executor.mu:
	renewAck uint64 // number to answer; 0 for none
	epoch    int64  // of the newest Renew
	clock    bool   // the coordinator is to be told what this node's clock reads
	stock    bool   // the coordinator asked for the inventory
	sent     map[int64]bool
	refused  []*RunResult // runs that did not begin, to be told
	batches  []*probeBatch
}

// dropSession ends the current session, if there is one; e.mu is held.
func (e *Executor) dropSession(why string) {
	if e.session != nil {
		e.session.end(errors.New(why))
		e.session = nil
	}
}

// isClosed reports whether a channel that only signals by closing has done so.
func isClosed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

// Serve holds one session with a coordinator and returns why it ended. It closes conn. A newer session replaces an older
// one of the same or a lower term.
func (e *Executor) Serve(ctx context.Context, conn net.Conn) error {
	defer conn.Close()
	stop := watch.CloseWhenDone(ctx, conn)
	defer stop()
	s := &nodeSession{wire: newWire(conn), wake: make(chan struct{}, 1), sent: map[int64]bool{}}
	m, err := s.read(handshakeMax)
	if err != nil {
		return fmt.Errorf("open session: %w", err)
	}
	hello, ok := m.(*Hello)
	if !ok {
		return fmt.Errorf("open session: received %s, expected hello (protocol version %d)", messageType(m), Version)
	}
	s.hello = *hello
	welcome, refused := e.admit(s)
	if refused != nil {
		refused.Version, refused.Term = Version, hello.Term
		e.log.Warn("session refused", "term", hello.Term, "cause", refused.Reason)
		e.j.note(Entry{Kind: KindRefused, Reason: refused.Reason, Session: sessionLine(*hello)})
		if err := s.write(refused, handshakeMax); err != nil {
			return err
		}
		return refused
	}
	var writer sync.WaitGroup
	writer.Go(func() { s.end(e.send(s, welcome)) })
	s.end(e.receive(s))
	writer.Wait()
	e.leave(s)
	return fmt.Errorf("session of term %d with %s: %v", s.hello.Term, s.hello.Coordinator, s.err)
}

func sessionLine(h Hello) *SessionLine {
	return &SessionLine{Term: h.Term, Coordinator: h.Coordinator, Cluster: h.Cluster, NodeLease: h.NodeLease, Serial: h.Serial}
}

// admit takes the session as the current one, after its term is on disk.
func (e *Executor) admit(s *nodeSession) (*Welcome, *Refused) {
	h := s.hello
	e.admission <- struct{}{} // one at a time: a lower term must not slip in while a higher one is written
	defer func() { <-e.admission }()
	if r := e.judge(h); r != nil {
		return nil, r
	}
	if why := e.ending(); why != "" {
		return nil, &Refused{Highest: h.Term, Reason: why}
	}
	watchdog := e.guard(h.Policy)
	select {
	case <-e.probed:
	case <-time.After(min(probeWait, h.NodeLease/4)):
	}
	before := Welcome{
		Version: Version, Node: e.cfg.Node, ID: e.cfg.ID, Incarnation: e.cfg.Incarnation, Boot: e.cfg.Boot, Machine: e.cfg.Machine,
		Works: true, Tickets: true, Batches: true, Releases: true, HighestTerm: e.j.snapshot().Term,
	}
	if e.cfg.Attributes != nil {
		before.Attributes = e.cfg.Attributes()
	}
	if err := e.saveSession(h); err != nil {
		return nil, &Refused{Highest: before.HighestTerm, Reason: fmt.Sprintf("%s cannot save the term: %v", e.cfg.Node, err)}
	}
	e.mu.Lock()
	if e.closing {
		e.mu.Unlock()
		return nil, &Refused{Highest: before.HighestTerm, Reason: "the daemon is exiting"}
	}
	e.dropSession("a newer session replaced it")
	e.voteless = h.Voteless
	if h.Term < e.term {
		e.voidAll("refused: this node has joined another cluster")
	}
	e.session, e.term, e.opened = s, h.Term, time.Now()
	e.cfg.Disks.Joined(h.Serial)
	before.CutOff = e.cutOffWas
	e.cutOffWas = ""
	if e.stopAlone != nil {
		e.stopAlone()
		e.stopAlone = nil
		if e.guarded {
			e.cfg.Watchdog.Release()
		}
	}
	e.stepLease(leaseHello{lease: h.NodeLease, policy: h.Policy})
	before.Running, before.FenceOrders = e.inFlight(), e.ordersAtDevices()
	for _, r := range e.j.unacked(nil) {
		if r.IntervalMS == 0 {
			before.Unacked = append(before.Unacked, r.Resource)
		}
	}
	before.Watchdog, before.PresumedDead = watchdog, e.presumedDead()
	e.announced = e.pills()
	before.Pills = e.announced
	e.mu.Unlock()
	before.Inventory = e.Inventory()
	e.log.Info("session opened", "term", h.Term, "coordinator", h.Coordinator)
	return &before, nil
}

// saveSession writes a session to the journal; e.admission is held. It waits only if the session changes what other nodes rely on: with a
// stalled disk, a node that has lost its connection would otherwise lose its lease too.
func (e *Executor) saveSession(h Hello) error {
	line := Entry{Kind: KindSession, Session: sessionLine(h), Policy: &h.Policy}
	line.Session.Unbound = e.Unbound()
	terms := *line.Session
	if terms.Serial = 0; terms == e.saved {
		e.j.note(line)
		return nil
	}
	err := e.j.append(line, true, journalWait)
	if e.saved = terms; err != nil {
		e.saved = SessionLine{} // the line may still be written
	}
	return err
}

// judge refuses what must not become a session; nil if it may.
func (e *Executor) judge(h Hello) *Refused {
	s := e.j.snapshot()
	r := &Refused{Highest: s.Term}
	switch {
	case h.Version != Version:
		r.Reason = fmt.Sprintf("%s uses version %d of the session protocol, but the coordinator uses version %d", e.cfg.Node, Version, h.Version)
	case h.Coordinator == "" || h.Term == 0:
		r.Reason = "a session needs a term and the coordinator's name"
	case h.NodeLease < LeaseMin || h.NodeLease > LeaseMax:
		r.Reason = fmt.Sprintf("invalid node lease %v: must be between %v and %v", h.NodeLease, LeaseMin, LeaseMax)
	case s.Cluster != "" && s.Cluster != h.Cluster:
		return nil // the node has joined another cluster: its terms have nothing to do with the old ones
	case h.Term < s.Term:
		r.Reason = fmt.Sprintf("its term is %d, but %s has seen term %d of %s", h.Term, e.cfg.Node, s.Term, s.Coordinator)
	case h.Term == s.Term && s.Coordinator != h.Coordinator:
		r.Reason = fmt.Sprintf("term %d belongs to coordinator %s, not to %s", h.Term, s.Coordinator, h.Coordinator)
	default:
		return nil
	}
	return r
}

// inFlight lists operations that run or wait; e.mu is held.
func (e *Executor) inFlight() []Running {
	out := []Running{}
	for _, name := range e.names() {
		r := e.resources[name]
		jobs := r.queue
		if r.running != nil {
			jobs = append([]*job{r.running}, jobs...)
		}
		for _, j := range jobs {
			if a := j.runningAs(); a != nil {
				out = append(out, Running{Resource: name, Operation: a.Operation, IntervalMS: a.IntervalMS, Numbers: j.numbers, Begun: j == r.running})
			}
		}
	}
	return out
}

// leave notes the end of a session.
func (e *Executor) leave(s *nodeSession) {
	e.mu.Lock()
	if e.session == s {
		e.session = nil
		e.stepLease(leaseLost{})
	}
	closing := e.closing
	e.mu.Unlock()
	if closing {
		return // the journal may be closed already; daemon-stop tells it
	}
	e.j.note(Entry{Kind: KindLost, Session: sessionLine(s.hello), Reason: s.err.Error()})
	e.log.Info("session ended", "term", s.hello.Term, "cause", s.err)
}

// wakeSession makes the session look for something to send; e.mu is held.
func (e *Executor) wakeSession() {
	if e.session != nil {
		watch.Wake(e.session.wake)
	}
}

// send writes what there is to send until the session ends; it returns why.
func (e *Executor) send(s *nodeSession, welcome *Welcome) error {
	limit := s.hello.NodeLease
	if err := s.write(welcome, limit); err != nil {
		return err
	}
	for {
		for list := e.outgoing(s); len(list) > 0; list = e.outgoing(s) {
			for i, m := range list {
				f, once := m.(*fencing.Result)
				if err := s.send(m, limit, !once && i+1 < len(list)); err != nil {
					return err
				}
				if once {
					e.fenceSent(*f)
				}
			}
		}
		select {
		case <-s.wake:
		case <-s.gone:
			return s.err
		}
	}
}

// outgoing returns the messages to send now: acknowledgements first, they keep the session alive.
func (e *Executor) outgoing(s *nodeSession) []any {
	e.mu.Lock()
	defer e.mu.Unlock()
	var out []any
	if e.session != s {
		return nil
	}
	if s.renewAck != 0 {
		ack := &RenewAck{Seq: s.renewAck, Blocked: e.repeating.Load() > 0}
		if s.stock {
			ack.Stock = e.takeInventory()
		}
		out = append(out, ack)
		s.renewAck, s.stock = 0, false
	}
	if s.clock {
		out = append(out, e.answerPermits())
		s.clock = false
	}
	for _, f := range e.fenceOut {
		out = append(out, &f)
	}
	out = append(out, e.pendingRunResults(s)...)
	results := e.j.unacked(s.sent)
	for _, a := range s.takeAnswers(len(results) > 0) { // a later result of a resource must not overtake its probe
		out = append(out, a)
	}
	const few = 64 // then the next acknowledgement has its turn
	for _, r := range results {
		r.Node = e.cfg.Node // it may have had another name when it wrote the result down
		if len(out) >= few {
			break
		}
		s.sent[r.CallID] = true
		out = append(out, &r)
	}
	return out
}

// receive carries messages out until the session ends; it returns why.
func (e *Executor) receive(s *nodeSession) error {
	for {
		m, err := s.read(s.hello.NodeLease)
		if err == nil {
			err = e.take(s, m)
		}
		if err != nil {
			return err
		}
	}
}

// take carries one message out.
func (e *Executor) take(s *nodeSession, m any) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.session != s {
		return errors.New("it is no longer the current session")
	}
	switch x := m.(type) {
	case *Renew:
		// A pause is seen first: renewals that waited in the socket while this process stood still prolong nothing.
		e.stepLease(leaseRenew{})
		s.renewAck, s.epoch, s.stock = x.Seq, x.Epoch, s.stock || x.Stock
		if x.Voteless != nil {
			e.voteless = *x.Voteless
		}
		e.cfg.Disks.Expect(x.Stamps)
		e.wakeSession()
	case *transition.Order:
		e.stepLease(leaseTick{})
		e.accept(&job{kind: jobOrdered, action: x.Action, numbers: x.Numbers, tickets: e.neededTickets(x.Action)})
	case *transition.ProbeOrder:
		e.stepLease(leaseTick{})
		e.orderProbes(s, x)
	case *fencing.Order:
		e.stepLease(leaseTick{})
		e.fence(*x)
	case *RunOrder:
		e.stepLease(leaseTick{})
		e.handleRunOrder(s, x)
	case *Permits:
		e.applyPermits(x)
		s.clock = true
		e.wakeSession()
	case *Policy:
		e.stepLease(leasePolicy{policy: *x})
		e.j.note(Entry{Kind: KindPolicy, Policy: x})
		if x.Release && e.lease.binding && e.lease.acted == "" {
			e.lease.binding = false
			return errors.New("this node no longer self-fences when it is isolated; the next session reports this to the coordinator")
		}
		if e.bindsAnew(*x) {
			return errors.New("the next session makes this node self-fence when it is isolated, and reports this to the coordinator")
		}
	case *AckResult:
		delete(s.sent, x.CallID)
		e.j.note(Entry{Kind: KindAck, CallID: x.CallID})
	default:
		return fmt.Errorf("unexpected message %s for a node (protocol version %d)", messageType(m), Version)
	}
	return nil
}
