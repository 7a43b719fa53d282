package lab

import (
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
)

// withInterface calls f for one of the node's interfaces. It replaces the program ip, which a machine need not have.
func (n *Node) withInterface(name string, f func(*netlink.Handle, netlink.Link) error) error {
	life, err := n.living()
	if err != nil {
		return err
	}
	ns, err := netns.GetFromPid(life.cmd.Process.Pid)
	if err != nil {
		return err
	}
	defer ns.Close()
	h, err := netlink.NewHandleAt(ns)
	if err != nil {
		return err
	}
	defer h.Close()
	link, err := h.LinkByName(name)
	if err == nil {
		err = f(h, link)
	}
	if err != nil {
		return fmt.Errorf("%s on %s: %w", name, n.Name, err)
	}
	return nil
}

// SetInterface sets one of the node's interfaces up or down, as its administrator would.
func (n *Node) SetInterface(name string, up bool) error {
	return n.withInterface(name, func(h *netlink.Handle, link netlink.Link) error {
		if up {
			return h.LinkSetUp(link)
		}
		return h.LinkSetDown(link)
	})
}

// SetAddress adds an address with its prefix length to an interface, or removes it.
func (n *Node) SetAddress(name, cidr string, present bool) error {
	addr, err := netlink.ParseAddr(cidr)
	if err != nil {
		return err
	}
	return n.withInterface(name, func(h *netlink.Handle, link netlink.Link) error {
		if present {
			return h.AddrAdd(link, addr)
		}
		return h.AddrDel(link, addr)
	})
}

// Addresses returns the addresses of an interface.
func (n *Node) Addresses(name string) (all []netip.Addr, err error) {
	err = n.withInterface(name, func(h *netlink.Handle, link netlink.Link) error {
		list, err := h.AddrList(link, netlink.FAMILY_ALL)
		for _, a := range list {
			addr, _ := netip.AddrFromSlice(a.IP)
			all = append(all, addr.Unmap())
		}
		return err
	})
	return all, err
}
