package dataplane

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"net/netip"
	"slices"
	"time"

	"paceline/resources/agents/balancer/pool"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

var bigEndian = binary.BigEndian

// script builds one nftables transaction.
type script struct {
	conn  *nftables.Conn
	table *nftables.Table
	errs  []error

	chains    map[string]bool // those that the script has written
	setNames  map[string]bool
	rules     int
	inherited map[string][]nftables.SetElement // the first elements of dynamic sets
	replaces  bool                             // the transaction has deleted the table first
	rewrite   bool                             // the kernel allows rules that change packets without conntrack
}

// part is a piece of a rule.
type part = []expr.Any

// r0 is the first 4-byte register (NFT_REG32_00).
const r0 = 8

// addressRegisters returns how many registers an address takes.
func (s *script) addressRegisters() uint32 {
	if s.table.Family == nftables.TableFamilyIPv4 {
		return 1
	}
	return 4
}

// The types, hooks and priorities of chains, by their names in nft.
var (
	nat, filter               = nftables.ChainTypeNAT, nftables.ChainTypeFilter
	prerouting, input, output = nftables.ChainHookPrerouting, nftables.ChainHookInput, nftables.ChainHookOutput
	mangle                    = *nftables.ChainPriorityMangle
)

func newScript(conn *nftables.Conn, t *nftables.Table) *script {
	return &script{conn: conn, table: t, chains: map[string]bool{}, setNames: map[string]bool{}, inherited: map[string][]nftables.SetElement{}}
}

// chain creates or flushes a jump target.
func (s *script) chain(name string) *nftables.Chain { return s.hook(name, "", nil, 0) }

// hook creates or flushes a base chain.
func (s *script) hook(name string, kind nftables.ChainType, hook *nftables.ChainHook, priority nftables.ChainPriority) *nftables.Chain {
	c := &nftables.Chain{Name: name, Table: s.table, Type: kind, Hooknum: hook, Priority: &priority}
	s.conn.AddChain(c)
	s.conn.FlushChain(c)
	s.chains[name] = true
	return c
}

// dropUnused deletes the table's chains and sets that the script has not written: those of other settings, or of another release.
func (s *script) dropUnused(existing []*nftables.Chain, sets []*nftables.Set) {
	existing = slices.DeleteFunc(existing, func(c *nftables.Chain) bool { return c.Table.Name != s.table.Name || s.chains[c.Name] })
	for _, c := range existing { // first, since they may refer to each other
		s.conn.FlushChain(c)
	}
	for _, c := range existing {
		s.conn.DelChain(c)
	}
	for _, set := range sets {
		if !set.Anonymous && !s.setNames[set.Name] {
			s.conn.DelSet(set)
		}
	}
}

// dynamic creates a set or map that rules fill. Its elements stay, and each rule gives their timeout.
func (s *script) dynamic(set *nftables.Set) *nftables.Set {
	set.Dynamic, set.HasTimeout, set.Timeout, set.Size = true, true, established, flowsMax
	return s.set(set, s.inherited[set.Name])
}

func (s *script) rule(c *nftables.Chain, parts ...part) {
	s.rules++
	s.conn.AddRule(&nftables.Rule{Table: s.table, Chain: c, Exprs: slices.Concat(parts...), UserData: signature})
}

// set creates a set or map, or replaces its elements. A static map is named after its elements, because nft cannot load a saved copy into
// a map that has other values by now.
func (s *script) set(set *nftables.Set, elements []nftables.SetElement) *nftables.Set {
	if set.IsMap && !set.Dynamic {
		sum := fnv.New32()
		for _, e := range elements {
			sum.Write(slices.Concat(e.Key, e.Val))
		}
		set.Name += fmt.Sprintf("-%x", sum.Sum32())
	}
	set.Table, s.setNames[set.Name] = s.table, true
	s.errs = append(s.errs, s.conn.AddSet(set, nil))
	if !set.Dynamic {
		s.conn.FlushSet(set)
	}
	for some := range slices.Chunk(elements, elementsPerMessage) {
		s.errs = append(s.errs, s.conn.SetAddElements(set, some))
	}
	return set
}

// dup sends a copy of the packet to the neighbor in the first register, by its route. It names the interface only in a VRF: a saved
// ruleset does not load before all interfaces in it exist.
func dup(link int) part {
	if l, err := netlink.LinkByIndex(link); err == nil && l.Attrs().Slave != nil && l.Attrs().Slave.SlaveType() == "vrf" {
		const device = r0 + 4 // after the longest address
		return part{constant(native(uint32(link)), device), &expr.Dup{RegAddr: r0, RegDev: device, IsRegDevSet: true}}
	}
	return part{&expr.Dup{RegAddr: r0}}
}

// elementsPerMessage keeps the attribute that holds them below the 64 KiB of netlink.
const elementsPerMessage = 500

func payload(base expr.PayloadBase, offset, n, register uint32) expr.Any {
	return &expr.Payload{DestRegister: register, Base: base, Offset: offset, Len: n}
}

func network(offset, n, register uint32) expr.Any {
	return payload(networkHeader, offset, n, register)
}

func transport(offset, n, register uint32) expr.Any {
	return payload(transportHeader, offset, n, register)
}

func is(value []byte) expr.Any  { return &expr.Cmp{Op: expr.CmpOpEq, Register: r0, Data: value} }
func not(value []byte) expr.Any { return &expr.Cmp{Op: expr.CmpOpNeq, Register: r0, Data: value} }

func (s *script) source(register uint32) expr.Any {
	if s.addressRegisters() == 1 {
		return network(12, 4, register)
	}
	return network(8, 16, register)
}

func (s *script) destination() expr.Any {
	if s.addressRegisters() == 1 {
		return network(16, 4, r0)
	}
	return network(24, 16, r0)
}

// port matches a protocol and destination port.
func port(p pool.Port) part { return portIn(transport(2, 2, r0), p) }

// portIn matches a protocol, and the port that load puts into the first register.
func portIn(load expr.Any, p pool.Port) part {
	match := is(bigEndian.AppendUint16(nil, p.Port))
	if p.Last != 0 {
		match = &expr.Range{Op: expr.CmpOpEq, Register: r0, FromData: bigEndian.AppendUint16(nil, p.Port), ToData: bigEndian.AppendUint16(nil, p.Last)}
	}
	return append(carries(p.Protocol), load, match)
}

// ct loads a property of the connection. Addresses and ports are those that the client used.
func ct(key expr.CtKey) expr.Any { return &expr.Ct{Key: key, Register: r0} }

// inState matches a packet whose connection is in one of the conntrack states.
func inState(states uint32) part { return part{ct(expr.CtKeySTATE), bit(states), not(noMark)} }

// meta loads a property of the packet.
func meta(key expr.MetaKey, register uint32) expr.Any {
	return &expr.Meta{Key: key, Register: register}
}

// to matches a destination address.
func (s *script) to(a netip.Addr) part { return part{s.destination(), is(a.AsSlice())} }

// calling matches the packets of connections that a client opened to an address.
func calling(a netip.Addr) part { return part{ct(expr.CtKeyDST), is(a.AsSlice())} }

func constant(value []byte, register uint32) expr.Any {
	return &expr.Immediate{Register: register, Data: value}
}

// Tags mark our own packets. They are kept in the packet's priority, because firewalls and routing rules use the bits of its mark.
const (
	tagUntracked = 0x70610010 // a probe or provocation that conntrack must ignore
	tagAdmitted  = 0x70610020 // a first packet that the firewall has accepted
	tagBalanced  = 0x70610030 // a packet for the virtual IP that the holder's rules have left on this node
)

func tag() expr.Any { return meta(expr.MetaKeyPRIORITY, r0) }

func tagAs(tag uint32) part {
	return part{constant(native(tag), r0), &expr.Meta{Key: expr.MetaKeyPRIORITY, SourceRegister: true, Register: r0}}
}

// external matches packets that came from another host.
var external = part{meta(expr.MetaKeyIIFTYPE, r0), not(nativeShort(unix.ARPHRD_LOOPBACK))}

func protocolOf(register uint32) expr.Any {
	return meta(expr.MetaKeyL4PROTO, register)
}

// The flags of TCP.
const (
	fin = 0x01
	syn = 0x02
	rst = 0x04
	psh = 0x08
	ack = 0x10
)

// flags compares some of a segment's flags.
func flags(of byte, op expr.CmpOp, with byte) part {
	return part{
		transport(13, 1, r0),
		&expr.Bitwise{SourceRegister: r0, DestRegister: r0, Len: 1, Mask: []byte{of}, Xor: []byte{0}},
		&expr.Cmp{Op: op, Register: r0, Data: []byte{with}},
	}
}

func mark(register uint32) expr.Any { return meta(expr.MetaKeyMARK, register) }

var setMark = &expr.Meta{Key: expr.MetaKeyMARK, SourceRegister: true, Register: r0}

// noMark is the mark of a packet for which no backend was found.
var noMark = []byte{0, 0, 0, 0}

var (
	blank   = part{constant(noMark, r0), setMark}
	unknown = part{mark(r0), is(noMark)}
)

// marked matches the packets for a backend.
func marked(number uint32) part { return part{mark(r0), is(native(number))} }

// value is a register after the longest key.
const value = r0 + 8

func native(n uint32) []byte { return binaryutil.NativeEndian.PutUint32(n) }

func lookup(in *nftables.Set) expr.Any {
	return &expr.Lookup{SourceRegister: r0, DestRegister: r0, IsDestRegSet: true, SetName: in.Name, SetID: in.ID}
}

func in(set *nftables.Set, invert bool) expr.Any {
	return &expr.Lookup{SourceRegister: r0, SetName: set.Name, SetID: set.ID, Invert: invert}
}

// remember writes a register's value into a map of connections.
func remember(flows *nftables.Set, value uint32, keep time.Duration) expr.Any {
	return &expr.Dynset{SrcRegKey: r0, SrcRegData: value, SetName: flows.Name, SetID: flows.ID, Operation: unix.NFT_DYNSET_OP_UPDATE, Timeout: keep}
}

// record adds the key in the first registers to a set.
func record(set *nftables.Set, keep time.Duration) expr.Any { return remember(set, 0, keep) }

// forget deletes from a map of connections. The kernel requires a value register even so.
func forget(flows *nftables.Set) expr.Any {
	return &expr.Dynset{SrcRegKey: r0, SrcRegData: value, SetName: flows.Name, SetID: flows.ID, Operation: opDelete}
}

// opDelete is NFT_DYNSET_OP_DELETE.
const opDelete = 2

var (
	accept = part{&expr.Verdict{Kind: expr.VerdictAccept}}
	drop   = part{&expr.Verdict{Kind: expr.VerdictDrop}}
)

func jump(to *nftables.Chain) part {
	return part{&expr.Verdict{Kind: expr.VerdictGoto, Chain: to.Name}}
}

// call runs a chain and continues with the next rule.
func call(to *nftables.Chain) part {
	return part{&expr.Verdict{Kind: expr.VerdictJump, Chain: to.Name}}
}

func nativeShort(n uint16) []byte { return binaryutil.NativeEndian.PutUint16(n) }

// carries matches the packets of a transport protocol.
func carries(protocol uint8) part { return part{protocolOf(r0), is([]byte{protocol})} }
