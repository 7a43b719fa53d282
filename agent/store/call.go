package store

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
)

// ways returns the addresses of a peer, one for each link: the one over which it answered last first.
func (t *transport) ways(id raft.ServerID, given raft.ServerAddress) []raft.ServerAddress {
	list := t.rules.addresses(id, given)
	last := t.peerNow(id).link
	if i := slices.Index(list, last); i > 0 {
		list = slices.Concat([]raft.ServerAddress{last}, list[:i], list[i+1:])
	}
	return list
}

func (t *transport) answeredOver(id raft.ServerID, at raft.ServerAddress) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.peer(id).link = at
}

// pastClosed makes a call that may arrive twice, and repeats it while it fails at once on a closed connection. raft's pool keeps the idle
// connections of a standby link even after an outage of that link, or a restart of the peer, has closed them. To find that out at one
// connection per heartbeat would take longer than the leader's lease.
func (t *transport) pastClosed(ways []raft.ServerAddress, do func() error) error {
	began := time.Now()
	err := do()
	for range connectionsPerPeer {
		if len(ways) < 2 || !isClosed(err) || time.Since(began) > t.rules.hedge() {
			break
		}
		err = do()
	}
	return err
}

func isClosed(err error) bool {
	var wrapped interface{ Cause() error } // the errors of raft's codec have no Unwrap
	if errors.As(err, &wrapped) {
		err = wrapped.Cause()
	}
	return errors.Is(err, net.ErrClosed) || errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// identified makes a call fail if another node than the addressee responds. raft does not check that, and would count a machine that has taken
// a voter's address as that voter.
func identified[Q any, R raft.WithRPCHeader](send func(raft.ServerID, raft.ServerAddress, Q, R) error) func(raft.ServerID, raft.ServerAddress, Q, R) error {
	return func(id raft.ServerID, at raft.ServerAddress, req Q, resp R) error {
		err := send(id, at, req, resp)
		if from := raft.ServerID(resp.GetRPCHeader().ID); err == nil && from != id {
			return fmt.Errorf("%s is now the address of node %s", at, from)
		}
		return err
	}
}

// answer is what came of a call over one link.
type answer[R any] struct {
	at   raft.ServerAddress
	resp *R
	err  error
}

// call makes a call that ends early, and without its answer, if the peer becomes a ghost meanwhile. Where the peer has several
// links, and does not answer over one within the hedge, or it fails, the call is made over the next as well: the first answer
// counts. A dead link then costs a leader less than its lease, whether it is known to be dead or not; and what arrives twice
// does no harm, as raft itself repeats what it got no answer to.
func call[Q, R any](t *transport, id raft.ServerID, ways []raft.ServerAddress, send func(raft.ServerID, raft.ServerAddress, *Q, *R) error, req *Q, resp, ghost *R) error {
	answerGhost := func() error {
		if ghost == nil {
			return errGhostCalled
		}
		*resp = *ghost
		return nil
	}
	if t.isGhost(id) {
		return answerGhost()
	}
	haunted := t.hauntedBy()
	answers := make(chan answer[R], len(ways)) // room for all: raft reuses resp once the call has returned
	started, failed := 0, error(nil)
	var hedge <-chan time.Time
	start := func() {
		at := ways[started]
		started++
		t.spawn(func() {
			a := answer[R]{at: at, resp: new(R)}
			a.err = t.pastClosed(ways, func() error { return send(id, at, req, a.resp) })
			answers <- a
		})
		if hedge = nil; started < len(ways) {
			hedge = time.After(t.rules.hedge())
		}
	}
	start()
	for ended := 0; ; {
		select {
		case a := <-answers:
			ended++
			if a.err == nil {
				*resp = *a.resp
				if len(ways) > 1 {
					t.answeredOver(id, a.at)
				}
				return nil
			}
			if len(ways) == 1 {
				return a.err // as it is: raft looks at some
			}
			failed = errors.Join(failed, a.err)
			if started < len(ways) {
				start()
			} else if ended == started {
				return failed
			}
		case <-hedge:
			start()
		case <-haunted:
			if t.isGhost(id) {
				return answerGhost()
			}
			haunted = nil // another peer is the ghost
		case <-t.done:
			return raft.ErrTransportShutdown
		}
	}
}

func (t *transport) AppendEntries(id raft.ServerID, addr raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	sent := *req // raft reuses req too
	if sent.PrevLogEntry == 0 && len(sent.Entries) == 0 {
		return t.heartbeat(id, addr, sent, resp)
	}
	if len(sent.Entries) > 0 {
		t.leaveIdleMode()
	}
	err := t.append(id, addr, &sent, resp)
	if err != nil || !resp.Success {
		t.noteFailure()
	}
	if err == nil && resp.Success && !t.isGhost(id) {
		t.noteMatch(id, sent.Term, sent.PrevLogEntry+uint64(len(sent.Entries)), false)
		t.noteProgress(id, &sent)
	}
	return err
}

// appendOver makes one attempt over one link.
func (t *transport) appendOver(id raft.ServerID, at raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	err := identified(t.NetworkTransport.AppendEntries)(id, at, req, resp)
	if err != nil {
		t.forgetCommitted(id)
	}
	return err
}

func (t *transport) append(id raft.ServerID, addr raft.ServerAddress, sent *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	ghost := raft.AppendEntriesResponse{RPCHeader: sent.RPCHeader, Term: sent.Term, LastLog: sent.PrevLogEntry + uint64(len(sent.Entries)), Success: true}
	return call(t, id, t.ways(id, addr), t.appendOver, sent, resp, &ghost)
}
