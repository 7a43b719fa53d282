package resources

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paceline/agent/api"
	"paceline/integration/lab/cluster"
)

// One resource writes a password to a file. Everything that runs an operator's program prints it and fails.
func TestNoProgramRevealsASecretOfItsNode(t *testing.T) {
	const program = "/etc/login"
	c := start(t, cluster.Options{Lab: storyLab(t, 1)})
	node := c.Node("node1")
	must(t, os.WriteFile(node.Disk(program), []byte("#!/bin/sh\necho \"$1 login with "+theSecret+" failed\"; exit ${2:-1}\n"), 0o755))
	users, err := os.ReadFile(node.Disk("/etc/passwd"))
	must(t, err)
	must(t, os.WriteFile(node.Disk("/etc/passwd"), append(users, "hacluster:x:189:189::/:/bin/false\n"...), 0o644)) // alert agents run as this user
	_, err = c.RunInput(t.Context(), "node1", theSecret, "secret", "set", "db")
	must(t, err)
	must(t, c.Load(t.Context(), `property stonith-enabled=false
primitive password ocf:paceline:file params path=/run/password content=secret:cluster:db
`))
	await(t, c, "the file", func(s *api.Status) bool { return cluster.Where(s, "password") != "" && cluster.Quiet(s) })
	_, err = c.RunInput(t.Context(), "node1", fmt.Sprintf(`alert pager %[1]s
primitive expect ocf:paceline:check params kind=command target="%[1]s expect 0" expect=welcome attribute=welcome op monitor interval=1s
primitive tracker ocf:paceline:check params kind=command target="%[1]s tracker" attribute=ok op monitor interval=1s
primitive hook ocf:paceline:hook params start="%[1]s hook" op monitor interval=1s
primitive file ocf:paceline:file params path=/run/other content=text on_change="%[1]s file"
primitive process ocf:paceline:process params command=%[1]s args=process ready_file=/run/never
`, program), "--yes", "configure", "load", "update", "-")
	must(t, err)

	answers := func() (all string) {
		for _, line := range []string{"status --json", "history", "alert list --json", "explain process", "resource logs process"} {
			out, _ := c.Run(t.Context(), "node1", strings.Fields(line)...) // a refusal is searched too
			all += out
		}
		return all
	}
	for _, who := range []string{"expect", "tracker", "hook", "file", "process", "1:"} { // the last is the alert's exit status
		await(t, c, "the output of "+who, func(*api.Status) bool { return strings.Contains(answers(), who+" login with ") })
	}
	if all := answers(); strings.Contains(all, theSecret) {
		t.Errorf("a command reveals the secret:\n%s", all)
	}
	_, err = c.Run(t.Context(), "node1", "report", "/root/incident")
	must(t, err)
	reports, err := filepath.Glob(node.Disk("/root/incident*"))
	must(t, err)
	if len(reports) != 1 || len(inBundle(t, reports[0], theSecret)) > 0 {
		t.Errorf("the reports %v reveal the secret", reports)
	}
	if out, _ := node.Exec(t.Context(), "grep", "-rslaF", theSecret, "/run", "/var/lib/paceline", "/var/log"); strings.TrimSpace(out) != "/run/password" {
		t.Errorf("the secret is in:\n%s", out)
	}
}
