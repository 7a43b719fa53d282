package vip

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
)

func TestProbeAddress(t *testing.T) {
	for family, a := range map[string]struct{ free, taken, gateway, deadGateway string }{
		"IPv4": {"10.88.0.50", "10.88.0.66", "10.88.0.2", "10.88.0.3"},
		"IPv6": {"fd88::50", "fd88::66", "fd88::2", "fd88::3"},
	} {
		t.Run(family, func(t *testing.T) {
			w, r := lay(t), newRunner(t)
			expect := func(ip, wantOwner, wantErr string, except ...netip.Addr) {
				t.Helper()
				owner, _, err := r.ProbeAddress(t.Context(), map[string]string{"ip": ip, "nic": "vip0", "ports": "80"}, except, nil)
				if owner != wantOwner || (err == nil) != (wantErr == "") || err != nil && !strings.Contains(err.Error(), wantErr) {
					t.Errorf("%s: owner %q, error %v; want %q, %q", ip, owner, err, wantOwner, wantErr)
				}
			}
			routeVia := func(gateway string) {
				must(t, netlink.RouteReplace(&netlink.Route{LinkIndex: w.near.Attrs().Index, Gw: net.ParseIP(gateway)}))
			}
			neighbor := w.far.Attrs().HardwareAddr.String()

			expect(a.free, "", "") // no gateway
			routeVia(a.gateway)
			expect(a.free, "", "")
			expect(a.taken, neighbor, "")
			link := r.LinkOf(map[string]string{"ip": a.free})
			_, own, targets := link.Describe(nil)
			for _, to := range []net.HardwareAddr{nil, w.far.Attrs().HardwareAddr} {
				if reply := link.Ask(t.Context(), own, targets, to, time.Minute); reply.From.String() != a.gateway || reply.MAC.String() != neighbor {
					t.Errorf("asking %v at %v: %+v", targets, to, reply)
				}
			}
			for want, peers := range map[string][]string{"": nil, neighbor: {neighbor}} {
				owner, defended, err := r.ProbeAddress(t.Context(), map[string]string{"ip": a.taken, "dad": "no"}, nil, peers)
				if owner != want || defended || err != nil {
					t.Errorf("dad=no with peers %v: owner %q, defended %v, %v", peers, owner, defended, err)
				}
			}
			routeVia(a.deadGateway)
			expect(a.free, "", "gateway "+a.deadGateway+" does not respond on vip0")
			expect(a.taken, neighbor, "gateway")
			expect(a.free, "", "", netip.MustParseAddr(a.deadGateway))
			must(t, netlink.LinkSetDown(w.near))
			expect(a.free, "", "vip0 is down")
		})
	}
}
