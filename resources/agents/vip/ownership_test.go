package vip

import (
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"paceline/resources/host/netinfo"
)

// on lists where an address is, as "vip0 10.88.0.9/24".
func on(t testing.TB, ip string) string {
	t.Helper()
	have, err := netinfo.Find(netip.MustParseAddr(ip))
	must(t, err)
	var out []string
	for _, a := range have {
		l, err := netlink.LinkByIndex(a.LinkIndex)
		must(t, err)
		out = append(out, l.Attrs().Name+" "+a.IPNet.String())
	}
	return strings.Join(out, ", ")
}

// An address that somebody else has on this node is not the resource's: it counts as stopped, a start says where the address is, and a
// stop lets it be.
func TestForeignOnThisNode(t *testing.T) {
	w := lay(t)
	must(t, netlink.LinkAdd(&netlink.Veth{Name: "other0", PeerName: "other1"}))
	other, err := netlink.LinkByName("other0")
	must(t, err)
	t.Cleanup(func() { _ = netlink.LinkDel(other) })
	must(t, netlink.LinkSetUp(other))
	lo, err := netlink.LinkByName("lo")
	must(t, err)
	for _, c := range []struct {
		link   netlink.Link
		addr   string
		params []string
	}{
		{lo, "10.88.0.9/32", []string{"nic", "lo", "cidr_netmask", "24"}},
		{lo, "10.88.0.9/24", []string{"nic", "vip0", "cidr_netmask", "24"}},
		{other, "10.88.0.9/24", []string{"nic", "vip0"}},
		{other, "10.88.0.9/32", nil},
		{w.near, "10.88.0.9/32", nil}, // as keepalived has it
		{w.near, "10.88.0.9/24", []string{"cidr_netmask", "32"}},
		{w.near, "10.88.0.9/24", []string{"nic", "eth7"}},
		{other, "fd88::9/128", nil},
		{other, "fe80::9/64", []string{"nic", "lo"}},
	} {
		a := addr(t, c.addr)
		ip := a.IP.String()
		r := newRunner(t)
		req := request(append([]string{"ip", ip}, c.params...)...)
		must(t, netlink.AddrAdd(c.link, a))
		there := on(t, ip)
		want := c.link.Attrs().Name + " has " + c.addr + ", which this resource did not add"
		if a.IP.IsLinkLocalUnicast() { // each link has its own
			want = ""
		}
		if res := run(t, r, req, "monitor", 7); res.Reason != want {
			t.Errorf("%s, %v: monitor says %q, want %q", there, c.params, res.Reason, want)
		}
		if want != "" {
			if res := run(t, r, req, "start", 1); res.Reason != "cannot add "+ip+": "+want {
				t.Errorf("%s, %v: start says %q", there, c.params, res.Reason)
			}
		}
		run(t, r, req, "stop", 0)
		if got := on(t, ip); got != there {
			t.Errorf("%s, %v: after the stop it is on %q", there, c.params, got)
		}
		must(t, netlink.AddrDel(c.link, a))
	}
}

// A real server of direct server return has the address on lo. It is neither taken for the resource's, nor in its way, nor removed.
func TestBesideHostAddressOnLoopback(t *testing.T) {
	lay(t)
	lo, err := netlink.LinkByName("lo")
	must(t, err)
	for _, text := range []string{"10.88.0.9/32", "fd88::9/128"} {
		a := addr(t, text)
		ip := a.IP.String()
		must(t, netlink.AddrAdd(lo, a))
		r, req := newRunner(t), request("ip", ip)
		run(t, r, req, "monitor", 7)
		run(t, r, req, "start", 0)
		run(t, r, req, "monitor", 0)
		if got := on(t, ip); !strings.Contains(got, "vip0 "+ip) {
			t.Errorf("after the start %s is on %q", ip, got)
		}
		run(t, r, req, "stop", 0)
		run(t, r, req, "monitor", 7)
		if got := on(t, ip); got != "lo "+text {
			t.Errorf("after the stop %s is on %q", ip, got)
		}
		must(t, netlink.AddrDel(lo, a))
	}
}

// Of two holders on one node only the resource's own goes.
func TestForeignBesideOurs(t *testing.T) {
	w := lay(t)
	lo, err := netlink.LinkByName("lo")
	must(t, err)
	r := newRunner(t)
	req := request("ip", "10.88.0.9")
	run(t, r, req, "start", 0)
	must(t, netlink.AddrAdd(lo, addr(t, "10.88.0.9/32")))
	must(t, netlink.AddrAdd(w.near, addr(t, "10.88.0.9/32")))
	run(t, r, req, "monitor", 0)
	run(t, r, req, "stop", 0)
	if got, want := on(t, "10.88.0.9"), "lo 10.88.0.9/32, vip0 10.88.0.9/32"; got != want {
		t.Errorf("left is %q, want %q", got, want)
	}
	run(t, r, req, "monitor", 7)
	must(t, netlink.AddrDel(lo, addr(t, "10.88.0.9/32")))
}

// What was there before starts were written down, or was added by hand as a start would have, is the resource's. From then on it is
// known whatever becomes of what it was told by, also to the next process of the daemon.
func TestIdenticalIsOurs(t *testing.T) {
	w := lay(t)
	for _, ip := range []string{"10.88.0.9/24", "fd88::9/64"} {
		a := addr(t, ip)
		dir := t.TempDir()
		runner := func() *Runner {
			r := New(Config{RunDir: dir})
			t.Cleanup(r.Close)
			return r
		}
		must(t, netlink.AddrAdd(w.near, a))
		req := request("ip", a.IP.String())
		run(t, runner(), req, "monitor", 0)
		run(t, runner(), req, "stop", 0)
		if got := on(t, a.IP.String()); got != "" {
			t.Fatalf("it is still on %q", got)
		}
		must(t, netlink.AddrAdd(w.near, a))
		req.Interval = 10 * time.Second
		run(t, runner(), req, "monitor", 0)
		for _, of := range []string{"10.88.0.1/24", "fd88::1/64"} { // the subnet that told where it belongs
			_ = netlink.AddrDel(w.near, addr(t, of))
		}
		if a.IP.To4() == nil {
			must(t, netlink.AddrAdd(w.near, addr(t, "fd88::1/80")))
		} else {
			if on(t, "10.88.0.9") == "" { // gone with the first of its subnet
				must(t, netlink.AddrAdd(w.near, a))
			}
			must(t, netlink.AddrAdd(w.near, addr(t, "10.88.0.1/28")))
		}
		run(t, runner(), req, "monitor", 0)
		run(t, runner(), req, "stop", 0)
		if got := on(t, a.IP.String()); got != "" {
			t.Errorf("it is still on %q", got)
		}
	}
}

// The node's own connections leave from another address than one that may move, unless that is wanted.
func TestPreferredLifetime(t *testing.T) {
	w := lay(t)
	must(t, netlink.AddrDel(w.near, addr(t, "fd88::1/64")))
	must(t, netlink.AddrAdd(w.near, addr(t, "fd88::f001/64")))
	for _, c := range []struct{ lifetime, source string }{{"", "fd88::f001"}, {"0", "fd88::f001"}, {"forever", "fd88::2:9"}, {"3600", "fd88::2:9"}} {
		r := newRunner(t)
		req := request("ip", "fd88::2:9", "cidr_netmask", "64", "nic", "vip0") // nearer to the destination than the other
		if c.lifetime != "" {
			req.Params["preferred_lft"] = c.lifetime
		}
		run(t, r, req, "start", 0)
		routes, err := netlink.RouteGet(netip.MustParseAddr("fd88::2:2").AsSlice())
		must(t, err)
		if got := routes[0].Src.String(); got != c.source {
			t.Errorf("preferred_lft=%q: connections leave from %s, want %s", c.lifetime, got, c.source)
		}
		run(t, r, req, "monitor", 0)
		run(t, r, req, "stop", 0)
	}
}

// Hosts keep a router among their default ones only if its advertisements say that it is one.
func TestAdvertisesRouter(t *testing.T) {
	w := lay(t)
	const sysctl = "/proc/sys/net/ipv6/conf/vip0/forwarding"
	for _, forwarding := range []string{"0", "1"} {
		if err := os.WriteFile(sysctl, []byte(forwarding), 0o644); err != nil {
			t.Skipf("needs to set %s: %v", sysctl, err)
		}
		w.forget(t, "fd88::9")
		r := newRunner(t)
		req := request("ip", "fd88::9")
		run(t, r, req, "start", 0)
		w.learns(t, "fd88::9")
		all, err := w.host.NeighList(w.far.Attrs().Index, unix.AF_INET6)
		must(t, err)
		for _, n := range all {
			if got := n.Flags&unix.NTF_ROUTER != 0; n.IP.String() == "fd88::9" && got != (forwarding == "1") {
				t.Errorf("forwarding=%s: the other host takes it for a router: %v", forwarding, got)
			}
		}
		run(t, r, req, "stop", 0)
	}
}
