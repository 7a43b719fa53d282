package balancer

import (
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paceline/resources"
	"paceline/resources/agents/balancer/dataplane"
	"paceline/resources/agents/balancer/pool"
	"paceline/resources/agents/balancer/pool/pooltest"
	"paceline/resources/cluster"
	"paceline/resources/nstest"

	"github.com/vishvananda/netlink"
)

// quick returns the usual parameters with fast checks, and further names and values.
func quick(pairs ...string) map[string]string {
	out := maps.Clone(params)
	pairs = append([]string{"check_interval", "100ms", "check_timeout", "300ms", "rise", "1", "fall", "2"}, pairs...)
	for i := 0; i < len(pairs); i += 2 {
		out[pairs[i]] = pairs[i+1]
	}
	return out
}

// started runs a balancer in the test's own namespace.
func started(t *testing.T, c *pooltest.Cluster, params map[string]string) *Runner {
	t.Helper()
	r := New(cluster.Config{RunDir: t.TempDir(), Host: c})
	t.Cleanup(r.Close)
	run(t, r, "start", params, 0, "")
	t.Cleanup(func() {
		r.loops.Stop("front")
		if err := r.kernel.RemoveHolder("front", netip.MustParseAddr(params["ip"])); err != nil {
			t.Error(err)
		}
	})
	return r
}

// nft loads rules on a host, or in the test's own namespace if h is nil.
func nft(t *testing.T, h *nstest.Host, rules string) {
	t.Helper()
	if _, err := exec.LookPath("nft"); err != nil {
		t.Skip("needs nft (Debian: apt-get install nftables)")
	}
	load := func() error {
		if out, err := exec.Command("nft", rules).CombinedOutput(); err != nil {
			return fmt.Errorf("nft %s: %w\n%s", rules, err, out)
		}
		return nil
	}
	if h != nil {
		h.In(t, load)
	} else if err := load(); err != nil {
		t.Fatal(err)
	}
}

func wall(hook, priority, rules string) string {
	return fmt.Sprintf("table inet wall { chain %s { type filter hook %s priority %s; %s; }; }", hook, hook, priority, rules)
}

const noWall = "table inet wall; delete table inet wall"

// awaitFaults waits until the published faults are as given, and the rules follow them. It calls meanwhile, if set, between two looks.
func awaitFaults(t *testing.T, r *Runner, c *pooltest.Cluster, want string, meanwhile func()) {
	t.Helper()
	var got string
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		facts, _ := c.Pool("front")
		var list []string
		for _, f := range pool.ParseFaults(facts.Faults["test"]) {
			list = append(list, fmt.Sprintf("%s %s out=%v", f.Backend, f.Cause, f.Out))
		}
		if got = strings.Join(list, ", "); got == want {
			if err := r.reconcile(r.loops.Get("front")); err != nil {
				t.Fatal(err)
			}
			return
		}
		if meanwhile != nil {
			meanwhile()
		}
	}
	t.Fatalf("the faults are %q, want %q", got, want)
}

// knock returns a function that tries to connect from a host.
func knock(t *testing.T, from *nstest.Host) func() {
	return func() {
		from.In(t, func() error {
			if c, err := net.DialTimeout("tcp", "10.66.0.100:80", 50*time.Millisecond); err == nil {
				return c.Close()
			}
			return nil
		})
	}
}

func twoMembers(t *testing.T, params map[string]string) (*pooltest.Cluster, []*nstest.Host) {
	hosts := nstest.Hosts(t, 3)
	c := pooltest.New("test", params)
	one, two := serve(t, hosts[0]), serve(t, hosts[1])
	c.Change(func(f *pool.Facts) { f.Attributes["one"], f.Attributes["two"] = one, two })
	return c, hosts
}

// A member that clients cannot reach is taken out, with the cause, and comes back by itself.
func TestReach(t *testing.T) {
	c, hosts := twoMembers(t, quick())
	nft(t, hosts[0], wall("prerouting", "raw", "tcp dport 80 notrack"))
	r := started(t, c, quick())
	awaitFaults(t, r, c, "one path out=true", nil)
	awaitMember(t, hosts[2], "host2")
	nft(t, hosts[0], noWall)
	awaitFaults(t, r, c, "", nil)

	nft(t, hosts[0], wall("input", "filter", "tcp dport 80 reject with tcp reset"))
	awaitFaults(t, r, c, "one refuses out=true", nil)
	nft(t, hosts[1], wall("input", "filter", "tcp dport 80 reject with tcp reset"))
	awaitFaults(t, r, c, "one refuses out=false, two refuses out=false", nil)
	nft(t, hosts[0], noWall)
	nft(t, hosts[1], noWall)
	awaitFaults(t, r, c, "", nil)

	t.Cleanup(func() { nft(t, nil, noWall) })
	nft(t, nil, wall("output", "filter", "policy drop; ct state new,established accept"))
	awaitFaults(t, r, c, "one output out=false, two output out=false", nil)
	nft(t, nil, noWall)
	awaitFaults(t, r, c, "", nil)

	hosts[1].Unplug(t)
	awaitFaults(t, r, c, "two silent out=true", nil)
	awaitMember(t, hosts[2], "host1")
}

// A firewall that admits clients but not the probes takes no member out. One that drops clients as well does.
func TestFirewallDropsProbes(t *testing.T) {
	c, hosts := twoMembers(t, quick())
	nft(t, hosts[0], wall("input", "filter", "ip saddr != 10.66.0.3 tcp dport 80 drop"))
	nft(t, hosts[1], wall("input", "filter", "tcp dport 80 ip daddr != 10.66.0.100 drop"))
	r := started(t, c, quick())
	awaitFaults(t, r, c, "one silent out=false, two silent out=false", nil)
	awaitFaults(t, r, c, "two silent out=true", knock(t, hosts[2]))
	awaitMember(t, hosts[2], "host1")
}

// Probes reach members over IPv6, and the member on the holder itself.
func TestProbesOfLocalAndIPv6Members(t *testing.T) {
	for _, way := range []string{"direct", "nat"} {
		t.Run(way, func(t *testing.T) {
			hosts := nstest.Hosts(t, 1)
			enableForwarding(t)
			params := quick("ip", "fd66::100", "ports", "80:8080", "way", way)
			s, err := pool.ReadService(params)
			if err != nil {
				t.Fatal(err)
			}
			c := pooltest.New("test", params)
			var listeners []net.Listener
			join := func(node, address string) error {
				self, k := netip.MustParseAddr(address), &dataplane.Kernel{}
				t.Cleanup(func() { _ = k.RemoveMember("front", self); k.Close() })
				c.Change(func(f *pool.Facts) { f.Attributes[node] = pool.Member{Address: self, Weight: 100}.String() })
				l, err := net.Listen("tcp", netip.AddrPortFrom(self, 8080).String())
				if listeners = append(listeners, l); err != nil || s.NAT {
					return err
				}
				return k.SetMember(dataplane.Member{Balancer: "front", Service: s, Self: self})
			}
			hosts[0].In(t, func() error { return join("one", "fd66::1") })
			if err := join("test", "fd66::99"); err != nil {
				t.Fatal(err)
			}
			r := started(t, c, params)
			listeners[0].Close()
			awaitFaults(t, r, c, "one refuses out=true", nil)
			hosts[0].In(t, func() (err error) {
				listeners[0], err = net.Listen("tcp", "[fd66::1]:8080")
				return err
			})
			defer listeners[0].Close()
			listeners[1].Close()
			awaitFaults(t, r, c, "test refuses out=true", nil)
		})
	}
}

func enableForwarding(t *testing.T) {
	t.Helper()
	for _, file := range []string{"/proc/sys/net/ipv4/ip_forward", "/proc/sys/net/ipv6/conf/all/forwarding"} {
		if err := os.WriteFile(file, []byte("1"), 0o644); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = os.WriteFile(file, []byte("0"), 0o644) })
	}
}

// A forward chain that drops, as those of Docker and ufw do, is found from what happens to clients.
func TestForwardingIsBlocked(t *testing.T) {
	params := quick("way", "nat")
	c, hosts := twoMembers(t, params)
	enableForwarding(t)
	t.Cleanup(func() { nft(t, nil, noWall) })
	nft(t, nil, wall("forward", "filter", "ip daddr 10.66.0.1 drop"))
	r := started(t, c, params)
	awaitFaults(t, r, c, "one forward out=true", knock(t, hosts[2]))
	awaitMember(t, hosts[2], "host2")
}

// realServer prepares a host as for LVS with direct routing. It says its name on port 80, and answers HTTP checks on port 81.
func realServer(t *testing.T, h *nstest.Host) *atomic.Int32 {
	t.Helper()
	status := new(atomic.Int32)
	status.Store(http.StatusNoContent)
	h.In(t, func() error {
		for name, value := range map[string]string{"arp_ignore": "1", "arp_announce": "2"} {
			if err := os.WriteFile("/proc/sys/net/ipv4/conf/all/"+name, []byte(value), 0o644); err != nil {
				return err
			}
		}
		if err := netlink.AddrAdd(&netlink.Device{Index: 1, Name: "lo"}, onLoopback); err != nil {
			return err
		}
		web, err := net.Listen("tcp", ":81")
		if err != nil {
			return err
		}
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Host != "shop.example" || r.URL.Path != "/up" {
				http.NotFound(w, r)
				return
			}
			w.WriteHeader(int(status.Load()))
		})}
		t.Cleanup(func() { server.Close() })
		go func() { _ = server.Serve(web) }()
		return sayName(t, h)
	})
	return status
}

var onLoopback = &netlink.Addr{IPNet: netlink.NewIPNet(net.IPv4(10, 66, 0, 100))}

// Servers are taken out by their checks, down to the sorry server. The next holder begins with what the last one knew.
func TestServers(t *testing.T) {
	hosts := nstest.Hosts(t, 4)
	one, two, client := realServer(t, hosts[0]), realServer(t, hosts[1]), hosts[3]
	realServer(t, hosts[2])
	lo := &netlink.Device{Index: 1, Name: "lo"}
	if err := netlink.AddrAdd(lo, onLoopback); err != nil { // the holder could be a real server too
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = netlink.AddrDel(lo, onLoopback) })
	pool3 := []string{"servers", "10.66.0.1 10.66.0.2:80/50", "sorry_server", "10.66.0.3"}
	params := quick(slices.Concat(pool3, []string{"check", "http", "check_port", "81", "check_path", "/up", "check_host", "shop.example", "check_status", "200 204"})...)
	c := pooltest.New("test", params)
	r := started(t, c, params)
	one.Store(http.StatusInternalServerError)
	awaitFaults(t, r, c, "10.66.0.1 check out=true", nil)
	awaitMember(t, client, "host2")
	two.Store(http.StatusFound)
	awaitFaults(t, r, c, "10.66.0.1 check out=true, 10.66.0.2:80 check out=true", nil)
	awaitMember(t, client, "host3")
	one.Store(http.StatusOK)
	awaitFaults(t, r, c, "10.66.0.2:80 check out=true", nil)
	awaitMember(t, client, "host1")

	run(t, r, "stop", params, 0, "")
	c.Change(func(f *pool.Facts) {
		f.Faults["other"] = pool.FormatFaults([]pool.Fault{{Backend: "10.66.0.2:80", Cause: pool.CauseCheck, Out: true}})
	})
	slow := maps.Clone(params)
	slow["check_interval"] = "1h"
	run(t, r, "start", slow, 0, "")
	awaitMember(t, client, "host1")
	c.Change(func(f *pool.Facts) { delete(f.Faults, "other") })

	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "10.66.0.2-80"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	run(t, r, resources.ReloadAgent, quick(slices.Concat(pool3, []string{"check", "command", "check_timeout", "10s", "check_command", "test -e " + dir + "/{address}-{port}"})...), 0, "")
	awaitFaults(t, r, c, "10.66.0.1 check out=true", nil)
	awaitMember(t, client, "host2")
}

// Two balancers have their own ports and servers on one address, also without a coordinator. Neither touches the address.
func TestSharedAddress(t *testing.T) {
	hosts := nstest.Hosts(t, 3)
	enableForwarding(t)
	c := pooltest.New("test", nil)
	c.Change(func(f *pool.Facts) { f.CutOff = true })
	r := New(cluster.Config{RunDir: t.TempDir(), Host: c})
	t.Cleanup(r.Close)
	do := func(i int, operation string, want resources.ExitCode) {
		t.Helper()
		params := map[string]string{"ip": "10.66.0.99", "manage_ip": "no", "way": "nat", "ports": fmt.Sprint(8000 + i), "servers": hosts[i].IP.String() + ":80"}
		if res := r.Run(t.Context(), resources.Request{Agent: Agent, Resource: fmt.Sprint("pool", i), Node: "test", Operation: operation, Params: params}); res.Code != want {
			t.Fatalf("%s: got %+v, want %d", operation, res, want)
		}
	}
	for i, h := range hosts[:2] {
		h.In(t, func() error { return sayName(t, h) })
		do(i, resources.Monitor, resources.NotRunning)
		do(i, resources.Start, resources.OK)
		do(i, resources.Monitor, resources.OK)
	}
	for i, h := range hosts[:2] {
		if name, _ := visitAt(t, hosts[2], fmt.Sprint("10.66.0.99:", 8000+i)); name != h.Name {
			t.Errorf("%s answers for the pool of %s", name, h.Name)
		}
		do(i, resources.Stop, resources.OK)
		do(i, resources.Monitor, resources.NotRunning)
	}
	if here, err := dataplane.IsLocal(netip.MustParseAddr("10.66.0.99")); !here || err != nil {
		t.Errorf("the address is gone: %v", err)
	}
}

// A member that fails one port stays in while no other serves all ports, and before the sorry server.
func TestSparedMembers(t *testing.T) {
	a, b := pool.Member{Node: "a", Weight: 1}, pool.Member{Node: "b", Weight: 1}
	for _, c := range []struct {
		failing, out string
		sorry        bool
	}{
		{"a:443", "a", false},
		{"a:443 b:443", "", false},
		{"a:80 a:443 b:443", "a", false},
		{"a:80 b:443", "", false},
		{"a:443 b:443", "", true},
		{"a:80 a:443 b:80 b:443", "a b", true},
	} {
		backends := []pool.Member{a, b}
		var results []result
		for _, m := range backends {
			for _, port := range []uint16{80, 443} {
				x := result{member: m, port: port}
				if slices.Contains(strings.Fields(c.failing), fmt.Sprint(m.Node, ":", port)) {
					x.cause = pool.CauseRefuses
				}
				results = append(results, x)
			}
		}
		if c.sorry {
			backends = append(backends, pool.Member{Node: "sorry", Weight: 1, Server: true, Sorry: true})
		}
		faults, _ := newPaths(pool.Check{Rise: 1, Fall: 1}, nil, time.Now()).update(results, backends, time.Now())
		var out []string
		for _, f := range faults {
			if f.Out {
				out = append(out, f.Backend)
			}
		}
		if got := strings.Join(slices.Compact(out), " "); got != c.out {
			t.Errorf("%+v: %q is out", c, got)
		}
	}
}

// A member that has fallen silent, as when its firewall was narrowed to clients, is not out forever.
func TestRetrial(t *testing.T) {
	backends := []pool.Member{{Node: "a", Weight: 1}, {Node: "b", Weight: 1}}
	now := time.Now()
	p := newPaths(pool.Check{Rise: 1, Fall: 1}, nil, now)
	for i, step := range []struct {
		after           time.Duration
		cause           pool.Cause
		asked, answered bool
		want            string
	}{
		{want: "[]"},
		{after: time.Second, cause: pool.CauseSilent, want: "[true]"},
		{after: retrialTime, cause: pool.CauseSilent, want: "[false]"},
		{after: time.Second, cause: pool.CauseSilent, asked: true, want: "[true]"},
		{after: time.Minute, cause: pool.CauseSilent, want: "[true]"},
		{after: retrialTime, cause: pool.CauseSilent, asked: true, answered: true, want: "[]"},
		{after: trustTime / 2, cause: pool.CauseSilent, want: "[]"},
		{after: trustTime, cause: pool.CauseSilent, want: "[false]"},
	} {
		now = now.Add(step.after)
		faults, _ := p.update([]result{{member: backends[0], port: 80, cause: step.cause, otherSource: true, watchable: true, asked: step.asked, answered: step.answered}}, backends, now)
		var out []bool
		for _, f := range faults {
			out = append(out, f.Out)
		}
		if got := fmt.Sprint(out); got != step.want {
			t.Errorf("step %d: out is %s, want %s", i, got, step.want)
		}
	}
}

// A server that passes its check, but lacks the virtual IP, is reported.
func TestServerWithoutTheAddress(t *testing.T) {
	hosts := nstest.Hosts(t, 2)
	realServer(t, hosts[0])
	realServer(t, hosts[1])
	hosts[1].In(t, func() error {
		return netlink.AddrDel(&netlink.Device{Index: 1, Name: "lo"}, onLoopback)
	})
	params := quick("servers", "10.66.0.1 10.66.0.2")
	c := pooltest.New("test", params)
	awaitFaults(t, started(t, c, params), c, "10.66.0.2 path out=false", nil)
}
