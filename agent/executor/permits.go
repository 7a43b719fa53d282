package executor

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/durable"
	"paceline/agent/transition"
	"paceline/resources"
	"paceline/resources/host/clock"
	"paceline/resources/host/statefile"
	"paceline/resources/host/watch"
)

// A site that loses a ticket stops its resources in bounded time, with or without a coordinator: every node knows by its own clock how long
// it may still run them, and stops them then. The coordinator sends a duration relative to a clock reading that the node reported. So a
// delayed message never extends the deadline, and no two clocks are compared.

// TicketDependency is a resource that runs, or is promoted, only while this node's site holds a ticket.
type TicketDependency struct {
	Ticket   string `json:"ticket"`
	Resource string `json:"resource"`           // a primitive, with all its instances
	Promoted bool   `json:"promoted,omitempty"` // it needs the ticket only to be promoted
	// Loss is the action when the permit expires: PolicyStop (also when empty), PolicyDemote or PolicySuicide.
	Loss string `json:"loss,omitempty"`
	// Quiet is set if another site may take over automatically, that long after the permit expires. The loss is then enforced, on unmanaged
	// resources too, and by the watchdog. A node whose watchdog cannot do that does not start the resource.
	Quiet time.Duration `json:"quiet,omitempty"`
	// Manual says that no other site takes the ticket over without an operator: there is no deadline.
	Manual bool `json:"manual,omitempty"`
	// Within is the deadline between releases that know neither Quiet nor Manual.
	Within time.Duration `json:"within,omitempty"`
}

// Permits carries the remaining time of the site's tickets. Tickets that it does not name are unaffected, because a new coordinator learns
// of them one by one.
type Permits struct {
	From time.Duration            `json:"from"` // the node's clock from its latest Permitted; Left counts from it
	Left map[string]time.Duration `json:"left"` // by ticket; 0: expired
}

// Permitted answers Permits.
type Permitted struct {
	Clock time.Duration `json:"clock"` // of the node: the time since its boot
	// Guarantee is nil from a release that does not know TicketDependency.Quiet.
	Guarantee *Guarantee `json:"guarantee,omitempty"`
}

// Guarantee is what other sites may count on when this node's site loses a ticket.
type Guarantee struct {
	Watchdog time.Duration `json:"watchdog,omitempty"` // timeout of the armed watchdog; 0: there is none
	Tickets  []string      `json:"tickets,omitempty"`  // their resources are inactive here after the quiet time
}

type permits struct {
	until   map[string]time.Duration      // by ticket, by Config.Uptime
	expired map[string]context.CancelFunc // expired tickets whose resources are stopped or stopping
	dirty   chan struct{}                 // capacity 1: the file needs saving
}

// permitsFile passes the deadlines on to the next daemon of the same boot.
type permitsFile struct {
	Boot  string                   `json:"boot"`
	Until map[string]time.Duration `json:"until"`
}

func (e *Executor) readPermits() permits {
	p := permits{until: map[string]time.Duration{}, expired: map[string]context.CancelFunc{}, dirty: make(chan struct{}, 1)}
	var kept permitsFile
	if e.cfg.Permits == "" {
		return p
	}
	if err := durable.ReadJSON(e.cfg.Permits, &kept); statefile.IsFailure(err) {
		e.log.Warn("this site's ticket leases are unknown until its coordinator reports them", "err", err)
	} else if kept.Boot == e.cfg.Boot && kept.Until != nil {
		p.until = kept.Until
	}
	return p
}

// savePermits keeps the file up to date until the executor closes. An outdated file has earlier deadlines.
func (e *Executor) savePermits() {
	for clock.Wait(e.ctx, e.permits.dirty) {
		e.mu.Lock()
		kept := permitsFile{e.cfg.Boot, maps.Clone(e.permits.until)}
		e.mu.Unlock()
		if err := durable.WriteJSON(e.cfg.Permits, 0o600, kept); err != nil {
			e.log.Error("cannot save the ticket leases; a daemon restart would stop the resources that depend on tickets",
				"err", err)
		}
	}
}

// applyPermits updates the ticket deadlines; e.mu is held.
func (e *Executor) applyPermits(m *Permits) {
	p, now := &e.permits, e.cfg.Uptime()
	for ticket, left := range m.Left {
		switch until := m.From + left; {
		case until > now:
			p.until[ticket] = until
			if cancel := p.expired[ticket]; cancel != nil {
				cancel()
				delete(p.expired, ticket)
			}
		case p.until[ticket] > now:
			p.until[ticket] = now
		}
	}
	watch.Wake(p.dirty)
	watch.Wake(e.kick)
}

// answerPermits builds the response to Permits; e.mu is held.
func (e *Executor) answerPermits() *Permitted {
	g := &Guarantee{Watchdog: e.watchdogTimeout()}
	for _, h := range e.lease.policy.Tickets {
		if h.Quiet > 0 && !slices.Contains(g.Tickets, h.Ticket) && (e.stopWindow(h) > 0 || len(e.ticketUsers(h.Ticket)) == 0) {
			g.Tickets = append(g.Tickets, h.Ticket)
		}
	}
	return &Permitted{Clock: e.cfg.Uptime(), Guarantee: g}
}

// watchdogTimeout is 0 unless a watchdog is armed; e.mu is held.
func (e *Executor) watchdogTimeout() time.Duration {
	if !e.guarded {
		return 0
	}
	return e.cfg.Watchdog.Timeout()
}

// stopWindow is settings.StopWindow of this node; e.mu is held.
func (e *Executor) stopWindow(h TicketDependency) time.Duration {
	return settings.StopWindow(h.Quiet, e.watchdogTimeout())
}

// UsesEnforcedTicket reports whether another site may automatically start a resource that is active here. If so, keep the watchdog armed.
func (e *Executor) UsesEnforcedTicket() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.ContainsFunc(e.lease.policy.Tickets, func(h TicketDependency) bool { return h.Quiet > 0 && len(e.ticketUsers(h.Ticket)) > 0 })
}

// expireTickets starts stopping the resources of expired tickets, and returns the time until the next expiry; e.mu is held.
func (e *Executor) expireTickets() time.Duration {
	next := time.Duration(never)
	if e.closing {
		return next
	}
	now := e.cfg.Uptime()
	for _, h := range e.lease.policy.Tickets {
		until := e.permits.until[h.Ticket]
		if until > now {
			next = min(next, until-now)
		} else if e.permits.expired[h.Ticket] == nil {
			ctx, cancel := context.WithCancel(e.ctx)
			e.permits.expired[h.Ticket] = cancel
			e.wg.Go(func() {
				defer cancel()
				e.loseTicket(ctx, h.Ticket, cmp.Or(until, now))
			})
		}
	}
	return next
}

// neededTickets lists the tickets whose permits an action needs; e.mu is held.
func (e *Executor) neededTickets(a *transition.Action) (tickets []string) {
	for _, h := range slices.Concat(e.lease.policy.Tickets, e.lease.policy.Frozen) {
		if h.guards(a) {
			tickets = append(tickets, h.Ticket)
		}
	}
	return tickets
}

// ticketObstacle returns why a ticket forbids a job, or ""; e.mu is held. A permit that the job needed when it was ordered remains
// necessary: a site that leaves the others drops the ticket from the policy as it revokes it.
func (e *Executor) ticketObstacle(j *job) string {
	for _, ticket := range slices.Concat(j.tickets, e.neededTickets(j.action)) {
		if e.permits.until[ticket] <= e.cfg.Uptime() {
			return "this site does not hold ticket " + ticket
		}
	}
	for _, h := range slices.Concat(e.lease.policy.Tickets, e.lease.policy.Frozen) {
		if h.guards(j.action) && h.Quiet > 0 && e.stopWindow(h) == 0 {
			return "other sites rely on a watchdog for ticket " + h.Ticket + ", but this node has none that is fast enough"
		}
	}
	return ""
}

// guards reports whether an action would put the resource into a role that needs the ticket.
func (h *TicketDependency) guards(a *transition.Action) bool {
	return (a.Operation == resources.Promote || activates(a.Operation) && !h.Promoted) && h.names(a.Resource)
}

// awaitTicket waits briefly for a permit that may be in transit. That also slows the retries of a coordinator that is unaware of the loss.
func (e *Executor) awaitTicket(j *job) {
	e.mu.Lock()
	missing := j.kind == jobOrdered && e.ticketObstacle(j) != ""
	e.mu.Unlock()
	if missing {
		clock.Sleep(j.ctx, ticketWait)
	}
}

func (h *TicketDependency) names(resource string) bool {
	return h.Resource == resource || h.Resource == cib.BaseID(resource)
}

// permitSender is the coordinator's permit state for one node.
type permitSender struct {
	uptime    func() time.Duration
	until     map[string]time.Duration // by ticket, by uptime
	clock     time.Duration            // the node's last reported clock; 0: none yet
	heard     time.Duration            // when that arrived, by uptime
	guarantee *Guarantee               // that came with it
}

// message builds the Permits. Until the node has reported its clock, they permit nothing and only request it.
func (p *permitSender) message() *Permits {
	m := &Permits{From: p.clock, Left: map[string]time.Duration{}}
	if p.clock != 0 {
		for ticket, until := range p.until {
			m.Left[ticket] = max(until-p.heard, 0)
		}
	}
	return m
}

// Permit sends the site's ticket deadlines, by the clock of Hello.Uptime. Later orders reach the node after it.
func (s *Session) Permit(until map[string]time.Duration) error {
	s.mu.Lock()
	s.permitting.until = until
	m := s.permitting.message()
	s.mu.Unlock()
	return s.put(m)
}

// Guarantee returns the node's newest answer to Permit, and when it arrived by the clock of Hello.Uptime; 0 if there is none yet.
func (s *Session) Guarantee() (g *Guarantee, at time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.permitting.guarantee, s.permitting.heard
}

// handlePermitted records the node's clock. After the first report, it sends the pending deadlines immediately.
func (s *Session) handlePermitted(m *Permitted) {
	s.mu.Lock()
	p := &s.permitting
	first := p.clock == 0
	p.clock, p.heard, p.guarantee = m.Clock, p.uptime(), m.Guarantee
	again := p.message()
	s.mu.Unlock()
	if first && len(again.Left) > 0 {
		_ = s.put(again) // a failed session reports its own loss
	}
}
