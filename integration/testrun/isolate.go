package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// nextStage returns the command line of a later stage of base.
func nextStage(stage string, flags []string) []string {
	return slices.Concat([]string{"testrun", "-events", *eventsFile, "-expected-skips", *expectedSkips, stage}, flags)
}

// runIsolated runs the tests in a mount namespace, which an ordinary user gets through a user namespace with unchanged IDs.
func runIsolated(ctx context.Context, flags []string) error {
	stage, err := os.MkdirTemp("", "paceline-view-")
	if err != nil {
		return err
	}
	defer os.Remove(stage)
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Args = nextStage("isolate", append([]string{stage}, flags...))
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNS}
	if uid, gid := os.Getuid(), os.Getgid(); uid != 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{
			Cloneflags: unix.CLONE_NEWNS | unix.CLONE_NEWUSER, AmbientCaps: []uintptr{unix.CAP_SYS_ADMIN},
			UidMappings: []syscall.SysProcIDMap{{ContainerID: uid, HostID: uid, Size: 1}},
			GidMappings: []syscall.SysProcIDMap{{ContainerID: gid, HostID: gid, Size: 1}},
		}
	}
	if err := cmd.Start(); err != nil {
		return withoutIsolation(ctx, flags, err)
	}
	if cmd.Wait() != nil {
		return errTests
	}
	return nil
}

func withoutIsolation(ctx context.Context, flags []string, why error) error {
	fmt.Printf("no mount namespace can be created (%v): the tests see all installed programs, and those that need a lab are skipped\n", why)
	return isolated(ctx, flags)
}

// isolate replaces the machine's programs in its mount namespace, and goes on as the stage isolated. The first argument is an empty directory.
func isolate(ctx context.Context, args []string) error {
	stage, flags := args[0], args[1:]
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return withoutIsolation(ctx, flags, err)
	}
	env, err := declaredEnvironment(ctx)
	if err != nil {
		return err
	}
	if err := mountView(ctx, stage, env); err != nil {
		return fmt.Errorf("hide the undeclared programs: %w", err)
	}
	runtime.LockOSThread() // capabilities belong to the thread
	if err := unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0); err != nil {
		return err
	}
	var environ []string
	for name, value := range env {
		environ = append(environ, name+"="+value)
	}
	return unix.Exec("/proc/self/exe", nextStage("isolated", flags), environ)
}

// declaredEnvironment returns the variables that tests see: those of Go, of its downloads, and of the lab.
func declaredEnvironment(ctx context.Context) (map[string]string, error) {
	env := map[string]string{}
	kept := []string{"HOME", "TMPDIR", "CGO_ENABLED", "NETRC", "PACELINE_BIN", "PACELINE_KEEP", "PACELINE_LAB_DIR", "SSL_CERT_DIR", "SSL_CERT_FILE"}
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		if slices.Contains(kept, name) || strings.HasPrefix(name, "GO") || strings.HasPrefix(name, "GIT_") || strings.HasSuffix(strings.ToUpper(name), "_PROXY") {
			env[name] = value
		}
	}
	names := []string{"GOROOT", "GOCACHE", "GOMODCACHE", "GOENV"}
	out, err := goOutput(ctx, append([]string{"env"}, names...)...)
	if err != nil {
		return nil, err
	}
	for i, value := range strings.SplitN(strings.TrimSuffix(out, "\n"), "\n", len(names)) {
		env[names[i]] = value
	}
	env["PATH"] = filepath.Join(env["GOROOT"], "bin") + ":/usr/bin"
	env["PWD"], err = os.Getwd()
	return env, err
}

// withLinkTargets adds what the paths lead to, and sorts a directory before its contents. Debian links parts of GOROOT to /usr/share.
func withLinkTargets(paths []string, goroot string) []string {
	parts, _ := filepath.Glob(goroot + "/*") // the pattern is valid
	packages, _ := filepath.Glob(goroot + "/pkg/*")
	all := slices.Clone(paths)
	for _, path := range slices.Concat(paths, parts, packages) {
		if target, err := filepath.EvalSymlinks(path); err == nil && target != path && filepath.IsAbs(target) {
			all = append(all, target)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// mountView builds the view below stage, and mounts it over the directories that packages install into.
func mountView(ctx context.Context, stage string, env map[string]string) error {
	if err := unix.Mount("tmpfs", stage, "tmpfs", 0, "mode=755"); err != nil {
		return err
	}
	v := view{stage}
	common, _ := exec.CommandContext(ctx, "git", "rev-parse", "--path-format=absolute", "--git-common-dir").Output() // empty without a repository
	paths := append(slices.Clone(declaredFiles), strings.TrimSpace(string(common)))
	for name, value := range env {
		if filepath.IsAbs(value) && name != "PATH" {
			paths = append(paths, value)
		}
	}
	paths = withLinkTargets(paths, env["GOROOT"])
	if err := errors.Join(v.addPrograms(ctx), v.addAccounts(), v.addHosts("/etc/hosts")); err != nil {
		return err
	}
	for _, path := range paths {
		if err := v.share(path); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return v.mount()
}
