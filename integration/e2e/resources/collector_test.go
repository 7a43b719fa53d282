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

// A service keeps using a secret after it was changed, so a collector that starts later must mask the earlier value too.
func TestReplacedCollectorMasksAChangedSecret(t *testing.T) {
	c := start(t, cluster.Options{Lab: storyLab(t, 1)})
	node := c.Node("node1")
	setSecret := func(value string) {
		t.Helper()
		_, err := c.RunInput(t.Context(), node.Name, "KEY="+value+"\n", "secret", "set", "app")
		must(t, err)
	}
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
	setSecret("first-value")
	must(t, os.WriteFile(node.Disk("/etc/app.sh"), []byte("while :; do echo key=$KEY; sleep 0.1; done\n"), 0o644))
	must(t, c.Load(t.Context(), "property stonith-enabled=false\n"+
		"primitive app ocf:paceline:process params command=/bin/sh args=/etc/app.sh env=secret:cluster:app op monitor interval=10s"))
	awaitLines()
	setSecret("second-value")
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
	if text := stored(); strings.Contains(text, "first-value") {
		t.Errorf("the stored output has the secret:\n%s", text)
	}
}
