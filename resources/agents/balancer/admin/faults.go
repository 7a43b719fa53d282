package admin

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"paceline/agent/api"
	"paceline/resources/agents/balancer/pool"
	"paceline/resources/extension"
)

var problemKinds = []api.ProblemKind{
	{Name: "balancer-blocked", Text: "The firewall on a load balancer's node drops what the balancer sends to a backend."},
	{Name: "firewall-bypassed", Text: "A backend's firewall does not apply to the clients of its load balancer."},
	{Name: "server-fails", Text: "A server of a load balancer fails its health check, and gets no new connections."},
}

// faultsOf returns what the nodes that run a balancer have found. Of a clone, the first node with any faults counts.
func faultsOf(in extension.Input, balancer string) []pool.Fault {
	if r := extension.FindResource(in.Status.Resources, balancer); r != nil {
		for _, node := range r.Nodes {
			if faults := pool.ParseFaults(pool.FactsOf(in.Committed, balancer).Faults[node]); faults != nil {
				return faults
			}
		}
	}
	return nil
}

// faultProblems explains the faults of the backends that are still in the pool.
func faultProblems(b api.Balancer, s pool.Service, members []pool.Member, faults []pool.Fault) (out []api.Problem) {
	backends := pool.Backends(s, members, faults)
	for _, f := range faults {
		i := slices.IndexFunc(backends, func(m pool.Member) bool { return m.Node == f.Backend })
		if i < 0 || backends[i].Leaving {
			continue
		}
		p := faultProblem(b, s, backends[i], f)
		if f.Out {
			p.What += "; it gets no new connections"
		}
		if p.Name != "" && !slices.ContainsFunc(out, func(o api.Problem) bool { return o.What == p.What }) {
			out = append(out, p)
		}
	}
	return out
}

// faultProblem has no name for a cause that only a later release knows.
func faultProblem(b api.Balancer, s pool.Service, m pool.Member, f pool.Fault) api.Problem {
	own := netip.AddrPortFrom(m.Address, f.Port)
	if i := slices.IndexFunc(s.Ports, func(p pool.Port) bool { return p.Contains(pool.TCP, f.Port) }); i >= 0 {
		own = netip.AddrPortFrom(m.Address, s.Ports[i].Target)
	}
	holder := cmp.Or(b.Node, "its nodes")
	problem := func(name, severity, what, hint string) api.Problem {
		return api.Problem{Name: name, Severity: severity, Object: b.ID, What: what, Hint: hint}
	}
	switch f.Cause {
	case pool.CauseRefuses:
		return problem("member-refuses", api.SeverityError, fmt.Sprintf("%s has the backend %s on %s, but nothing is listening there", b.ID, own, m.Node),
			"run `ss -ltn` there to check whether the service listens only on another address or port")
	case pool.CauseSilent:
		admit := fmt.Sprintf("clients and the other nodes to %s, which it sees instead of %s", own, s.Address)
		if s.NAT && !s.NoSNAT {
			admit = fmt.Sprintf("%s, the source address of all clients, to %s", s.Address, own)
		}
		return problem("member-silent", api.SeverityError, fmt.Sprintf("%s has the backend %s on %s, which does not respond to probes from %s", b.ID, own, m.Node, holder),
			"run `nft list ruleset` on "+m.Node+": its firewall must admit "+admit)
	case pool.CausePath:
		hint := "run `nft list ruleset` on " + m.Node + " and look for notrack or DNAT rules for this port; if the network filters addresses, use way=nat"
		if m.Server {
			hint = "the server must be on a directly connected network, have " + b.Address + " on its loopback interface, and listen on it; otherwise use way=nat"
		}
		return problem("member-silent", api.SeverityError, fmt.Sprintf("%s responds at %s, but not to clients of %s at %s", m.Node, own, b.ID, netip.AddrPortFrom(s.Address, f.Port)), hint)
	case pool.CauseOutput:
		return problem("balancer-blocked", api.SeverityError, fmt.Sprintf("the firewall on %s drops what %s sends to %s", holder, b.ID, m.Node),
			fmt.Sprintf("accept packets to %s in the output chain of every node, whatever their source and connection state", s.Address))
	case pool.CauseForward:
		return problem("balancer-blocked", api.SeverityError, fmt.Sprintf("%s has forwarded none of the recent connections of %s to %s", holder, b.ID, m.Node),
			"accept traffic to and from "+m.Address.String()+" in the forward chain of every node (ufw: `ufw route allow`; Docker: the DOCKER-USER chain), and check the route to it")
	case pool.CauseCheck:
		return problem("server-fails", api.SeverityWarning, fmt.Sprintf("server %s of %s fails its check (%s)", m.Node, b.ID, f.Detail),
			"check the service on that server; it gets connections again once it passes")
	}
	return api.Problem{}
}
