package names

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"paceline/agent/sys/lists"
	"paceline/resources/cluster"
)

// shares is the resolution at which responses are divided between sites. It fits in an SRV weight.
const shares = 10_000

// everywhere lists a multi-site name's candidate addresses and the sites' weights. It fails if no site knows the service.
func everywhere(s cluster.State, n Name) (all []Address, weights map[string]int, err error) {
	service := n.Service()
	sites := append(slices.Clone(s.Sites), cluster.Site{Name: s.Site, Weight: s.SiteWeight(), Offers: map[string]cluster.Offer{service: Offer(s, service)}})
	slices.SortFunc(sites, func(a, b cluster.Site) int { return cmp.Compare(a.Name, b.Name) })
	if !slices.ContainsFunc(sites, func(o cluster.Site) bool { return !o.Offers[service].Unknown }) {
		return nil, nil, fmt.Errorf("no site has %s", n.missing())
	}
	holderHeard := slices.ContainsFunc(sites, func(o cluster.Site) bool { return !o.Silent && o.Offers[service].Held })
	weights = map[string]int{}
	for _, site := range sites {
		offer, told := site.Offers[service]
		why := ""
		switch {
		case offer.Held && !holderHeard: // perhaps only the link between the two sites is down, and there is no better answer
		case site.Silent:
			why = "site " + site.Name + " is unreachable"
		case site.Stale && n.Nearest:
			why = "site " + site.Name + " has not applied its missed purges yet"
		}
		if !told {
			all = append(all, Address{Site: site.Name, Why: cmp.Or(why, "site "+site.Name+" has not been queried yet")})
		}
		for _, a := range offer.Endpoints {
			a.Site, a.Why, a.Lost = cmp.Or(site.Name, a.Site), cmp.Or(why, a.Why), a.Lost || why != ""
			weights[a.Site] = site.Weight
			all = append(all, a)
		}
	}
	return all, weights, nil
}

// missing describes what a site needs to serve a name.
func (n Name) missing() string {
	resource := "a primitive, group or clone named " + n.Resource
	switch {
	case n.Ticket == "":
		return resource
	case n.Resource == "":
		return "a resource that depends on ticket " + n.Ticket
	}
	return resource + " and a resource that depends on ticket " + n.Ticket
}

// sitesTTL subtracts the time to detect a lost site, so that clients leave a lost site as fast as a lost node.
func sitesTTL(ttl uint32) uint32 {
	const missed = uint32(cluster.SilentAfter / time.Second)
	return max(ttl, missed+LastTTL) - missed
}

// spill divides responses between sites. Each near site keeps its weight as a percentage of its clients and passes the rest on; all other
// sites together come last. If every weight is 0, weights are ignored.
func spill(all []Address, near []string, weights map[string]int) []Address {
	all, overloaded := without(all, "its site's weight is 0", func(a Address) bool { return weights[a.Site] <= 0 })
	weightOf := func(site string) int {
		if overloaded {
			return cluster.WeightMax
		}
		return min(weights[site], cluster.WeightMax)
	}
	ranks := make([][]*Address, len(near)+1)
	out := slices.Clone(all)
	for i, a := range out {
		rank := slices.Index(near, a.Site)
		if rank < 0 {
			rank = len(near)
		}
		if answered(a) {
			out[i].Weight = max(a.Weight, 1) * weightOf(a.Site)
			ranks[rank] = append(ranks[rank], &out[i])
		}
	}
	left, nearer := shares, ""
	for _, rank := range ranks {
		keeps, sum := 0, 0
		for _, a := range rank {
			keeps, sum = max(keeps, left*weightOf(a.Site)/cluster.WeightMax), sum+a.Weight
		}
		for _, a := range rank {
			if left == 0 {
				a.Why = "site " + nearer + " is nearer"
			} else {
				a.Weight, nearer = max(1, keeps*a.Weight/sum), a.Site
			}
		}
		left -= keeps
	}
	return out
}

// distinct removes duplicates of an address that several sites have, as with anycast.
func distinct(all []Address) []Address {
	seen := map[netip.Addr]bool{}
	return lists.WithoutFunc(all, func(a Address) bool {
		twice := answered(a) && seen[a.IP]
		seen[a.IP] = seen[a.IP] || answered(a)
		return twice
	})
}
