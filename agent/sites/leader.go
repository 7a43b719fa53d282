package sites

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sites/register"
	"paceline/agent/store"
	"paceline/agent/sys/lists"
	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

// leader represents the site while this node is the coordinator. It answers other members and acquires the tickets that the site needs.
type leader struct {
	s        *Sites
	storage  cibStorage
	acceptor *Acceptor
	proposer *Proposer
	began    register.Reading
	tenure   context.Context // ends when this node no longer coordinates in this term
	wg       sync.WaitGroup
	leaving  atomic.Bool // the site is leaving and requests no more leases

	mu      sync.Mutex
	tickets map[string]*managedTicket
	reports memberReports
}

type managedTicket struct {
	semaphore // held while acquiring, renewing or releasing
	holder    *register.Holder
	freed     chan struct{} // capacity 1: another site released it to this one

	committing semaphore // held while its state in the CIB is read, decided and committed

	// Under leader.mu:
	until register.Reading // end of the site's lease
	gone  bool             // known to be released, or held by another site

	epoch    uint64
	vote     register.Member  // latest snapshot of the acceptor's state
	offered  takeover         // the offer made with the latest lease, or the current offer if there is no lease
	enforced register.Reading // when cib.EnforcedAttribute was last set
}

// lead starts the leader for a term. end stops it and waits for its requests.
func (s *Sites) lead(ctx context.Context, term uint64) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	k := cibStorage{s.node, term}
	l := &leader{
		s: s, storage: k, acceptor: NewAcceptor(k, s.c.Uptime), began: s.c.Uptime(), tenure: ctx,
		tickets: map[string]*managedTicket{}, reports: memberReports{},
	}
	l.proposer = NewProposer(l.acceptor, term, s.send)
	s.mu.Lock()
	s.leader = l
	s.mu.Unlock()
	l.wg.Go(func() { l.run(ctx) })
	l.wg.Go(func() { l.pollMembers(ctx) })
	return func() {
		s.mu.Lock()
		s.leader = nil
		s.mu.Unlock()
		cancel()
		l.wg.Wait()
		l.proposer.Wait()
	}
}

// run starts the goroutines for each ticket that has a record.
func (l *leader) run(ctx context.Context) {
	states := l.s.c.Watch(ctx)
	seen := map[string]bool{}
	for {
		kept := l.storage.Load()
		for _, ticket := range lists.SortedKeys(kept.Records) {
			if ticket != "" && !seen[ticket] && kept.Roster.Number > 0 {
				seen[ticket] = true
				l.wg.Go(func() { l.maintainLease(ctx, ticket) })
				l.wg.Go(func() { l.watchExpiry(ctx, ticket, l.ticket(ticket)) })
			}
		}
		select {
		case <-ctx.Done():
			return
		case _, ok := <-states:
			if !ok {
				return
			}
		}
	}
}

func (l *leader) ticket(name string) *managedTicket {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.tickets[name]
	if t == nil {
		t = &managedTicket{
			semaphore: newSemaphore(), committing: newSemaphore(), freed: make(chan struct{}, 1),
			holder: register.NewHolder(l.storage.Load().Self, l.storage.term, l.rules()),
		}
		l.tickets[name] = t
	}
	return t
}

// rules returns the roster's timings. While the site state is being discarded it returns the minimums; no ticket is granted then.
func (l *leader) rules() register.Rules {
	r := l.storage.Load().Roster
	return register.Rules{Lease: max(r.Lease, register.LeaseMin), Quiet: max(r.Quiet, register.QuietMin)}
}

// maintainLease runs a round for one ticket periodically, and immediately when the site's takeover offer changes.
func (l *leader) maintainLease(ctx context.Context, ticket string) {
	t := l.ticket(ticket)
	states := l.s.c.Watch(ctx)
	for quick, confirming := 0, 0; ; {
		pause := l.rules().Pause()
		pause = pause*8/10 + rand.N(pause*4/10) // jitter, so that competing sites do not livelock
		t.acquire()
		if quick > 0 && !l.holds(t) {
			quick, pause = quick-1, freedAgain
		}
		next := time.NewTimer(pause)
		offer := l.round(ctx, ticket, t, "")
		t.release()
		if confirming++; offer.awaited == "" {
			confirming = 0
		} else if confirming <= freedTries {
			next.Reset(freedAgain)
		}
		var recheck <-chan time.Time // the offer also depends on the plan, which follows a change of the state
		for due := false; !due; {
			select {
			case <-ctx.Done():
				return
			case <-t.freed:
				quick, due = freedTries, true
			case <-next.C:
				due = true
			case _, ok := <-states:
				if !ok {
					states = nil
				}
				due = l.takeover(ctx, ticket, t).obstacle != offer.obstacle
				if recheck == nil {
					recheck = time.After(planDelay)
				}
			case <-recheck:
				recheck, due = nil, l.takeover(ctx, ticket, t).obstacle != offer.obstacle
			}
		}
	}
}

// A site requests a ticket that was released to it immediately, and retries: not every member may have seen the release yet.
const (
	freedAgain = 200 * time.Millisecond
	freedTries = 10
)

// planDelay is how long a plan usually takes at most. The next round notices a slower one.
const planDelay = 500 * time.Millisecond

// noteRelease wakes maintainLease if the request released a ticket to this site.
func (l *leader) noteRelease(q Request, r Reply) {
	if q.Request.Kind != register.Release || !r.Answer.Yes || q.Request.Lease.Holder != l.storage.Load().Self {
		return
	}
	watch.Wake(l.ticket(q.Ticket).freed)
}

func (l *leader) takeover(ctx context.Context, ticket string, t *managedTicket) takeover {
	f := siteFacts{state: l.s.node.State(), ticket: ticket, quiet: l.rules().Quiet, nodes: l.s.node.Guarantees(), remote: l.s.node.OnRemoteNodes(ctx)}
	f.migrating, f.planned = l.s.node.Migrating(ctx) // after the guarantees, so that it has what began before them
	lease := l.acceptor.Snapshot(ticket).Lease
	f.settled = lease.Holder != l.storage.Load().Self || lease.Wait < register.Forever
	l.mu.Lock()
	f.since = t.enforced
	l.mu.Unlock()
	return f.takeover()
}

// round acquires or renews a ticket that this site needs, publishes the result, and returns the site's offer. off is a site that the
// operator has confirmed to be off.
func (l *leader) round(ctx context.Context, ticket string, t *managedTicket, off string) takeover {
	rules, c, offer := l.rules(), l.s.node.State(), l.takeover(ctx, ticket, t)
	rules.Unenforced = offer.manualReason() != ""
	t.holder.SetRules(rules)
	// Only an operator makes the first grant of a ticket.
	lease := l.acceptor.Snapshot(ticket).Lease
	leaves := l.leaving.Load()
	// A site that has lost the last constraint keeps the ticket: the resources may be started there without it.
	needs := len(settings.DependenciesOn(c, ticket)) > 0 || lease.Holder == t.holder.Site() && !lease.Free
	if off == "" && lease.Holder != t.holder.Site() && inMaintenance(c, ticket) {
		needs = false // it would start nothing, and keep the ticket from the sites that can
	}
	won := false
	if !leaves && needs && (off != "" || lease.Epoch > 0 && lease.Holder != register.Nobody) {
		won = l.proposer.Round(ctx, t.holder, ticket, off, rules.Pause())
	}
	now := l.s.c.Uptime()
	lease, until, holds := t.holder.Holds(now)
	part := t.holder.Newest(l.acceptor.Snapshot(ticket))
	elsewhere := part.Lease.Holder != t.holder.Site() && part.Left(now) > 0
	l.mu.Lock()
	t.until, t.gone, t.epoch, t.vote = until, elsewhere, lease.Epoch, part
	if won || !holds {
		t.offered = offer
	}
	l.mu.Unlock()
	l.sendPermits()
	holds = holds && until-now > rules.Lease/20            // see watchExpiry
	if !holds && !elsewhere && now < l.began+rules.Lease { // the previous coordinator's lease may still be valid
		return offer
	}
	if holds && isManuallyGranted(c, ticket) {
		l.awaitPermits(ctx)
	}
	_ = l.commitState(ctx, ticket, func(s *ticketState) { // errors are logged; the next round retries
		s.granted, s.handover, s.moving = holds, lease.Value, false
		switch {
		case offer.obstacle == "" && offer.window > 0 && (won || elsewhere):
			s.window = offer.window
		case offer.obstacle != "" && won:
			s.window = 0
		}
	})
	return offer
}

// watchExpiry commits the loss of a ticket even if the renewal round is stuck. It does so shortly before the nodes' own deadlines, so that
// dependent resources stop as configured and are not restarted.
func (l *leader) watchExpiry(ctx context.Context, ticket string, t *managedTicket) {
	for {
		early := l.rules().Lease / 20
		left := func() (time.Duration, bool) {
			l.mu.Lock()
			defer l.mu.Unlock()
			left := t.until - early - l.s.c.Uptime()
			return left, t.until != 0 && left <= 0
		}
		wait, over := left()
		if over {
			_ = l.commitState(ctx, ticket, func(s *ticketState) { // errors are logged and retried shortly
				if _, over := left(); over { // a round may have renewed it meanwhile
					s.granted = false
				}
			})
		}
		if wait <= 0 {
			wait = early
		}
		if !clock.Sleep(ctx, wait) {
			return
		}
	}
}

// sendPermits sends the lease deadlines to the nodes.
func (l *leader) sendPermits() {
	l.mu.Lock()
	defer l.mu.Unlock()
	until := map[string]time.Duration{}
	for name, t := range l.tickets {

		if t.until > l.s.c.Uptime() {
			until[name] = t.until
		} else if t.gone {
			until[name] = 0
		}
	}

	l.s.node.Permit(until)
}

// awaitPermits returns when the nodes have their permits ahead of anything that is sent to them later. The first permit of a session only
// asks for the node's clock. A node that learned meanwhile that the sites manage the ticket would stop what runs with it.
func (l *leader) awaitPermits(ctx context.Context) {
	defer l.sendPermits()
	for end := time.Now().Add(l.rules().Pause()); time.Now().Before(end) && ctx.Err() == nil; time.Sleep(pollInterval / 10) {
		answered := l.s.node.Guarantees()
		if !slices.ContainsFunc(l.s.node.State().Status.Nodes, func(st *cib.NodeState) bool {
			_, ok := answered[st.Uname]
			return !ok && settings.Online(st)
		}) {
			return
		}
	}
}

// ticketState is the state of an automatic ticket in the CIB.
type ticketState struct {
	granted  bool
	quiet    time.Duration
	window   time.Duration // of cib.EnforcedAttribute; 0: the ticket is not enforced
	handover string        // with a grant: the lease's value, see handover
	moving   bool          // it is in standby for a move
}

// movingAttribute marks a standby that a move began, so that the next round ends it if the move is interrupted, also under another
// coordinator.
const movingAttribute = "paceline-moving"

func isMovingMark(a cib.Attr) bool { return a.Name == movingAttribute }

func revoked(s *ticketState) { s.granted, s.moving = false, false }

// commitState applies change to a ticket's state, and commits the result if it differs.
func (l *leader) commitState(ctx context.Context, ticket string, change func(*ticketState)) error {
	if l.leaving.Load() {
		return nil // the site state is about to be discarded
	}
	t := l.ticket(ticket)
	t.committing.acquire()
	defer t.committing.release()
	next := *settings.Ticket(l.s.node.State(), ticket)
	was := ticketState{granted: settings.True(next.Granted, false), moving: slices.ContainsFunc(next.Extra, isMovingMark)}
	was.quiet, _ = settings.GivenBySites(&next)
	was.window, _ = settings.Enforced(&next)
	is := was
	is.quiet = l.rules().Quiet
	change(&is)
	if !was.moving && settings.True(next.Standby, false) {
		is.moving = false // the operator's standby outlasts the move
	}
	if was.handover = is.handover; is == was {
		return nil
	}
	text := "this site does not hold ticket " + ticket
	switch {
	case is.granted && !was.granted:
		text, next.LastGranted = "ticket "+ticket+" was granted to this site", strconv.FormatInt(grantTime(time.Now(), is.handover), 10)
	case is.granted != was.granted:
	case is.moving && !was.moving:
		text = "ticket " + ticket + " is in standby for a move"
	case is.granted && is.moving != was.moving:
		text = "ticket " + ticket + " is active again: its move was interrupted"
	case is.window > 0:
		text = "watchdogs enforce the loss of ticket " + ticket
	case is.granted:
		text = "a takeover of ticket " + ticket + " needs an operator"
	}
	next.Granted = strconv.FormatBool(is.granted)
	next.Extra = append(withoutSites(next.Extra), cib.Attr{Name: cib.SitesAttribute, Value: strconv.FormatInt(is.quiet.Milliseconds(), 10)})
	if is.window > 0 {
		next.Extra = append(next.Extra, cib.Attr{Name: cib.EnforcedAttribute, Value: strconv.FormatInt(is.window.Milliseconds(), 10)})
	}
	if is.moving {
		next.Extra = append(next.Extra, cib.Attr{Name: movingAttribute, Value: "true"})
	}
	if is.moving != was.moving {
		next.Standby = strconv.FormatBool(is.moving)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	_, err := l.s.node.Commit(ctx, store.Command{
		Change: cib.Change{SetTicket: &cib.SetTicket{ID: ticket, State: &next}}, User: "sites", Message: text, Term: l.storage.term,
	})
	if was.window == 0 {
		l.mu.Lock()
		t.enforced = l.s.c.Uptime()
		l.mu.Unlock()
	}
	l.s.log.Info(text, "ticket", ticket, "err", err)
	return err
}

// withoutSites returns the attributes of a ticket that the sites did not set.
func withoutSites(attrs []cib.Attr) []cib.Attr {
	return lists.WithoutFunc(attrs, func(a cib.Attr) bool {
		return a.Name == cib.SitesAttribute || a.Name == cib.EnforcedAttribute || isMovingMark(a)
	})
}

// handover returns the lease value for a release: the releasing site's wall-clock time.
func handover(now time.Time) string { return strconv.FormatInt(now.Unix(), 10) }

// grantTime returns the time of a grant in Unix seconds. It is not earlier than the release by the previous site, whose clock may be ahead.
// Scheduled jobs skip the slots up to then.
func grantTime(now time.Time, handover string) int64 {
	if at, err := strconv.ParseInt(handover, 10, 64); err == nil && at <= now.Add(settings.GrantSkewMax).Unix() {
		return max(at, now.Unix())
	}
	return now.Unix()
}

func (l *leader) holds(t *managedTicket) bool {
	_, _, holds := t.holder.Holds(l.s.c.Uptime())
	return holds
}

// releaseTicket stops the resources that depend on a ticket, and releases it to another site or to none. It ends with the term: the other
// members would accept the renewals of a former coordinator, and those would replace the lease of its successor.
func (l *leader) releaseTicket(ctx context.Context, ticket, to string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(l.tenure, cancel)()
	t := l.ticket(ticket)
	t.acquire()
	defer t.release()
	if !l.holds(t) {
		return fmt.Errorf("this site does not hold ticket %s", ticket)
	}
	if err := l.checkLeftBehind(ticket); err != nil {
		return err
	}
	if to != register.Nobody {
		if err := checkManaged(l.s.node.State(), ticket); err != nil {
			return err
		}
		if err := l.stopForMove(ctx, ticket, t); err != nil {
			return err
		}
	}
	if err := l.commitState(ctx, ticket, revoked); err != nil {
		return fmt.Errorf("stop the resources that depend on ticket %s: %w", ticket, err)
	}
	if err := l.awaitInactive(ctx, ticket, t); err != nil {
		return err
	}
	if err := l.checkLeftBehind(ticket); err != nil { // a node may have left in the meantime
		return err
	}
	l.mu.Lock()
	t.until, t.gone = 0, true
	l.mu.Unlock()
	l.sendPermits()
	if !l.proposer.Release(ctx, t.holder, ticket, to, handover(time.Now())) {
		return errors.New("all resources have stopped, but no majority of the sites and arbitrators acknowledged the ticket's release: it takes effect when a majority is reachable again (hint: check `paceline site status`)")
	}
	return nil
}

// awaitInactive renews the lease until the resources of a ticket have stopped. The caller holds the ticket's semaphore.
func (l *leader) awaitInactive(ctx context.Context, ticket string, t *managedTicket) error {
	for next := time.Now(); !l.s.node.Inactive(ctx, ticket); {
		if blocked := l.s.node.BlockedStop(ctx, ticket); blocked != "" {
			return fmt.Errorf("this site keeps ticket %s: %s (hint: fix the cause that `paceline status` shows, then repeat the command)", ticket, blocked)
		}
		if time.Now().After(next) { // keep the lease while the resources stop
			next = time.Now().Add(l.rules().Pause())
			l.proposer.Round(ctx, t.holder, ticket, "", l.rules().Pause())
			l.mu.Lock()
			_, t.until, _ = t.holder.Holds(l.s.c.Uptime())
			l.mu.Unlock()
			l.sendPermits()
		}
		if !clock.Sleep(ctx, pollInterval) {
			if l.tenure.Err() != nil {
				return fmt.Errorf("ticket %s was not released, because this node lost its role as coordinator (hint: check `paceline site status`, then repeat the command)", ticket)
			}
			return cmp.Or(l.checkLeftBehind(ticket),
				fmt.Errorf("the resources that depend on ticket %s did not stop in time, so the site keeps the ticket: %w", ticket, ctx.Err()))
		}
	}
	return nil
}

// stopForMove stops the resources of a ticket by putting it in standby, if revoking it would fence their nodes or leave them running.
func (l *leader) stopForMove(ctx context.Context, ticket string, t *managedTicket) error {
	if !slices.ContainsFunc(settings.DependenciesOn(l.s.node.State(), ticket), func(h settings.TicketDependency) bool { return h.Loss == "fence" || h.Loss == "freeze" }) {
		return nil
	}
	if err := l.commitState(ctx, ticket, func(s *ticketState) { s.moving = true }); err != nil {
		return fmt.Errorf("stop the resources that depend on ticket %s: %w", ticket, err)
	}
	return l.awaitInactive(ctx, ticket, t)
}

// checkLeftBehind returns an error if a resource of the ticket may run on a node that left while it was unmanaged. Node.Inactive sees
// only those that were recorded as active there.
func (l *leader) checkLeftBehind(ticket string) error {
	if why := l.leftBehind(ticket); why != "" {
		return fmt.Errorf("this site keeps ticket %s: %s", ticket, why)
	}
	return nil
}

// leftBehind is siteFacts.leftBehind for the present state.
func (l *leader) leftBehind(ticket string) string {
	f := siteFacts{state: l.s.node.State(), nodes: l.s.node.Guarantees()}
	for _, st := range f.state.Status.Nodes {
		if st.Expected == "down" { // its session may not have ended yet
			delete(f.nodes, st.Uname)
		}
	}
	return f.leftBehind(settings.CoveredBy(f.state, ticket))
}

// pollInterval is how often waits check their condition, for example that a ticket's resources have stopped.
const pollInterval = 100 * time.Millisecond
