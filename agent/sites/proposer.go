package sites

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"paceline/agent/sites/register"
	"paceline/agent/sys/lists"
)

// requestTimeout bounds one request between members.
const requestTimeout = 3 * time.Second

// Proposer sends requests to the members on behalf of a site. Only the coordinator has one.
type Proposer struct {
	acceptor *Acceptor
	term     uint64
	// send sends a request to another member.
	send func(ctx context.Context, m Member, q Request) (Reply, error)

	wg           sync.WaitGroup
	mu           sync.Mutex
	reachability map[string]Reachability
}

// Wait waits for all requests in flight.
func (s *Proposer) Wait() { s.wg.Wait() }

// Reachability is the result of the latest requests to a member.
type Reachability struct {
	At       register.Reading // last response; 0: never
	Took     time.Duration
	Fault    string        // error of the latest request, or ""
	Version  string        // daemon version; "" if not reported
	ClockOff time.Duration // lower bound of its wall clock's offset; positive if ahead
}

// NewProposer returns the proposer of a site for one term.
func NewProposer(c *Acceptor, term uint64, ask func(ctx context.Context, m Member, q Request) (Reply, error)) *Proposer {
	return &Proposer{acceptor: c, term: term, send: ask, reachability: map[string]Reachability{}}
}

// Reachability returns the state of the member with an ID.
func (s *Proposer) Reachability(id string) Reachability {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reachability[id]
}

// call sends a request to one member, possibly the local one, and adopts a newer roster from the reply.
func (s *Proposer) call(ctx context.Context, self string, m Member, q Request) (Reply, error) {
	if m.ID == self {
		return s.acceptor.Answer(ctx, q)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	began := s.acceptor.clock()
	r, err := s.send(ctx, m, q)
	if err == nil {
		err = r.Roster.checkProtocol()
	}
	s.mu.Lock()
	h := s.reachability[m.ID]
	if h.Fault = ""; err != nil {
		h.Fault = err.Error()
	} else {
		h.At, h.Took = s.acceptor.clock(), s.acceptor.clock()-began
	}
	if !r.Clock.IsZero() { // it was read between the request and now
		ahead := time.Until(r.Clock)
		h.Version, h.ClockOff = r.Version, max(ahead, 0)+min(ahead+h.Took, 0)
	}
	s.reachability[m.ID] = h
	s.mu.Unlock()
	if err == nil && r.Roster.Number > q.Roster.Number {
		return r, errors.Join(s.acceptor.learn(ctx, r.Roster), errOutdated)
	}
	return r, err
}

var errOutdated = errors.New("the site list has changed in the meantime")

// Round runs one round with the timeout within, and reports whether it acquired or renewed the lease.
func (s *Proposer) Round(ctx context.Context, h *register.Holder, ticket, off string, within time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	roster := s.acceptor.storage.Load().Roster
	q, ok := h.Begin(s.acceptor.clock(), s.acceptor.Snapshot(ticket), len(roster.Members), off)
	for ok {
		q, ok = s.broadcast(ctx, h, roster, ticket, q)
	}
	_, won := h.Won()
	return won
}

// broadcast sends a request to all members, and returns the next phase's request, if any.
func (s *Proposer) broadcast(ctx context.Context, h *register.Holder, roster Roster, ticket string, q register.Request) (register.Request, bool) {
	self := s.acceptor.storage.Load().Self
	// Members beyond the majority must receive the request too.
	answers := s.callAll(context.WithoutCancel(ctx), self, Request{Roster: roster, Ticket: ticket, Request: q})
	refused := 0
	for range roster.Members {
		var r memberReply
		select {
		case r = <-answers:
		case <-ctx.Done():
			return register.Request{}, false
		}
		if r.err != nil || r.Answer.Member == "" {
			continue
		}
		if next, more := h.HandleAnswer(s.acceptor.clock(), r.Answer); more {
			return next, true
		}
		if !r.Answer.Yes {
			refused++
		}
		if _, won := h.Won(); won || refused > (len(roster.Members)-1)/2 {
			break
		}
	}
	return register.Request{}, false
}

// Release releases a ticket with a value, and reports whether a majority acknowledged. If so, the next site need not wait.
func (s *Proposer) Release(ctx context.Context, h *register.Holder, ticket, to, value string) bool {
	q, ok := h.Release(s.acceptor.clock(), to)
	if !ok {
		return true
	}
	q.Lease.Value = value
	kept := s.acceptor.storage.Load()
	answers := s.callAll(ctx, kept.Self, Request{Roster: kept.Roster, Ticket: ticket, Request: q})
	count := 0
	for range kept.Roster.Members {
		if r := <-answers; r.err == nil && r.Answer.Yes {
			count++
		}
	}
	return count > len(kept.Roster.Members)/2
}

// ChangeRoster changes the roster. Every member except the one being removed must respond, so that each has the previous change and the new
// roster carries all ticket records.
func (s *Proposer) ChangeRoster(ctx context.Context, gone string, by func(Roster) (Roster, error)) (Roster, error) {
	kept := s.acceptor.storage.Load()
	if kept.Roster.Find(kept.Self) == nil {
		return kept.Roster, errNoMember
	}
	known, err := s.collectRecords(ctx, kept, gone)
	if err != nil {
		return kept.Roster, err
	}
	roster := kept.Roster
	if m := roster.Find(gone); m != nil { // this site may have missed a lease
		for _, ticket := range lists.SortedKeys(known) {
			if lease := known[ticket].Lease; lease.Holder == gone && lease.Indefinite() {
				return roster, stillHoldsError(m.Name, ticket)
			}
		}
	}
	next, err := by(roster)
	if err != nil {
		return roster, err
	}
	next.Records = known
	h := register.NewHolder(kept.Self, s.term, register.Rules{})
	var other error
	h.Change(func(value string) string {
		// Complete an interrupted change first.
		if begun, err := decodeRoster(value); err != nil || begun.Number > roster.Number {
			other = errors.Join(err, errOutdated)
			return value
		}
		other = nil
		return next.encode()
	})
	if !s.Round(ctx, h, "", "", 2*requestTimeout) {
		return roster, errors.New("no majority of the sites and arbitrators accepted the change: check the site list to see whether it took effect")
	}
	lease, _ := h.Won()
	chosen, err := decodeRoster(lease.Value)
	if err == nil {
		err = s.acceptor.learn(ctx, chosen)
	}
	if err = errors.Join(other, err); err != nil {
		return chosen, err
	}
	s.wg.Go(func() { // a member that misses this learns it from the next request
		_, _ = s.collectRecords(context.WithoutCancel(ctx), s.acceptor.storage.Load(), "")
	})
	return chosen, nil
}

// collectRecords fetches and merges the records of all members. gone need not respond.
func (s *Proposer) collectRecords(ctx context.Context, kept PersistentState, gone string) (map[string]register.Record, error) {
	results := s.callAll(ctx, kept.Self, Request{Roster: kept.Roster})
	var silent []string
	var why error
	all := []map[string]register.Record{}
	for range kept.Roster.Members {
		x := <-results
		if x.err != nil && x.from.ID != gone {
			silent, why = append(silent, x.from.Name), x.err
		}
		all = append(all, x.Records)
	}
	if len(silent) > 0 {
		slices.Sort(silent)
		return nil, fmt.Errorf("every site and arbitrator must have the last change before the next one, and %s did not respond: %w",
			strings.Join(silent, ", "), why)
	}
	return mergeRecords(all...), nil
}

// memberReply is the outcome of a call to one member.
type memberReply struct {
	Reply
	from Member
	err  error
}

// callAll sends a request to all members of its roster at once. The channel yields one outcome for each.
func (s *Proposer) callAll(ctx context.Context, self string, q Request) <-chan memberReply {
	replies := make(chan memberReply, len(q.Roster.Members)) // buffered, so that no sender blocks
	for _, m := range q.Roster.Members {
		s.wg.Go(func() {
			r, err := s.call(ctx, self, m, q)
			replies <- memberReply{r, m, err}
		})
	}
	return replies
}
