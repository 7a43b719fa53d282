package names

import (
	"cmp"
	"slices"
	"strings"

	"paceline/resources/cluster"
)

// A service is what sites query each other for. It is written as in the records parameter; zone:ORIGIN means a zone's name servers.
const (
	nearestService = "nearest:"
	ticketService  = "ticket:"
	zoneService    = "zone:"
)

// Service returns the service of a multi-site name, or "" for a local name.
func (n Name) Service() string {
	rest := n.Resource + ":" + strings.ToLower(n.Role)
	switch {
	case n.Ticket != "":
		return strings.TrimRight(ticketService+n.Ticket+":"+rest, ":")
	case n.Nearest:
		return strings.TrimRight(nearestService+rest, ":")
	}
	return ""
}

// Services lists what to query other sites for; nil if all names are local.
func (z *Zone) Services() []string {
	var out []string
	for _, n := range z.Names {
		if service := n.Service(); service != "" {
			out = append(out, service)
		}
	}
	if len(out) > 0 {
		out = append(out, zoneService+z.Origin)
	}
	return out
}

// Awaits reports whether the zone's responses depend on sites that are about to report.
func (z *Zone) Awaits(s cluster.State) bool { return s.AwaitsSites() && len(z.Services()) > 0 }

// Servers lists the other sites' nodes for this zone. Those without Why serve it, or did at the last contact: resolvers may reach a site
// that this one cannot.
func (z *Zone) Servers(s cluster.State) []Address {
	var out []Address
	for _, site := range s.Sites {
		out = append(out, site.Offers[zoneService+z.Origin].Endpoints...)
	}
	return out
}

// Offer returns this cluster's endpoints for a service.
func Offer(s cluster.State, service string) cluster.Offer {
	if origin, ok := strings.CutPrefix(service, zoneService); ok {
		for _, r := range s.Resources {
			if r.Zone == origin {
				return cluster.Offer{Endpoints: onNodes(s, r, "")}
			}
		}
		return cluster.Offer{Unknown: true}
	}
	n, err := readName("@", service)
	if err != nil { // a query from a newer release
		return cluster.Offer{Unknown: true}
	}
	if n.Ticket != "" {
		return ticketOffer(s, n)
	}
	return resourceOffer(s, n.Resource, n.Role)
}

// resourceOffer offers a virtual IP only while it is active: another site is better than one that may not recover it.
func resourceOffer(s cluster.State, resource, role string) cluster.Offer {
	r, ok := s.Find(resource)
	if !ok {
		return cluster.Offer{Unknown: true}
	}
	all := onNodes(s, r, role)
	if len(r.VirtualIPs()) == 0 {
		return cluster.Offer{Endpoints: all}
	}
	one := Address{Weight: cluster.WeightMax, Why: r.Name + " is not active there"}
	if all, last := Staying(all); slices.ContainsFunc(all, answered) {
		one.Active, one.Ending, one.Why = true, last, ""
	}
	return cluster.Offer{Endpoints: virtual(r, one)}
}

// ticketOffer serves only while the ticket's dependent resource is active: a cluster that was down may remember an expired grant.
func ticketOffer(s cluster.State, n Name) cluster.Offer {
	t, ok := s.Ticket(n.Ticket)
	if !ok {
		return cluster.Offer{Unknown: true}
	}
	offer := resourceOffer(s, t.Resource, t.Role)
	used := slices.ContainsFunc(offer.Endpoints, answered)
	if n.Resource != "" {
		offer = resourceOffer(s, n.Resource, n.Role)
	}
	offer.Held = t.Held
	for i, a := range offer.Endpoints {
		if !t.Held {
			offer.Endpoints[i].Why = "the site does not hold ticket " + t.Name
		} else if !used {
			offer.Endpoints[i].Why = cmp.Or(a.Why, t.Resource+" does not serve at the site")
		}
	}
	return offer
}
