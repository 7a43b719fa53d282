package cluster

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/api"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/lab/labtest"
)

// A cluster of a released build is upgraded node by node under its running services, and goes back in the same way, before and
// after the last node. With both builds in it, it takes changes and moves services, and each build coordinates a fencing and a failover
// that the other reads from the log and from a snapshot. Commands of the old build keep working.
func TestRollingUpgrade(t *testing.T) {
	o := storyLab(t, 3)
	bin := t.TempDir() // not the directory of all stories: these builds differ
	must(t, os.Chmod(bin, 0o755))
	for _, program := range []string{"paceline", "fence_lab"} {
		data, err := os.ReadFile(filepath.Join(binaries(t), program))
		must(t, err)
		must(t, os.WriteFile(filepath.Join(bin, program), data, 0o755))
	}
	overlay := labtest.CompactOften(t, nil)
	build := exec.CommandContext(t.Context(), "go", slices.Concat([]string{"build", "-ldflags=-s -w", "-o", bin + "/"}, overlay, []string{"./agent/pacelined"})...)
	build.Dir, build.Env = "../../..", append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	labtest.BuildRelease(t, cluster.Previous(), bin, overlay...)
	upgradeAndBack(t, cluster.Options{Bin: bin, Lab: o, Daemon: cluster.DaemonLink})
}

func upgradeAndBack(t *testing.T, o cluster.Options) {
	u := &upgrade{t: t, runs: map[string]string{}}
	o.Prepare = func(l *lab.Lab) error {
		for _, n := range l.Nodes() {
			u.runs[n.Name] = olderDaemon
			if err := cluster.Install(n, olderDaemon); err != nil {
				return err
			}
		}
		return nil
	}
	u.c = start(t, o)
	must(t, u.c.Load(t.Context(), shop))
	u.awaitAll("the shop to open")
	for _, program := range []string{newerDaemon, olderDaemon} {
		u.install("node1", program)
		u.change("node2")
		u.install("node2", program)
		u.failOver("node3")
		if program == newerDaemon { // the upgrade is undone before the last node, and begun again
			for _, again := range []string{olderDaemon, newerDaemon} {
				u.install("node1", again)
				u.install("node2", again)
				u.change("node1")
			}
		}
		u.install("node3", program)
	}
	u.change("node1")
	fenced := 0
	for _, e := range u.c.Switch().Events() {
		if strings.HasPrefix(e.What, "asked:off") {
			fenced++
		}
	}
	if fenced != 2 {
		t.Errorf("%d fencings for two power cuts", fenced)
	}
	audit(t, u.c)
}

// upgrade is a cluster of three nodes with two builds.
type upgrade struct {
	t    *testing.T
	c    *cluster.Cluster
	runs map[string]string // the program of each node

}

func (u *upgrade) awaitAll(what string) *api.Status {
	u.t.Helper()
	return await(u.t, u.c, what, allUp)
}

func allUp(s *api.Status) bool {
	return cluster.Online(s, "node1", "node2", "node3") && s.Quorum.Total == 3 && s.Coordinator != "" && open(s)
}

// install puts a build on a node and reloads its daemon, as the package does.
func (u *upgrade) install(node, program string) {
	t, n := u.t, u.c.Node(node)
	t.Helper()
	was := incarnation(u.awaitAll("the cluster to be quiet"), node)
	before := services(t, u.c)
	must(t, cluster.Install(n, program))
	u.runs[node] = program
	reloadDaemon(t, u.c, n)
	await(t, u.c, node+" to be back", func(s *api.Status) bool { return incarnation(s, node) != was && allUp(s) })
	if after := services(t, u.c); after != before {
		t.Fatalf("%s has %s now, and these run:\n%s\nbefore:\n%s", node, program, after, before)
	}
}

// change uses the old build's command to change the configuration and to move the shop to a node.
func (u *upgrade) change(node string) {
	u.t.Helper()
	// Secrets need a newer log format.
	_, err := u.c.Node(node).ExecInput(u.t.Context(), strings.NewReader("set on "+node), "/lab/bin/released/paceline", "secret", "set", "word")
	must(u.t, err)
	for _, words := range [][]string{
		{"configure", "property", "batch-limit=7"}, {"resource", "move", "shop", node}, {"resource", "clear", "shop"},
		{"resource", "param", "web", "set", "args", "1000001"}, {"resource", "param", "web", "set", "args", "1000000"}, {"configure", "show"},
	} {
		if out, err := u.c.Node(node).Exec(u.t.Context(), append([]string{"/lab/bin/released/paceline"}, words...)...); err != nil {
			u.t.Fatalf("paceline %s: %v\n%s", strings.Join(words, " "), err, out)
		}
	}
	await(u.t, u.c, "the shop to be on "+node, func(s *api.Status) bool { return open(s) && cluster.Together(s, "ip", "web") == node })
}

// failOver cuts the power of the node that runs the shop. The reader, the only node of its build, follows a coordinator of the other
// build. failOver returns when the victim is back and every node has a snapshot that includes the fencing.
func (u *upgrade) failOver(reader string) {
	t, c := u.t, u.c
	t.Helper()
	s := u.awaitAll("the cluster to be quiet")
	for tries := 0; s.Coordinator == reader; tries++ {
		if tries == 5 {
			t.Fatalf("%s is still the coordinator after %d reloads", reader, tries)
		}
		u.install(reader, u.runs[reader])
		s = u.awaitAll("a coordinator")
	}
	victim := c.Nodes()[slices.IndexFunc(c.Nodes(), func(n *lab.Node) bool { return n.Name != reader && n.Name != s.Coordinator })]
	u.change(victim.Name)
	must(t, victim.Kill())
	ctx, cancel := context.WithTimeout(t.Context(), storyMax)
	defer cancel()
	_, err := c.AwaitOn(ctx, reader, "the shop to open elsewhere", func(s *api.Status) bool {
		return open(s) && cluster.Together(s, "ip", "web") != victim.Name
	})
	must(t, err)
	recovered := time.Now()
	for !u.hasSnapshot(reader, recovered) || !u.hasSnapshot(s.Coordinator, recovered) {
		must(t, ctx.Err())
		u.change(reader)
	}
	must(t, victim.Boot(t.Context())) // the log no longer reaches back to it, so it is sent a snapshot
	await(t, c, victim.Name+" to be back", func(s *api.Status) bool { return allUp(s) && u.hasSnapshot(victim.Name, recovered) })
}

func (u *upgrade) hasSnapshot(node string, since time.Time) bool {
	files, err := filepath.Glob(u.c.Node(node).Disk("/var/lib/paceline/snapshots/*[0-9]/state.bin"))
	must(u.t, err)
	return slices.ContainsFunc(files, func(file string) bool {
		info, err := os.Stat(file)
		return err == nil && info.ModTime().After(since)
	})
}
