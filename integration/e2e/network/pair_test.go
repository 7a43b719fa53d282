package network

import (
	"context"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
)

// pairConfiguration is that of docs/how-to/two-nodes.md, with the lab's address.
func pairConfiguration(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../../docs/how-to/two-nodes.md")
	must(t, err)
	_, text, _ := strings.Cut(string(page), "## Without fencing")
	_, text, _ = strings.Cut(text, "```\n")
	text, _, _ = strings.Cut(text, "```\n")
	return strings.Replace(text, "10.0.0.100", vip, 1)
}

func TestPairWithoutFencing(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 2)})
	ctx, cancel := context.WithTimeout(t.Context(), 3*storyMax)
	defer cancel()
	must(t, c.Load(ctx, pairConfiguration(t)))
	onNode1 := func(s *api.Status) bool {
		return cluster.Online(s, "node1", "node2") && s.Quorum.Total == 2 && cluster.Where(s, "ip") == "node1" && cluster.Quiet(s)
	}
	await(t, c, "the address on node1", onNode1)
	out, err := c.Run(ctx, "node1", "configure", "primitive", "data", "ocf:paceline:filelease", "params", "path=/srv/lease", "meta", "safe-to-duplicate=true")
	if err == nil || !strings.Contains(out+err.Error(), "data cannot be safe-to-duplicate") {
		t.Errorf("a resource with data was not refused: %v\n%s", err, out)
	}
	says(t, c, "node1", []string{"doctor"}, "both may hold an address")

	ping, err := c.Client().Ping(ctx, netip.MustParseAddr(vip), 20*time.Millisecond)
	must(t, err)
	defer ping.Stop()
	answers := func(node string, after time.Time) time.Duration {
		t.Helper()
		reply, err := ping.Await(ctx, after, func(r lab.Reply) bool { return r.From == node })
		must(t, err)
		return reply.At.Sub(after)
	}
	answers("node1", time.Now())
	cut := time.Now()
	must(t, c.Isolate("node1")) // it keeps its carrier, so both nodes hold the address
	t.Logf("node2 answers after %v", answers("node2", cut))
	says(t, c, "node2", []string{"status"}, "node2 has no coordinator and runs ip", "both may hold an address")

	must(t, c.Heal())
	await(t, c, "one holder", onNode1)
	answers("node1", time.Now())
	if has, err := c.Node("node2").Addresses("eth0"); err != nil || slices.Contains(has, netip.MustParseAddr(vip)) {
		t.Errorf("node2 still has the address: %v, %v", has, err)
	}
	audit(t, c)
}
