package leadership

import (
	"cmp"
	"sync"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/executor"
)

// permits distributes the site's ticket lease deadlines to the nodes.
type permits struct {
	mu       sync.Mutex
	until    map[string]time.Duration // by ticket, by Config.Uptime
	sessions map[*session]bool
}

// Permit sends the site's lease deadlines, by Config.Uptime, to all nodes, including those that connect later in this term. It reaches a
// node before any later order.
func (m *Monitor) Permit(until map[string]time.Duration) {
	p := &m.permits
	p.mu.Lock()
	defer p.mu.Unlock()
	p.until = until
	for s := range p.sessions {
		_ = s.Permit(until) // a failed session reports its own loss
	}
}

// Guarantee is a connected node's report on how it enforces the loss of tickets.
type Guarantee struct {
	executor.Guarantee

	At time.Duration // time of the report, by Config.Uptime
}

// Guarantees returns the newest answers to Permit, by node. Nodes that have not answered yet are left out.
func (m *Monitor) Guarantees() map[string]Guarantee {
	m.permits.mu.Lock()
	defer m.permits.mu.Unlock()
	out := map[string]Guarantee{}
	for s := range m.permits.sessions {
		if g, at := s.Guarantee(); at > out[s.node].At { // an earlier session of the node may not have ended yet
			out[s.node] = Guarantee{Guarantee: *cmp.Or(g, &executor.Guarantee{}), At: at}
		}
	}
	return out
}

// connected returns the nodes that have a session.
func (p *permits) connected() map[string]bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	nodes := map[string]bool{}
	for s := range p.sessions {
		nodes[s.node] = true
	}
	return nodes
}

// reset discards the state of the previous term.
func (p *permits) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.until, p.sessions = nil, map[*session]bool{}
}

func (p *permits) join(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sessions[s] = true
	if len(p.until) > 0 {
		_ = s.Permit(p.until)
	}
}

func (p *permits) leave(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.sessions, s)
}

// ticketDependencies lists the resources that nodes stop on their own when the site loses a ticket.
func ticketDependencies(c *cib.CIB) []executor.TicketDependency {
	var out []executor.TicketDependency
	for _, h := range settings.Covered(c) {
		quiet, ok := settings.BySites(c, h.Ticket)
		_, enforced := settings.Enforced(settings.Ticket(c, h.Ticket))
		// Without automatic takeover there is no deadline, and an indirect dependent follows the others.
		if !ok || !enforced && (h.Loss == "freeze" || h.Indirect) {
			continue
		}
		x := executor.TicketDependency{Ticket: h.Ticket, Resource: h.Resource, Promoted: h.Promoted, Loss: h.Loss, Manual: !enforced, Within: quiet / 2}
		if enforced {
			x.Quiet = quiet
		}
		switch {
		case h.Loss == "fence":
			x.Loss = executor.PolicySuicide
		case h.Loss == "freeze" && h.Promoted: // the other sites have not accepted that yet
			x.Loss = executor.PolicyDemote
		case h.Loss == "freeze":
			x.Loss = executor.PolicyStop
		}
		out = append(out, x)
	}
	return out
}

// frozen lists the resources of shared tickets that may keep running without them. Nodes start them only with a permit: the grant
// that a site has recorded may be out of date when it boots.
func frozen(c *cib.CIB) []executor.TicketDependency {
	var out []executor.TicketDependency
	for _, h := range settings.Covered(c) {
		if _, shared := settings.BySites(c, h.Ticket); shared && (h.Loss == "freeze" || h.Indirect) {
			out = append(out, executor.TicketDependency{Ticket: h.Ticket, Resource: h.Resource, Promoted: h.Promoted})
		}
	}
	return out
}
