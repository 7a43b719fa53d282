package network

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paceline/ctl/keepalived"
	"paceline/integration/lab"
	"paceline/integration/lab/cluster"
	"paceline/integration/testrun/suite"
)

// publishedFiles returns the keepalived configurations of the suite keepalived, which are not part of the repository.
func publishedFiles(t *testing.T) []keepalived.Source {
	t.Helper()
	dir := suite.Input(t, "keepalived")
	needKeepalived(t)
	names, err := filepath.Glob(filepath.Join(dir, "*.conf"))
	if err != nil || len(names) == 0 {
		t.Fatalf("%s has no *.conf files (%v)", dir, err)
	}
	var files []keepalived.Source
	for _, name := range names {
		text, err := os.ReadFile(name)
		must(t, err)
		files = append(files, keepalived.Source{Node: "node1", File: filepath.Base(name), Text: text})
	}
	return files
}

// importFile converts a file; its includes find nothing.
func importFile(t *testing.T, file keepalived.Source) keepalived.Result {
	return keepalived.Import([]keepalived.Source{file}, keepalived.Options{Root: os.DirFS(t.TempDir()), Dir: "/etc/keepalived", ScriptUser: "root"})
}

var (
	namedInterface = regexp.MustCompile(`(?m)(?:^\s*interface|\sdev)[ \t]+([\w.-]{1,15})\s`)
	// harmless matches what keepalived -t says of scripts that the lab lacks, and its notices on valid settings.
	harmless = regexp.MustCompile(`not found/accessible|Unable to access script|cannot be accessed|Cannot find script|script_security|` +
		`Warning - nopreempt|setting default|is deprecated|Please use`)
)

// complaints returns what keepalived -t finds in a file, on a machine that has its interfaces. It runs no script.
// The exit status is of no use: 2.2.7 sends SIGTERM to its own process group after checking a file with scripts.
func complaints(t *testing.T, n *lab.Node, file keepalived.Source) []string {
	installKeepalivedFiles(t, n, string(file.Text))
	args := []string{"unshare", "--net", "sh", "-c", `i=0; for nic; do i=$((i+1))
		ip link add "$nic" type veth peer name peer$i && ip address add 10.250.$i.1/24 dev "$nic" || exit; done
		setsid --wait ` + keepalivedProgram + ` --config-test 2>&1 | cat`, "sh"}
	for _, m := range namedInterface.FindAllSubmatch(file.Text, -1) {
		if !slices.Contains(args, string(m[1])) {
			args = append(args, string(m[1]))
		}
	}
	out, err := n.Output(t.Context(), args...)
	must(t, err)
	return slices.DeleteFunc(strings.Split(string(out), "\n"), func(line string) bool { return line == "" || harmless.MatchString(line) })
}

// Every published file is refused with a line and a reason, or converted to a configuration that a cluster accepts. At least 90% of
// those that keepalived accepts lose nothing. The output is only previewed, so nothing of the files runs.
func TestKeepalivedFiles(t *testing.T) {
	files := publishedFiles(t)
	c := start(t, cluster.Options{Lab: storyLab(t, 2)})
	says(t, c, "node1", []string{"maintenance", "on"})
	_, err := c.Client().Exec(t.Context(), "sh", "-c", "echo keepalived_script:x:65533:65534::/:/bin/false >>/etc/passwd")
	must(t, err)
	accepted, lossless := 0, 0
	for _, file := range files {
		r, found := importFile(t, file), complaints(t, c.Client().Node, file)
		outcome, worst := "converted without loss", keepalived.Lost
		if r.Text == "" {
			outcome, worst = "refused", keepalived.Refused
			if !slices.ContainsFunc(r.Notes, func(n keepalived.Note) bool { return n.Line > 0 }) {
				t.Errorf("%s is refused without a line: %v", file.File, r.Notes)
			}
		} else if out, err := c.RunInput(t.Context(), "node1", r.Text, "configure", "load", "update", "-", "--dry-run"); err != nil {
			t.Errorf("%s: the cluster rejects the output: %v\n%s", file.File, err, r.Text)
		} else if warnings := regexp.MustCompile(`(?m)^\s*(warning|error).*`).FindAllString(out, -1); len(warnings) > 0 {
			t.Logf("%s: the cluster says %q", file.File, warnings)
		}
		if r.Text != "" && r.Count(keepalived.Lost) > 0 {
			outcome = "converted with loss"
		}
		verdict := "accepted"
		if len(found) > 0 {
			verdict = found[0]
		} else if accepted++; r.Count(worst) == 0 {
			lossless++
		}
		t.Logf("%s: %s; keepalived -t: %s", file.File, outcome, verdict)
		for _, n := range r.Notes {
			if n.Kind == worst {
				t.Log("    ", n)
			}
		}
	}
	t.Logf("keepalived accepts %d of %d files; %d of these convert without loss", accepted, len(files), lossless)
	if accepted == 0 || lossless*10 < accepted*9 {
		t.Error("want at least 90%")
	}
}
