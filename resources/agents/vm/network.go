package vm

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"

	"paceline/resources"
)

// findBridge returns a card's bridge on this node.
func (c card) findBridge() (*netlink.Bridge, error) {
	link, _ := netlink.LinkByName(c.bridge) // whatever the cause, it cannot be used
	bridge, ok := link.(*netlink.Bridge)
	if !ok {
		return nil, fmt.Errorf("bridge %s does not exist on this node", c.bridge)
	}
	// A bridge that does not filter accepts a port's VLAN and ignores it: the guest would be on the untagged network.
	if c.vlan != 0 && (bridge.VlanFiltering == nil || !*bridge.VlanFiltering) {
		return nil, fmt.Errorf("VLAN %d needs a VLAN-aware bridge, and %s has vlan_filtering off", c.vlan, c.bridge)
	}
	return bridge, nil
}

// tapAddress is the MAC address of the host's end of a card. A bridge without an address of its own takes the lowest of its ports, so it is high.
func (c card) tapAddress() net.HardwareAddr {
	address, _ := net.ParseMAC(c.mac) // readCards has checked it
	if address[0] == 0xfe {           // the bridge would keep the guest's frames for the host
		address[0] = 0xfa
	} else {
		address[0] = 0xfe
	}
	return address
}

// attachTap attaches a VM's tap to its bridge. QEMU created the tap, which disappears with it. starting is false while the VM runs.
func attachTap(c card, starting bool) error {
	tap, err := netlink.LinkByName(c.tap)
	if err != nil {
		return fmt.Errorf("look up interface %s: %w", c.tap, err)
	}
	bridge, err := c.findBridge()
	if err != nil {
		return err
	}
	if tap.Attrs().MasterIndex == bridge.Index && tap.Attrs().Flags&net.FlagUp != 0 && c.inVLAN(tap) {
		return nil
	}
	for _, step := range []func() error{
		func() error { return netlink.LinkSetDown(tap) }, // no frame passes before the VLAN is set
		func() error { return netlink.LinkSetHardwareAddr(tap, c.tapAddress()) },
		func() error { return keepAddress(bridge, c.tapAddress(), starting) },
		func() error { return netlink.LinkSetMTU(tap, bridge.MTU) },
		func() error { return netlink.LinkSetMasterByIndex(tap, bridge.Index) },
		func() error { return c.joinVLAN(tap) },
		func() error { return netlink.LinkSetUp(tap) },
	} {
		if err := step(); err != nil {
			return fmt.Errorf("attach %s to bridge %s: %w", c.tap, c.bridge, err)
		}
	}
	return nil
}

// keepAddress fixes the MAC address of a bridge that would take the tap's: one without ports, or with higher addresses only. A bridge without an
// IP address that appears while a machine runs is left alone: it is being set up, and is about to take the address of its uplink.
func keepAddress(bridge *netlink.Bridge, tap net.HardwareAddr, starting bool) error {
	links, err := netlink.LinkList()
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
		return err
	}
	ofPort := slices.ContainsFunc(links, func(l netlink.Link) bool {
		return l.Attrs().MasterIndex == bridge.Index && bytes.Equal(l.Attrs().HardwareAddr, bridge.HardwareAddr)
	})
	if ofPort && bytes.Compare(bridge.HardwareAddr, tap) <= 0 || len(bytes.Trim(bridge.HardwareAddr, "\x00")) == 0 {
		return nil
	}
	addresses, _ := netlink.AddrList(bridge, netlink.FAMILY_ALL) // a partial list will do
	if !starting && !slices.ContainsFunc(addresses, func(a netlink.Addr) bool { return a.IP.IsGlobalUnicast() }) {
		return nil
	}
	return netlink.LinkSetHardwareAddr(bridge, bridge.HardwareAddr)
}

func portVLANs(tap netlink.Link) ([]*nl.BridgeVlanInfo, error) {
	all, err := netlink.BridgeVlanList()
	if errors.Is(err, netlink.ErrDumpInterrupted) { // links came or went meanwhile
		all, err = netlink.BridgeVlanList()
	}
	return all[int32(tap.Attrs().Index)], err
}

// inVLAN reports whether the tap is an access port of the card's VLAN, if it has one.
func (c card) inVLAN(tap netlink.Link) bool {
	if c.vlan == 0 {
		return true
	}
	vlans, err := portVLANs(tap)
	return err != nil || len(vlans) == 1 && vlans[0].Vid == c.vlan && vlans[0].PortVID() && vlans[0].EngressUntag()
}

// joinVLAN makes the tap an access port of the card's VLAN, and removes it from the bridge's default one.
func (c card) joinVLAN(tap netlink.Link) error {
	if c.vlan == 0 {
		return nil
	}
	vlans, err := portVLANs(tap)
	for _, v := range vlans {
		err = errors.Join(err, netlink.BridgeVlanDel(tap, v.Vid, false, false, false, true))
	}
	if err != nil {
		return err
	}
	return netlink.BridgeVlanAdd(tap, c.vlan, true, true, false, true)
}

// reconnect puts the taps of a running machine back on their bridges, which a restart of the host's network removes them from.
func (r *Runner) reconnect(req resources.Request) error {
	// The cards are read whatever is wrong with other parameters, which is reported separately.
	req.Params = effectiveParams(r.runDir(req.Resource), req.Params)
	s, _ := r.settingsOf(req)
	r.tapMu.Lock()
	defer r.tapMu.Unlock()
	var first error
	for _, c := range s.cards {
		first = cmp.Or(first, attachTap(c, false))
	}
	return first
}

// attachTaps attaches the taps of a newly started QEMU.
func (r *Runner) attachTaps(s settings) error {
	r.tapMu.Lock()
	defer r.tapMu.Unlock()
	for _, c := range s.cards {
		if err := attachTap(c, true); err != nil {
			return err
		}
	}
	return nil
}
