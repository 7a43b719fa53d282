package dns

import (
	"cmp"
	"hash/crc32"
	"net/netip"
	"slices"
	"strings"

	"paceline/agent/sys/lists"
	"paceline/resources/agents/dns/names"
	"paceline/resources/cluster"

	"github.com/miekg/dns"
)

const (
	// hostTTL is the TTL of the nodes' own records, which do not depend on resource state.
	hostTTL = 300
	// payloadMax is the largest UDP response that avoids fragmentation on common networks.
	payloadMax = 1232
)

// zone holds all records for one cluster state. It is immutable.
type zone struct {
	origin  string
	sites   string                     // the site list of this variant
	sets    map[string]map[uint16]*set // by lower-case name and type; includes names without records
	soa     dns.RR
	missing []string // resources that the records name but that are not configured
	packed  packed   // nil until pack was called

	// places has a zone for each site list, and near selects one for a client. Both are nil without GeoDNS.
	places []*zone
	near   func(netip.Addr) int
	differ map[string]bool // names whose response depends on the client's location
}

// set is an RRset with its rotations. nil is the empty set.
type set struct {
	answers [][]dns.RR // at least one
	turns   names.Turns
	slot    uint32 // selects its counter in turnCounters
}

// count returns the number of distinct responses; a nil set has one, the negative response.
func (s *set) count() int {
	if s == nil {
		return 1
	}
	return len(s.answers)
}

// at counts a query, and returns the index of its response.
func (s *set) at(w queryContext) int {
	if s.count() == 1 {
		return 0
	}
	return s.turns.At(w.turn + w.turns.next(s.slot))
}

// slotOf derives a set's slot from its identity, so that its rotation continues in the next zone.
func (z *zone) slotOf(name string, kind uint16) uint32 {
	return crc32.ChecksumIEEE([]byte(name+" "+z.sites)) + uint32(kind)
}

// makeZone builds the records of a state, and a variant for each site list. The nodes on which resource is active are the name servers.
func makeZone(c *names.Zone, resource string, s cluster.State, p *Places) *zone {
	z := makeZoneNear(c, resource, s, nil)
	if p != nil {
		z.near = p.near
	}
	for _, sites := range p.lists() {
		z.places = append(z.places, makeZoneNear(c, resource, s, sites))
	}
	return z
}

// at returns the variant of the zone for a client.
func (z *zone) at(a netip.Addr) *zone {
	if z.near != nil {
		if i := z.near(a); i >= 0 {
			return z.places[i]
		}
	}
	return z
}

func makeZoneNear(c *names.Zone, resource string, s cluster.State, sites []string) *zone {
	z := &zone{origin: c.Origin, sites: strings.Join(sites, " "), sets: map[string]map[uint16]*set{}, differ: map[string]bool{}}
	z.addName(c.Origin)
	heard := map[string]bool{}
	for _, n := range s.Nodes {
		heard[n.Name] = n.Heard
		if host := c.Host(n.Name); host != "" {
			for _, a := range names.ClientAddresses(n) {
				z.add(address(host, hostTTL, a))
			}
		}
	}
	for _, n := range s.On(resource) {
		if host := c.Host(n); host != "" && heard[n] {
			z.addNS(host)
		}
	}
	for _, a := range c.Servers(s) { // a resolver that caches this site's NS set needs the others when this site fails
		if host := c.Host(a.Node); host != "" && a.IP.IsValid() {
			z.add(address(host, hostTTL, a.IP))
			if a.Why == "" {
				z.addNS(host)
			}
		}
	}
	for _, n := range c.Names {
		full := c.Full(n.Label)
		z.addName(full)
		a, err := c.Answer(s, n, sites)
		if err != nil {
			z.missing = append(z.missing, cmp.Or(n.Service(), n.Resource))
		}
		z.differ[full] = n.Nearest || len(a.Addresses) == 0 || slices.ContainsFunc(a.Addresses, func(a names.Address) bool { return a.Node != "" }) // a virtual IP is the same for all
		z.addAddresses(full, a, c.Answers)
		if n.Service() != "" && len(a.Addresses) > 0 { // node names may repeat across sites, so the SRV target is the name itself
			a.Addresses = []names.Address{{}}
		}
		for _, p := range c.Ports {
			if p.Of == n.Label {
				z.addSRV(c, p, a)
			}
		}
	}
	for _, r := range c.Static {
		z.add(r)
	}
	primary := c.Origin
	if ns := z.sets[c.Origin][dns.TypeNS]; ns != nil {
		primary = ns.answers[0][0].(*dns.NS).Ns
	}
	// There are no zone transfers, so the serial is constant.
	z.soa = &dns.SOA{Hdr: header(c.Origin, dns.TypeSOA, names.LastTTL), Ns: primary, Mbox: "hostmaster." + c.Origin, Serial: 1,
		Refresh: 3600, Retry: 600, Expire: 86400, Minttl: names.LastTTL}
	z.add(z.soa)
	return z
}

// addAddresses adds the A and AAAA records of a name.
func (z *zone) addAddresses(name string, a names.Answer, most int) {
	for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA} {
		of := lists.WithoutFunc(a.Addresses, func(a names.Address) bool { return a.IP.Is4() != (kind == dns.TypeA) })
		if len(of) == 0 {
			continue
		}
		out := &set{turns: names.TakeTurns(of, most), slot: z.slotOf(name, kind)}
		for _, answer := range out.turns.Answers {
			var records []dns.RR
			for _, one := range answer {
				records = append(records, address(name, a.TTL, one.IP))
			}
			out.answers = append(out.answers, records)
		}
		z.sets[name][kind] = out
	}
}

// addSRV adds a service's SRV records, with weights, for the nodes of a name.
func (z *zone) addSRV(c *names.Zone, p names.Port, a names.Answer) {
	full := c.Full(p.Of)
	service := p.Service + "." + full
	z.addName(service)
	z.differ[service] = z.differ[full]
	of := slices.CompactFunc(slices.Clone(a.Addresses), func(a, b names.Address) bool { return a.Node == b.Node })
	divisor := 0
	for _, one := range of {
		divisor = gcd(one.Weight, divisor)
	}
	var all []dns.RR
	for _, one := range of {
		r := &dns.SRV{Hdr: header(service, dns.TypeSRV, a.TTL), Priority: 0, Weight: 1, Port: p.Port, Target: full}
		if one.Node != "" {
			if r.Target = c.Host(one.Node); r.Target == "" {
				continue
			}
		}
		if divisor > 0 {
			r.Weight = uint16(one.Weight / divisor)
		}
		all = append(all, r)
	}
	if len(all) == 0 {
		return
	}
	out := &set{slot: z.slotOf(service, dns.TypeSRV)}
	for i := range all {
		out.answers = append(out.answers, slices.Concat(all[i:], all[:i])[:min(len(all), c.Answers)])
	}
	out.turns.Answers = make([][]names.Address, len(all))
	z.sets[service][dns.TypeSRV] = out
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

func header(name string, kind uint16, ttl uint32) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: kind, Class: dns.ClassINET, Ttl: ttl}
}

func address(name string, ttl uint32, a netip.Addr) dns.RR {
	if a.Is4() {
		return &dns.A{Hdr: header(name, dns.TypeA, ttl), A: a.AsSlice()}
	}
	return &dns.AAAA{Hdr: header(name, dns.TypeAAAA, ttl), AAAA: a.AsSlice()}
}

// addName adds a name and its ancestors in the zone.
func (z *zone) addName(name string) {
	for {
		if z.sets[name] == nil {
			z.sets[name] = map[uint16]*set{}
		}
		if len(name) <= len(z.origin) {
			return
		}
		_, name, _ = strings.Cut(name, ".")
	}
}

// add adds a record to a set that does not rotate.
func (z *zone) add(r dns.RR) {
	h := r.Header()
	z.addName(h.Name)
	s := z.sets[h.Name][h.Rrtype]
	if s == nil {
		s = &set{answers: make([][]dns.RR, 1)}
		z.sets[h.Name][h.Rrtype] = s
	}
	if !slices.ContainsFunc(s.answers[0], func(have dns.RR) bool { return dns.IsDuplicate(have, r) }) {
		s.answers[0] = append(s.answers[0], r)
	}
}

// queryContext is what affects a response besides the query itself.
type queryContext struct {
	from    netip.Addr
	tcp     bool
	turn    uint32 // round-robin position of a set's first query
	turns   *turnCounters
	limited bool // over the rate limit: truncate, so that the client retries over TCP
}

// reply answers a packet. It returns nil if the packet is not a query.
func (z *zone) reply(packet []byte, w queryContext) []byte {
	var q dns.Msg
	if len(packet) < 12 || packet[2]&0x80 != 0 { // shorter than a header, or a response
		return nil
	}
	if err := q.Unpack(packet); err != nil {
		// Only the header can be trusted: echo the ID and opcode.
		return headerReply(packet, dns.RcodeFormatError)
	}
	m := new(dns.Msg).SetReply(&q)
	size := dns.MinMsgSize
	opt, signature := q.IsEdns0(), q.IsTsig()
	if opt != nil {
		size = min(max(int(opt.UDPSize()), dns.MinMsgSize), payloadMax)
		m.SetEdns0(payloadMax, opt.Do())
		if z.near != nil {
			w.from = z.subnet(m, opt, w.from)
		}
	}
	if w.tcp {
		size = dns.MaxMsgSize
	}
	switch {
	case q.Opcode != dns.OpcodeQuery:
		m.Rcode = dns.RcodeNotImplemented
	case len(q.Question) != 1, hasMisplacedMetaRecord(&q):
		m.Rcode = dns.RcodeFormatError
	case opt != nil && opt.Version() != 0:
		m.Rcode = dns.RcodeBadVers
	case w.limited && !w.tcp:
		m.Truncated = true
	case signature != nil:
		rejectKey(m, signature, size)
	default:
		z.at(w.from).answer(m, func(s *set) int { return s.at(w) })
	}
	m.Truncate(size)
	m.Compress = m.IsTsig() == nil
	b, err := m.Pack()
	if err != nil {
		return headerReply(packet, dns.RcodeServerFailure)
	}
	return b
}

// hasMisplacedMetaRecord reports whether a query breaks the rules for OPT (RFC 6891, 6.1.1 and 6.1.2) or TSIG (RFC 8945, 5.2): at most one
// of each, in the additional section, OPT with the root as its name, and TSIG last.
func hasMisplacedMetaRecord(q *dns.Msg) bool {
	isMeta := func(r dns.RR) bool { return r.Header().Rrtype == dns.TypeOPT || r.Header().Rrtype == dns.TypeTSIG }
	if slices.ContainsFunc(q.Answer, isMeta) || slices.ContainsFunc(q.Ns, isMeta) {
		return true
	}
	options := 0
	for i, r := range q.Extra {
		switch r := r.(type) {
		case *dns.OPT:
			if options++; options > 1 || r.Hdr.Name != "." {
				return true
			}
		case *dns.TSIG:
			if i != len(q.Extra)-1 || r.Algorithm == "" {
				return true
			}
		}
	}
	return false
}

// rejectKey answers a signed query with an unsigned BADKEY, because the server has no keys (RFC 8945, 5.2.1).
func rejectKey(m *dns.Msg, signature *dns.TSIG, size int) {
	m.Rcode = dns.RcodeNotAuth
	m.Extra = append(m.Extra, &dns.TSIG{
		Hdr:       dns.RR_Header{Name: signature.Hdr.Name, Rrtype: dns.TypeTSIG, Class: dns.ClassANY},
		Algorithm: signature.Algorithm, TimeSigned: signature.TimeSigned, Fudge: signature.Fudge, OrigId: m.Id, Error: dns.RcodeBadKey,
	})
	if m.Len() > size {
		m.Extra, m.Truncated = m.Extra[:len(m.Extra)-1], true
	}
}

// subnet returns the EDNS client subnet address (RFC 7871), if any, and sets the response's scope. Resolvers share a response of scope 0
// among all clients, so a location-dependent name is scoped to the query's network.
func (z *zone) subnet(m *dns.Msg, opt *dns.OPT, from netip.Addr) netip.Addr {
	for _, o := range opt.Option {
		asked, ok := o.(*dns.EDNS0_SUBNET)
		if !ok {
			continue
		}
		said := *asked
		said.SourceScope = 0
		if len(m.Question) == 1 && z.differ[z.canonical(dns.CanonicalName(m.Question[0].Name))] {
			said.SourceScope = asked.SourceNetmask
		}
		m.IsEdns0().Option = []dns.EDNS0{&said}
		if a, ok := netip.AddrFromSlice(asked.Address); ok && asked.SourceNetmask > 0 {
			return a.Unmap()
		}
		break
	}
	return from
}

// answer fills in the response to m's question. which selects one of a set's rotations.
func (z *zone) answer(m *dns.Msg, which func(*set) int) {
	q := m.Question[0]
	name := dns.CanonicalName(q.Name)
	if q.Qclass != dns.ClassINET || !dns.IsSubDomain(z.origin, name) || q.Qtype == dns.TypeAXFR || q.Qtype == dns.TypeIXFR {
		m.Rcode = dns.RcodeRefused
		return
	}
	m.Authoritative = true
	owner := q.Name // keep the query's case: some resolvers check it
	for alias := z.alias(name); alias != nil; alias = z.alias(name) {
		m.Answer = append(m.Answer, &dns.CNAME{Hdr: header(owner, dns.TypeCNAME, alias.Hdr.Ttl), Target: alias.Target})
		if q.Qtype == dns.TypeCNAME || q.Qtype == dns.TypeANY || z.sets[alias.Target] == nil { // the resolver follows any other target
			return
		}
		name, owner = alias.Target, alias.Target
	}
	sets, known := z.sets[name]
	if q.Qtype == dns.TypeANY && len(sets) > 0 { // RFC 8482: one small set is enough
		m.Answer = []dns.RR{&dns.HINFO{Hdr: header(q.Name, dns.TypeHINFO, hostTTL), Cpu: "RFC8482"}}
		return
	}
	set := sets[q.Qtype]
	if set == nil {
		if !known {
			m.Rcode = dns.RcodeNameError
		}
		m.Ns = []dns.RR{z.soa}
		return
	}
	for _, r := range set.answers[which(set)] {
		r = dns.Copy(r)
		r.Header().Name = owner
		m.Answer = append(m.Answer, r)
		switch r := r.(type) {
		case *dns.SRV:
			z.addGlue(m, r.Target)
		case *dns.NS:
			z.addGlue(m, r.Ns)
		}
	}
}

// alias returns a name's CNAME record, or nil.
func (z *zone) alias(name string) *dns.CNAME {
	if s := z.sets[name][dns.TypeCNAME]; s != nil {
		return s.answers[0][0].(*dns.CNAME)
	}
	return nil
}

// canonical follows a name's CNAME records in this zone. They have no loops.
func (z *zone) canonical(name string) string {
	for alias := z.alias(name); alias != nil; alias = z.alias(name) {
		name = alias.Target
	}
	return name
}

// addGlue adds a target's addresses to the additional section.
func (z *zone) addGlue(m *dns.Msg, name string) {
	var more []dns.RR
	for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA} {
		if s := z.sets[name][kind]; s != nil {
			more = append(more, s.answers[0]...)
		}
	}
	m.Extra = append(more, m.Extra...) // EDNS stays last
}

// headerReply returns a response that has only a header, with the ID and opcode of the query.
func headerReply(query []byte, rcode byte) []byte {
	return []byte{query[0], query[1], 0x80 | query[2]&0x79, rcode, 0, 0, 0, 0, 0, 0, 0, 0}
}

func (z *zone) addNS(host string) {
	z.add(&dns.NS{Hdr: header(z.origin, dns.TypeNS, hostTTL), Ns: host})
}
