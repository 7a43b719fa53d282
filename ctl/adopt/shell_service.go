package adopt

import (
	"context"
	"fmt"
	"maps"
	"os"
	"strings"

	"paceline/agent/sys/durable"
	"paceline/agent/sys/envfile"
	"paceline/resources/host/statefile"
)

// readService takes the environment from the running process, so it does not matter which file or drop-in has set a variable.
func readService(ctx context.Context) (Service, error) {
	s := Service{Running: map[string]string{}, File: map[string]string{}}
	pid, err := run(ctx, "", "systemctl", "show", "--value", "--property=MainPID", "pacemaker.service")
	if err != nil {
		return s, err
	}
	environ, err := os.ReadFile("/proc/" + strings.TrimSpace(string(pid)) + "/environ")
	if err != nil {
		return s, fmt.Errorf("read the environment of pacemaker.service: %w", err)
	}
	for entry := range strings.SplitSeq(string(environ), "\x00") {
		if name, value, ok := strings.Cut(entry, "="); ok {
			s.Running[name] = value
		}
	}
	for _, path := range []string{"/etc/sysconfig/pacemaker", "/etc/default/pacemaker"} {
		text, _ := os.ReadFile(path) // a distribution has one of them
		maps.Copy(s.File, envfile.Parse(text))
	}
	paths, err := run(ctx, "", "systemctl", "show", "--value", "--property=DropInPaths", "pacemaker.service", "corosync.service")
	s.DropIns = strings.Fields(string(paths))
	return s, err
}

// carryEnvironment gives paceline's agents on this node the variables that Pacemaker's have.
func carryEnvironment(ctx context.Context) error {
	s, err := readService(ctx)
	if err != nil {
		return err
	}
	old, err := os.ReadFile(agentsFile)
	if statefile.IsFailure(err) {
		return err
	}
	if text := s.AgentsFile(string(old)); text != string(old) {
		return durable.Write(agentsFile, 0o600, []byte(text))
	}
	return nil
}

// The packages install linkTools, which moves Pacemaker's tools to divertedTools and puts paceline's at their paths.
const (
	linkTools     = "/usr/lib/paceline/link-tools"
	divertedTools = "/usr/lib/paceline/diverted/"
)

// switchTools runs the action "divert" or "restore", if paceline was installed from a package.
func switchTools(ctx context.Context, action string) (err error) {
	if statefile.Exists(linkTools) {
		_, err = run(ctx, "", linkTools, action)
	}
	return err
}
