package links

import (
	"context"
	"fmt"
	"net"
	"slices"
)

type dialFunc = func(ctx context.Context, address string) (net.Conn, error)

// OnlyWith returns a dial function that fails while the machine has none of the node's addresses. Such a machine may run a copy of the
// node's disk, and the voters would elect it as that node.
func OnlyWith(own []string, dial dialFunc) dialFunc {
	return func(ctx context.Context, address string) (net.Conn, error) {
		if !slices.ContainsFunc(own, assigned) {
			return nil, fmt.Errorf("this machine does not have the node's address %s", own[0])
		}
		return dial(ctx, address)
	}
}

// assigned is false only for an IP address that no interface has. Absent cannot tell that with ip_nonlocal_bind.
func assigned(address string) bool {
	ip := net.ParseIP(address)
	list, err := net.InterfaceAddrs()
	return err != nil || ip == nil || ip.IsLoopback() || slices.ContainsFunc(list, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(ip)
	})
}
