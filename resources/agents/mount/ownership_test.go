package mount

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"paceline/resources/nstest"
)

// place makes a folder that a test mounts on by itself.
func place(t testing.TB) string {
	t.Helper()
	dir := folder(t)
	must(t, os.MkdirAll(dir, 0o755))
	return dir
}

// thesis mounts somebody's file system, with something in it that nobody else has.
func thesis(t testing.TB, dir string) {
	t.Helper()
	must(t, unix.Mount("homes", dir, "tmpfs", 0, ""))
	must(t, os.WriteFile(dir+"/thesis", []byte("x"), 0o644))
}

func kept(t testing.TB, dir string) {
	t.Helper()
	if _, err := os.Stat(dir + "/thesis"); err != nil {
		t.Errorf("what others had there is lost: %v", err)
	}
}

// With a foreign file system on its directory, the resource is stopped, a start reports what it found, and a stop leaves it alone.
func TestForeignOnMountPoint(t *testing.T) {
	nstest.Need(t)
	from := t.TempDir()
	for _, params := range [][]string{
		{"device", from, "options", "bind"},
		{"device", "tmpfs", "fstype", "tmpfs"},
		{"device", "none"},
		{"device", "/dev/nowhere"},
		{"device", "LABEL=nobody has it", "fstype", "ext4"},
		{"device", "192.0.2.1:/export"},
		{"device", from, "options", "bind", "force_unmount", "maybe"},
	} {
		dir := place(t)
		thesis(t, dir)
		r := newRunner(t)
		req := request(append([]string{"directory", dir}, params...)...)
		want := dir + " has homes (tmpfs) mounted, not " + params[1]
		if len(params) < 6 {
			if res := run(t, r, req, "monitor", 7); res.Reason != want {
				t.Errorf("%v: monitor says %q, want %q", params, res.Reason, want)
			}
			if res := run(t, r, req, "start", 1); res.Reason != want {
				t.Errorf("%v: start says %q, want %q", params, res.Reason, want)
			}
		}
		run(t, r, req, "stop", 0)
		kept(t, dir)
	}
}

// What others mounted over the resource's mount, on its folder or on one above, is a failure of the resource; its stop reaches its own and
// leaves theirs as it is.
func TestForeignOverOurs(t *testing.T) {
	for name, up := range map[string]int{"on the folder": 0, "on one above": 1} {
		t.Run(name, func(t *testing.T) {
			dir := folder(t)
			r := newRunner(t)
			req := request("device", "tmpfs", "directory", dir)
			run(t, r, req, "start", 0)
			over := dir
			for range up {
				over = filepath.Dir(over)
			}
			thesis(t, over)
			t.Cleanup(func() { _ = unix.Unmount(over, unix.MNT_DETACH) })
			reader, err := os.Open(over + "/thesis") // who has it open keeps it
			must(t, err)
			defer reader.Close()
			want := dir + " is mounted, but homes (tmpfs) was mounted over it on " + over
			for _, interval := range []time.Duration{0, time.Second} {
				req.Interval = interval
				if res := run(t, r, req, "monitor", 1); res.Reason != want {
					t.Errorf("got %q, want %q", res.Reason, want)
				}
			}
			run(t, r, req, "stop", 0)
			kept(t, over)
			run(t, r, req, "monitor", 7)
			now, err := r.table.now()
			must(t, err)
			for _, e := range now.at[dir] {
				if e.source == "tmpfs" {
					t.Errorf("it is still mounted: %+v", e)
				}
			}
		})
	}
}

// What a start with these parameters would have made is the resource's, whoever mounted it: an earlier release wrote nothing down.
func TestIdenticalIsOurs(t *testing.T) {
	dir := place(t)
	must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, ""))
	run(t, newRunner(t), request("device", "tmpfs", "directory", dir), "monitor", 0)
	run(t, newRunner(t), request("device", "tmpfs", "directory", dir), "stop", 0)
	run(t, newRunner(t), request("device", "tmpfs", "directory", dir), "monitor", 7)
}

// A mount is known by what its start wrote down where its parameters say something else by now: the folder's name leads elsewhere, what was
// bound has gone.
func TestKnownByItsStart(t *testing.T) {
	first, second := place(t), place(t)
	from := t.TempDir() + "/from"
	must(t, os.Mkdir(from, 0o755))
	link := t.TempDir() + "/link"
	must(t, os.Symlink(first, link))
	state := t.TempDir()
	req := request("device", from, "directory", link, "options", "bind")
	run(t, New(Config{RunDir: state}), req, "start", 0)
	must(t, os.Remove(link))
	must(t, os.Symlink(second, link))
	must(t, os.Remove(from))
	thesis(t, second)
	run(t, New(Config{RunDir: state}), req, "monitor", 0)
	run(t, New(Config{RunDir: state}), req, "stop", 0)
	kept(t, second)
	r := New(Config{RunDir: state})
	now, err := r.table.now()
	must(t, err)
	if es := now.at[first]; len(es) > 0 {
		t.Errorf("left behind: %v", es)
	}
}

// One file system may be mounted in several places: what others have of it is no reason for a stop to fail, unless it was made of ours.
func TestDeviceInSeveralPlaces(t *testing.T) {
	nstest.NeedRoot(t)
	for _, kind := range []string{"ext4", "btrfs"} {
		t.Run(kind, func(t *testing.T) {
			dev := loopOf(t, t.TempDir(), kind)
			options := map[string]string{}
			if kind == "btrfs" {
				if _, err := exec.LookPath("btrfs"); err != nil {
					t.Skip("needs btrfs-progs: ", err)
				}
				top := place(t)
				must(t, unix.Mount(dev, top, "btrfs", 0, ""))
				for _, name := range []string{"a", "b"} {
					if out, err := exec.Command("btrfs", "subvolume", "create", top+"/"+name).CombinedOutput(); err != nil {
						t.Fatalf("btrfs: %v: %s", err, out)
					}
					options[name] = "subvol=" + name
				}
				must(t, unix.Unmount(top, 0))
			}
			r := newRunner(t)
			a := request("device", dev, "directory", folder(t), "options", options["a"])
			b := request("device", dev, "directory", folder(t), "options", options["b"])
			a.Resource, b.Resource = "a", "b"
			run(t, r, a, "start", 0)
			run(t, r, b, "start", 0)
			run(t, r, a, "stop", 0)
			run(t, r, b, "monitor", 0)
			if kind == "btrfs" { // of the same device, and another part of it
				wrong := request("device", dev, "directory", b.Params["directory"], "options", options["a"])
				run(t, r, wrong, "monitor", 7)
			}
			run(t, r, a, "start", 0)
			run(t, r, b, "stop", 0)
			copied := place(t)
			must(t, unix.Mount(a.Params["directory"], copied, "", unix.MS_BIND, ""))
			res := run(t, r, a, "stop", 1)
			if want := dev + " is unmounted from " + a.Params["directory"] + ", but is also mounted on " + copied + " outside the cluster: unmount it there"; res.Reason != want {
				t.Errorf("got %q, want %q", res.Reason, want)
			}
			must(t, unix.Unmount(copied, 0))
		})
	}
}

// NFS is mounted by its own program where there is one, with the options of NFS and of mounts, and none that are for others.
func TestNFSByItsProgram(t *testing.T) {
	if _, err := exec.LookPath("mount"); err != nil {
		t.Skip("needs mount: ", err)
	}
	dir := folder(t)
	r := newRunner(t)
	r.tools = []string{t.TempDir()}
	said := r.tools[0] + "/said"
	script := "#!/bin/sh\necho \"$@\" > " + said + "\n[ \"$1\" = 192.0.2.1:/export ] || { echo mount.nfs: access denied by server; exit 32; }\n" +
		"exec mount -t tmpfs -o size=1m none \"$2\"\n"
	must(t, os.WriteFile(r.tools[0]+"/mount.nfs", []byte(script), 0o755))
	run(t, r, request("device", "192.0.2.1:/export", "directory", dir, "options", "ro,soft,x-systemd.automount,nofail"), "start", 0)
	b, err := os.ReadFile(said)
	must(t, err)
	if got, want := strings.TrimSpace(string(b)), "192.0.2.1:/export "+dir+" -o ro,soft,retry=0"; got != want {
		t.Errorf("it was called with %q, want %q", got, want)
	}
	res := run(t, r, request("device", "192.0.2.1:/other", "directory", folder(t)), "start", 1)
	if !strings.HasSuffix(res.Reason, "exit status 32: mount.nfs: access denied by server") {
		t.Errorf("got %q", res.Reason)
	}
}

// Options that begin with X-mount. are obeyed as mount(8) does.
func TestXMountOptions(t *testing.T) {
	dir := folder(t)
	r := newRunner(t)
	req := request("device", "tmpfs", "directory", dir, "options", "X-mount.mkdir=0700,X-mount.mode=1711,nosymfollow")
	run(t, r, req, "start", 0)
	info, err := os.Stat(dir)
	must(t, err)
	if info.Mode().Perm() != 0o711 || info.Mode()&os.ModeSticky == 0 {
		t.Errorf("its mode is %v", info.Mode())
	}
	run(t, r, req, "stop", 0)
}
