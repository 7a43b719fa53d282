package dataplane

import (
	"net/netip"
	"slices"

	"paceline/resources/agents/balancer/pool"
	"paceline/resources/host/netinfo"
)

// segment is a TCP segment without data or options.
type segment struct {
	from, to netip.AddrPort
	seq, ack uint32
	flags    byte
}

// Header lengths.
const (
	tcpHeader  = 20
	ipv4Header = 20
	ipv6Header = 40
)

func (s segment) tcp() []byte {
	b := make([]byte, tcpHeader)
	bigEndian.PutUint16(b, s.from.Port())
	bigEndian.PutUint16(b[2:], s.to.Port())
	bigEndian.PutUint32(b[4:], s.seq)
	bigEndian.PutUint32(b[8:], s.ack)
	b[12], b[13] = tcpHeader/4<<4, s.flags
	if s.flags == syn {
		bigEndian.PutUint16(b[14:], 0xffff) // the window
	}
	bigEndian.PutUint16(b[16:], netinfo.Checksum(s.from.Addr(), s.to.Addr(), pool.TCP, b))
	return b
}

// packet adds the IP header. The kernel fills in the checksum of IPv4.
func (s segment) packet() []byte {
	const hops = 64
	header := []byte{0x45, 0, 0, ipv4Header + tcpHeader, 0, 0, 0x40, 0, hops, pool.TCP, 0, 0}
	if s.to.Addr().Is6() {
		header = []byte{0x60, 0, 0, 0, 0, tcpHeader, pool.TCP, hops}
	}
	return slices.Concat(header, s.from.Addr().AsSlice(), s.to.Addr().AsSlice(), s.tcp())
}

// parseSegment reads the sender, acknowledgement number and flags from an IP packet.
func parseSegment(b []byte) (s segment, ok bool) {
	if len(b) < ipv4Header+tcpHeader {
		return s, false
	}
	protocol, source, offset := b[9], b[12:16], int(b[0]&0xf)*4
	if b[0]>>4 == 6 {
		protocol, source, offset = b[6], b[8:24], ipv6Header
	}
	if protocol != pool.TCP || len(b) < offset+tcpHeader {
		return s, false
	}
	from, _ := netip.AddrFromSlice(source)
	b = b[offset:]
	return segment{from: netip.AddrPortFrom(from, bigEndian.Uint16(b)), ack: bigEndian.Uint32(b[8:]), flags: b[13]}, true
}
