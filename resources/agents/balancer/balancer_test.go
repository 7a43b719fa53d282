package balancer

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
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

func TestMain(m *testing.M) { os.Exit(nstest.Main(m)) }

func run(t *testing.T, r *Runner, operation string, params map[string]string, want resources.ExitCode, reason string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	req := resources.Request{Agent: Agent, Resource: "front", Node: "test", Operation: operation, Timeout: 10 * time.Second, Params: params}
	if operation == resources.Monitor {
		req.Interval = time.Second
	}
	if res := r.Run(ctx, req); res.Code != want || !strings.Contains(res.Reason, reason) {
		t.Fatalf("%s: got %+v, want %d %q", operation, res, want, reason)
	}
}

var params = map[string]string{"ip": "10.66.0.100", "ports": "80", "dad": "no"}

// serve makes a host a member, which says its name.
func serve(t *testing.T, h *nstest.Host) string {
	t.Helper()
	s, err := pool.ReadService(params)
	if err != nil {
		t.Fatal(err)
	}
	self, _ := netip.AddrFromSlice(h.IP.To4())
	k := &dataplane.Kernel{}
	t.Cleanup(k.Close)
	h.In(t, func() error {
		l, err := netlink.LinkByName("eth0")
		if err != nil {
			return err
		}
		if err := k.SetMember(dataplane.Member{Balancer: "front", Service: s, Link: l.Attrs().Index, Self: self}); err != nil {
			return err
		}
		return sayName(t, h)
	})
	return pool.Member{Address: self, Weight: 100}.String()
}

// sayName answers on port 80 with a host's name. Call it on that host.
func sayName(t *testing.T, h *nstest.Host) error {
	listener, err := net.Listen("tcp", ":80")
	if err != nil {
		return err
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			fmt.Fprintln(c, h.Name)
		}
	}()
	return nil
}

// visit connects from a host, and returns who answers.
func visit(t *testing.T, from *nstest.Host) (name string, c net.Conn) {
	t.Helper()
	return visitAt(t, from, "10.66.0.100:80")
}

func visitAt(t *testing.T, from *nstest.Host, address string) (name string, c net.Conn) {
	t.Helper()
	from.In(t, func() (err error) {
		c, err = net.DialTimeout("tcp", address, 5*time.Second)
		return err
	})
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(5 * time.Second))
	name, err := bufio.NewReader(c).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(name), c
}

// awaitMember waits until all new connections go to one member.
func awaitMember(t *testing.T, from *nstest.Host, want string) {
	t.Helper()
	for end := time.Now().Add(5 * time.Second); time.Now().Before(end); {
		same := true
		for range 12 {
			name, c := visit(t, from)
			c.Close()
			same = same && name == want
		}
		if same {
			return
		}
	}
	t.Fatalf("new connections do not go to %s alone", want)
}

// awaitOnlyBackend waits until the installed rules know no other backend.
func awaitOnlyBackend(t *testing.T, r *Runner, want *nstest.Host) {
	t.Helper()
	for end := time.Now().Add(5 * time.Second); ; time.Sleep(time.Millisecond) {
		rules := r.loops.Get("front").rules()
		if rules != nil && len(rules.Members) == 1 && rules.Members[0].Address.String() == want.IP.String() {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the rules are %+v, want only %s as a backend", rules, want.Name)
		}
	}
}

// The rules follow the pool, and go on while the daemon is away.
func TestFollowsThePool(t *testing.T) {
	hosts := nstest.Hosts(t, 3)
	one, two := serve(t, hosts[0]), serve(t, hosts[1])
	c := pooltest.New("test", params)
	c.Change(func(f *pool.Facts) { f.Attributes["one"] = one })
	dir := t.TempDir()
	r := New(cluster.Config{RunDir: dir, Host: c})
	run(t, r, "monitor", params, 7, "")
	run(t, r, "start", params, 0, "")
	run(t, r, "monitor", params, 0, "")
	run(t, r, "start", params, 0, "")
	awaitMember(t, hosts[2], "host1")
	_, kept := visit(t, hosts[2])
	c.Change(func(f *pool.Facts) { delete(f.Attributes, "one"); f.Attributes["two"] = two })
	awaitMember(t, hosts[2], "host2")
	r.Close()
	awaitMember(t, hosts[2], "host2")
	r = New(cluster.Config{RunDir: dir, Host: c})
	t.Cleanup(r.Close)
	run(t, r, "monitor", params, 0, "")
	c.Change(func(f *pool.Facts) { f.Attributes["one"] = one; f.Lost = []string{"two"} })
	awaitOnlyBackend(t, r, hosts[0]) // a connection that the lost member is still given may fail
	awaitMember(t, hosts[2], "host1")
	if _, err := kept.Write([]byte("x")); err != nil {
		t.Errorf("a connection that was there before is gone: %v", err)
	}
	run(t, r, "stop", params, 0, "")
	// Neighbours with a stale ARP entry still send here. That is forwarded for a moment, and then no more.
	if name, _ := visit(t, hosts[2]); name != "host1" {
		t.Errorf("right after the stop %s answers", name)
	}
	run(t, r, "monitor", params, 7, "")
	run(t, r, "stop", params, 0, "")
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		there, err := r.kernel.HasHolder("front", netip.MustParseAddr("10.66.0.100"))
		if err != nil || time.Now().After(end) {
			t.Fatalf("the rules stay for longer than a moment: %v", err)
		}
		if !there {
			break
		}
	}
}

// A start cancels the delayed removal of the last stop's rules.
func TestRestartKeepsRules(t *testing.T) {
	nstest.Hosts(t, 1)
	r := started(t, pooltest.New("test", params), params)
	run(t, r, "stop", params, 0, "")
	run(t, r, "start", params, 0, "")
	due := make(chan struct{})
	r.expiry.After("another", linger+100*time.Millisecond, func() { close(due) })
	<-due
	run(t, r, "monitor", params, 0, "")
}

// What cannot work is said in words, and leaves nothing behind.
func TestBadInput(t *testing.T) {
	nstest.Hosts(t, 1)
	r := New(cluster.Config{RunDir: t.TempDir(), Host: pooltest.New("test", params)})
	t.Cleanup(r.Close)
	for _, c := range []struct {
		name, value string
		code        resources.ExitCode
		want        string
	}{
		{"ports", "80 80", 6, "parameter ports: 80 is listed twice"},
		{"ports", "", 6, "parameter ports: at least one port is required"},
		{"protocol", "icmp", 6, "protocol"},
		{"ip", "192.0.2.1", 1, "no interface has a subnet that contains 192.0.2.1"},
		{"nic", "eth7", 1, "interface eth7 does not exist on this node"},
		{"way", "nat", 2, "set net.ipv4.ip_forward=1"},
	} {
		wrong := map[string]string{"ip": "10.66.0.100", "ports": "80", c.name: c.value}
		run(t, r, "start", wrong, c.code, c.want)
		if there, err := r.kernel.HasHolder("front", netip.MustParseAddr("10.66.0.100")); there || err != nil {
			t.Errorf("%s=%s left rules behind: %v", c.name, c.value, err)
		}
	}
	outside := New(cluster.Config{RunDir: t.TempDir()})
	t.Cleanup(outside.Close)
	run(t, outside, "monitor", params, 7, "")
	run(t, outside, "start", params, 5, "only inside the paceline daemon")
	run(t, outside, "stop", params, 0, "")
}

// An address that another host has is refused, and no rule for it is left behind.
func TestAddressInUse(t *testing.T) {
	hosts := nstest.Hosts(t, 1)
	r := New(cluster.Config{RunDir: t.TempDir(), Host: pooltest.New("test", params)})
	t.Cleanup(r.Close)
	taken := map[string]string{"ip": hosts[0].IP.String(), "ports": "80"}
	run(t, r, "start", taken, 1, "is already in use")
	if there, err := r.kernel.HasHolder("front", netip.MustParseAddr("10.66.0.1")); there || err != nil {
		t.Errorf("rules were left behind: %v", err)
	}
}

// Somebody removes the rules, as a flush does on old kernels: a monitor sees it, and a restart mends it.
func TestRulesAreGone(t *testing.T) {
	nstest.Hosts(t, 1)
	r := New(cluster.Config{RunDir: t.TempDir(), Host: pooltest.New("test", params)})
	t.Cleanup(r.Close)
	run(t, r, "start", params, 0, "")
	if err := r.kernel.RemoveHolder("front", netip.MustParseAddr("10.66.0.100")); err != nil {
		t.Fatal(err)
	}
	run(t, r, "monitor", params, 1, "rules were removed outside the cluster")
	run(t, r, "stop", params, 0, "")
	run(t, r, "start", params, 0, "")
	run(t, r, "monitor", params, 0, "")
	run(t, r, "stop", params, 0, "")
}
