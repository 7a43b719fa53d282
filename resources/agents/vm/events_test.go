package vm

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	linux "paceline/integration/lab/machine"
	"paceline/resources"
)

// watch runs Watch until the test ends, and returns a function that waits for an event.
func (m *machine) watch() (hear func(want string)) {
	m.Helper()
	told := make(chan string, 100)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- m.r.Watch(ctx, m.req, func(why string) { told <- why }) }()
	m.Cleanup(func() {
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			m.Errorf("the watch ended with %v", err)
		}
	})
	return func(want string) {
		m.Helper()
		began, limit := time.Now(), time.After(time.Minute)
		for {
			select {
			case why := <-told:
				if strings.Contains(why, want) {
					m.Logf("told after %v: %s", time.Since(began).Round(time.Millisecond), why)
					return
				}
			case <-limit:
				m.Fatalf("nobody told %q", want)
			}
		}
	}
}

// finds monitors the VM after each event, as the cluster does, until the result matches.
func (m *machine) finds(told func(want string), code resources.ExitCode, why string) {
	m.Helper()
	m.req.Operation = resources.Monitor
	for {
		told("")
		if res := m.r.Run(m.Context(), m.req); res.Code == code && strings.Contains(res.Reason, why) {
			return
		}
	}
}

// What happens to a machine is reported at once, and each start restarts the watch. None of it makes a stop long.
func TestWatch(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.install(false)
	m.req.Params["options"] = "-device pvpanic"
	m.req.Params["io_timeout"] = "0"
	hear := m.watch()
	for range 2 {
		m.run("start", 0, "")
		hear("missed") // the watch is there
		m.command("stop", nil)
		hear("the guest is paused")
		m.command("cont", nil)
		hear("the guest has resumed")
		m.command("quit", nil)
		hear("has exited")
		m.run("monitor", 7, "has exited")
	}

	m.run("start", 0, "")
	hear("missed")
	if err := syscall.Kill(m.pid(), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	hear("has exited")
	m.run("monitor", 7, "has exited")

	m.run("start", 0, "")
	hear("missed")
	if err := m.r.consoleOf("shopdb").Type(t.Context(), []byte("x")); err != nil {
		t.Fatal(err)
	}
	hear("the guest kernel has crashed")
	m.run("monitor", 1, "the guest kernel has crashed")
	m.run("stop", 0, "")

	m.req.Params["options"] = `-device virtio-blk-pci,drive=bad,bootindex=0,rerror=stop -blockdev ` +
		`driver=blkdebug,node-name=bad,image.driver=null-co,image.size=1048576,inject-error.0.event=none,inject-error.0.errno=5`
	m.run("start", 0, "")
	m.finds(hear, 1, "one of its disks returns I/O errors")
	m.run("stop", 0, "")
}

// pid is the machine's process.
func (m *machine) pid() int {
	m.Helper()
	b, err := os.ReadFile(m.r.dir + "/process/shopdb.json")
	if err != nil {
		m.Fatal(err)
	}
	var s struct{ PID int }
	if err := json.Unmarshal(b, &s); err != nil || s.PID == 0 {
		m.Fatalf("%s: %v", b, err)
	}
	return s.PID
}

// installOnFullDisk puts the guest on a file system without free space, and returns the file that fills it.
func (m *machine) installOnFullDisk() (filler string) {
	t := m.T
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("needs root, to mount a small file system")
	}
	dir := filepath.Dir(m.req.Params["disk"])
	command := func(name string, args ...string) {
		t.Helper()
		if out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput(); err != nil {
			t.Skipf("needs a small file system: %s: %v: %s", name, err, out)
		}
	}
	command("truncate", "-s", "8M", dir+"/small")
	command("mkfs.ext4", "-q", "-F", "-m", "0", dir+"/small")
	if err := os.Mkdir(dir+"/srv", 0o700); err != nil {
		t.Fatal(err)
	}
	command("mount", "-o", "loop", dir+"/small", dir+"/srv")
	t.Cleanup(func() {
		m.r.kill(context.Background(), m.req)
		if err := syscall.Unmount(dir+"/srv", syscall.MNT_DETACH); err != nil { // the killed QEMU may not have closed its disk yet
			t.Error(err)
		}
	})
	m.req.Params["disk"] = dir + "/srv/shopdb.raw"
	m.install(false)
	other, err := os.OpenFile(dir+"/srv/other", os.O_CREATE|os.O_WRONLY|os.O_SYNC, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	for size := 1 << 20; size > 0; { // to the last block
		if _, err = other.Write(make([]byte, size)); err != nil {
			size /= 2
		}
	}
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	return other.Name()
}

// A machine whose file system is full is paused, reports that, and resumes when there is space.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	filler := m.installOnFullDisk()
	hear := m.watch()
	m.run("start", 0, "")
	m.finds(hear, 190, "the VM is paused: no space is left for "+m.req.Params["disk"])
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	m.lives()
	m.run("monitor", 0, "")
}

// A guest that is paused by a full disk survives a failed migration and a successful one, and completes its write when there is space.
func TestFullDiskDuringAMigration(t *testing.T) {
	t.Parallel()
	here, there, way := pair(t)
	filler, end := here.installOnFullDisk(), time.Now().Add(3*time.Minute)
	poll := func(string) {
		if time.Sleep(10 * time.Millisecond); time.Now().After(end) {
			t.Fatal("the guest was not paused")
		}
	}
	here.run("start", 0, "")
	here.finds(poll, 190, "no space is left")
	way.ends.Store(100 << 10)
	if res := here.moveTo("there", 1, "the migration connection to the other node was lost"); !res.Stays {
		t.Errorf("it does not stay: %+v", res)
	}
	way.ends.Store(0)
	here.finds(poll, 190, "no space is left")
	here.moveTo("there", 0, "")
	there.finds(poll, 190, "no space is left")
	there.run("migrate_from", 0, "")
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	there.command("cont", nil)
	there.lives()
}

// A guest that is to end while it boots hears no power button yet. Its agent has it end as soon as that is there.
func TestStopWhileItBoots(t *testing.T) {
	t.Parallel()
	if _, err := linux.Dir(); err != nil {
		t.Skip(err)
	}
	m := newMachine(t)
	dir := filepath.Dir(m.r.dir)
	if err := linux.Make(t.Context(), "../../..", dir); err != nil {
		t.Fatal(err)
	}
	m.req.Params["memory"] = "96M"
	m.req.Params["options"] = "-kernel " + dir + "/vmlinuz -initrd " + dir + "/initrd -append 'console=ttyS0 no_timer_check quiet panic=-1 g.deaf'"
	m.req.Timeout = 3 * time.Minute // emulated, on a machine that does other things as well
	m.run("start", 0, "")
	m.run("stop", 0, "")
	screen, err := os.ReadFile(m.r.runDir("shopdb") + "/console.log")
	if err != nil || !strings.Contains(string(screen), "reboot: Power down") {
		t.Errorf("the guest did not end in good order: %s, %v", screen, err)
	}
}
