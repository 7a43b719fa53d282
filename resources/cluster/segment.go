package cluster

import (
	"context"
	"net"
	"net/netip"
	"time"
)

// Segment examines the network segment of a virtual IP. params are those of the resource that holds it, and peers are the MAC addresses of
// the other nodes. The addresses in except are neither asked nor used as a source.
type Segment interface {
	// ProbeAddress returns the MAC address of another host that responds for the virtual IP, preferably a peer's; empty if none does.
	// defended says that the peer's daemon has responded, and not only its kernel. An error says that this node cannot serve the address:
	// the link is down, or none of the gateways on it responds.
	ProbeAddress(ctx context.Context, params map[string]string, except []netip.Addr, peers []string) (owner string, defended bool, err error)
	// AnnounceAddress tells the neighbors that the virtual IP is on this node. It does nothing if it is not.
	AnnounceAddress(resource string, params map[string]string) error
	// DefendAddress listens until ctx ends or the link fails. While the virtual IP is on this node, it responds to the probes of peers, and
	// calls claimed when a peer announces it. Meanwhile, a peer that has the address does not fail a start.
	DefendAddress(ctx context.Context, params map[string]string, peers []string, claimed func()) error
	// LinkOf returns the link of a virtual IP; nil if it has none with ARP or neighbor discovery. Equal values are the same link.
	LinkOf(params map[string]string) Link
}

// Link is an interface, for one address family.
type Link interface {
	Name() string
	// Describe returns the MAC addresses with which this node may respond, its own address if it has one, and the default gateways.
	Describe(except []netip.Addr) (macs []string, own netip.Addr, gateways []netip.Addr)
	// ReachGateway returns nil if the link has no gateway, or if one responds.
	ReachGateway(ctx context.Context, except []netip.Addr) error
	// Neighbors lists the hosts that this node has talked to, the latest first.
	Neighbors() []netip.Addr
	// Ask sends one request to each target, by unicast if mac is set, and waits for the first reply.
	Ask(ctx context.Context, source netip.Addr, targets []netip.Addr, mac net.HardwareAddr, wait time.Duration) Reply
}

// Reply is the result of Link.Ask.
type Reply struct {
	From netip.Addr // invalid if no target has replied
	MAC  net.HardwareAddr
	// Overheard is a host that has sent a request of its own meanwhile.
	Overheard netip.Addr
}
