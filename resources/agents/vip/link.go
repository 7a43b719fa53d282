package vip

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"paceline/resources/cluster"
	"paceline/resources/host/netinfo"
)

// namedLink implements cluster.Link. It looks its interface up each time, because that may be created again. Errors count as silence.
type namedLink struct {
	name   string
	family netip.Addr // the unspecified address
}

// LinkOf implements cluster.Segment.
func (*Runner) LinkOf(params map[string]string) cluster.Link {
	s, l, err := locate(params)
	if err != nil || !speaks(l) {
		return nil
	}
	return namedLink{l.Attrs().Name, netip.PrefixFrom(s.ip, 0).Masked().Addr()}
}

func (n namedLink) Name() string { return n.name }

func (n namedLink) Describe(except []netip.Addr) (macs []string, own netip.Addr, hops []netip.Addr) {
	all, _ := netlink.LinkList()
	for _, l := range all {
		// Linux answers ARP for an address on all of its ports.
		if speaks(l) && (l.Attrs().Name == n.name || l.Type() == "device") {
			macs = append(macs, l.Attrs().HardwareAddr.String())
		}
		if l.Attrs().Name != n.name {
			continue
		}
		hops, _ = gateways(l, except)
		list, _ := netinfo.Addresses(l, n.family)
		for _, a := range slices.Backward(list) {
			if ip := netinfo.Addr(a.IP); !slices.Contains(except, ip) && (ip.Is4() || ip.IsLinkLocalUnicast() || !own.IsValid()) {
				own = ip
			}
		}
	}
	return macs, own, slices.DeleteFunc(hops, func(a netip.Addr) bool { return a.Is4() != n.family.Is4() })
}

func (n namedLink) ReachGateway(ctx context.Context, except []netip.Addr) error {
	l, err := netlink.LinkByName(n.name)
	if err != nil {
		return err
	}
	return reachGateway(ctx, l, except)
}

func (n namedLink) Neighbors() (out []netip.Addr) {
	l, err := netlink.LinkByName(n.name)
	if err != nil {
		return nil
	}
	list, _ := netlink.NeighList(l.Attrs().Index, netinfo.Family(n.family))
	slices.SortFunc(list, func(a, b netlink.Neigh) int { return cmp.Compare(a.Confirmed, b.Confirmed) })
	for _, x := range list {
		if len(x.HardwareAddr) > 0 && x.State&unix.NUD_NOARP == 0 {
			out = append(out, netinfo.Addr(x.IP))
		}
	}
	return out
}

func (n namedLink) Ask(ctx context.Context, source netip.Addr, targets []netip.Addr, to net.HardwareAddr, wait time.Duration) (reply cluster.Reply) {
	l, err := netlink.LinkByName(n.name)
	if err != nil || !speaks(l) {
		return reply
	}
	if source.IsGlobalUnicast() && local(source) == nil { // it has moved, and a request would claim it
		source = netip.Addr{}
	}
	var requests [][]byte
	for _, target := range targets {
		if target.Is4() != n.family.Is4() { // from a report on an earlier configuration
			continue
		}
		request := solicitation(l.Attrs().HardwareAddr, source, target)
		copy(request, to)
		requests = append(requests, request)
	}
	_ = exchange(ctx, l, n.family, requests, 1, wait, func(frame []byte) bool {
		// Only a reply proves that this node can send.
		switch m := parseFrame(frame); {
		case m.reply && slices.Contains(targets, m.sender):
			reply.From, reply.MAC = m.sender, slices.Clone(frame[6:12])
		case !m.reply && m.sender.IsValid() && !m.sender.IsUnspecified():
			reply.Overheard = m.sender
		}
		return reply.From.IsValid()
	})
	return reply
}
