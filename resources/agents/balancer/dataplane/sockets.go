package dataplane

import (
	"slices"
	"time"

	"github.com/vishvananda/netlink"

	"paceline/resources/agents/balancer/pool"
	"paceline/resources/host/netinfo"
)

// CountConnections counts this node's TCP connections on a service's ports, and those that carried data within the given time.
func CountConnections(s pool.Service, within time.Duration) (all, moving int, err error) {
	var targets pool.Service
	for _, p := range s.Ports {
		targets.Ports = append(targets.Ports, p.Backend())
	}
	// Servers that listen on :: have IPv4 clients on IPv6 sockets.
	for _, family := range []uint8{netlink.FAMILY_V4, netlink.FAMILY_V6} {
		sockets, err := netinfo.Dump("connections", func() ([]*netlink.InetDiagTCPInfoResp, error) { return netlink.SocketDiagTCPInfo(family) })
		if err != nil {
			return 0, 0, err
		}
		for _, x := range sockets {
			if x.InetDiagMsg == nil || !targets.Serves(pool.TCP, x.InetDiagMsg.ID.SourcePort) || !slices.Contains(openStates, x.InetDiagMsg.State) {
				continue
			}
			all++
			if i := x.TCPInfo; i == nil || time.Duration(min(i.Last_data_sent, i.Last_data_recv))*time.Millisecond < within {
				moving++
			}
		}
	}
	return all, moving, nil
}

// openStates are the TCP states in which a server may still send data.
var openStates = []uint8{netlink.TCP_ESTABLISHED, netlink.TCP_SYN_RECV, netlink.TCP_CLOSE_WAIT}
