package dataplane

import (
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"paceline/resources/agents/balancer/pool"
	"paceline/resources/host/netinfo"
)

// IsLocal reports whether this node has the address.
func IsLocal(a netip.Addr) (bool, error) {
	all, err := netinfo.Find(a)
	return len(all) > 0, err
}

// BackendAddress returns the interface and local address on which this node serves: the one in the virtual IP's subnet or, with NAT and
// failing that, the source of the route to it. Secondary and deprecated addresses, which may move, are the last choice.
func BackendAddress(s pool.Service) (netlink.Link, netip.Addr, error) {
	all, err := netinfo.Addresses(nil, s.Address)
	if err != nil {
		return nil, netip.Addr{}, err
	}
	best, length, index := netip.Addr{}, -1, 0
	for _, a := range all {
		ones, size := a.Mask.Size()
		ip := netinfo.Addr(a.IP)
		if ip == s.Address || ones == size || !a.Contains(s.Address.AsSlice()) {
			continue
		}
		if a.Flags&(unix.IFA_F_SECONDARY|unix.IFA_F_DEPRECATED) != 0 {
			ones = 0
		}
		if ones > length {
			best, length, index = ip, ones, a.LinkIndex
		}
	}
	if !best.IsValid() && s.NAT {
		if r := netinfo.Route(s.Address); r.Type == unix.RTN_UNICAST {
			best, index = netinfo.Addr(r.Src), r.LinkIndex
		}
	}
	if !best.IsValid() {
		hint := "use way=nat for backends in other subnets"
		if s.NAT {
			hint = "there is no route to it"
		}
		return nil, best, fmt.Errorf("this node has no address in the subnet of %s: %s", s.Address, hint)
	}
	l, err := netinfo.Link(index)
	return l, best, err
}

// HasStrictRPFilter reports whether the kernel drops packets from remote clients on an interface: rp_filter is 1 and the default route uses
// another interface. IPv6 has no such setting.
func HasStrictRPFilter(l netlink.Link, of netip.Addr) bool {
	if !of.Is4() || max(netinfo.Sysctl("ipv4/conf/all/rp_filter"), netinfo.Sysctl("ipv4/conf/"+l.Attrs().Name+"/rp_filter")) != "1" {
		return false
	}
	routes, err := netlink.RouteListFiltered(netlink.FAMILY_V4, &netlink.Route{Table: unix.RT_TABLE_MAIN}, netlink.RT_FILTER_TABLE)
	if err != nil {
		return false
	}
	found := false
	for _, r := range routes {
		if r.Dst != nil && r.Dst.IP != nil && !r.Dst.IP.IsUnspecified() {
			continue
		}
		if r.LinkIndex == l.Attrs().Index {
			return false
		}
		found = true
	}
	return found
}
