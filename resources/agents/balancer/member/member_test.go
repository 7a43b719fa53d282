package member

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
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

func TestMain(m *testing.M) { os.Exit(nstest.Main(m)) }

func run(t *testing.T, r *Runner, operation string, timeout time.Duration, params map[string]string, want resources.ExitCode, reason string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	req := resources.Request{Agent: Agent, Resource: "member", Node: "test", Operation: operation, Timeout: timeout, Params: params}
	if operation == resources.Monitor {
		req.Interval = time.Second
	}
	if res := r.Run(ctx, req); res.Code != want || !strings.Contains(res.Reason, reason) {
		t.Fatalf("%s: got %+v, want %d %q", operation, res, want, reason)
	}
}

var (
	service = map[string]string{"ip": "10.66.0.100", "ports": "80"}
	plain   = map[string]string{"balancer": "front"}
)

// says is what the node tells the cluster; nil: nothing.
func says(t *testing.T, c *pooltest.Cluster) *pool.Member {
	t.Helper()
	f, _ := c.Pool("front")
	text, ok := f.Attributes["test"]
	if !ok {
		return nil
	}
	m, err := pool.ParseMember(text)
	if err != nil {
		t.Fatal(err)
	}
	return &m
}

// echo answers on a port, and stays with whoever talks to it.
func echo(t *testing.T) {
	l, err := net.Listen("tcp", ":80")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() { _, _ = io.Copy(c, c) }()
		}
	}()
}

// holder makes a host hand everything to the test's own node.
func holder(t *testing.T, h *nstest.Host, members []pool.Member) {
	t.Helper()
	s, err := pool.ReadService(service)
	if err != nil {
		t.Fatal(err)
	}
	k := &dataplane.Kernel{}
	t.Cleanup(k.Close)
	h.In(t, func() error {
		l, err := netlink.LinkByName("eth0")
		if err != nil {
			return err
		}
		if err := k.SetHolder(dataplane.Holder{Balancer: "front", Service: s, Link: l.Attrs().Index, Members: members}); err != nil {
			return err
		}
		a, err := netlink.ParseAddr("10.66.0.100/32")
		if err != nil {
			return err
		}
		return netlink.AddrAdd(l, a)
	})
}

// A stop waits for who still talks, and not for who is silent; the balancer knows from its begin.
func TestDrain(t *testing.T) {
	if testing.Short() {
		t.Skip("a drain takes seconds: left out with -short")
	}
	hosts := nstest.Hosts(t, 2)
	echo(t)
	c := pooltest.New("test", service)
	r := New(cluster.Config{RunDir: t.TempDir(), Host: c})
	t.Cleanup(r.Close)
	run(t, r, "monitor", 5*time.Second, plain, 7, "")
	run(t, r, "start", 5*time.Second, plain, 0, "")
	run(t, r, "monitor", 5*time.Second, plain, 0, "")
	m := says(t, c)
	if m == nil || m.Weight != 100 || m.Address != netip.MustParseAddr("10.66.0.99") || m.MAC == [6]byte{} || m.Leaving {
		t.Fatalf("the node says %+v", m)
	}
	holder(t, hosts[0], []pool.Member{*m})
	var talks net.Conn
	hosts[1].In(t, func() (err error) {
		talks, err = net.DialTimeout("tcp", "10.66.0.100:80", 5*time.Second)
		return err
	})
	defer talks.Close()
	var finished atomic.Bool
	done := make(chan error, 1)
	go func() { // a client that stays active until well after the drain has begun
		b := make([]byte, 5)
		for draining := 0; draining < 50; time.Sleep(50 * time.Millisecond) {
			_ = talks.SetDeadline(time.Now().Add(time.Minute))
			if _, err := talks.Write([]byte("hello")); err != nil {
				done <- err
				return
			}
			if _, err := io.ReadFull(talks, b); err != nil {
				done <- err
				return
			}
			if m := says(t, c); m == nil {
				done <- errors.New("the node has left the pool")
				return
			} else if m.Leaving {
				draining++
			}
		}
		finished.Store(true)
		done <- talks.Close()
	}()
	run(t, r, "stop", time.Minute, plain, 0, "")
	if !finished.Load() {
		t.Errorf("the stop did not wait for a connection in use")
	}
	if err := <-done; err != nil {
		t.Errorf("a connection in use ended: %v", err)
	}
	if m := says(t, c); m != nil {
		t.Errorf("after its stop the node says %+v", m)
	}
	run(t, r, "monitor", 5*time.Second, plain, 7, "")
	run(t, r, "stop", 5*time.Second, plain, 0, "")
}

// The other backends learn of a drain before the holder does, so that they pass on what a new holder sends them instead of resetting it.
func TestBackendsKnowOfADrainFirst(t *testing.T) {
	nstest.Hosts(t, 1)
	c := pooltest.New("test", service)
	dir := t.TempDir()
	r := New(cluster.Config{RunDir: dir, Host: c})
	t.Cleanup(r.Close)
	other := pool.Member{Address: netip.MustParseAddr("10.66.0.1"), Weight: 100, Notice: true}
	c.Change(func(f *pool.Facts) { f.Attributes["other"] = other.String() })
	run(t, r, "start", time.Minute, plain, 0, "")
	if got := r.loops.Get("member").last.Draining; len(got) != 1 || got[0] != other.Address {
		t.Errorf("unknown packets go to %v, want %s", got, other.Address)
	}
	if !other.Takes() {
		t.Error("the holder reacts to a notice")
	}

	published := &attributeLog{Cluster: c}
	stopping := New(cluster.Config{RunDir: dir, Host: published})
	t.Cleanup(stopping.Close)
	r.Close()
	run(t, stopping, "stop", time.Minute, plain, 0, "")
	all := published.entries
	if len(all) < 2 || !strings.Contains(all[0].text, "notice") || strings.Contains(all[0].text, "leaving") || !strings.Contains(all[1].text, "leaving") {
		t.Fatalf("a stop publishes %v, want a notice and then the drain", all)
	}
	if gap := all[1].at.Sub(all[0].at); gap < notice {
		t.Errorf("the drain follows its notice after %v, want at least %v", gap, notice)
	}
}

// attributeLog records the attributes that a backend publishes.
type attributeLog struct {
	*pooltest.Cluster
	entries []attributeEntry
}

type attributeEntry struct {
	text string
	at   time.Time
}

func (l *attributeLog) SetTransient(ctx context.Context, node, name, value string) error {
	l.entries = append(l.entries, attributeEntry{value, time.Now()})
	return l.Cluster.SetTransient(ctx, node, name, value)
}

// Nobody is waited for longer than said, nor by a node that is cut off: it must be rid of what it runs in time.
func TestDrainEnds(t *testing.T) {
	if testing.Short() {
		t.Skip("a drain takes seconds: left out with -short")
	}
	nstest.Hosts(t, 1)
	echo(t)
	c := pooltest.New("test", service)
	r := New(cluster.Config{RunDir: t.TempDir(), Host: c})
	t.Cleanup(r.Close)
	talks, err := net.Dial("tcp", "10.66.0.99:80")
	if err != nil {
		t.Fatal(err)
	}
	defer talks.Close()
	go func() {
		for t.Context().Err() == nil {
			if _, err := talks.Write([]byte("x")); err != nil {
				return
			}
			time.Sleep(50 * time.Millisecond)
		}
	}()
	hasty := map[string]string{"balancer": "front", "drain": "2s"}
	run(t, r, "start", 5*time.Second, hasty, 0, "")
	began := time.Now()
	run(t, r, "stop", 20*time.Second, hasty, 0, "")
	if took := time.Since(began); took < 2*time.Second || took > 5*time.Second {
		t.Errorf("a drain of 2 s took %v", took)
	}
	run(t, r, "start", 5*time.Second, plain, 0, "")
	c.Change(func(f *pool.Facts) { f.CutOff = true })
	began = time.Now()
	run(t, r, "stop", 20*time.Second, plain, 0, "")
	if took := time.Since(began); took > time.Second {
		t.Errorf("a node that is cut off waited for %v", took)
	}
}

// A node whose link is back is given orders a moment before its agents know that it is cut off no more: the start waits for that, and is no failure.
func TestStartAfterACut(t *testing.T) {
	nstest.Hosts(t, 1)
	c := pooltest.New("test", service)
	c.Change(func(f *pool.Facts) { f.CutOff = true })
	r := New(cluster.Config{RunDir: t.TempDir(), Host: c})
	t.Cleanup(r.Close)
	run(t, r, "start", time.Second, plain, 1, "isolated from the cluster")
	back := time.AfterFunc(200*time.Millisecond, func() { c.Change(func(f *pool.Facts) { f.CutOff = false }) })
	defer back.Stop()
	run(t, r, "start", 20*time.Second, plain, 0, "")
	if m := says(t, c); m == nil || m.Leaving {
		t.Errorf("the node says %+v", m)
	}
}

// A weight changes live, and a slow start ends with all of it.
func TestWeights(t *testing.T) {
	nstest.Hosts(t, 1)
	c := pooltest.New("test", service)
	r := New(cluster.Config{RunDir: t.TempDir(), Host: c})
	t.Cleanup(r.Close)
	run(t, r, "start", 5*time.Second, map[string]string{"balancer": "front", "slow_start": "1h"}, 0, "")
	if m := says(t, c); m == nil || m.Weight != 100/steps {
		t.Errorf("a slow start begins with %+v", m)
	}
	run(t, r, "stop", 5*time.Second, plain, 0, "")
	run(t, r, "start", 5*time.Second, map[string]string{"balancer": "front", "slow_start": "1s"}, 0, "")
	for end := time.Now().Add(time.Minute); says(t, c).Weight != 100; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("a slow start ends with %+v", says(t, c))
		}
	}
	run(t, r, "reload-agent", 5*time.Second, map[string]string{"balancer": "front", "weight": "7"}, 0, "")
	if m := says(t, c); m.Weight != 7 {
		t.Errorf("after the change the node says %+v", m)
	}
	run(t, r, "stop", 5*time.Second, plain, 0, "")
}

func TestBadInput(t *testing.T) {
	nstest.Hosts(t, 1)
	r := New(cluster.Config{RunDir: t.TempDir(), Host: pooltest.New("test", nil)})
	t.Cleanup(r.Close)
	run(t, r, "start", time.Second, plain, 1, "balancer front is not in the configuration")
	run(t, r, "start", time.Second, map[string]string{"balancer": "front", "weight": "1000"}, 6, "weight")
	elsewhere := New(cluster.Config{RunDir: t.TempDir(), Host: pooltest.New("test", map[string]string{"ip": "192.0.2.1", "ports": "80"})})
	t.Cleanup(elsewhere.Close)
	run(t, elsewhere, "start", time.Second, plain, 1, "this node has no address in the subnet of 192.0.2.1: use way=nat for backends in other subnets")
	outside := New(cluster.Config{RunDir: t.TempDir()})
	t.Cleanup(outside.Close)
	run(t, outside, "start", time.Second, plain, 5, "only inside the paceline daemon")
	run(t, outside, "stop", time.Second, plain, 0, "")
}

// Somebody removes the rules: a monitor sees it, and a restart mends it.
func TestRulesAreGone(t *testing.T) {
	nstest.Hosts(t, 1)
	r := New(cluster.Config{RunDir: t.TempDir(), Host: pooltest.New("test", service)})
	t.Cleanup(r.Close)
	run(t, r, "start", 5*time.Second, plain, 0, "")
	if err := r.kernel.RemoveMember("front", netip.MustParseAddr("10.66.0.100")); err != nil {
		t.Fatal(err)
	}
	run(t, r, "monitor", 5*time.Second, plain, 1, "were removed outside the cluster")
	run(t, r, "stop", 10*time.Second, plain, 0, "")
	run(t, r, "start", 5*time.Second, plain, 0, "")
	run(t, r, "monitor", 5*time.Second, plain, 0, "")
}
