package process

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"
)

// With a foreign pid file or state file, the resource is stopped, a start names the owner, and a stop touches neither file nor process.
func TestForeignFiles(t *testing.T) {
	other := exec.Command("sleep", "1000")
	if err := other.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = other.Process.Kill(); _ = other.Wait() })
	dir := t.TempDir()
	r := New(Config{RunDir: dir})
	pid := strconv.Itoa(other.Process.Pid)
	file := dir + "/other.pid"
	for parameter, want := range map[string]string{
		"pidfile": file + " names process " + pid + " (sleep), which is running but was not started by this resource",
		"state":   "the state file " + file + " was not written by this resource",
	} {
		if err := os.WriteFile(file, []byte(pid+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		req := request("", "command", "sh", "args", "-c 'sleep 1000'", parameter, file)
		if res := run(t, r, req, "monitor", 7); res.Reason != want {
			t.Errorf("monitor says %q, want %q", res.Reason, want)
		}
		if res := run(t, r, req, "start", 1); res.Reason != want {
			t.Errorf("start says %q, want %q", res.Reason, want)
		}
		run(t, r, req, "stop", 0)
		if b, err := os.ReadFile(file); err != nil || strings.TrimSpace(string(b)) != pid {
			t.Errorf("%s: the file is %q, %v", parameter, b, err)
		}
	}
	// The file is older than the process: its own has ended, and the pid was given again.
	long := time.Now().Add(-time.Hour)
	if err := os.Chtimes(file, long, long); err != nil {
		t.Fatal(err)
	}
	req := request("", "command", "sleep", "args", "1000", "pidfile", file)
	mine := begin(t, r, req)
	if b, err := os.ReadFile(file); err != nil || strings.TrimSpace(string(b)) != strconv.Itoa(mine.PID) {
		t.Errorf("the pid file is %q, %v", b, err)
	}
	run(t, r, req, "stop", 0)
	if _, err := os.Stat(file); !os.IsNotExist(err) {
		t.Errorf("the pid file stays behind: %v", err)
	}
}

// A probe adopts the command in the pid file if an operator has started it, but not if another resource has.
func TestAdoption(t *testing.T) {
	dir := t.TempDir()
	r := New(Config{RunDir: dir})
	req := request("", "command", "sleep", "args", "1000", "pidfile", dir+"/pid")
	second := req
	second.Resource = "second"
	begin(t, r, second)
	run(t, r, req, "monitor", 7)
	run(t, r, second, "stop", 0)

	byHand := exec.Command("sleep", "1000")
	if err := byHand.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = byHand.Process.Kill() })
	if err := os.WriteFile(dir+"/pid", []byte(strconv.Itoa(byHand.Process.Pid)), 0o644); err != nil {
		t.Fatal(err)
	}
	run(t, r, req, "monitor", 0)
	run(t, r, second, "monitor", 7) // the process has no mark in its environment
	run(t, r, req, "stop", 0)
	if err := byHand.Wait(); err == nil || !strings.Contains(err.Error(), "terminated") {
		t.Errorf("the adopted process ended with %v", err)
	}
	run(t, r, req, "monitor", 7)
}

// Of two resources that were given the same state file one runs, and the other does not take its process for its own.
func TestSharedState(t *testing.T) {
	dir := t.TempDir()
	r := New(Config{RunDir: dir})
	first := request("", "command", "sleep", "args", "1000", "state", dir+"/shared")
	second := first
	second.Resource = "second"
	s := begin(t, r, first)
	run(t, r, second, "monitor", 7)
	run(t, r, second, "start", 1)
	run(t, r, second, "stop", 0)
	run(t, r, first, "monitor", 0)
	if !s.Alive() {
		t.Error("it was ended by the other's stop")
	}
	run(t, r, first, "stop", 0)
	begin(t, r, second)
	run(t, r, second, "stop", 0)
}
