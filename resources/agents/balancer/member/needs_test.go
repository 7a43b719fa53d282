package member

import (
	"context"
	"net"
	"net/netip"
	"os/exec"
	"testing"
	"time"

	"paceline/resources/agents/balancer/pool"
	"paceline/resources/agents/balancer/pool/pooltest"
	"paceline/resources/cluster"
	"paceline/resources/nstest"
)

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("gave up waiting for %s", what)
		}
	}
}

// newRunner returns an agent whose rules are removed after the test.
func newRunner(t *testing.T, c cluster.Config) *Runner {
	c.RunDir = t.TempDir()
	r := New(c)
	t.Cleanup(func() {
		r.Close()
		if err := r.kernel.RemoveMember("front", netip.MustParseAddr(service["ip"])); err != nil {
			t.Error(err)
		}
		r.kernel.Close()
	})
	return r
}

// The weight is 0 while the needed attribute is missing or 0, and the member runs on.
func TestNeeds(t *testing.T) {
	nstest.Hosts(t, 1)
	c := pooltest.New("test", service)
	other := pool.Member{Address: netip.MustParseAddr("10.66.0.1"), Weight: 100}
	c.Change(func(f *pool.Facts) { f.Attributes["other"] = other.String() })
	r := newRunner(t, cluster.Config{Host: c})
	params := map[string]string{"balancer": "front", "needs": "web-ok", "weight": "50", "health_port": "8099"}
	run(t, r, "start", time.Minute, params, 0, "")
	for _, value := range []string{"", "1", "0", "3000"} {
		if err := c.SetTransient(t.Context(), "test", "web-ok", value); err != nil {
			t.Fatal(err)
		}
		weight, unmet, instead := 50, "", netip.Addr{}
		if value == "" || value == "0" {
			weight, unmet, instead = 0, "web-ok", other.Address
		}
		eventually(t, "the weight for the value "+value, func() bool { m := says(t, c); return m.Weight == weight && m.Unmet == unmet })
		run(t, r, "monitor", time.Minute, params, 0, "")
		s := r.loops.Get("member")
		s.mu.Lock()
		if percent := int(s.health.percent.Load()); percent != 2*weight || s.last.Instead != instead {
			t.Errorf("with the value %q the health port says %d %%, and local clients go to %v", value, percent, s.last.Instead)
		}
		s.mu.Unlock()
	}
}

// slowCommits is a cluster in which each commit first calls a function.
type slowCommits struct {
	*pooltest.Cluster
	before func()
}

func (c *slowCommits) SetTransient(ctx context.Context, node, name, value string) error {
	c.before()
	return c.Cluster.SetTransient(ctx, node, name, value)
}

// The delayed removal after a stop does not take the rules of a start that is still committing.
func TestStartWhileRulesExpire(t *testing.T) {
	nstest.Hosts(t, 1)
	c := &slowCommits{Cluster: pooltest.New("test", service), before: func() {}}
	r := newRunner(t, cluster.Config{Host: c})
	r.linger = 300 * time.Millisecond
	params := map[string]string{"balancer": "front", "drain": "0s"}
	run(t, r, "start", time.Minute, params, 0, "")
	s := r.loops.Stop("member")
	r.loops.Start(t.Context(), "member", s, func(context.Context) {}) // without a loop that commits beside the test
	run(t, r, "stop", time.Minute, params, 0, "")
	c.before = func() { time.Sleep(2 * r.linger) }
	run(t, r, "start", time.Minute, params, 0, "")
	run(t, r, "monitor", time.Minute, params, 0, "")
}

// A firewall that is loaded while the member runs applies to its clients.
func TestFirewallArrivesLater(t *testing.T) {
	nstest.NeedRoot(t)
	if _, err := exec.LookPath("nft"); err != nil {
		t.Skip("needs nft (Debian: apt-get install nftables)")
	}
	nft := func(rules string) {
		if out, err := exec.Command("nft", rules).CombinedOutput(); err != nil {
			t.Fatalf("nft: %v\n%s", err, out)
		}
	}
	hosts := nstest.Hosts(t, 2)
	echo(t)
	c := pooltest.New("test", service)
	r := newRunner(t, cluster.Config{Host: c})
	run(t, r, "start", time.Minute, plain, 0, "")
	holder(t, hosts[0], []pool.Member{*says(t, c)})
	connects := func() (ok bool) {
		hosts[1].In(t, func() error {
			conn, err := net.DialTimeout("tcp", "10.66.0.100:80", 200*time.Millisecond)
			if ok = err == nil; ok {
				return conn.Close()
			}
			return nil
		})
		return ok
	}
	eventually(t, "a client to be served", connects)
	nft("table ip wall { chain input { type filter hook input priority 10; ct status dnat accept; tcp dport 80 drop; }; }")
	defer nft("delete table ip wall")
	eventually(t, "the firewall to apply", func() bool { return !connects() })
	nft("insert rule ip wall input ip saddr 10.66.0.2 accept")
	eventually(t, "an admitted client to be served", connects)
}
