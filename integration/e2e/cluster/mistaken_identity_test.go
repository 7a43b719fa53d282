package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
)

func TestACopiedDiskDoesNotReplaceAnUnreachableNode(t *testing.T) {
	c := withRemotes(t, 2, 1)
	original, clone := c.Node("node2"), c.Node("node3")
	must(t, c.Load(t.Context(), shop+"location there shop 1000: node2\n"))
	await(t, c, "the service to run on node2", func(s *api.Status) bool { return open(s) && cluster.Where(s, "web") == original.Name })

	must(t, original.Kill())
	must(t, clone.Kill())
	for _, dir := range []string{"/etc/paceline", "/var/lib/paceline"} {
		must(t, os.RemoveAll(clone.Disk(dir)))
		out, err := exec.CommandContext(t.Context(), "cp", "-a", original.Disk(dir), clone.Disk(dir)).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	file := clone.Disk("/etc/paceline/paceline.json")
	text, err := os.ReadFile(file)
	must(t, err)
	own := strings.NewReplacer(original.Addr.String(), clone.Addr.String(), `"node2"`, `"node3"`)
	must(t, os.WriteFile(file, []byte(own.Replace(string(text))), 0o600))
	await(t, c, "the failover", recoveredFrom(original.Name))
	must(t, original.Boot(t.Context()))
	await(t, c, "the service to return", func(s *api.Status) bool { return open(s) && cluster.Where(s, "web") == original.Name })

	must(t, clone.Boot(t.Context()))
	for end := time.Now().Add(3 * storyMax); !strings.Contains(c.LogTail(clone.Name, 1000), "another running machine has its ID"); time.Sleep(time.Second) {
		if time.Now().After(end) {
			t.Fatal("the copy does not withdraw")
		}
	}
	if sockets, err := clone.Exec(t.Context(), "cat", "/proc/net/udp"); err != nil || strings.Contains(sockets, fmt.Sprintf(":%04X ", 7946)) {
		t.Errorf("the copy still gossips: %v\n%s", err, sockets)
	}
	must(t, original.Pause())
	ctx, cancel := context.WithTimeout(t.Context(), storyMax)
	defer cancel()
	_, err = c.AwaitOn(ctx, "node1", "the second failover", func(s *api.Status) bool { return cluster.Where(s, "web") == "node1" })
	must(t, err)
	if original.On() {
		t.Error("the service has failed over, but node2 was not fenced")
	}
}

func TestARemoteNodesDeviceWithAnEmptyOutletIsReported(t *testing.T) {
	c := withRemotes(t, 2, 2)
	must(t, c.Node("node4").Kill())
	must(t, c.Load(t.Context(), fmt.Sprintf(`property stonith-enabled=true
primitive power stonith:fence_lab params pcmk_host_map="node1:node1;node2:node2;node3:node4"
primitive node3 ocf:pacemaker:remote params server=%s op monitor interval=10s meta target-role=Stopped
`, c.Node("node3").Addr)))
	becomesRemote(t, c, "node3")
	says(t, c, "node1", []string{"resource", "start", "node3"})
	s := await(t, c, "the verdict", func(s *api.Status) bool {
		return slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return p.Name == "device-wrong" && strings.Contains(p.What, "node3") })
	})
	if s.Protected.Yes {
		t.Errorf("the cluster counts as protected: %v", s.Protected.Because)
	}
}
