package integration

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/membership"
	"paceline/integration/cluster"
)

// A daemon that crashes leaves its resources running, and finds them again: no client notices (safety rule 7).
//
// A crash is not announced, so this holds only if the next daemon is up before the node's suspicion expires; after that, fencing is
// correct. Reading the program from disk can use up that time, so it is kept in memory. An attempt that ends in a fencing
// after a late restart is audited and repeated. A daemon that is never up in time fails the test.
func TestDaemonCrash(t *testing.T) {
	o := storyLab(t, 3)
	keepInMemory(t, filepath.Join(binaries(t), "pacelined"))
	grace := membership.LAN.Suspicion(3)
	for attempt, late := 1, true; late; attempt++ {
		if attempt > 3 {
			t.Fatalf("the daemon was never back within %v", grace)
		}
		late = false
		t.Run(fmt.Sprint("attempt ", attempt), func(t *testing.T) {
			c := start(t, cluster.Options{Lab: o})
			must(t, c.Load(t.Context(), shop))
			s := await(t, c, "the shop to open", allUp)
			node := cluster.Together(s, "ip", "web")
			crashed, before := incarnation(s, node), audit(t, c).Starts
			ping, err := c.Client().Ping(t.Context(), netip.MustParseAddr(vip), 10*time.Millisecond)
			must(t, err)
			defer ping.Stop()
			away := crashDaemon(t, c, node)
			await(t, c, "the node to be back, or the shop to open elsewhere", func(s *api.Status) bool {
				if on := cluster.Together(s, "ip", "web"); on != node {
					return open(s)
				}
				return allUp(s) && incarnation(s, node) != crashed
			})
			t.Logf("the daemon was away for %v", away)
			if late = away > grace && !c.Node(node).On(); late {
				audit(t, c)
				return
			}
			if out := ping.Report().Longest(); out.Length() > 200*time.Millisecond {
				t.Errorf("the address was silent for %v", out.Length())
			}
			if after := audit(t, c).Starts; after != before {
				t.Errorf("resources were touched: %d starts before, %d after", before, after)
			}
			notFenced(t, c)
		})
	}
}

// crashDaemon kills a node's daemon and starts it again. It returns the time until the new daemon ran as a member, or the node was fenced.
func crashDaemon(t *testing.T, c *cluster.Cluster, node string) time.Duration {
	t.Helper()
	n, began := c.Node(node), time.Now()
	must(t, c.KillDaemon(t.Context(), node))
	if err := c.StartDaemon(t.Context(), node); err != nil && n.On() {
		t.Fatal(err)
	}
	for ; n.On() && time.Since(began) < storyMax; time.Sleep(5 * time.Millisecond) {
		if client, err := c.API(node); err == nil {
			if h, err := client.Health(t.Context()); err == nil && h.Cluster != "" { // the socket answers earlier
				break
			}
		}
	}
	return time.Since(began)
}

// keepInMemory locks a file into the page cache until the test ends.
func keepInMemory(t *testing.T, path string) {
	t.Helper()
	f, err := os.Open(path)
	must(t, err)
	defer func() { must(t, f.Close()) }()
	info, err := f.Stat()
	must(t, err)
	pages, err := syscall.Mmap(int(f.Fd()), 0, int(info.Size()), syscall.PROT_READ, syscall.MAP_SHARED|syscall.MAP_POPULATE)
	must(t, err)
	t.Cleanup(func() { must(t, syscall.Munmap(pages)) })
	if err := syscall.Mlock(pages); err != nil {
		t.Logf("%s is read into memory, but not locked there: %v", path, err)
	}
}
