package store

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"paceline/agent/sys/beat"
	"paceline/resources/host/clock"
)

// heartbeater sends a leader's heartbeats to one follower. raft requests each one separately, at random times. Here they are sent to all
// followers on a common tick (package beat; idle mode skips ticks, see interval), so that leader and followers wake up once for all of
// them. A request from raft is answered with the result of a heartbeat that was sent after it.
//
// A heartbeat is sent even if the previous one is unanswered, because a lost packet can block a connection for as long as the lease. It
// then uses another connection, and another link if there is one.
type heartbeater struct {
	id       raft.ServerID
	addr     raft.ServerAddress
	req      raft.AppendEntriesRequest
	healthy  bool   // the latest result was a success
	sent     uint64 // count
	sentAt   time.Time
	aliveAt  time.Time            // send time of the latest successful one
	inFlight int                  // at most maxHeartbeatsInFlight
	links    []raft.ServerAddress // the links that these use

	request  *heartbeatRequest // nil: raft has its answer
	answered time.Time         // when raft got the last answer
}

// heartbeatRequest is a heartbeat call that raft is waiting on.
type heartbeatRequest struct {
	after  uint64 // heartbeats up to this number do not count
	failed int    // failures among those that do
	answer chan heartbeatResult
}

type heartbeatResult struct {
	sentAt time.Time
	resp   raft.AppendEntriesResponse
	err    error
}

// maxHeartbeatsInFlight is the limit per follower: one on the usual connection, and one on another.
const maxHeartbeatsInFlight = 2

var errAskedAgain = errors.New("this heartbeat was requested again")

func (t *transport) heartbeat(id raft.ServerID, addr raft.ServerAddress, req raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	haunted := t.hauntedBy()
	q := t.requestHeartbeat(id, addr, req)
	for !t.isGhost(id) {
		select {
		case a := <-q.answer:
			*resp = a.resp
			return a.err
		case <-haunted:
			haunted = nil // another peer may be the ghost
		case <-t.done:
			return raft.ErrTransportShutdown
		}
	}
	t.cancelHeartbeat(id, q)
	*resp = raft.AppendEntriesResponse{RPCHeader: req.RPCHeader, Term: req.Term, Success: true}
	return nil
}

// requestHeartbeat registers a request, and starts the heartbeat loop if necessary.
func (t *transport) requestHeartbeat(id raft.ServerID, addr raft.ServerAddress, req raft.AppendEntriesRequest) *heartbeatRequest {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.led = time.Now()
	q := &heartbeatRequest{answer: make(chan heartbeatResult, 1)}
	if t.ghost == id {
		return q
	}
	p := t.heartbeaters[id]
	if p == nil {
		p = &heartbeater{id: id}
		t.heartbeaters[id] = p
	}
	if p.request != nil { // of an earlier term
		p.request.answer <- heartbeatResult{err: errAskedAgain}
	}
	q.after = p.sent
	p.addr, p.req, p.request = addr, req, q
	if time.Since(p.sentAt) >= t.interval(p) {
		t.sendHeartbeat(p)
	}
	if !t.beating {
		t.beating = true
		t.retime()
		t.wg.Go(t.heartbeatLoop)
	}
	return q
}

func (t *transport) cancelHeartbeat(id raft.ServerID, q *heartbeatRequest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.heartbeaters[id]; p != nil && p.request == q {
		delete(t.heartbeaters, id)
	}
}

// heartbeatLoop sends heartbeats as long as raft requests them.
func (t *transport) heartbeatLoop() {
	every := t.rules.timings().Beat
	for {
		select {
		case <-time.After(beat.Until(every)):
		case <-t.done:
			return
		}
		if !t.heartbeatTick(every) {
			return
		}
	}
}

func (t *transport) heartbeatTick(every time.Duration) (more bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.retime()
	for id, p := range t.heartbeaters {
		switch interval := t.interval(p); {
		case beat.Since(interval) >= every && time.Since(p.sentAt) < interval: // idle mode skips this tick
		case p.request != nil, p.healthy && time.Since(p.answered) < interval+every && t.rules.leads(p.req.Term): // or raft is about to request one
			t.sendHeartbeat(p)
		case time.Since(p.answered) > 10*every:
			delete(t.heartbeaters, id)
		}
	}
	t.beating = len(t.heartbeaters) > 0
	return t.beating
}

// sendHeartbeat sends one heartbeat; t.mu is held.
func (t *transport) sendHeartbeat(p *heartbeater) {
	if p.inFlight >= maxHeartbeatsInFlight {
		return
	}
	p.inFlight++
	p.sent++
	p.sentAt = time.Now()
	number, left, addr, req := p.sent, p.sentAt, p.addr, p.req
	t.spawn(func() {
		ways := t.ways(p.id, addr)
		at := t.chooseLink(p, ways)
		b := heartbeatResult{sentAt: left}
		b.err = t.pastClosed(ways, func() error { return t.appendOver(p.id, at, &req, &b.resp) })
		if b.err == nil && len(ways) > 1 {
			t.answeredOver(p.id, at)
		}
		t.finishHeartbeat(p, at, number, b)
		if b.err == nil && b.resp.Success && !t.isGhost(p.id) {
			t.noteMatch(p.id, req.Term, 0, true)
			t.sendCommitIndex(p.id, addr, &req)
		}
	})
}

// chooseLink reserves the best link that has no heartbeat in flight.
func (t *transport) chooseLink(p *heartbeater, ways []raft.ServerAddress) raft.ServerAddress {
	t.mu.Lock()
	defer t.mu.Unlock()
	unused := slices.IndexFunc(ways, func(a raft.ServerAddress) bool { return !slices.Contains(p.links, a) })
	at := ways[max(unused, 0)]
	p.links = append(p.links, at)
	return at
}

// finishHeartbeat records a heartbeat's result. raft gets a failure only if no other heartbeat is in flight, or two have failed.
func (t *transport) finishHeartbeat(p *heartbeater, at raft.ServerAddress, number uint64, b heartbeatResult) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p.inFlight--
	if i := slices.Index(p.links, at); i >= 0 {
		p.links = slices.Delete(p.links, i, i+1)
	}
	p.healthy = b.err == nil && b.resp.Success
	if !p.healthy {
		t.lastFailure = time.Now()
	} else if b.sentAt.After(p.aliveAt) {
		p.aliveAt = b.sentAt
	}
	q := p.request
	if q == nil || number <= q.after {
		return
	}
	if b.err != nil {
		q.failed++
	}
	if b.err == nil || p.inFlight == 0 || q.failed >= maxHeartbeatsInFlight {
		q.answer <- b
		p.request, p.answered = nil, time.Now()
	}
}

// Heard returns the send time of the latest heartbeat that a follower answered. It is zero for any other node.
func (s *Store) Heard(id string) time.Time {
	r, err := s.enter()
	if err != nil {
		return time.Time{}
	}
	defer r.leave()
	r.net.mu.Lock()
	defer r.net.mu.Unlock()
	if p := r.net.heartbeaters[raft.ServerID(id)]; p != nil {
		return p.aliveAt
	}
	return time.Time{}
}

// AwaitHeard reports whether a follower answers a heartbeat that is sent after since, within limit of that time.
func (s *Store) AwaitHeard(ctx context.Context, id string, since time.Time, limit time.Duration) bool {
	for s.Heard(id).Before(since) {
		if time.Since(since) > limit || !clock.Sleep(ctx, 5*time.Millisecond) {
			return false
		}
	}
	return true
}
