package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"sync"
	"time"

	"paceline/agent/sys/beat"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/fencing"
	"paceline/resources/host/watch"
)

// Session is the coordinator's end of a session with one node. Its methods may be called by any goroutine and do not block.
type Session struct {
	*wire

	hello  Hello
	out    chan any      // what is to be written; bounded by SessionQueueMax
	events chan *Event   // bounded; see Events. Pointers keep its buffer small: there is one for each node
	done   chan struct{} // closed when no goroutine of it is left

	mu       sync.Mutex
	pending  []sentRenewal // not yet answered, oldest first
	ackedAt  time.Time     // when the newest Renew that was answered had been sent
	renewSeq uint64
	epoch    int64
	sparse   int // see SetPace
	patience time.Duration

	inventoryEvery time.Duration // see RequestInventory
	inventoryRound time.Time

	permitting permitSender
}

// sentRenewal is a Renew that awaits its answer.
type sentRenewal struct {
	seq    uint64
	at     time.Time
	policy uint64 // the number of the policy that it followed, or 0
}

// Event is what a session tells. Exactly one field is set. Lost is the last event; then the channel is closed.
type Event struct {
	Result *transition.Result
	Probed *transition.ProbeAnswer
	Fence  *fencing.Result
	Run    *RunResult
	Stock  *Inventory
	Told   uint64 // the node has taken the policy of that number
	// Blocked says that the results of the operations in flight will be late; see RenewAck.
	Blocked bool
	Lost    error
}

// Dial opens a session over conn, which it owns from then on, also if it fails. A node that refuses the term gives a
// *Refused. Version is filled in. The session renews the node's lease by itself, so often that Heard says something.
func Dial(ctx context.Context, conn net.Conn, hello Hello) (*Session, Welcome, error) {
	hello.Version = cmp.Or(hello.Version, Version)
	if hello.Uptime == nil {
		hello.Uptime = Uptime
	}
	hello.Serial = fencing.Serial(hello.Term, hello.Uptime())
	w := newWire(conn)
	stop := watch.CloseWhenDone(ctx, conn)
	welcome, err := greet(w, hello)
	if !stop() && err == nil {
		err = fmt.Errorf("open session: %w", context.Cause(ctx))
	}
	if err != nil {
		conn.Close()
		return nil, Welcome{}, err
	}
	hello.Policy = Policy{} // it can be large, and is not needed again
	s := &Session{
		wire: w, hello: hello,
		out: make(chan any, SessionQueueMax), events: make(chan *Event, SessionQueueMax),
		done: make(chan struct{}), ackedAt: time.Now(),
		permitting: permitSender{uptime: hello.Uptime},
	}
	var writer sync.WaitGroup
	writer.Go(func() { s.end(s.writeLoop()) })
	go func() {
		s.end(s.readLoop())
		writer.Wait()
		s.tellLost()
		close(s.done)
	}()
	return s, welcome, nil
}

func greet(w *wire, hello Hello) (Welcome, error) {
	var m any
	err := w.write(&hello, handshakeMax)
	if err == nil {
		m, err = w.read(handshakeMax)
	}
	if err != nil {
		return Welcome{}, fmt.Errorf("open session: %w", err)
	}
	switch x := m.(type) {
	case *Welcome:
		return *x, nil
	case *Refused:
		return Welcome{}, x
	}
	return Welcome{}, fmt.Errorf("open session: received %s, expected welcome (protocol version %d)", messageType(m), Version)
}

// Heard returns a time at which the node lived for sure: it answered what was sent then.
func (s *Session) Heard() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hello.Heard != nil {
		if at := s.hello.Heard(); at.After(s.ackedAt) {
			return at
		}
	}
	return s.ackedAt
}

// Events returns results as they come, and at last Lost; then it is closed. It has to be read: a session whose events nobody takes stops
// reading, and is lost when its lease ends.
func (s *Session) Events() <-chan *Event { return s.events }

// Send hands an order to the node.
func (s *Session) Send(o transition.Order) error { return s.put(&o) }

// SendFence hands a fence order to the node.
func (s *Session) SendFence(o fencing.Order) error {
	o.Device.Serial = fencing.Serial(s.hello.Term, s.hello.Uptime())
	return s.put(&o)
}

// Run asks for a run of a job.
func (s *Session) Run(o RunOrder) error { return s.put(&o) }

// SetPolicy tells the node what to do when it is cut off. An event tells its number when the node has taken it; 0
// asks for none.
func (s *Session) SetPolicy(p Policy, number uint64) error { return s.put(numbered{p, number}) }

// SetEpoch tells the node, with the next renewal, which epoch the configuration has: it need not ask again and again whether that has changed.
func (s *Session) SetEpoch(epoch int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.epoch = epoch
}

// SetPace has only one of so many renewals sent, and bears silence for patience longer than Hello.Silence; never for longer than the lease.
func (s *Session) SetPace(sparse int, patience time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sparse, s.patience = sparse, patience
}

// numbered is a policy that is told of when the node has taken it: when it answers the Renew that follows, because a node takes
// messages in their order.
type numbered struct {
	policy Policy
	number uint64
}

// Ack says that the result of that call number is recorded.
func (s *Session) Ack(callID int64) error { return s.put(&AckResult{CallID: callID}) }

// Close ends the session. It waits until nothing of the session is left.
func (s *Session) Close() {
	s.end(errors.New("closed by the coordinator"))
	<-s.done
}

func (s *Session) put(m any) error {
	if isClosed(s.gone) {
		return fmt.Errorf("send %s: the session is lost: %w", messageType(m), s.err)
	}
	select {
	case s.out <- m:
		return nil
	default:
		err := fmt.Errorf("send %s: %d messages are already queued", messageType(m), SessionQueueMax)
		s.end(err)
		return err
	}
}

// writeLoop sends what is put, and renews. It returns why the session ends.
func (s *Session) writeLoop() error {
	lease := s.hello.NodeLease
	every := renewEvery(lease)
	renew := time.NewTimer(beat.Until(every))
	var told *Policy
	for {
		var m any
		select {
		case <-s.gone:
			return s.err
		case m = <-s.out:
		case <-renew.C:
			most := cmp.Or(s.hello.Silence, lease)
			if s.hello.Relayable != nil && s.hello.Relayable() {
				most = lease * 3 / 5
			}
			s.mu.Lock()
			since := time.Since(s.ackedAt)
			most = min(most+s.patience, max(most, lease))
			renew.Reset(min(beat.Until(time.Duration(max(s.sparse, 1))*every), most-since)) // not after its end
			if since >= most {
				s.mu.Unlock()
				return fmt.Errorf("the node has not acknowledged a lease renewal for %v", since.Round(time.Millisecond))
			}
			// At rest the last heartbeat left a whole interval ago, give or take the moment of waking up.
			if s.hello.Heard != nil && since < lease/renewalsBeside && time.Since(s.hello.Heard()) < every+every/4 {
				s.mu.Unlock()
				continue
			}
			m = s.renewal(time.Now(), 0)
			s.mu.Unlock()
		}
		if p, ok := m.(numbered); ok {
			if !reflect.DeepEqual(told, &p.policy) { // most changes of the configuration change nothing in it, and the node writes each to its disk
				if err := s.write(&p.policy, lease); err != nil {
					return err
				}
				told = &p.policy
			}
			s.mu.Lock()
			m = s.renewal(time.Now(), p.number)
			s.mu.Unlock()
		}
		if r, ok := m.(*Renew); ok {
			if s.hello.VotelessNow != nil {
				r.Voteless = new(s.hello.VotelessNow())
			}
			if s.hello.Stamps != nil {
				r.Stamps = s.hello.Stamps()
			}
		}
		if err := s.send(m, lease, len(s.out) > 0); err != nil {
			return err
		}
	}
}

// renewEvery is how often a lease is renewed: with every so many heartbeats of the profile that the lease belongs to.
func renewEvery(lease time.Duration) time.Duration {
	every := max(lease/renewals, time.Millisecond)
	return cmp.Or(every.Truncate(beats), every)
}

// renewal makes the next Renew, which follows the policy of that number if it is not 0; s.mu is held.
func (s *Session) renewal(now time.Time, policy uint64) *Renew {
	s.renewSeq++
	s.pending = append(s.pending, sentRenewal{s.renewSeq, now, policy})
	return &Renew{Seq: s.renewSeq, Epoch: s.epoch, Stock: s.inventoryDue(now)}
}

// renewed takes the answer to a Renew in, and returns the number of the newest policy that the node has taken before it; 0 is none.
func (s *Session) renewed(answered uint64) (policy uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.pending) > 0 && s.pending[0].seq <= answered {
		r := s.pending[0]
		if r.seq == answered {
			s.ackedAt = r.at
		}
		s.pending, policy = s.pending[1:], max(policy, r.policy)
	}
	return policy
}

// readLoop takes results in. It returns why the session ends.
func (s *Session) readLoop() error {
	for {
		m, err := s.read(s.hello.NodeLease)
		if err != nil {
			return err
		}
		var events []Event
		switch x := m.(type) {
		case *transition.Result:
			events = []Event{{Result: x}}
		case *transition.ProbeAnswer:
			events = []Event{{Probed: x}}
		case *fencing.Result:
			events = []Event{{Fence: x}}
		case *RunResult:
			events = []Event{{Run: x}}
		case *Permitted:
			s.handlePermitted(x)
		case *RenewAck:
			events = lists.Without([]Event{{Stock: x.Stock}, {Blocked: x.Blocked}, {Told: s.renewed(x.Seq)}}, Event{})
		default:
			return fmt.Errorf("receive: unexpected message %s for a coordinator (protocol version %d)", messageType(m), Version)
		}
		for _, ev := range events {
			select {
			case s.events <- &ev:
			case <-s.gone:
				return s.err
			}
		}
	}
}

// tellLost hands the last event out. If nobody took the ones before, the oldest give way: the node keeps results that are
// not acknowledged.
func (s *Session) tellLost() {
	for {
		select {
		case s.events <- &Event{Lost: s.err}:
			close(s.events)
			return
		default:
		}
		select {
		case <-s.events:
		default:
		}
	}
}
