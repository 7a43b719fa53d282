package settings

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// TicketDependency is a resource that runs, or is promoted, only while this site holds a ticket.
type TicketDependency struct {
	Ticket   string
	Resource string // a primitive
	Promoted bool   // it needs the ticket only to be promoted
	Loss     string // loss policy: stop, demote, fence or freeze
	Indirect bool   // no rsc_ticket constraint names it; see Covered
}

// TicketDependencies lists all ticket dependencies in constraint order.
func TicketDependencies(c *cib.CIB) []TicketDependency {
	var out []TicketDependency
	for _, k := range c.Configuration.Constraints {
		t := k.Ticket
		if t == nil {
			continue
		}
		add := func(id, role string) {
			for _, r := range constrained(c, id) {
				out = append(out, newTicketDependency(c, t, r.ID, role))
			}
		}
		if t.Resource != "" {
			add(t.Resource, t.Role)
		}
		for _, set := range t.Sets {
			set = referredSet(c, set)
			for _, id := range set.Resources {
				add(id, set.Role)
			}
		}
	}
	return out
}

func newTicketDependency(c *cib.CIB, t *cib.RscTicket, id, role string) TicketDependency {
	h := TicketDependency{Ticket: t.Ticket, Resource: id, Loss: t.LossPolicy,
		Promoted: strings.EqualFold(role, "Promoted") || strings.EqualFold(role, "Master")}
	switch {
	case h.Loss == "fence" && !FencingEnabled(c):
		h.Loss = "stop"
	case h.Promoted && h.Loss == "":
		h.Loss = "demote"
	case !h.Promoted && (h.Loss == "" || h.Loss == "demote"):
		h.Loss = "stop"
	}
	if h.Loss == "stop" {
		h.Promoted = false // without the ticket it does not run at all
	}
	return h
}

// constrained returns the primitives that an ID in a constraint stands for.
func constrained(c *cib.CIB, id string) []*cib.Resource {
	var out []*cib.Resource
	for _, r := range named(c, id) {
		out = append(out, primitives(r)...)
	}
	return out
}

// named returns the resources that an ID in a constraint stands for: it names a resource, a tag or a template. What is inside a clone or a
// bundle stands for all of it.
func named(c *cib.CIB, id string) []*cib.Resource {
	if id == "" {
		return nil
	}
	ids := []string{id}
	for _, tag := range c.Configuration.Tags {
		if tag.ID == id {
			ids = append(ids, tag.Refs...)
		}
	}
	var out []*cib.Resource
	var top *cib.Resource
	for r, parent := range c.Configuration.Walk() {
		if parent == nil {
			top = r
		}
		if r.Template != id && !slices.Contains(ids, r.ID) {
			continue
		}
		if top.Kind == cib.KindClone || top.Kind == cib.KindBundle {
			r = top
		}
		out = lists.AppendNew(out, r)
	}
	return out
}

// referredSet follows the reference of a resource set to another one.
func referredSet(c *cib.CIB, set cib.ResourceSet) cib.ResourceSet {
	if set.IDRef == "" {
		return set
	}
	for _, k := range c.Configuration.Constraints {
		if sets := k.ResourceSets(); sets != nil {
			for _, s := range *sets {
				if s.ID == set.IDRef && s.IDRef == "" {
					return s
				}
			}
		}
	}
	return set
}

func primitives(r *cib.Resource) []*cib.Resource {
	if r == nil {
		return nil
	}
	if r.Kind == cib.KindPrimitive {
		return []*cib.Resource{r}
	}
	out := BundleMembers(r)
	for _, child := range r.Children {
		out = append(out, primitives(child)...)
	}
	return out
}

// BundleMembers returns the containers and addresses that the scheduler derives from a bundle without a primitive; nil for any other
// resource. They have only their IDs.
func BundleMembers(bundle *cib.Resource) []*cib.Resource {
	if len(bundle.Children) > 0 {
		return nil
	}
	return ContainersAndAddresses(bundle)
}

// ContainersAndAddresses is BundleMembers of any bundle, with a primitive or without.
func ContainersAndAddresses(bundle *cib.Resource) []*cib.Resource {
	if bundle.Bundle == nil {
		return nil
	}
	var out []*cib.Resource
	for _, n := range replicas(bundle, false) {
		out = append(out, &cib.Resource{ID: n.Guest.Container, Kind: cib.KindPrimitive})
		if at, err := netip.ParseAddrPort(n.Address); err == nil {
			out = append(out, &cib.Resource{ID: bundle.ID + "-ip-" + at.Addr().String(), Kind: cib.KindPrimitive})
		}
	}
	return out
}

// DependenciesOn lists the dependencies on one ticket.
func DependenciesOn(c *cib.CIB, ticket string) []TicketDependency {
	return slices.DeleteFunc(TicketDependencies(c), func(h TicketDependency) bool { return h.Ticket != ticket })
}

// Covers reports whether a resource instance in that role needs the ticket.
func (h TicketDependency) Covers(instance, role string) bool {
	return cib.BaseID(instance) == h.Resource && (!h.Promoted || role != "Unpromoted")
}

// Ticket returns the state of a ticket; an empty one if the status has none.
func Ticket(c *cib.CIB, id string) *cib.TicketState {
	for _, t := range c.Status.Tickets {
		if t.ID == id {
			return t
		}
	}
	return &cib.TicketState{ID: id}
}

// HoldsTicket reports whether a ticket is granted to this site and not in standby.
func HoldsTicket(c *cib.CIB, id string) bool {
	t := Ticket(c, id)
	return True(t.Granted, false) && !True(t.Standby, false)
}

// GrantSkewMax is how far ahead of the local clock the time of a grant may be. One that is further ahead comes from a wrong clock.
const GrantSkewMax = 2 * time.Hour

// BySites reports whether the sites manage a ticket, and how soon its dependents must be stopped after this site loses it.
func BySites(c *cib.CIB, ticket string) (quiet time.Duration, ok bool) {
	return GivenBySites(Ticket(c, ticket))
}

// GivenBySites is BySites of a ticket's state.
func GivenBySites(t *cib.TicketState) (quiet time.Duration, ok bool) {
	return ticketTime(t, cib.SitesAttribute)
}

// Enforced reports whether the nodes enforce the loss of a ticket with their watchdogs, and how long they have to stop its resources first.
func Enforced(t *cib.TicketState) (window time.Duration, ok bool) {
	return ticketTime(t, cib.EnforcedAttribute)
}

// StopWindow is how long a node has to stop the resources of a lost ticket, so that its watchdog resets it within the quiet time if it does
// not. It is 0 without a watchdog, or with one that is too slow. The timeout counts twice: a process that was paused may feed it once more.
func StopWindow(quiet, watchdog time.Duration) time.Duration {
	if watchdog <= 0 {
		return 0
	}
	return max(quiet-2*watchdog, 0)
}

func ticketTime(t *cib.TicketState, attribute string) (time.Duration, bool) {
	for _, a := range t.Extra {
		if ms, err := strconv.ParseInt(a.Value, 10, 64); a.Name == attribute && err == nil {
			return time.Duration(ms) * time.Millisecond, true
		}
	}
	return 0, false
}

// TicketsNeeded returns, by primitive, the tickets that it needs: by an rsc_ticket constraint of its own, or through a mandatory colocation
// or order, or a group. Resources in one constraint with sets count as depending on each other.
func TicketsNeeded(c *cib.CIB) map[string][]string {
	hangs := TicketDependencies(c)
	if len(hangs) == 0 {
		return nil
	}
	dependents := map[string][]string{}
	link := func(on, dependent string) {
		for _, a := range constrained(c, on) {
			for _, b := range constrained(c, dependent) {
				dependents[a.ID] = append(dependents[a.ID], b.ID)
			}
		}
	}
	linkSets := func(sets []cib.ResourceSet) {
		var ids []string
		for _, set := range sets {
			ids = append(ids, referredSet(c, set).Resources...)
		}
		for i, id := range ids {
			link(id, ids[(i+1)%len(ids)])
		}
	}
	for _, k := range c.Configuration.Constraints {
		if x := k.Colocation; x != nil && isInfinite(x.Score) {
			link(x.With, x.Resource)
			linkSets(x.Sets)
		} else if x := k.Order; x != nil && mandatoryOrder(x) {
			link(x.First, x.Then)
			linkSets(x.Sets)
		}
	}
	for r := range c.Configuration.Walk() {
		for i := 1; r.Kind == cib.KindGroup && i < len(r.Children); i++ {
			link(r.Children[i-1].ID, r.Children[i].ID)
		}
	}
	out := map[string][]string{}
	var mark func(id, ticket string)
	mark = func(id, ticket string) {
		if !slices.Contains(out[id], ticket) {
			out[id] = append(out[id], ticket)
			for _, d := range dependents[id] {
				mark(d, ticket)
			}
		}
	}
	for _, h := range hangs {
		mark(h.Resource, h.Ticket)
	}
	return out
}
