package vip

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"paceline/resources/host/netinfo"
)

const (
	etherARP  = 0x0806
	etherIPv6 = 0x86dd

	arpRequest, arpReply = 1, 2

	icmpNeighborSolicitation  = 135
	icmpNeighborAdvertisement = 136
	flagOverride              = 0x20 // of a neighbour advertisement: replace what you have
	flagRouter                = 0x80 // and: a router sent it
	optionSourceLink          = 1
	optionTargetLink          = 2
)

var broadcast = net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}

// arpFrame makes an ARP frame for IPv4 over Ethernet, to all.
func arpFrame(op byte, mac net.HardwareAddr, sender netip.Addr, targetMAC net.HardwareAddr, target netip.Addr) []byte {
	header := []byte{etherARP >> 8, etherARP & 0xff, 0, 1, 8, 0, 6, 4, 0, op} // Ethernet, IPv4, lengths
	return slices.Concat(broadcast, mac, header, mac, sender.AsSlice(), targetMAC, target.AsSlice())
}

// neighborFrame makes an ICMPv6 neighbour solicitation or advertisement.
func neighborFrame(kind byte, mac net.HardwareAddr, src, dst, target netip.Addr, flags byte) []byte {
	body := append([]byte{kind, 0, 0, 0, flags, 0, 0, 0}, target.AsSlice()...)
	if kind == icmpNeighborAdvertisement {
		body = append(append(body, optionTargetLink, 1), mac...)
	} else if !src.IsUnspecified() { // RFC 4861, 4.3
		body = append(append(body, optionSourceLink, 1), mac...)
	}
	binary.BigEndian.PutUint16(body[2:], netinfo.Checksum(src, dst, 58, body))
	// Version 6, ICMPv6; hop limit 255 proves that no router was in between.
	header := []byte{etherIPv6 >> 8, etherIPv6 & 0xff, 0x60, 0, 0, 0, 0, byte(len(body)), 58, 255}
	return slices.Concat([]byte{0x33, 0x33}, dst.AsSlice()[12:], mac, header, src.AsSlice(), dst.AsSlice(), body)
}

// announcement is what tells a segment that addr is at mac now: both forms of gratuitous ARP (RFC 5944, 4.6), since some hosts obey only the
// one or the other, or an unsolicited neighbour advertisement. That must say whether the node is a router: hosts that had one at this address
// would strike it off their default routers (RFC 4861, 7.2.5).
func announcement(mac net.HardwareAddr, addr netip.Addr, router bool) [][]byte {
	if addr.Is4() {
		return [][]byte{
			arpFrame(arpRequest, mac, addr, make(net.HardwareAddr, 6), addr),
			arpFrame(arpReply, mac, addr, mac, addr),
		}
	}
	flags := byte(flagOverride)
	if router {
		flags |= flagRouter
	}
	return [][]byte{neighborFrame(icmpNeighborAdvertisement, mac, addr, netip.IPv6LinkLocalAllNodes(), addr, flags)}
}

// question asks whether anybody has addr, without claiming it: an ARP probe, or the solicitation of duplicate address detection.
func question(mac net.HardwareAddr, addr netip.Addr) []byte {
	return solicitation(mac, netip.Addr{}, addr)
}

// solicitation is an ordinary request for a neighbor's hardware address. Without a source, it is a question.
func solicitation(mac net.HardwareAddr, source, addr netip.Addr) []byte {
	if addr.Is4() {
		return arpFrame(arpRequest, mac, cmp.Or(source, netip.IPv4Unspecified()), make(net.HardwareAddr, 6), addr)
	}
	a := addr.As16()
	group := netip.AddrFrom16([16]byte{0xff, 0x02, 11: 1, 12: 0xff, 13: a[13], 14: a[14], 15: a[15]})
	return neighborFrame(icmpNeighborSolicitation, mac, cmp.Or(source, netip.IPv6Unspecified()), group, addr, 0)
}

// claim says whose frame this is, if it claims addr: by an answer or an announcement (owns), or by a question, as ours, before it
// takes the address itself (wants).
func claim(frame []byte, addr netip.Addr) (mac net.HardwareAddr, owns, wants bool) {
	m := parseFrame(frame)
	return m.mac, m.sender == addr && (addr.Is4() || m.reply), m.sender.IsUnspecified() && m.target == addr
}

// message is an ARP or neighbor discovery message.
type message struct {
	mac            net.HardwareAddr
	sender, target netip.Addr // the address that it speaks for, and the one that it asks for
	reply          bool
}

// parseFrame returns the zero value for any other frame.
func parseFrame(frame []byte) (m message) {
	if len(frame) < 14+28 {
		return m
	}
	switch kind, b := binary.BigEndian.Uint16(frame[12:]), frame[14:]; {
	case kind == etherARP && bytes.HasPrefix(b, []byte{0, 1, 8, 0, 6, 4}):
		return message{bytes.Clone(b[8:14]), netinfo.Addr(b[14:18]), netinfo.Addr(b[24:28]), b[7] == arpReply}
	case kind != etherIPv6 || len(b) < 40+24 || b[6] != 58 || b[7] != 255:
	case b[40] == icmpNeighborAdvertisement:
		return message{mac: bytes.Clone(frame[6:12]), sender: netinfo.Addr(b[48:64]), reply: true}
	case b[40] == icmpNeighborSolicitation:
		return message{bytes.Clone(frame[6:12]), netinfo.Addr(b[8:24]), netinfo.Addr(b[48:64]), false}
	}
	return m
}
