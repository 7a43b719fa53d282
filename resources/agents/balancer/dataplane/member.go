package dataplane

import (
	"net/netip"
	"slices"

	"paceline/resources/agents/balancer/pool"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

// Member describes a backend's rules for the packets that the holder forwards to it.
type Member struct {
	Balancer string // resource ID
	Service  pool.Service
	Link     int          // index of the interface that reaches the other backends
	Self     netip.Addr   // this node's address on that interface
	Draining []netip.Addr // draining backends, possibly including this one
	Closed   bool         // keep known connections, accept no new ones
	Instead  netip.Addr   // the backend for this node's own clients while this one takes no connections
	Gate     bool         // put new connections to this node's input rules before they are translated (see gate)
}

// SetMember installs a backend's rules.
func (k *Kernel) SetMember(m Member) error {
	return k.change(Members.table(m.Balancer, m.Service.Address), &contents{
		write:  func(s *script) { s.serve(m) },
		settle: func() error { return AdoptFlows(m.Service) },
	})
}

// RemoveMember removes a backend's rules.
func (k *Kernel) RemoveMember(balancer string, address netip.Addr) error {
	return k.remove(Members.table(balancer, address))
}

// HasMember reports whether a backend's rules exist.
func (k *Kernel) HasMember(balancer string, address netip.Addr) (bool, error) {
	return k.tableExists(Members.table(balancer, address))
}

func (s *script) serve(m Member) {
	// An empty NAT chain keeps the kernel translating known connections.
	pre := s.hook("arrive", nat, prerouting, beforeOthers)
	out := s.hook("depart", nat, output, beforeOthers)
	if m.Closed {
		return
	}
	second := s.hook("second-chance", filter, prerouting, mangle)
	stray := s.hook("stray", filter, nftables.ChainHookForward, *nftables.ChainPriorityFilter)
	refusal := s.hook("refusal", filter, output, *nftables.ChainPriorityFilter)
	called := s.to(m.Service.Address)
	for _, p := range m.Service.Ports {
		s.deliver(pre, slices.Concat(called, port(p)), p.Protocol, m.Self, p.Mapped())
		if m.Instead.IsValid() {
			s.rule(out, called, port(p), part{tag(), not(native(tagAdmitted))}, s.dnat(m.Instead, p.Mapped()))
		}
		s.deliver(out, slices.Concat(called, port(p)), p.Protocol, m.Self, p.Mapped())
		if p.Protocol != pool.TCP {
			continue
		}
		s.secondChance(second, m, p)
		// Drop the refusal when the server has just died: the client would give up, whereas its retry a second later goes to another
		// backend. Plain resets pass, since they end the connections of dead backends.
		s.rule(refusal, flags(rst|ack, expr.CmpOpEq, rst|ack), portIn(transport(0, 2, r0), p.Backend()), calling(m.Service.Address),
			part{ct(expr.CtKeySTATUS), bit(assured), is(noMark)}, drop)
	}
	s.rule(stray, called, drop) // not ours, or invalid: never forward it back to the holder
	if !s.rewrite {
		return
	}
	s.complete(output, m.Service.Address, m.Self)
	if !m.Gate {
		s.complete(prerouting, m.Service.Address, m.Self)
		return
	}
	gate, admit := s.gate(m.Self)
	for _, protocol := range []uint8{pool.TCP, pool.UDP} {
		for _, restore := range rewrites(protocol, m.Service.Address, ct(expr.CtKeyPROTODST)) {
			s.rule(gate, external, calling(m.Service.Address), untranslated, s.to(m.Self), carries(protocol), restore, admit)
		}
	}
}

// assured is IPS_ASSURED: the connection has seen traffic in both directions.
const assured = 1 << 2

// bit masks the first register.
func bit(mask uint32) expr.Any {
	return &expr.Bitwise{SourceRegister: r0, DestRegister: r0, Len: 4, Mask: native(mask), Xor: noMark}
}

// secondChance forwards unknown mid-stream packets to the draining backends, which may own them if the address has moved. A draining
// backend drops them, since the connection may belong to another one.
func (s *script) secondChance(c *nftables.Chain, m Member, p pool.Port) {
	if len(m.Draining) == 0 {
		return
	}
	var r part
	for _, a := range m.Draining {
		if a == m.Self {
			r = nil
			break
		}
		r = slices.Concat(r, part{constant(a.AsSlice(), r0)}, dup(m.Link))
	}
	s.rule(c, s.to(m.Service.Address), port(p), flags(syn, expr.CmpOpEq, 0),
		inState(expr.CtStateBitNEW), r, drop)
}
