package dataplane

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"paceline/resources/agents/balancer/pool"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// translate writes the NAT rules. Only the first packet of a connection passes them.
func (s *script) translate(h Holder) {
	sets := s.sets(h)
	virtual := h.Service.Address
	pre := s.hook("arrive", nat, prerouting, beforeOthers)
	out := s.hook("depart", nat, output, beforeOthers)
	post := s.hook("postrouting", nat, nftables.ChainHookPostrouting, *nftables.ChainPriorityNATSource)
	stray := s.hook("stray", filter, nftables.ChainHookForward, *nftables.ChainPriorityFilter)
	called := part{s.destination(), in(sets.open, false)}
	choose, refresh := s.chooser(h, sets)
	address, _ := s.types()
	entered, left := s.dynamic(&nftables.Set{Name: enteredName, KeyType: nftables.TypeMark}), s.dynamic(&nftables.Set{Name: leftName, KeyType: address})
	var gate, active *nftables.Chain
	var admit part
	if h.Gate {
		gate, admit = s.gate(virtual)
	}
	if refresh != nil {
		active = s.hook("active", filter, prerouting, mangle)
	}
	leave := s.chain("leave")
	s.rule(leave, part{meta(expr.MetaKeyOIFTYPE, r0), is(nativeShort(unix.ARPHRD_LOOPBACK))}, accept) // a local backend
	s.rule(leave, part{s.destination(), record(left, evidenceTime)})
	if !h.Service.NoSNAT { // backends see the holder as their client, and reply to it
		s.rule(leave, part{constant(virtual.AsSlice(), r0), &expr.NAT{Type: expr.NATTypeSourceNAT, Family: uint32(s.table.Family), RegAddrMin: r0}})
	}
	shared := map[pool.Port]*nftables.Chain{}
	for _, p := range h.Service.Ports {
		mapping := pool.Port{Protocol: p.Protocol, Target: p.Mapped()}
		if shared[mapping] == nil {
			shared[mapping] = s.backends(h, mapping, choose, entered)
		}
		// Earlier releases write a chain of this name, so after a downgrade the rules below follow their pool.
		to := s.chain(fmt.Sprintf("to-%d-%d", p.Protocol, p.Port))
		s.rule(to, part{&expr.Counter{}}, jump(shared[mapping]))
		if h.Gate {
			s.rule(pre, called, port(p), s.dnat(virtual, 0)) // changes nothing, but keeps other NAT rules away
			s.rule(gate, external, called, port(p), admit)
		} else {
			s.rule(pre, called, port(p), jump(to))
		}
		s.rule(out, called, port(p), jump(to))
		s.rule(post, calling(virtual), portIn(ct(expr.CtKeyPROTODST), p), jump(leave))
		if refresh != nil {
			s.rule(active, called, port(p), inState(expr.CtStateBitESTABLISHED), refresh)
		}
	}
	s.rule(stray, called, drop)
	var local []netip.Addr
	for _, m := range h.Members {
		if h.IsHere(m) && m.Address != virtual {
			local = append(local, m.Address)
		}
	}
	if local = slices.Compact(local); s.rewrite && len(local) > 0 {
		s.complete(prerouting, virtual, local...)
		s.complete(output, virtual, local...)
	}
}

// backends returns a chain that translates a connection to a backend, for all ports with one protocol and mapping. Each backend has its own
// rule, because nft cannot list a NAT fed from a map.
func (s *script) backends(h Holder, mapping pool.Port, choose part, entered *nftables.Set) *nftables.Chain {
	c := s.chain(fmt.Sprintf("backends-%d-%d", mapping.Protocol, mapping.Target))
	s.rule(c, blank, choose)
	protocol := carries(mapping.Protocol) // nft requires it before a port
	numbers := numbersOf(h.Members)
	for _, m := range h.Members {
		chosen, target := slices.Concat(marked(numbers[m.Endpoint()]), blank), cmp.Or(m.Port, mapping.Target)
		switch {
		case !m.Takes():
		case m.Address == h.Service.Address:
			s.rule(c, chosen, protocol, s.dnat(m.Address, target))
		case h.IsHere(m):
			here := s.chain(fmt.Sprintf("%s-%d", c.Name, numbers[m.Endpoint()]))
			s.deliver(here, protocol, mapping.Protocol, m.Address, target)
			s.rule(c, chosen, jump(here))
		default:
			s.rule(c, marked(numbers[m.Endpoint()]), part{mark(r0), record(entered, evidenceTime)}, blank, protocol, s.dnat(m.Address, target))
		}
	}
	s.rule(c, drop) // without backends, clients retry: a refusal would be final
	return c
}
