package dns

import (
	"net"
	"strings"
	"testing"
	"time"

	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/nstest"

	"github.com/miekg/dns"
	"github.com/vishvananda/netlink"
)

// lookup returns a server's answer for an A record in one line, or the error.
func lookup(t *testing.T, network, server, name string) string {
	t.Helper()
	q := new(dns.Msg).SetQuestion(name, dns.TypeA)
	m, _, err := (&dns.Client{Net: network, Timeout: 10 * time.Second}).ExchangeContext(t.Context(), q, server)
	if err != nil {
		return err.Error()
	}
	b, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	return line(t, q, b)
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// addAddress gives the test's network namespace an address until the test ends.
func addAddress(t *testing.T, prefix string) {
	t.Helper()
	a, err := netlink.ParseAddr(prefix)
	if err != nil {
		t.Fatal(err)
	}
	lo, err := netlink.LinkByName("lo")
	if err == nil {
		err = netlink.AddrAdd(lo, a)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = netlink.AddrDel(lo, a) })
}

func TestZonesShareAPort(t *testing.T) {
	nstest.Need(t)
	var board cluster.Board
	board.Set(scene())
	r := New(cluster.Config{RunDir: t.TempDir(), Host: boardHost{board: &board}})
	t.Cleanup(r.Close)
	do := func(operation, resource, zone, records string) resources.Result {
		return r.Run(t.Context(), resources.Request{Agent: Agent, Resource: resource, Node: "node1", Operation: operation, Timeout: time.Minute,
			Params: map[string]string{"zone": zone, "records": records, "listen": "127.0.0.1"}})
	}
	expect := func(answers map[string]string) {
		t.Helper()
		for name, want := range answers {
			for _, network := range []string{"udp", "tcp"} {
				if got := lookup(t, network, home, name); !strings.Contains(got, want) {
					t.Errorf("%s by %s: got %s, want %s", name, network, got, want)
				}
			}
		}
	}
	for _, z := range [][3]string{{"parent", "example.com", "www=db-ip"}, {"child", "ha.example.com", "www=web"}, {"other", "example.org", "www=pg:promoted"}} {
		if res := do(resources.Start, z[0], z[1], z[2]); res.Code != resources.OK {
			t.Fatalf("start %s: %+v", z[0], res)
		}
	}
	if res := do(resources.Start, "twin", "example.org", "www=web"); !strings.Contains(res.Reason, "other already serves the same zone") {
		t.Errorf("start a second example.org: %+v", res)
	}
	expect(map[string]string{
		"www.example.com.": "5 10.0.0.100", "WWW.HA.Example.com.": all, "www.example.org.": "aa, 5 10.0.0.12",
		"www.xha.example.com.": "NXDOMAIN", "example.com.example.net.": "REFUSED", ".": "REFUSED",
	})
	do(resources.Stop, "parent", "example.com", "www=db-ip") // it opened the port
	expect(map[string]string{"www.example.com.": "REFUSED", "www.ha.example.com.": all})

	stale := scene()
	stale.Fresh = false
	board.Set(stale)
	awaits(t, "tcp", "connection refused")
	board.Set(scene())
	awaits(t, "tcp", all)
	do(resources.Stop, "child", "ha.example.com", "www=web")
	do(resources.Stop, "other", "example.org", "www=web")
	expect(map[string]string{"www.example.org.": "connection refused"})
}

// The server answers on a virtual IP as soon as it arrives, even if that is its only address.
func TestVirtualIPArrivesLater(t *testing.T) {
	nstest.Need(t)
	var board cluster.Board
	board.Set(scene())
	r := New(cluster.Config{RunDir: t.TempDir(), Host: boardHost{board: &board}})
	t.Cleanup(r.Close)
	run(t, r, resources.Start, resources.OK, "", "listen", "10.0.0.0/24 2001:db8::100")
	addAddress(t, "10.0.0.100/32")
	addAddress(t, "2001:db8::100/128")
	for _, server := range []string{"10.0.0.100:53", "[2001:db8::100]:53"} {
		for _, network := range []string{"tcp", "udp"} {
			// The kernel adds the route of an IPv6 address in the background.
			eventually(t, server+" answers by "+network, func() bool { return lookup(t, network, server, "www.ha.example.com.") == all })
		}
	}
}

// Other new addresses are found by a monitor. One whose port is in use degrades the resource, and does not affect the others.
func TestOtherAddressesArriveLater(t *testing.T) {
	nstest.Need(t)
	var board cluster.Board
	board.Set(scene())
	r := New(cluster.Config{RunDir: t.TempDir(), Host: boardHost{board: &board}})
	t.Cleanup(r.Close)
	const listen, server = "127.0.0.1 10.1.0.0/24", "10.1.0.1:53"
	monitor := func() resources.ExitCode {
		return r.Run(t.Context(), resources.Request{Agent: Agent, Resource: "names:0", Operation: resources.Monitor, Timeout: time.Minute,
			Params: map[string]string{"zone": "ha.example.com", "records": "www=web", "listen": listen}}).Code
	}
	other, err := (&net.ListenConfig{Control: allowNonlocal}).Listen(t.Context(), "tcp", server)
	if err != nil {
		t.Fatal(err)
	}
	run(t, r, resources.Start, resources.OK, "", "listen", listen)
	addAddress(t, "10.1.0.1/32")
	eventually(t, "the resource is degraded", func() bool { return monitor() == resources.Degraded })
	awaits(t, "udp", all)
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the resource has recovered", func() bool { return monitor() == resources.OK })
	if got := lookup(t, "udp", server, "www.ha.example.com."); got != all {
		t.Errorf("the new address answers %s", got)
	}
}
