package dataplane

import (
	"net/netip"
	"slices"
	"time"

	"paceline/agent/sys/lists"
	"paceline/resources/agents/balancer/pool"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// Holder describes the rules on the node that holds the virtual IP.
type Holder struct {
	Balancer string // resource ID
	Service  pool.Service
	Link     int          // index of the interface that reaches the backends
	Self     netip.Addr   // this node's backend address, if it is a backend
	Local    []netip.Addr // the addresses of servers that this node has
	Members  []pool.Member
	Watched  []netip.Addr  // with direct server return, the members for which Evidence is collected
	Gate     bool          // with NAT, put new connections to this node's input rules (see gate)
	Nodes    []string      // all potential backends; the same on every node
	Linger   time.Duration // the rules expire after this time; 0 means never
}

// IsHere reports whether a backend is on this node.
func (h Holder) IsHere(m pool.Member) bool {
	return m.Address == h.Self || slices.Contains(h.Local, m.Address)
}

const (
	// seed fixes the bucket hash, so that the next holder picks the same buckets. Without it the kernel picks a random seed.
	seed = 0x5eed
	// Idle timeouts of the connection map: for open TCP connections, closing ones, and UDP.
	established = time.Hour
	closing     = 10 * time.Second
	datagrams   = 3 * time.Minute
)

// flowsMax bounds the connection map. Further connections follow the table alone, which is stable while the pool is. Tests lower it.
var flowsMax = uint32(1 << 20)

// The maps of known connections and clients. Earlier releases define the first in a way that nft cannot load a saved copy into.
const flowsName, formerFlowsName, clientsName = "flows-known", "connections", "clients"

// SetHolder installs the holder's rules. Known connections stay on their backends as long as these are in the pool.
func (k *Kernel) SetHolder(h Holder) error {
	return k.change(Holders.table(h.Balancer, h.Service.Address), &contents{held: h.Service.Address, write: func(s *script) {
		if s.replaces {
			s.inherit(h)
		}
		if h.Service.NAT {
			s.translate(h)
		} else {
			s.directReturn(h)
		}
		s.untrackTagged()
		s.passGuard(h.Service.Address)
	}, settle: func() error {
		_, err := k.ResetLost(h)
		if err == nil && h.Service.NAT {
			err = AdoptFlows(h.Service)
		}
		return err
	}})
}

// RemoveHolder removes the holder's rules.
func (k *Kernel) RemoveHolder(balancer string, address netip.Addr) error {
	return k.remove(Holders.table(balancer, address))
}

// HasHolder reports whether the holder's rules exist.
func (k *Kernel) HasHolder(balancer string, address netip.Addr) (bool, error) {
	return k.tableExists(Holders.table(balancer, address))
}

type holderSets struct {
	empty   bool          // no backend takes connections
	table   *nftables.Set // bucket -> backend number
	address *nftables.Set // backend number -> address
	open    *nftables.Set // the virtual IP, until the rules expire
}

func (s *script) sets(h Holder) holderSets {
	address, _ := s.types()
	numbers := numbersOf(h.Members)
	var buckets, members []nftables.SetElement
	for i, m := range pool.Table(h.Nodes, h.Members) {
		buckets = append(buckets, nftables.SetElement{Key: native(uint32(i)), Val: native(numbers[h.Members[m].Endpoint()])})
	}
	for _, m := range h.Members {
		members = append(members, nftables.SetElement{Key: native(numbers[m.Endpoint()]), Val: m.Address.AsSlice()})
	}
	return holderSets{
		empty: len(buckets) == 0,
		table: s.set(&nftables.Set{Name: "buckets", IsMap: true, KeyType: nftables.TypeMark, DataType: nftables.TypeMark, KeyByteOrder: binaryutil.NativeEndian,
			Size: pool.Buckets}, buckets),
		address: s.set(&nftables.Set{Name: "members", IsMap: true, KeyType: nftables.TypeMark, DataType: address}, members),
		open: s.set(&nftables.Set{Name: "open", HasTimeout: true, KeyType: address},
			[]nftables.SetElement{{Key: h.Service.Address.AsSlice(), Timeout: h.Linger}}),
	}
}

// types returns the nftables types of an address and of a key in the connection map.
func (s *script) types() (address, connection nftables.SetDatatype) {
	address = nftables.TypeIPAddr
	if s.addressRegisters() != 1 {
		address = nftables.TypeIP6Addr
	}
	return address, nftables.MustConcatSetType(nftables.TypeInetProto, nftables.TypeInetService, nftables.TypeInetService, address)
}

// flowKey loads a key of the connection map. The address is last, because nft 1.0.6 aborts on an update with more after an IPv6 address.
func (s *script) flowKey() part {
	return part{protocolOf(r0), transport(0, 2, r0+1), transport(2, 2, r0+2), s.source(r0 + 3)}
}

// connection loads what is hashed (client, protocol, both ports) into registers, and returns its length in bytes.
func (s *script) connection() (load part, bytes uint32) {
	n := s.addressRegisters()
	return part{s.source(r0), protocolOf(r0 + n), transport(0, 2, r0+n+1), transport(2, 2, r0+n+2)}, 4 * (n + 3)
}

// directReturn writes the rules for direct server return.
func (s *script) directReturn(h Holder) {
	address, connection := s.types()
	sets := s.sets(h)
	numbers := numbersOf(h.Members)
	flows := s.dynamic(&nftables.Set{Name: flowsName, IsMap: true, KeyType: connection, DataType: nftables.TypeMark})
	var macs, nodes []nftables.SetElement
	for _, m := range h.Members {
		if m.MAC != [6]byte{} {
			macs = append(macs, nftables.SetElement{Key: m.MAC[:]})
		}
		nodes = append(nodes, nftables.SetElement{Key: m.Address.AsSlice()})
	}
	peers := s.set(&nftables.Set{Name: "peers", KeyType: nftables.TypeEtherAddr}, unique(macs))
	own := s.set(&nftables.Set{Name: "nodes", KeyType: address}, nodes)

	pre := s.hook("prerouting", filter, prerouting, *nftables.ChainPriorityRaw)
	// Nothing refers to this chain. In a saved copy it loses its space (see guardSuffix) and becomes the start of the next one, so that
	// clients retransmit instead of following an outdated pool.
	s.rule(s.chain("tcp-flows "), drop)
	tcp, udp, give, here := s.chain("tcp-flows"), s.chain("udp-flows"), s.chain("give"), s.chain("here")
	// Any rule that reads the conntrack state makes the kernel reassemble fragments before ports are matched.
	s.rule(s.chain("defragment"), part{ct(expr.CtKeySTATE)})

	other := s.chain("other")
	s.rule(pre, part{s.destination(), in(sets.open, true)}, jump(other))
	// The reply to a probe has been captured by now. Routing would log it as a martian, since its source is this node's own address.
	s.rule(other, part{s.source(r0), in(sets.open, false)}, external, port(probePorts), flags(syn|ack, expr.CmpOpEq, syn|ack), drop)
	// Accept what another node forwarded, whatever the local table says, so that no packet is forwarded twice. This excludes a node's own
	// traffic.
	s.rule(pre, part{
		meta(expr.MetaKeyIIFTYPE, r0), is(nativeShort(unix.ARPHRD_ETHER)),
		payload(expr.PayloadBaseLLHeader, 6, 6, r0), in(peers, false), s.source(r0), in(own, true),
	}, accept)
	for _, p := range h.Service.Ports {
		to := tcp
		if p.Protocol == pool.UDP {
			to = udp
		}
		s.rule(pre, port(p), part{&expr.Counter{}}, jump(to))
	}
	s.broadcastICMP(pre, h)

	load := s.flowKey()
	known := part{lookup(flows), setMark}
	choose, refresh := s.chooser(h, sets)
	keep := func(d time.Duration) part { return part{mark(value), remember(flows, value, d)} }
	release := slices.Concat(load, part{mark(value), forget(flows)})

	s.rule(tcp, blank)
	s.rule(tcp, flags(syn|ack, expr.CmpOpEq, syn), release) // port reuse: an update would keep the old value
	s.rule(tcp, flags(syn|ack, expr.CmpOpNeq, syn), load, known)
	s.rule(tcp, unknown, choose)
	// Every entry begins with the longer timeout: nft cannot load one that expires later than its first timeout allows.
	s.rule(tcp, flags(syn|psh|fin|rst, expr.CmpOpNeq, 0), load, keep(established))
	s.rule(tcp, flags(fin|rst, expr.CmpOpNeq, 0), load, keep(closing)) // the kernel reads a large map slowly
	if refresh != nil {
		s.rule(tcp, refresh)
	}
	s.witness(tcp, h)
	s.rule(tcp, jump(give))

	s.rule(udp, blank)
	s.rule(udp, load, known)
	for _, m := range pool.Evicted(h.Members) {
		s.rule(udp, marked(numbers[m.Endpoint()]), release, blank)
	}
	s.rule(udp, unknown, choose)
	s.rule(udp, load, keep(datagrams))
	if refresh != nil {
		s.rule(udp, refresh)
	}
	s.rule(udp, jump(give))

	for _, m := range h.Members {
		if h.IsHere(m) {
			s.rule(give, marked(numbers[m.Endpoint()]), jump(here))
		}
	}
	s.rule(give, part{mark(r0), lookup(sets.address)}, dup(h.Link))
	s.rule(give, drop)
	s.rule(here, blank, accept)
}

// chooser returns the part that marks a new connection with its backend. With a persistence timeout a client keeps its backend while that
// takes connections, and refresh restarts the timeout; otherwise refresh is nil.
func (s *script) chooser(h Holder, sets holderSets) (choose, refresh part) {
	load, bytes := s.connection()
	// The hash passes through the mark, which gives the key a type that nft can name.
	byHash := slices.Concat(load, part{hashed(h.Service, s.addressRegisters(), bytes), setMark, mark(r0), lookup(sets.table), setMark})
	if sets.empty {
		byHash = blank
	}
	if h.Service.Persist == 0 {
		return byHash, nil
	}
	address, _ := s.types()
	numbers := numbersOf(h.Members)
	var takers []nftables.SetElement
	for _, m := range h.Members {
		if m.Takes() {
			takers = append(takers, nftables.SetElement{Key: native(numbers[m.Endpoint()])})
		}
	}
	taking := s.set(&nftables.Set{Name: "taking", KeyType: nftables.TypeMark}, takers)
	clients := s.dynamic(&nftables.Set{Name: clientsName, IsMap: true, KeyType: address, DataType: nftables.TypeMark})
	refresh = part{s.source(r0), mark(value), remember(clients, value, max(h.Service.Persist, time.Second))} // keeps an existing value
	c, anew := s.chain("same-backend"), s.chain("anew")
	s.rule(c, part{s.source(r0), lookup(clients), setMark})
	s.rule(c, part{mark(r0), in(taking, true)}, call(anew))
	s.rule(c, refresh)
	s.rule(anew, blank, part{s.source(r0), mark(value), forget(clients)})
	s.rule(anew, byHash)
	return call(c), refresh
}

// untrackTagged exempts provocations and probes from conntrack. After a tracked provocation the client's next packets, even those of a new
// connection from the same port, would count as replies and reach no backend. A probe must meet the output rules as forwarded packets do.
func (s *script) untrackTagged() {
	out := s.hook("provocations", filter, output, *nftables.ChainPriorityRaw)
	s.rule(out, part{tag(), is(native(tagUntracked)), &expr.Notrack{}})
}

// hashed computes the bucket of the connection key in the registers.
func hashed(service pool.Service, wide, bytes uint32) expr.Any {
	if service.Source {
		bytes = 4 * wide
	}
	return &expr.Hash{SourceRegister: r0, DestRegister: r0, Length: bytes, Modulus: pool.Buckets, Seed: seed, Type: expr.HashTypeJenkins}
}

// broadcastICMP copies ICMP errors for the address to every backend, since any may own the connection. Path MTU discovery needs them.
func (s *script) broadcastICMP(c *nftables.Chain, h Holder) {
	send := dup(h.Link)
	for _, kind := range errorsOf(h.Service.Address) {
		r := append(carries(kind.protocol), transport(0, 1, r0), is([]byte{kind.message}))
		for some := range slices.Chunk(lists.WithoutFunc(h.Members, h.IsHere), copiesPerRule) {
			var copies part
			for _, m := range some {
				copies = slices.Concat(copies, part{constant(m.Address.AsSlice(), r0)}, send)
			}
			s.rule(c, r, copies)
		}
	}
}

// copiesPerRule keeps a rule below the kernel's limit of 128 expressions.
const copiesPerRule = 32

type icmp struct{ protocol, message uint8 }

// errorsOf returns the ICMP types that concern a connection: destination unreachable and, for IPv6, packet too big.
func errorsOf(a netip.Addr) []icmp {
	if a.Is4() {
		return []icmp{{unix.IPPROTO_ICMP, 3}}
	}
	return []icmp{{unix.IPPROTO_ICMPV6, 1}, {unix.IPPROTO_ICMPV6, 2}}
}

func unique(e []nftables.SetElement) []nftables.SetElement {
	slices.SortFunc(e, func(a, b nftables.SetElement) int { return slices.Compare(a.Key, b.Key) })
	return slices.CompactFunc(e, func(a, b nftables.SetElement) bool { return slices.Equal(a.Key, b.Key) })
}
