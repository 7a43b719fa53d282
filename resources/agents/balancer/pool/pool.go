package pool

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"hash/fnv"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/sys/lists"
	"paceline/resources/cluster"
)

// Facts is the cluster state of one balancer.
type Facts struct {
	Balancer   map[string]string // configured parameters; nil if there is no such balancer
	Attributes map[string]string // each backend's attribute (Member.String), by node
	Faults     map[string]string // what holders have published (FormatFaults), by node
	Nodes      []string          // all cluster nodes, online or not
	Lost       []string          // unreachable by gossip; removed at once, which is safe without fencing
	CutOff     bool              // this node has no coordinator: its state is stale and it cannot publish
}

// The agents' types.
const (
	BalancerType = "balancer"
	MemberType   = "member"
)

// Connections names the sample with a backend's open connections. Its label is the balancer.
const Connections = "connections"

// FactsOf selects the facts of one balancer.
func FactsOf(c cluster.Committed, balancer string) Facts {
	return Facts{Balancer: c.Params[BalancerType][balancer], Attributes: c.Attributes[Attribute(balancer)], Faults: c.Attributes[FaultsAttribute(balancer)],
		Nodes: c.Nodes, Lost: c.Lost, CutOff: c.CutOffFor(balancer)}
}

// Watch returns the current facts of a balancer, and a channel that is closed when they may have changed.
func Watch(h cluster.Host, balancer string) (Facts, <-chan struct{}) {
	c, changed := h.Committed()
	return FactsOf(c, balancer), changed
}

// Attribute names the node attribute in which a balancer's backends register.
func Attribute(balancer string) string { return "balancer-" + balancer }

// Linger is how long a drained backend still gets packets of known connections, while its server closes them.
const Linger = 10 * time.Second

// WeightMax bounds a backend's weight, given the smallest share that the table can express.
const WeightMax = 256

// Member is a backend: a node that runs a member resource, or a configured server.
type Member struct {
	Node    string // or the address of a server; not part of the attribute
	Address netip.Addr
	MAC     [6]byte // of the interface that has the address
	Weight  int     // relative share of new connections; 0 means none
	Leaving bool    // draining
	Notice  bool    // about to drain: the other backends prepare to pass its packets on, and the holder does not react yet
	Left    int     // open connections while draining
	MTU     int     // of its interface; 0 if unknown
	Strict  bool    // strict reverse path filtering drops client packets (rp_filter)
	Unmet   string  // the node attribute for lack of which the weight is 0
	Exposed bool    // the node's firewall does not apply to the balancer's clients

	Server bool   // configured in servers or sorry_server
	Sorry  bool   // the sorry server
	Port   uint16 // a server's port; 0: that of the service
	Out    bool   // the holder gives it no new connections
}

// Endpoint identifies the backend in the kernel.
func (m Member) Endpoint() netip.AddrPort { return netip.AddrPortFrom(m.Address, m.Port) }

func (m Member) same(o Member) bool { return m.Endpoint() == o.Endpoint() }

// Takes reports whether the backend gets new connections.
func (m Member) Takes() bool { return m.share() > 0 }

// Evicted returns the backends whose UDP flows move to another one: such a flow never ends by itself. Weight 0 alone moves none.
func Evicted(members []Member) []Member {
	if !slices.ContainsFunc(members, Member.Takes) {
		return nil
	}
	return lists.WithoutFunc(members, func(m Member) bool { return !m.Leaving && !m.Out && m.Unmet == "" })
}

// String formats the backend's node attribute. ParseMember reads it.
func (m Member) String() string {
	s := fmt.Sprintf("weight=%d address=%s mac=%s", m.Weight, m.Address, hex.EncodeToString(m.MAC[:]))
	if m.Leaving {
		s += fmt.Sprintf(" leaving connections=%d", m.Left)
	}
	if m.Notice {
		s += " notice"
	}
	if m.MTU != 0 {
		s += fmt.Sprintf(" mtu=%d", m.MTU)
	}
	if m.Strict {
		s += " strict"
	}
	if m.Unmet != "" {
		s += " unmet=" + m.Unmet
	}
	if m.Exposed {
		s += " exposed"
	}
	return s
}

// ParseMember parses a backend's node attribute. It ignores unknown words, which come from later versions.
func ParseMember(text string) (Member, error) {
	m := Member{}
	for _, word := range strings.Fields(text) {
		var err error
		name, value, _ := strings.Cut(word, "=")
		switch name {
		case "weight":
			if m.Weight, err = strconv.Atoi(value); err == nil && (m.Weight < 0 || m.Weight > WeightMax) {
				err = fmt.Errorf("out of range (0 to %d)", WeightMax)
			}
		case "address":
			m.Address, err = netip.ParseAddr(value)
		case "mac":
			var n int
			if n, err = hex.Decode(m.MAC[:], []byte(value[:min(len(value), 12)])); err == nil && n != len(m.MAC) {
				err = fmt.Errorf("it has %d bytes", n)
			}
		case "connections":
			m.Left, err = strconv.Atoi(value)
		case "mtu":
			m.MTU, err = strconv.Atoi(value)
		case "strict":
			m.Strict = true
		case "unmet":
			m.Unmet = value
		case "exposed":
			m.Exposed = true
		case "leaving":
			m.Leaving = true
		case "notice":
			m.Notice = true
		}
		if err != nil {
			return m, fmt.Errorf("%s in %q: %w", name, text, err)
		}
	}
	if !m.Address.IsValid() {
		return m, fmt.Errorf("%q has no address", text)
	}
	return m, nil
}

// Members returns the reachable backends, including draining ones, sorted by address. It skips malformed attributes and addresses of the
// other family. Of two nodes with the same address, the first by name wins.
func (f Facts) Members(family netip.Addr) []Member {
	var out []Member
	for node, text := range f.Attributes {
		m, err := ParseMember(text)
		if err != nil || slices.Contains(f.Lost, node) || m.Address.Is4() != family.Is4() || m.Address == family {
			continue
		}
		m.Node = node
		out = append(out, m)
	}
	slices.SortFunc(out, func(a, b Member) int { return cmp.Or(a.Address.Compare(b.Address), cmp.Compare(a.Node, b.Node)) })
	return slices.CompactFunc(out, func(a, b Member) bool { return a.Address == b.Address })
}

// hash must be stable across versions and machines: the tables of all nodes depend on it.
func hash(text string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(text))
	x := h.Sum64() // FNV mixes short texts badly; the rest is MurmurHash3's finalizer
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}

// Numbers assigns each backend its ID in the kernel's connection map. An ID does not depend on other backends, except that on a hash
// collision the later address gets the next one. 0 means no backend.
func Numbers(members []Member) map[netip.AddrPort]uint32 {
	out, taken := map[netip.AddrPort]uint32{}, map[uint32]bool{0: true}
	for _, m := range members {
		n := uint32(hash(m.Address.String())) + uint32(m.Port)<<16
		for taken[n] {
			n++
		}
		out[m.Endpoint()], taken[n] = n, true
	}
	return out
}

// Removed returns the backends of before that are not in now.
func Removed(before, now []Member) []Member {
	return lists.WithoutFunc(before, func(b Member) bool { return slices.ContainsFunc(now, b.same) })
}
