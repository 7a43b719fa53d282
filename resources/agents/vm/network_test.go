package vm

import (
	"bytes"
	"errors"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"paceline/resources"
	"paceline/resources/nstest"
)

func TestMain(m *testing.M) { os.Exit(nstest.Main(m)) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func linkNamed(t testing.TB, name string) netlink.Link {
	t.Helper()
	link, err := netlink.LinkByName(name)
	must(t, err)
	return link
}

// addLink creates a link in the tests' own network namespace.
func addLink(t testing.TB, link netlink.Link) netlink.Link {
	t.Helper()
	nstest.NeedRoot(t)
	must(t, netlink.LinkAdd(link))
	t.Cleanup(func() { _ = netlink.LinkDel(link) }) // the test may have removed it
	must(t, netlink.LinkSetUp(link))
	return linkNamed(t, link.Attrs().Name)
}

func addBridge(t testing.TB, name string) netlink.Link {
	t.Helper()
	return addLink(t, &netlink.Bridge{Name: name})
}

func addTap(t testing.TB, name string) netlink.Link {
	t.Helper()
	return addLink(t, &netlink.Tuntap{Name: name, Mode: netlink.TUNTAP_MODE_TAP})
}

func TestBridgeKeepsItsAddress(t *testing.T) {
	for name, uplink := range map[string]string{"usual uplink": "f8:f2:1e:00:00:01", "high uplink": "fe:ff:00:00:00:01", "no uplink": ""} {
		t.Run(name, func(t *testing.T) {
			bridge := addBridge(t, "br0")
			if uplink != "" {
				address, err := net.ParseMAC(uplink)
				port := addTap(t, "up0")
				must(t, errors.Join(err, netlink.LinkSetHardwareAddr(port, address), netlink.LinkSetMaster(port, bridge)))
			}
			before := linkNamed(t, "br0").Attrs().HardwareAddr
			tap := addTap(t, "vm-g.0")
			must(t, attachTap(card{bridge: "br0", tap: "vm-g.0", mac: "52:54:00:00:00:01"}, true))
			running := linkNamed(t, "br0").Attrs().HardwareAddr
			must(t, netlink.LinkDel(tap))
			if after := linkNamed(t, "br0").Attrs().HardwareAddr; !bytes.Equal(before, running) || !bytes.Equal(before, after) {
				t.Errorf("the bridge had %s, %s while the machine ran, and %s afterwards", before, running, after)
			}
		})
	}
}

func TestTapSurvivesANetworkRestart(t *testing.T) {
	bridge := addBridge(t, "br0")
	m := newMachine(t, "bridge", "br0")
	m.run("start", 0, "")
	must(t, netlink.LinkDel(bridge))
	m.run("monitor", resources.Degraded, "the VM has no network: bridge br0 does not exist")
	bridge = addBridge(t, "br0")
	m.run("monitor", 0, "")
	if tap := linkNamed(t, "vm-shopdb.0").Attrs(); tap.MasterIndex != bridge.Attrs().Index || tap.Flags&net.FlagUp == 0 {
		t.Errorf("the tap is not back on the bridge: %+v", tap)
	}
}

func TestVLANNeedsAFilteringBridge(t *testing.T) {
	addBridge(t, "br0")
	addTap(t, "vm-g.0")
	err := attachTap(card{bridge: "br0", tap: "vm-g.0", mac: "52:54:00:00:00:01", vlan: 20}, true)
	if err == nil || !strings.Contains(err.Error(), "vlan_filtering off") || linkNamed(t, "vm-g.0").Attrs().MasterIndex != 0 {
		t.Errorf("a guest of VLAN 20 is on the untagged network: %v", err)
	}
}

func TestVLAN(t *testing.T) {
	nstest.NeedRoot(t)
	filtering := &netlink.Bridge{Name: "br0", VlanFiltering: new(true)}
	if err := netlink.LinkAdd(filtering); errors.Is(err, unix.EOPNOTSUPP) {
		t.Skip("needs a kernel with CONFIG_BRIDGE_VLAN_FILTERING: ", err)
	}
	bridge := linkNamed(t, "br0")
	t.Cleanup(func() { must(t, netlink.LinkDel(bridge)) })
	s, err := parseSettings("demo", "g", map[string]string{"disk": "/a", "bridge": "br0:20"})
	must(t, err)
	tap := addTap(t, s.cards[0].tap)
	for _, starting := range []bool{true, false} {
		must(t, attachTap(s.cards[0], starting))
		vlans, err := portVLANs(tap)
		if err != nil || len(vlans) != 1 || vlans[0].Vid != 20 || !vlans[0].PortVID() || !vlans[0].EngressUntag() {
			t.Fatalf("the tap is in %v (%v), want an access port of VLAN 20 only", vlans, err)
		}
		// Network scripts put it back on the bridge, in the default VLAN.
		must(t, errors.Join(netlink.LinkSetNoMaster(tap), netlink.LinkSetMaster(tap, bridge)))
	}
}
