package sites

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// A site asks for a lease that expires, and so offers automatic takeover, only while its nodes enforce the loss of the ticket
// (cib.EnforcedAttribute). Otherwise it asks for a lease that the members keep until an operator confirms that the site is off
// (register.Rules.Unenforced). The two change in this order, so that a fault at any moment is safe:
//
//	to automatic: commit the attribute, wait until every node has confirmed it, ask for a lease that expires
//	to manual:    have a majority accept a lease that does not expire, remove the attribute
//
// Only watchdogs make a site sure to stop. A fencing device needs a running daemon with quorum on another node, and from the outside
// a site that has none looks like one that is off.

// Guarantee is a node's report on how it enforces the loss of tickets.
type Guarantee struct {
	Watchdog time.Duration // timeout of its armed watchdog; 0: it has none
	Tickets  []string      // whose loss it enforces
	At       time.Duration // time of the report, by Config.Uptime
}

// Placement is a resource instance that is active on a node, or is to be.
type Placement struct{ Resource, Node, Role string }

// siteFacts is the input for the takeover offer of one ticket.
type siteFacts struct {
	state  *cib.CIB
	ticket string
	quiet  time.Duration
	nodes  map[string]Guarantee
	remote []Placement // on remote and guest nodes
	// migrating lists the resources that may be active on a node that does not know it. planned is false while that is unknown.
	migrating []string
	planned   bool
	// settled says that no node can have missed that the ticket is enforced: it was before the site's present lease.
	// Otherwise every node has to confirm it, later than since.
	settled bool
	since   time.Duration
}

// takeover says whether another site may take a ticket over automatically.
type takeover struct {
	obstacle string        // why this site is not sure to stop
	awaited  string        // without an obstacle: what has to happen first
	window   time.Duration // the shortest settings.StopWindow of the nodes; 0: none has answered yet
	restsOn  string
}

// manualReason returns why a takeover needs an operator, or "".
func (t takeover) manualReason() string { return cmp.Or(t.obstacle, t.awaited) }

func (f siteFacts) takeover() takeover {
	hangs := settings.CoveredBy(f.state, f.ticket)
	if why := leftRunning(f.state, hangs); why != "" {
		return takeover{obstacle: why}
	}
	if why := f.leftBehind(hangs); why != "" {
		return takeover{obstacle: why}
	}
	for _, p := range f.remote {
		if slices.ContainsFunc(hangs, func(h settings.TicketDependency) bool { return h.Covers(p.Resource, p.Role) || h.Resource == p.Node }) {
			return takeover{obstacle: p.Resource + " runs on " + p.Node + ", a remote node, which has no watchdog"}
		}
	}
	for _, id := range f.migrating {
		if slices.ContainsFunc(hangs, func(h settings.TicketDependency) bool { return h.Resource == cib.BaseID(id) }) {
			return takeover{obstacle: id + " is migrating"}
		}
	}
	var t takeover
	var guarded, unguarded []string
	for _, name := range lists.SortedKeys(f.nodes) {
		g := f.nodes[name]
		window := settings.StopWindow(f.quiet, g.Watchdog)
		switch n := f.state.NodeByName(name); {
		case n == nil || n.Type == cib.NodeRemote:
		case g.Watchdog == 0:
			unguarded = append(unguarded, name)
		case window == 0:
			return takeover{obstacle: fmt.Sprintf("the watchdog timeout of %s (%v) is not below half the quiet time (%v)",
				name, g.Watchdog, f.quiet)}
		default:
			if guarded = append(guarded, name); t.window == 0 || window < t.window {
				t.window = window
			}
		}
	}
	if len(unguarded) > 0 {
		return takeover{obstacle: "there is no armed watchdog on " + strings.Join(unguarded, ", ") + " (add \"watchdog\" to paceline.json there and reload the daemon)"}
	}
	if len(guarded) > 0 {
		t.restsOn = fmt.Sprintf("the watchdogs of %s: a node that has not stopped the resources %v after the lease is reset",
			strings.Join(guarded, ", "), t.window)
	}
	t.awaited = f.unconfirmed()
	return t
}

// leftBehind names a node without a session that was last told to leave a resource of the ticket running; "" if there is none. A daemon
// that is stopped in maintenance disarms its watchdog, and does not learn that the maintenance has ended.
func (f siteFacts) leftBehind(hangs []settings.TicketDependency) string {
	for _, st := range f.state.Status.Nodes {
		if _, answered := f.nodes[st.Uname]; answered {
			continue
		}
		record := facts.LeftAlone.Of(st)
		for _, h := range hangs {
			if settings.IsLeftAlone(record, h.Resource) {
				return fmt.Sprintf("%s may still run on %s, which left while it was unmanaged (start the daemon there, or fence the node)",
					h.Resource, st.Uname)
			}
		}
	}
	return ""
}

// unconfirmed says who may not know yet that the ticket is enforced.
func (f siteFacts) unconfirmed() string {
	if _, enforced := settings.Enforced(settings.Ticket(f.state, f.ticket)); !enforced {
		return "the nodes have not confirmed their watchdogs yet"
	}
	for _, st := range f.state.Status.Nodes {
		g, answered := f.nodes[st.Uname]
		confirmed := slices.Contains(g.Tickets, f.ticket) && (f.settled || g.At > f.since)
		if !confirmed && (answered || !f.settled && (settings.Online(st) || st.Expected == "member")) {
			return st.Uname + " has not confirmed its watchdog yet"
		}
	}
	if !f.settled && !f.planned {
		return "the coordinator has no plan yet"
	}
	return ""
}

// leftRunning says why the configuration keeps resources running without their ticket; "" if it does not.
func leftRunning(c *cib.CIB, hangs []settings.TicketDependency) string {
	if len(hangs) == 0 {
		return "no rsc_ticket constraint refers to the ticket any longer"
	}
	unmanaged := settings.Unmanaged(c, "")
	for _, h := range hangs {
		switch {
		case h.Loss == "freeze":
			return h.Resource + " keeps running without the ticket: its loss-policy is freeze"
		case slices.Contains(unmanaged, h.Resource):
			return h.Resource + " is not managed"
		}
	}
	s := settings.Of(&c.Configuration)
	for _, st := range c.Status.Nodes {
		if s.NodeTrue(c.NodeByName(st.Uname), st, "maintenance") {
			return st.Uname + " is in maintenance"
		}
	}
	return ""
}

// inMaintenance reports whether maintenance keeps this site from starting any resource of a ticket.
func inMaintenance(c *cib.CIB, ticket string) bool {
	deps := settings.DependenciesOn(c, ticket)
	for _, st := range c.Status.Nodes {
		unmanaged := settings.Unmanaged(c, st.Uname)
		if settings.Online(st) && slices.ContainsFunc(deps, func(h settings.TicketDependency) bool { return !slices.Contains(unmanaged, h.Resource) }) {
			return false
		}
	}
	return true
}
