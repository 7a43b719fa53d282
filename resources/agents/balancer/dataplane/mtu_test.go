package dataplane

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"paceline/resources/nstest"

	"github.com/vishvananda/netlink"
)

// cable connects two hosts by interfaces of their own, with an address each in a network of that number.
func cable(t *testing.T, a, b *nstest.Host, name string, number byte, mtu int) {
	t.Helper()
	a.In(t, func() error {
		return netlink.LinkAdd(&netlink.Veth{Name: name, MTU: mtu, PeerName: name, PeerMTU: uint32(mtu), PeerNamespace: netlink.NsFd(b.Namespace())})
	})
	for i, h := range []*nstest.Host{a, b} {
		h.In(t, func() error {
			l, err := netlink.LinkByName(name)
			if err != nil {
				return err
			}
			ip := net.IPv4(10, number, 0, byte(i+1))
			return errors.Join(netlink.AddrAdd(l, &netlink.Addr{IPNet: &net.IPNet{IP: ip, Mask: net.CIDRMask(24, 32)}}), netlink.LinkSetUp(l),
				os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0o644))
		})
	}
}

// route leads to a network of that number by a gateway.
func route(t *testing.T, h *nstest.Host, number byte, gateway net.IP) {
	t.Helper()
	h.In(t, func() error {
		return netlink.RouteAdd(&netlink.Route{Dst: &net.IPNet{IP: net.IPv4(10, number, 0, 0).To4(), Mask: net.CIDRMask(24, 32)}, Gw: gateway})
	})
}

// A link on the way is too narrow for what members send, and neither end knows: the network's word on it goes to the address, and must reach
// the member.
func TestNarrowLink(t *testing.T) {
	f := newFarm(t, 5, ways["IPv4"]) // the holder, a member, two routers, a client far away
	gate, middle, far := f.hosts[2], f.hosts[3], f.hosts[4]
	cable(t, gate, middle, "narrow", 67, 1300)
	cable(t, middle, far, "wide", 68, 1500)
	route(t, gate, 68, net.IPv4(10, 67, 0, 2))
	for _, h := range f.hosts[:2] {
		route(t, h, 68, gate.IP)
	}
	for _, h := range []*nstest.Host{middle, far} { // which are not on the switch
		h.In(t, func() error {
			l, err := netlink.LinkByName("eth0")
			if err != nil {
				return err
			}
			return netlink.LinkSetDown(l)
		})
	}
	route(t, far, 66, net.IPv4(10, 68, 0, 1))
	route(t, middle, 66, net.IPv4(10, 67, 0, 1))
	f.join(t, 1)
	f.hold(t, 0, f.members(0, 100)[1:])
	f.client = far
	c, err := f.dial(t, 81)
	if err != nil {
		t.Fatal(err)
	}
	const size = 300_000
	go func() { _, _ = c.Write(make([]byte, size)) }() // which comes back
	_ = c.SetReadDeadline(time.Now().Add(8 * time.Second))
	if n, err := io.CopyN(io.Discard, c.in, size); err != nil {
		t.Errorf("of %d bytes %d came: %v", size, n, err)
	}
}
