package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"paceline/agent/daemon"
)

// checkPassed is what --check prints. The daemons of other releases read the number in it.
const checkPassed = "pacelined can start with these files; it reads log formats up to %d\n"

// verifyTimeout bounds the examination of a successor, whose file may have to be read from a busy disk.
const verifyTimeout = time.Minute

// check is --check. The report on an upgrade does not change its exit status, and goes to standard error, which the packages show.
func check(opt daemon.Options) int {
	if err := daemon.Check(context.Background(), opt); err != nil {
		fmt.Fprintf(os.Stderr, "error: %v\n", err)
		return 1
	}
	fmt.Printf(checkPassed, daemon.LogFormat)
	if err := reportUpgrade(context.Background(), os.Stderr, opt); err != nil {
		fmt.Fprintf(os.Stderr, "warning: cannot list what the upgrade affects: %v\n", err)
	}
	return 0
}

// successor is the daemon that the service manager starts after this one: whichever program is installed at the path by then.
type successor struct {
	path string
	args []string // as in os.Args
}

// newSuccessor must be called at startup, before the program's file is replaced. It prefers the path that the daemon was started with,
// because an upgrade may redirect a symbolic link in it.
func newSuccessor(opt daemon.Options) successor {
	s := successor{path: opt.Program, args: os.Args}
	if path, err := exec.LookPath(os.Args[0]); err == nil {
		named, err1 := os.Stat(path)
		running, err2 := os.Stat(opt.Program)
		if err1 == nil && (err2 != nil || os.SameFile(named, running)) {
			s.path = path
		}
	}
	return s
}

// verify is daemon.Reload.Verify.
func (s successor) verify(ctx context.Context) (logFormat int, err error) {
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	out, err := s.run(ctx, "--check")
	if err != nil && strings.Contains(out, "flag provided but not defined: -check") {
		return 0, fmt.Errorf("%s is older than the previous release; install that one first, and downgrade one release at a time", s.path)
	}
	if err != nil {
		return 0, s.cannotStart(out, err)
	}
	for line := range strings.Lines(out) {
		if _, err := fmt.Sscanf(line, checkPassed, &logFormat); err == nil {
			return logFormat, nil
		}
	}
	return 0, fmt.Errorf("%s --check gave unexpected output: %.200q", s.path, out)
}

// run runs the successor with this daemon's arguments and more.
func (s successor) run(ctx context.Context, more ...string) (string, error) {
	cmd := exec.CommandContext(ctx, s.path)
	cmd.Args = slices.Concat(s.args, more)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "NOTIFY_SOCKET=") })
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	return string(out), cmp.Or(ctx.Err(), err)
}

func (s successor) cannotStart(out string, err error) error {
	why, _, _ := strings.Cut(out, "\n")
	for line := range strings.Lines(out) {
		if text, ok := strings.CutPrefix(line, "error: "); ok {
			why = strings.TrimSpace(text)
		}
	}
	return fmt.Errorf("%s could not start: %s", s.path, cmp.Or(why, fmt.Sprint(err)))
}
