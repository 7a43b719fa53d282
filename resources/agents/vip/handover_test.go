package vip

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"paceline/resources"
	"paceline/resources/host/netinfo"
)

func handedOver(params ...string) resources.Request {
	req := request(params...)
	req.Meta = map[string]string{resources.HandoverMeta: "true"}
	return req
}

// The other host stands for a switch that answers for the last owner until it has seen the announcement of the new one.
func TestHandoverAddsAndAnnouncesBeforeItProbes(t *testing.T) {
	w := lay(t)
	r := newRunner(t)
	for ip, prefix := range map[string]string{"10.88.0.66": "/24", "fd88::66": "/64"} {
		req := handedOver("ip", ip)
		req.Operation = resources.Start
		done := make(chan resources.Result, 1)
		go func() { done <- r.Run(t.Context(), req) }()
		for here := false; !here; {
			select {
			case res := <-done:
				t.Fatalf("%s: the start ended while the other host answers: %+v", ip, res)
			case <-time.After(time.Millisecond):
			}
			have, err := netinfo.Find(netip.MustParseAddr(ip))
			must(t, err)
			here = len(have) > 0
		}
		must(t, w.host.AddrDel(w.far, addr(t, ip+prefix)))
		if res := <-done; res.Code != resources.OK {
			t.Fatalf("%s: %+v", ip, res)
		}
		run(t, r, req, "monitor", 0)
		run(t, r, req, "stop", 0)
	}
}

func TestHandoverGivesWayToAnotherOwner(t *testing.T) {
	w := lay(t)
	r := newRunner(t)
	for _, ip := range []string{"10.88.0.66", "fd88::66"} {
		res := run(t, r, handedOver("ip", ip), "start", 1)
		if want := "already in use: " + w.far.Attrs().HardwareAddr.String(); !strings.Contains(res.Reason, want) {
			t.Errorf("got %q, want %q", res.Reason, want)
		}
		run(t, r, request("ip", ip), "monitor", 7)
	}
}

// Linux answers ARP for an address on every interface, so a second port on the segment answers the probe for the address just added.
func TestHandoverIgnoresAnotherInterfaceOfThisMachine(t *testing.T) {
	w := lay(t)
	home, err := netns.Get()
	must(t, err)
	defer func() { _ = home.Close() }()
	port := netlink.LinkAttrs{Name: "vip1", ParentIndex: w.far.Attrs().Index, Namespace: netlink.NsFd(home)}
	must(t, w.host.LinkAdd(&netlink.Macvlan{LinkAttrs: port}))
	second, err := netlink.LinkByName("vip1")
	must(t, err)
	t.Cleanup(func() { _ = netlink.LinkDel(second) })
	must(t, netlink.LinkSetUp(second))
	carrier(t, "vip1")
	r := newRunner(t)
	run(t, r, handedOver("ip", "10.88.0.77"), "start", 0)
	run(t, r, request("ip", "10.88.0.77"), "stop", 0)
	run(t, r, handedOver("ip", "10.88.0.66"), "start", 1)
}
