package dataplane

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"

	"paceline/resources/agents/balancer/pool"
	"paceline/resources/host/netinfo"
)

// tracked is a connection to a service that conntrack knows.
type tracked struct {
	flow
	backend netip.AddrPort // where it was translated to
	opening bool           // TCP without a reply yet
}

// trackedFilter selects among the connections to a service.
type trackedFilter struct {
	service pool.Service
	match   func(tracked) bool
}

// MatchConntrackFlow is called for each connection that the kernel tracks.
func (f trackedFilter) MatchConntrackFlow(c *netlink.ConntrackFlow) bool {
	if netinfo.Addr(c.Forward.DstIP) != f.service.Address || !f.service.Serves(c.Forward.Protocol, c.Forward.DstPort) {
		return false
	}
	state, _ := c.ProtoInfo.(*netlink.ProtoInfoTCP)
	return f.match(tracked{
		flow:    flow{netinfo.Addr(c.Forward.SrcIP), c.Forward.Protocol, c.Forward.SrcPort, c.Forward.DstPort},
		backend: netip.AddrPortFrom(netinfo.Addr(c.Reverse.SrcIP), c.Reverse.SrcPort),
		opening: state != nil && state.State == nl.TCP_CONNTRACK_SYN_SENT,
	})
}

// untrack deletes matching connections to a service from conntrack, so that their next packet is translated anew.
func untrack(s pool.Service, match func(tracked) bool) error {
	family := netlink.InetFamily(netinfo.Family(s.Address))
	if _, err := netlink.ConntrackDeleteFilters(netlink.ConntrackTable, family, trackedFilter{s, match}); err != nil {
		return fmt.Errorf("delete conntrack entries for %s: %w", s.Address, err)
	}
	return nil
}

func (c tracked) untranslated(s pool.Service) bool {
	return c.backend == netip.AddrPortFrom(s.Address, c.to)
}

// AdoptFlows has the rules apply to the UDP flows that began before them. A steady sender would otherwise keep its untranslated entry forever.
func AdoptFlows(s pool.Service) error {
	if !s.HasUDP() {
		return nil
	}
	return untrack(s, func(c tracked) bool { return c.protocol == pool.UDP && c.untranslated(s) })
}

// MoveFlows moves UDP flows and unanswered TCP connections off the backends of pool.Evicted. With direct server return the rules do that.
func MoveFlows(h Holder) error {
	evicted := pool.Evicted(h.Members)
	if !h.Service.NAT || len(evicted) == 0 {
		return nil
	}
	owner := owners(h)
	return untrack(h.Service, func(c tracked) bool {
		if c.protocol != pool.UDP && !c.opening {
			return false
		}
		m, known := owner(c)
		return known && slices.Contains(evicted, m)
	})
}

// untrackLost is forgetLost for NAT, where conntrack holds the connections.
func untrackLost(h Holder) (found []flow, err error) {
	owner := owners(h)
	err = untrack(h.Service, func(c tracked) bool {
		if _, known := owner(c); known || c.untranslated(h.Service) {
			return false
		}
		if c.protocol == pool.TCP {
			found = append(found, c.flow)
		}
		return true
	})
	return found, err
}

// owners returns a function that finds the backend of a connection. One that ends in a container belongs to the backend on this node.
func owners(h Holder) func(tracked) (pool.Member, bool) {
	containers := map[netip.Addr]bool{}
	local := slices.IndexFunc(h.Members, h.IsHere)
	return func(c tracked) (pool.Member, bool) {
		a := c.backend.Addr()
		for _, port := range []uint16{c.backend.Port(), 0} {
			for _, m := range h.Members {
				if m.Address == a && m.Port == port {
					return m, true
				}
			}
		}
		if local < 0 {
			return pool.Member{}, false
		}
		if _, known := containers[a]; !known {
			containers[a] = isContainer(a, h.Link)
		}
		return h.Members[local], containers[a]
	}
}

// isContainer reports whether an address is directly behind a bridge or veth interface other than the service's.
func isContainer(a netip.Addr, serviceLink int) bool {
	r := netinfo.Route(a)
	l, err := netinfo.Link(r.LinkIndex)
	return err == nil && r.Gw == nil && r.LinkIndex != serviceLink && (l.Type() == "bridge" || l.Type() == "veth")
}
