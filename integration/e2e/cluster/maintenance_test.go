package cluster

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
)

// The procedures of docs/how-to/backup.md, nodes.md and node-timeout.md that affect all nodes work: a new cluster runs the backup of the lost one,
// and a cluster that was shut down starts with new addresses and another time profile.
func TestLossAndMoveOfAllNodes(t *testing.T) {
	ctx := t.Context()
	c := newcomers(t, 3)
	must(t, c.Load(ctx, "property stonith-enabled=false\nprimitive web ocf:paceline:process params command=sleep args=1000000\n"+
		"location web-on-2 web 100: node2\nnode node3 attributes rack=7\n"))
	runs := func(s *api.Status) bool {
		return cluster.Online(s, "node1", "node2", "node3") && s.Quorum.Total == 3 && cluster.Where(s, "web") == "node2" && cluster.Quiet(s)
	}
	await(t, c, "web to run", runs)
	backup, err := c.Run(ctx, "node1", "configure", "save", "-")
	must(t, err)

	for _, n := range c.Nodes() {
		must(t, n.Kill())
		for _, folder := range []string{"/etc/paceline", "/var/lib/paceline"} {
			files, err := filepath.Glob(n.Disk(folder) + "/*")
			must(t, err)
			if len(files) == 0 {
				t.Fatalf("%s of %s has nothing that could be lost", folder, n.Name)
			}
			for _, f := range files {
				must(t, os.RemoveAll(f))
			}
		}
		must(t, n.Boot(ctx))
		must(t, c.AwaitSocket(ctx, n.Name))
	}
	says(t, c, "node1", []string{"cluster", "init", "--name", "second", "--address", c.Node("node1").Addr.String()}, "created cluster second")
	must(t, c.Join(ctx, "node2"))
	must(t, c.Join(ctx, "node3"))
	out, err := c.RunInput(ctx, "node1", backup, "configure", "apply", "-", "-m", "restored")
	must(t, err)
	await(t, c, "web to run again", runs)
	says(t, c, "node2", []string{"configure", "show", "node3"}, "rack=7")
	if strings.Contains(out, "is not a member of this cluster") {
		t.Errorf("a part of the backup was left out:\n%s", out)
	}

	for _, n := range c.Nodes() {
		must(t, n.Signal(ctx, "pacelined", syscall.SIGTERM))
		_, err := n.AwaitExit(ctx, "pacelined")
		must(t, err)
	}
	for _, n := range c.Nodes() {
		must(t, n.SetAddress("eth0", strings.Replace(n.Addr.String(), "10.77.", "10.88.", 1)+"/24", true))
		must(t, n.SetAddress("eth0", n.Addr.String()+"/24", false))
		_, err := n.Exec(ctx, "sh", "-ec", `sed -i 's/10\.77\.0\./10.88.0./' /etc/paceline/paceline.json /var/lib/paceline/peers.json; `+
			`sed -i 's/"profile": "[a-z]*"/"profile": "wan"/' /etc/paceline/paceline.json; grep -q '"wan"' /etc/paceline/paceline.json`)
		must(t, err)
	}
	for _, n := range c.Nodes() {
		must(t, c.StartDaemon(ctx, n.Name))
	}
	await(t, c, "all to be together at their new addresses", runs)
	says(t, c, "node3", []string{"cluster", "status"}, "10.88.0.11:7946", "10.88.0.12:7946", "10.88.0.13:7946")
}

// What `make install` puts into a machine `make uninstall` takes away, and nothing else.
func TestUninstall(t *testing.T) {
	if _, err := exec.LookPath("make"); err != nil {
		t.Skip("needs make")
	}
	source, err := filepath.Abs("../../..")
	must(t, err)
	dir := t.TempDir() // with the binaries of the tests in the place of those that make would build
	for name, target := range map[string]string{"Makefile": source + "/Makefile", "agent": source + "/agent", "bin": binaries(t)} {
		must(t, os.Symlink(target, filepath.Join(dir, name)))
	}
	files := func() (out []string) {
		must(t, filepath.WalkDir(dir+"/root", func(path string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				out = append(out, strings.TrimPrefix(path, dir+"/root"))
			}
			return err
		}))
		return out
	}
	must(t, os.MkdirAll(dir+"/root/etc/paceline", 0o700))
	must(t, os.WriteFile(dir+"/root/etc/paceline/key", nil, 0o600))
	for _, target := range []string{"install", "uninstall"} {
		out, err := exec.CommandContext(t.Context(), "make", "-C", dir, "-o", "build", target, "DESTDIR="+dir+"/root").CombinedOutput()
		if err != nil {
			t.Fatalf("make %s: %v\n%s", target, err, out)
		}
		if have := files(); target == "install" && len(have) < 30 {
			t.Errorf("only %d files are installed: %v", len(have), have)
		} else if target == "uninstall" && !slices.Equal(have, []string{"/etc/paceline/key"}) {
			t.Errorf("what is left: %v", have)
		}
	}
}
