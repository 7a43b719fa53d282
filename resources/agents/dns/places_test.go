package dns

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/nstest"

	"github.com/miekg/dns"
)

// mmdb makes a file in the format of MaxMind that knows the countries of some IPv4 networks.
func mmdb(countries map[string]string) []byte {
	text := func(s string) string { return string(rune(2<<5|len(s))) + s }
	number := func(kind byte, n uint16) string { return string([]byte{kind<<5 | 2, byte(n >> 8), byte(n)}) }
	type node [2]uint32 // 0: nothing yet; a node's number, or from 1<<31 on an offset in data
	nodes, data := []node{{}}, ""
	for network, code := range countries {
		n := netip.MustParsePrefix(network)
		bits, at := binary.BigEndian.Uint32(n.Addr().AsSlice()), uint32(0)
		for i := range n.Bits() {
			side := bits >> (31 - i) & 1
			if i == n.Bits()-1 {
				nodes[at][side] = 1<<31 | uint32(len(data))
				break
			}
			if nodes[at][side] == 0 {
				nodes = append(nodes, node{})
				nodes[at][side] = uint32(len(nodes) - 1)
			}
			at = nodes[at][side]
		}
		data += "\xe1" + text("country") + "\xe1" + text("iso_code") + text(code)
	}
	var out []byte
	for _, n := range nodes {
		for _, to := range n {
			switch {
			case to == 0:
				to = uint32(len(nodes))
			case to >= 1<<31:
				to = to&^(1<<31) + uint32(len(nodes)) + 16
			}
			out = append(out, byte(to>>16), byte(to>>8), byte(to))
		}
	}
	out = append(append(out, make([]byte, 16)...), data...)
	return append(out, "\xab\xcd\xefMaxMind.com\xe9"+text("node_count")+number(6, uint16(len(nodes)))+text("record_size")+number(5, 24)+text("ip_version")+number(5, 4)+
		text("database_type")+text("Country")+text("languages")+"\x00\x04"+text("binary_format_major_version")+number(5, 2)+text("binary_format_minor_version")+number(5, 0)+
		text("build_epoch")+"\x01\x02\x01"+text("description")+"\xe0"...)
}

func write(t *testing.T, name string, text []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Each asker is sent to the nearest site, by the network for which its resolver asks or by the resolver's own; and what differs by place is
// never good for everybody.
func TestNearest(t *testing.T) {
	s := scene()
	for i, site := range []string{"east", "west", "west"} {
		s.Nodes[i].Site = site
	}
	p, err := ReadPlaces(map[string]string{
		"places": write(t, "places", []byte("10.1.0.0/16 east\n10.2.0.0/16 west\nDE east\n* west\n")),
		"mmdb":   write(t, "mmdb", mmdb(map[string]string{"192.0.2.0/24": "DE", "198.51.100.0/24": "FR"})),
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	z := makeZone(sceneConfig(t).Zone, "names", s, p).pack()
	const east, west = "10.0.0.11", "10.0.0.12 10.0.0.13"
	for _, c := range []struct {
		name, from, subnet string
		scope              int // -1: the answer has no option
		want               string
	}{
		{"www", "10.1.2.3", "", -1, east},
		{"www", "10.2.2.3", "", -1, west},
		{"www", "192.0.2.7", "", -1, east},
		{"www", "198.51.100.7", "", -1, west},
		{"www", "2001:db8::1", "", -1, west},
		{"www", "10.2.2.3", "10.1.2.0/24", 24, east},
		{"www", "10.1.2.3", "10.2.0.0/20", 20, west},
		{"www", "10.1.2.3", "2001:db8::/56", 56, west},
		{"www", "10.1.2.3", "0.0.0.0/0", 0, east}, // the client does not want to be known
		{"db", "10.1.2.3", "10.2.0.0/24", 0, "10.0.0.100"},
		{"gone", "10.1.2.3", "10.2.0.0/24", 24, ""},
	} {
		q := new(dns.Msg).SetQuestion(c.name+".ha.example.com.", dns.TypeA)
		if c.subnet != "" {
			n := netip.MustParsePrefix(c.subnet)
			o := &dns.EDNS0_SUBNET{Code: dns.EDNS0SUBNET, Family: 1, SourceNetmask: uint8(n.Bits()), Address: net.IP(n.Addr().AsSlice())}
			if n.Addr().Is6() {
				o.Family = 2
			}
			q.SetEdns0(1232, false).IsEdns0().Option = []dns.EDNS0{o}
		}
		in, err := q.Pack()
		if err != nil {
			t.Fatal(err)
		}
		var m dns.Msg
		var room [payloadMax]byte
		if err := m.Unpack(z.replyIn(in, room[:], queryContext{from: netip.MustParseAddr(c.from)})); err != nil {
			t.Fatal(err)
		}
		scope := -1
		if o := m.IsEdns0(); o != nil {
			for _, x := range o.Option {
				scope = int(x.(*dns.EDNS0_SUBNET).SourceScope)
			}
		}
		var got []string
		for _, r := range m.Answer {
			got = append(got, r.(*dns.A).A.String())
		}
		if text := strings.Join(got, " "); text != c.want || scope != c.scope {
			t.Errorf("%s from %s for %q: got %q with scope %d, want %q with %d", c.name, c.from, c.subnet, text, scope, c.want, c.scope)
		}
	}
}

func TestFilesOfPlaces(t *testing.T) {
	networks := write(t, "networks", []byte("10.0.0.0/8 east\n"))
	countries := write(t, "countries", []byte("DE east\n"))
	for _, c := range []struct{ places, mmdb, want string }{
		{"", countries, "parameter mmdb: it only maps addresses to countries; also set places, which maps countries to sites"},
		{"/nowhere", "", "parameter places: stat /nowhere: no such file or directory"},
		{countries, "", "parameter mmdb: " + countries + " uses country codes: set mmdb to a GeoIP database"},
		{countries, networks, "parameter mmdb: " + networks + ": "},
		{networks, "", ""},
	} {
		p, err := ReadPlaces(map[string]string{"places": c.places, "mmdb": c.mmdb}, nil)
		if got := fmt.Sprint(err); c.want != "" && !strings.HasPrefix(got, c.want) || c.want == "" && err != nil {
			t.Errorf("%+v: got %v", c, err)
		}
		if err == nil {
			if again, _ := ReadPlaces(map[string]string{"places": c.places}, p); again != p {
				t.Error("a file that has not changed was read again")
			}
		}
	}
}

// Clients in three places ask one resolver, an Unbound that says for whom it asks, in any order: each gets the addresses of its own place, also
// from the resolver's memory.
func TestUnboundAsksForItsClients(t *testing.T) {
	nstest.Need(t)
	program, err := exec.LookPath("unbound")
	if err != nil {
		t.Skip("needs unbound (Debian: apt-get install unbound)")
	}
	s := scene()
	for i, site := range []string{"east", "west", "north"} {
		s.Nodes[i].Site = site
	}
	var board cluster.Board
	board.Set(s)
	r := New(cluster.Config{RunDir: t.TempDir(), Host: boardHost{board: &board}})
	t.Cleanup(r.Close)
	table := write(t, "places", []byte("127.1.0.0/16 east\n127.2.0.0/16 west\n* north\n"))
	run(t, r, resources.Start, resources.OK, "", "places", table, "listen", "127.0.0.1")
	config := write(t, "unbound.conf", []byte(`server:
	interface: 127.0.0.1@5301
	access-control: 127.0.0.0/8 allow
	do-not-query-localhost: no
	module-config: "subnetcache iterator"
	send-client-subnet: 127.0.0.1
	chroot: ""
	username: ""
	directory: "/tmp"
	pidfile: ""
	use-syslog: no
remote-control:
	control-enable: no
stub-zone:
	name: "ha.example.com"
	stub-addr: 127.0.0.1
`))
	cmd := exec.CommandContext(t.Context(), program, "-d", "-c", config)
	var said strings.Builder
	cmd.Stderr = &said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }()
	where := map[string]string{"127.1.0.9": "10.0.0.11", "127.2.0.9": "10.0.0.12", "127.3.0.9": "10.0.0.13"}
	from := func(client string) string {
		c := dns.Client{Timeout: time.Second, Dialer: &net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP(client)}}}
		for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
			m, _, err := c.ExchangeContext(t.Context(), new(dns.Msg).SetQuestion("www.ha.example.com.", dns.TypeA), "127.0.0.1:5301")
			if err == nil && len(m.Answer) == 1 {
				return m.Answer[0].(*dns.A).A.String()
			}
			if time.Now().After(end) {
				_ = cmd.Process.Kill()
				t.Fatalf("Unbound answers %s with %v, %v\n%s", client, m, err, said.String())
			}
		}
	}
	draw := rand.New(rand.NewPCG(1, 2))
	for round := range 40 {
		clients := slices.Sorted(maps.Keys(where))
		draw.Shuffle(len(clients), func(i, j int) { clients[i], clients[j] = clients[j], clients[i] })
		for _, client := range clients {
			if got := from(client); got != where[client] {
				t.Fatalf("round %d: %s is sent to %s, want %s", round, client, got, where[client])
			}
		}
	}
}
