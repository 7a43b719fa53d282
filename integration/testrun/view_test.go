package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

func TestTargetsOfLinksStayVisible(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err := errors.Join(err, os.MkdirAll(dir+"/share/src", 0o755), os.MkdirAll(dir+"/go/bin", 0o755), os.Mkdir(dir+"/data", 0o755),
		os.Symlink("../share/src", dir+"/go/src"), os.Symlink("data", dir+"/home")); err != nil {
		t.Fatal(err)
	}
	got := withLinkTargets([]string{dir + "/home", dir + "/go"}, dir+"/go")
	if want := []string{dir + "/data", dir + "/go", dir + "/home", dir + "/share/src"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestViewHasLocalhostWithoutAHostsFile(t *testing.T) {
	v := view{t.TempDir()}
	if err := v.addHosts(v.root + "/missing"); err != nil {
		t.Fatal(err)
	}
	if hosts, err := os.ReadFile(v.root + "/etc/hosts"); err != nil || !strings.Contains(string(hosts), "127.0.0.1 localhost\n") {
		t.Errorf("got %q, %v", hosts, err)
	}
}

// A view has the declared programs, which run, and no others.
func TestViewHasOnlyWhatIsDeclared(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root: it changes the root directory")
	}
	v := view{t.TempDir()}
	if err := v.addPrograms(t.Context()); err != nil {
		t.Fatal(err)
	}
	programs, err := os.ReadDir(v.root + "/usr/bin")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range programs {
		if !slices.Contains(declaredPrograms, p.Name()) {
			t.Errorf("%s is not declared", p.Name())
		}
	}
	for _, dir := range hidden { // the links that stay on a real machine
		if target, err := os.Readlink(dir); err == nil {
			if err := os.Symlink(target, v.root+dir); err != nil {
				t.Fatal(err)
			}
		}
	}
	cmd := exec.CommandContext(t.Context(), "/usr/bin/sh", "-ec", "echo a | sed s/a/b/; git --version >/out; ! command -v unexpand")
	cmd.Env, cmd.Dir = []string{"PATH=/usr/bin"}, "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: v.root}
	if err := errors.Join(os.Mkdir(v.root+"/dev", 0o755), os.WriteFile(v.root+"/dev/null", nil, 0o666)); err != nil {
		t.Fatal(err)
	}
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != "b\n" {
		t.Errorf("%v: %s", err, out)
	}
}
