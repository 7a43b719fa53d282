package cluster

import (
	"net/netip"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/agent/network/membership"
	"paceline/integration/lab/cluster"
)

// A daemon that crashes leaves its resources running, and finds them again: no client notices (safety rule 7). It is restarted only after
// gossip has reported it failed, so it is its closed port that saves the node.
func TestDaemonCrash(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	must(t, c.Load(t.Context(), shop))
	s := await(t, c, "the shop to open", allUp)
	node := cluster.Together(s, "ip", "web")
	crashed, before := incarnation(s, node), audit(t, c).Starts
	ping, err := c.Client().Ping(t.Context(), netip.MustParseAddr(vip), 10*time.Millisecond)
	must(t, err)
	defer ping.Stop()
	must(t, c.KillDaemon(t.Context(), node))
	time.Sleep(membership.LAN.Detect(3)) // the outage itself
	must(t, c.StartDaemon(t.Context(), node))
	await(t, c, "the node to be back", func(s *api.Status) bool { return allUp(s) && incarnation(s, node) != crashed })
	if out := ping.Report().LongestLoss(); out > 200*time.Millisecond {
		t.Errorf("the address was silent for %v", out)
	}
	if after := audit(t, c).Starts; after != before {
		t.Errorf("resources were touched: %d starts before, %d after", before, after)
	}
	notFenced(t, c)
}

// A real pause of the whole node, longer than its lease, costs nothing. A power cut is not waited for.
func TestNodeTimeout(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 3)})
	must(t, c.Load(t.Context(), shop+"\nproperty node-timeout=20s\n"))
	s := await(t, c, "the shop to open", allUp)
	node, before := cluster.Together(s, "ip", "web"), audit(t, c).Starts
	awaitTrust(t, c, s.Coordinator, node)
	must(t, c.Node(node).Pause())
	time.Sleep(8 * time.Second) // the stall itself
	must(t, c.Node(node).Resume())
	await(t, c, "the node to be back", allUp)
	if after := audit(t, c).Starts; after != before {
		t.Errorf("resources were touched: %d starts before, %d after", before, after)
	}
	notFenced(t, c)

	cut := time.Now()
	must(t, c.Node(node).Kill())
	await(t, c, "the shop to open elsewhere", func(s *api.Status) bool { return open(s) && cluster.Together(s, "ip", "web") != node })
	if took := time.Since(cut); took > 15*time.Second {
		t.Errorf("a node without power was waited for: recovered after %v", took)
	}
}
