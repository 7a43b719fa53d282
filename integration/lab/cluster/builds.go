package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"paceline/integration/lab"
)

// Releases are the commits of the releases, oldest first.
var Releases = []string{"218265a", "0a3b7da", "852a561"}

// Previous is the release from which a rolling upgrade is supported.
func Previous() string { return Releases[len(Releases)-1] }

// DaemonLink is a program for Options.Daemon: a link on each node, so that nodes of several builds can be in one cluster. Install sets it.
const DaemonLink = "/etc/paceline-build/pacelined"

// Install makes a program, as the node sees it, the daemon that the node starts next.
func Install(n *lab.Node, program string) error {
	link := n.Disk(DaemonLink)
	if err := os.MkdirAll(filepath.Dir(link), 0o755); err != nil {
		return err
	}
	if err := os.Remove(link); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return os.Symlink(program, link)
}

// BuildRevision builds the binaries of another revision of the source into a directory, and returns the revision's short name. It needs
// the history. The flags go to go build, which runs at the top of that revision's source. Go's build cache keeps the compiled packages.
func BuildRevision(ctx context.Context, revision, into string, flags ...string) (string, error) {
	git := func(args ...string) (string, error) {
		out, err := exec.CommandContext(ctx, "git", args...).Output()
		return strings.TrimSpace(string(out)), err
	}
	name, err := git("rev-parse", "--short", revision+"^{commit}")
	if err != nil {
		return "", fmt.Errorf("the history has no revision %s", revision)
	}
	source, err := os.MkdirTemp("", "paceline-previous-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(source)
	top, err := git("rev-parse", "--show-toplevel")
	if err != nil {
		return "", err
	}
	archive := exec.CommandContext(ctx, "git", "-C", top, "archive", "--output", filepath.Join(source, "source.tar"), name)
	if out, err := archive.CombinedOutput(); err != nil {
		return "", fmt.Errorf("take %s out of the history: %w: %s", name, err, bytes.TrimSpace(out))
	}
	if out, err := exec.CommandContext(ctx, "tar", "-xf", filepath.Join(source, "source.tar"), "-C", source).CombinedOutput(); err != nil {
		return "", fmt.Errorf("unpack %s: %w: %s", name, err, bytes.TrimSpace(out))
	}
	if into, err = filepath.Abs(into); err != nil {
		return "", err
	}
	build := exec.CommandContext(ctx, "go", slices.Concat([]string{"build", "-trimpath", "-ldflags=-s -w", "-o", into + "/"}, flags, []string{"./agent/pacelined", "./ctl/paceline"})...)
	build.Dir = source
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", errors.Join(fmt.Errorf("build %s: %w: %s", name, err, bytes.TrimSpace(out)), os.RemoveAll(into))
	}
	return name, nil
}
