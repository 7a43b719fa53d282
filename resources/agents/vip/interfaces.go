package vip

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"paceline/resources/host/netinfo"
)

// where finds all interfaces that have the address: where nic is set, among those of its VRF, because another VRF may have the
// same address as another's. An address of one link alone (fe80::) is another on each.
func (s settings) where() ([]netlink.Addr, error) {
	have, err := netinfo.Find(s.ip)
	if err != nil || len(have) == 0 || s.nic == "" {
		return have, err
	}
	nic, err := netlink.LinkByName(s.nic)
	if err != nil {
		return have, nil // no such interface any more: then it may be anywhere
	}
	if s.ip.Is6() && s.ip.IsLinkLocalUnicast() {
		return slices.DeleteFunc(have, func(a netlink.Addr) bool { return a.LinkIndex != nic.Attrs().Index }), nil
	}
	domain := vrfOf(nic)
	return slices.DeleteFunc(have, func(a netlink.Addr) bool {
		l, err := netlink.LinkByIndex(a.LinkIndex)
		return err == nil && !sameVRF(vrfOf(l), domain)
	}), nil
}

// vrfOf is the VRF that a link belongs to, or is; nil for none.
func vrfOf(l netlink.Link) *netlink.Vrf {
	if i := l.Attrs().MasterIndex; i != 0 {
		if master, err := netlink.LinkByIndex(i); err == nil {
			l = master
		}
	}
	v, _ := l.(*netlink.Vrf)
	return v
}

func sameVRF(a, b *netlink.Vrf) bool {
	return a == nil && b == nil || a != nil && b != nil && a.Index == b.Index
}

// local asks the kernel for one address: by its route, which costs the same however many addresses there are. It returns the interface that
// has it, or nil where that does not say: then the list of all must.
func local(ip netip.Addr) netlink.Link {
	routes, err := netlink.RouteGetWithOptions(ip.AsSlice(), &netlink.RouteGetOptions{FIBMatch: true})
	if err != nil || len(routes) != 1 {
		return nil
	}
	// The route of an address is made by the kernel, and goes with it; others that lead here are somebody's own.
	r := routes[0]
	if r.Type != unix.RTN_LOCAL || r.Protocol != unix.RTPROT_KERNEL || r.Dst == nil {
		return nil
	}
	if ones, bits := r.Dst.Mask.Size(); ones != bits || !r.Dst.IP.Equal(ip.AsSlice()) {
		return nil
	}
	l, _ := netinfo.Link(r.LinkIndex)
	return l
}

// Interface is where a start would put an address: nic, or if that is empty the interface on whose subnet it lies.
func Interface(ip netip.Addr, nic string) (netlink.Link, error) {
	if nic != "" {
		l, err := netlink.LinkByName(nic)
		if err != nil {
			return nil, fmt.Errorf("interface %s does not exist on this node", nic)
		}
		return l, nil
	}
	if have, err := netinfo.Find(ip); err == nil {
		if have = slices.DeleteFunc(have, settings{ip: ip}.servesBehindBalancer); len(have) > 0 {
			return netlink.LinkByIndex(have[0].LinkIndex)
		}
	}
	l, _, err := choose(ip)
	return l, err
}

// CheckAddress implements extension.AddressChecker.
func (*Runner) CheckAddress(ip netip.Addr) error {
	if _, bits, err := choose(ip); err == nil && ip.Is4() && bits < 31 {
		if p := netip.PrefixFrom(ip, bits); !p.Contains(ip.Prev()) || !p.Contains(ip.Next()) {
			return fmt.Errorf("%s is the network or broadcast address of its subnet", ip)
		}
	}
	_, err := Interface(ip, "")
	return err
}

// choose finds the interface on whose subnet an address lies, and that subnet's length.
func choose(ip netip.Addr) (netlink.Link, int, error) {
	all, err := netinfo.Addresses(nil, ip)
	if err != nil {
		return nil, 0, err
	}
	best, bits := -1, -1
	for _, a := range all {
		ones, size := a.Mask.Size()
		if ones < size && ones > bits && a.Contains(ip.AsSlice()) && netinfo.Addr(a.IP) != ip {
			best, bits = a.LinkIndex, ones
		}
	}
	if best < 0 { // a route to the subnet without an address of ours in it
		if r := netinfo.Route(ip); len(r.Gw) == 0 && r.Type == unix.RTN_UNICAST && r.Via == nil {
			best, bits = r.LinkIndex, ip.BitLen()
		}
	}
	if best < 0 {
		return nil, 0, fmt.Errorf("no interface has a subnet that contains %s: set nic and cidr_netmask", ip)
	}
	l, err := netinfo.Link(best)
	return l, bits, err
}

// subnetBits is the length of the subnet that a link has for an address; a host address' if it has none.
func subnetBits(l netlink.Link, ip netip.Addr) int {
	all, err := netinfo.Addresses(l, ip)
	if lengths := subnets(all, ip)[l.Attrs().Index]; err == nil && len(lengths) > 0 {
		return slices.Max(lengths)
	}
	return ip.BitLen()
}

// subnets are the lengths of the subnets that an address is in, by the link that has another address there.
func subnets(all []netlink.Addr, ip netip.Addr) map[int][]int {
	out := map[int][]int{}
	for _, a := range all {
		if ones, size := a.Mask.Size(); ones < size && a.Contains(ip.AsSlice()) && netinfo.Addr(a.IP) != ip {
			out[a.LinkIndex] = append(out[a.LinkIndex], ones)
		}
	}
	return out
}

// down says why a link cannot carry an address now, or "".
func down(l netlink.Link) string {
	a := l.Attrs()
	switch {
	case a.Flags&net.FlagUp == 0:
		return fmt.Sprintf("interface %s is down", a.Name)
	case a.OperState == netlink.OperDown || a.OperState == netlink.OperNotPresent:
		return fmt.Sprintf("interface %s has no carrier", a.Name)
	case a.OperState == netlink.OperLowerLayerDown:
		return fmt.Sprintf("interface %s is down because its lower-layer device is down", a.Name)
	}
	if v := vrfOf(l); v != nil && v.Flags&net.FlagUp == 0 { // nothing passes it then
		return fmt.Sprintf("interface %s is up, but its VRF %s is down", a.Name, v.Name)
	}
	return ""
}

// remove takes an address away. Where it is the first of its subnet the kernel would remove the others of that subnet with it,
// unless told to promote the next one: those are put back.
func remove(a netlink.Addr) error {
	l, err := netinfo.Link(a.LinkIndex)
	if err != nil {
		return err
	}
	var others []netlink.Addr
	if a.IP.To4() != nil && a.Flags&unix.IFA_F_SECONDARY == 0 && !promotes("all") && !promotes(l.Attrs().Name) {
		if others, err = netinfo.Addresses(l, netip.IPv4Unspecified()); err != nil {
			return err
		}
	}
	if err := netlink.AddrDel(l, &a); err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) {
		return fmt.Errorf("remove %s from %s: %w", a.IPNet, l.Attrs().Name, err)
	}
	for _, o := range others {
		if o.Flags&unix.IFA_F_SECONDARY != 0 && a.IPNet.Contains(o.IP) {
			o.Flags &^= unix.IFA_F_SECONDARY
			if err := netlink.AddrReplace(l, &o); err != nil {
				return fmt.Errorf("restore %s on %s: %w", o.IPNet, l.Attrs().Name, err)
			}
		}
	}
	return nil
}

func promotes(nic string) bool { return netinfo.Sysctl("ipv4/conf/"+nic+"/promote_secondaries") == "1" }
