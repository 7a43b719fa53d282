package resources

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
)

// A service keeps using a secret that was changed or removed. A killed collector is still replaced, and masks the earlier value.
func TestReplacedCollectorMasksAnEarlierSecret(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 1)})
	node := c.Node("node1")
	secret := node.Disk("/etc/app.env")
	stored := func() string {
		text, _ := os.ReadFile(node.Disk("/var/lib/paceline/output/app.log")) // empty until it exists
		return string(text)
	}
	awaitLines := func() {
		t.Helper()
		before := strings.Count(stored(), "key=")
		await(t, c, "more output", func(s *api.Status) bool {
			return cluster.Where(s, "app") != "" && cluster.Quiet(s) && strings.Count(stored(), "key=") > before+2
		})
	}
	reloadAndKillCollector := func() {
		t.Helper()
		labtest.ReloadDaemon(t, c, node)
		awaitLines()
		processes, err := node.Processes()
		must(t, err)
		at := slices.IndexFunc(processes, func(p lab.Process) bool { return slices.Equal(p.Args, []string{"paceline-output"}) })
		if at < 0 {
			t.Fatalf("no collector among %v", processes)
		}
		must(t, syscall.Kill(processes[at].PID, syscall.SIGKILL))
		awaitLines()
	}
	must(t, os.WriteFile(secret, []byte("KEY=first-value\n"), 0o600))
	must(t, os.WriteFile(node.Disk("/etc/app.sh"), []byte("while :; do echo key=$KEY; sleep 0.1; done\n"), 0o644))
	must(t, c.Load(t.Context(), "property stonith-enabled=false\n"+
		"primitive app ocf:paceline:process params command=/bin/sh args=/etc/app.sh env=secret:file:/etc/app.env op monitor interval=10s"))
	awaitLines()

	must(t, os.WriteFile(secret, []byte("KEY=second-value\n"), 0o600))
	reloadAndKillCollector()
	must(t, os.Remove(secret))
	reloadAndKillCollector()
	if text := stored(); strings.Contains(text, "first-value") || strings.Count(text, "-- started --") != 1 {
		t.Errorf("want the output of one run, without the secret:\n%s", text)
	}
}
