package dns

import (
	"context"
	"maps"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/nstest"

	"paceline/resources/agents/dns/names"

	"github.com/miekg/dns"
)

func TestMain(m *testing.M) {
	if at := os.Getenv(serve); at != "" {
		os.Exit(serveAlone(at))
	}
	os.Exit(nstest.Main(m))
}

const home = "127.0.0.1:53"

func run(t *testing.T, r *Runner, operation string, want resources.ExitCode, reason string, more ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	params := map[string]string{"zone": "ha.example.com", "records": "www=web", "listen": "127.0.0.0/8"}
	for i := 0; i < len(more); i += 2 {
		params[more[i]] = more[i+1]
	}
	res := r.Run(ctx, resources.Request{Agent: Agent, Resource: "names:0", Node: "node1", Operation: operation, Timeout: 2 * time.Second, Params: params})
	if res.Code != want || !strings.Contains(res.Reason, reason) {
		t.Fatalf("%s: got %+v, want %d %q", operation, res, want, reason)
	}
}

// resolve asks the server for www; an error is its text.
func resolve(t *testing.T, network string) string {
	t.Helper()
	q := new(dns.Msg).SetQuestion("www.ha.example.com.", dns.TypeA)
	c := dns.Client{Net: network, Timeout: 2 * time.Second}
	m, _, err := c.ExchangeContext(t.Context(), q, home)
	if err != nil {
		return err.Error()
	}
	b, err := m.Pack()
	if err != nil {
		t.Fatal(err)
	}
	return line(t, q, b)
}

func awaits(t *testing.T, network, want string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
		got := resolve(t, network)
		if strings.Contains(got, want) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("by %s: got %s, want %s", network, got, want)
		}
	}
}

const all = "NOERROR, aa, 5 10.0.0.11, 5 10.0.0.12, 5 10.0.0.13"

// A zone's life: it follows the cluster, its port is closed while the node may not answer, and the next daemon goes on with it.
func TestLife(t *testing.T) {
	nstest.Need(t)
	var board cluster.Board
	dir := t.TempDir()
	r := New(cluster.Config{RunDir: dir, Host: boardHost{board: &board}})
	t.Cleanup(r.Close)
	run(t, r, resources.Monitor, resources.NotRunning, "")
	run(t, r, resources.Start, resources.GenericError, "this node has no current resource state from a coordinator")
	board.Set(scene())
	run(t, r, resources.ValidateAll, resources.NotConfigured, "no primitive, group or clone is named wbe", "records", "www=wbe")
	run(t, r, resources.ValidateAll, resources.OK, "")
	run(t, r, resources.Start, resources.OK, "")
	for _, network := range []string{"udp", "tcp"} {
		if got := resolve(t, network); got != all {
			t.Errorf("by %s: got %s, want %s", network, got, all)
		}
	}
	s := scene()
	s.Nodes[1].Heard = false
	board.Set(s)
	awaits(t, "udp", "NOERROR, aa, 5 10.0.0.11, 5 10.0.0.13")
	run(t, r, resources.ReloadAgent, resources.OK, "", "ttl", "7")
	awaits(t, "udp", "NOERROR, aa, 7 10.0.0.11, 7 10.0.0.13")

	s.Fresh = false
	board.Set(s)
	awaits(t, "udp", "connection refused")
	awaits(t, "tcp", "connection refused")
	run(t, r, resources.Monitor, resources.OK, "")
	board.Set(scene())
	awaits(t, "udp", "NOERROR, aa, 7")

	r.Close()
	awaits(t, "udp", "connection refused")
	next := New(cluster.Config{RunDir: dir, Host: boardHost{board: &board}})
	t.Cleanup(next.Close)
	run(t, next, resources.Monitor, resources.OK, "")
	awaits(t, "tcp", all)
	run(t, next, resources.Stop, resources.OK, "")
	awaits(t, "tcp", "connection refused")
	run(t, next, resources.Monitor, resources.NotRunning, "")
	run(t, next, resources.Stop, resources.OK, "")
}

// Who asks by IPv6 is answered as everybody.
func TestIPv6(t *testing.T) {
	nstest.Need(t)
	var board cluster.Board
	board.Set(scene())
	r := New(cluster.Config{RunDir: t.TempDir(), Host: boardHost{board: &board}})
	t.Cleanup(r.Close)
	run(t, r, resources.Start, resources.OK, "", "listen", "::1 127.0.0.1")
	for _, network := range []string{"udp", "tcp"} {
		for _, server := range []string{"[::1]:53", home} {
			m, _, err := (&dns.Client{Net: network}).ExchangeContext(t.Context(), new(dns.Msg).SetQuestion("www.ha.example.com.", dns.TypeA), server)
			if err != nil || len(m.Answer) != 3 {
				t.Errorf("by %s at %s: %v, %v", network, server, m, err)
			}
		}
	}
}

func TestPortTaken(t *testing.T) {
	nstest.Need(t)
	var board cluster.Board
	board.Set(scene())
	r := New(cluster.Config{RunDir: t.TempDir(), Host: boardHost{board: &board}})
	t.Cleanup(r.Close)
	other, err := net.Listen("tcp", home)
	if err != nil {
		t.Fatal(err)
	}
	run(t, r, resources.Start, resources.GenericError, "port 53 on 127.0.0.1 is already in use (ss -lnptu 'sport = :53' shows the process)")
	run(t, r, resources.Monitor, resources.NotRunning, "")
	other.Close()
	run(t, r, resources.Start, resources.OK, "")
	run(t, r, resources.Stop, resources.OK, "")
	run(t, r, resources.Start, resources.GenericError, "no address of this node is in [10.9.0.0/16]", "listen", "10.9.0.0/16")
	run(t, New(cluster.Config{RunDir: t.TempDir()}), resources.Start, resources.NotInstalled, "only inside the paceline daemon")
}

// A client over the UDP rate limit gets a truncated response, and is answered over TCP.
func TestRate(t *testing.T) {
	nstest.Need(t)
	var board cluster.Board
	board.Set(scene())
	r := New(cluster.Config{RunDir: t.TempDir(), Host: boardHost{board: &board}})
	t.Cleanup(r.Close)
	run(t, r, resources.Start, resources.OK, "", "rate", "3")
	awaits(t, "udp", "NOERROR, tc")
	if got := resolve(t, "tcp"); got != all {
		t.Errorf("by TCP: %s", got)
	}
	awaits(t, "udp", all) // in the next second
}

// What was answered is counted by kind, however it was asked, and goes on after the port was closed.
func TestAnswersAreCounted(t *testing.T) {
	nstest.Need(t)
	var board cluster.Board
	board.Set(scene())
	r := New(cluster.Config{RunDir: t.TempDir(), Host: boardHost{board: &board}})
	t.Cleanup(r.Close)
	ask := func(network, name string, kind uint16) {
		t.Helper()
		if _, _, err := (&dns.Client{Net: network}).ExchangeContext(t.Context(), new(dns.Msg).SetQuestion(name, kind), home); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 {
		run(t, r, resources.Start, resources.OK, "")
		for _, network := range []string{"udp", "tcp"} {
			ask(network, "www.ha.example.com.", dns.TypeA)
			ask(network, "www.ha.example.com.", dns.TypeAAAA)
			ask(network, "wwww.ha.example.com.", dns.TypeA)
			ask(network, "example.com.", dns.TypeA)
		}
		ask("udp", "www.ha.example.com.", dns.TypeA)
		run(t, r, resources.Stop, resources.OK, "")
	}
	run(t, r, resources.Start, resources.OK, "", "rate", "1")
	for range 20 { // some of them in one second
		ask("udp", "www.ha.example.com.", dns.TypeA)
	}
	count := map[string]uint64{}
	samples, err := r.Sample(names.AnswersSample)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range samples {
		if s.Labels[0] != "names" {
			t.Errorf("%s answered", s.Labels[0])
		}
		count[s.Labels[1]] = uint64(s.Value)
	}
	cut := count["truncated"]
	count["records"] += cut
	delete(count, "truncated")
	if want := (map[string]uint64{"records": 26, "nodata": 4, "nxdomain": 4, "refused": 4, "error": 0}); cut == 0 || !maps.Equal(count, want) {
		t.Errorf("got %v with %d truncated, want %v", count, cut, want)
	}
}

// One host that keeps connections open is turned away in time, and those that say nothing are closed: others are answered.
func TestIdleTCPClients(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the idle timeout: left out with -short")
	}
	nstest.Need(t)
	var board cluster.Board
	board.Set(scene())
	r := New(cluster.Config{RunDir: t.TempDir(), Host: boardHost{board: &board}})
	t.Cleanup(r.Close)
	run(t, r, resources.Start, resources.OK, "")
	closed := make(chan time.Duration, hostMax+1)
	for range hostMax + 1 {
		began := time.Now()
		conn, err := net.Dial("tcp", home)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		go func() {
			_, _ = conn.Read(make([]byte, 1)) // until it is closed
			closed <- time.Since(began)
		}()
	}
	if first := <-closed; first > idle/2 {
		t.Errorf("the one too many was closed after %v", first)
	}
	other := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	conn, err := other.DialContext(t.Context(), "tcp", home)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	q := new(dns.Msg).SetQuestion("www.ha.example.com.", dns.TypeA)
	if _, _, err := (&dns.Client{Net: "tcp"}).ExchangeWithConn(q, &dns.Conn{Conn: conn}); err != nil {
		t.Errorf("another host is not answered: %v", err)
	}
	for range hostMax {
		if after := <-closed; after < idle/2 || after > 3*idle {
			t.Errorf("a connection that said nothing was closed after %v", after)
		}
	}
}
