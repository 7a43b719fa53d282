package vm

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"paceline/resources/nstest"
)

func (m *machine) stays(why string) {
	m.Helper()
	if res := m.moveTo("there", 1, why); !res.Stays {
		m.Errorf("it does not stay: %+v", res)
	}
	m.run("monitor", 0, "")
}

// image creates a disk in a new directory.
func image(t *testing.T, dir, name string) string {
	t.Helper()
	path := filepath.Join(dir, name, "g.raw")
	must(t, errors.Join(os.Mkdir(filepath.Dir(path), 0o700), os.WriteFile(path, make([]byte, 1<<20), 0o600)))
	return path
}

// The target has a copy of a disk at the same path: the link to its directory is changed as the order arrives.
func TestMigrationNeedsTheSameDisk(t *testing.T) {
	t.Parallel()
	here, there, way := pair(t)
	dir := filepath.Dir(here.req.Params["disk"])
	image(t, dir, "source")
	image(t, dir, "copy")
	point := func(to string) {
		if err := errors.Join(os.RemoveAll(dir+"/vms"), os.Symlink(to, dir+"/vms")); err != nil {
			t.Error(err)
		}
	}
	point("source")
	here.req.Params["options"] = "-drive if=virtio,format=raw,file=" + dir + "/vms/g.raw"
	here.req.Params["assume_shared"] = "true" // does not overrule a proof of the opposite
	here.run("start", 0, "")
	way.edits.Store(new(func(*migrationRequest) { point("copy") }))
	here.stays("disk " + dir + "/vms/g.raw is not shared: the target has a different file")
	there.run("monitor", 7, "")
	if left, _ := filepath.Glob(dir + "/*/" + markerPrefix + "*"); len(left) > 0 {
		t.Errorf("markers are left: %v", left)
	}

	point("source")
	way.edits.Store(new(func(*migrationRequest) {}))
	here.moveTo("there", 0, "")
	there.run("monitor", 0, "")
}

// The overlay is shared, and each node has its own base image.
func TestMigrationNeedsTheSameBackingFile(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("qemu-img"); err != nil {
		t.Skip(err)
	}
	here, there, way := pair(t)
	dir := filepath.Dir(here.req.Params["disk"])
	image(t, dir, "source")
	image(t, dir, "copy")
	point := func(to string) {
		if err := errors.Join(os.RemoveAll(dir+"/base"), os.Symlink(to, dir+"/base")); err != nil {
			t.Error(err)
		}
	}
	point("source")
	here.req.Params["disk"] = dir + "/overlay.qcow2"
	output(t, "qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", "base/g.raw", dir+"/overlay.qcow2")
	here.run("start", 0, "")
	here.moveTo("there", 0, "")
	there.moveTo("here", 0, "")
	way.edits.Store(new(func(*migrationRequest) { point("copy") }))
	here.stays("backing file " + dir + "/base/g.raw is not shared")
	point("source")
	here.req.Params["assume_shared"] = "true"
	here.moveTo("there", 0, "")
}

func TestReplacedImageDoesNotMigrate(t *testing.T) {
	t.Parallel()
	here, _, _ := pair(t)
	here.run("start", 0, "")
	disk := here.req.Params["disk"]
	must(t, os.Rename(image(t, filepath.Dir(disk), "restored"), disk))
	here.stays("was replaced while the VM was running")
}

func TestEvidence(t *testing.T) {
	unlocked := image(t, t.TempDir(), "a")
	lun := evidence{Device: true, ID: "naa.1", Size: 512}
	for _, c := range []struct {
		source evidence
		target storage
		assume bool
		want   string
	}{
		{lun, storage{device: true, id: "naa.1", size: 512}, false, ""},
		{lun, storage{device: true, id: "naa.2", size: 512}, true, `it is "naa.1" on the source, and "naa.2" on the target`},
		{lun, storage{device: true, id: "naa.1", size: 1024}, true, "512 bytes on the source"},
		{lun, storage{image: unlocked}, true, "a block device on only one"},
		{evidence{Device: true}, storage{device: true}, false, "cannot prove"},
		{evidence{Device: true}, storage{device: true}, true, ""},
		{evidence{}, storage{image: unlocked}, false, "does not see the source's lock"},
	} {
		if err := c.source.compare(c.target, c.assume); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v against %+v: got %v, want %q", c.source, c.target, err, c.want)
		}
	}
}

// The directory is shared, and the target has mounted another file over the image.
func TestImageThatIsAMountPoint(t *testing.T) {
	nstest.NeedRoot(t)
	dir := t.TempDir()
	disk := image(t, dir, "shared")
	list, err := collectEvidence([]string{disk}, nil, nil)
	must(t, errors.Join(err, list[0].verify(false), unix.Mount(image(t, dir, "local"), disk, "", unix.MS_BIND, "")))
	err = list[0].verify(false)
	must(t, unix.Unmount(disk, 0))
	if err == nil {
		t.Error("the marker beside the mount point was taken for a proof")
	}
}

func TestDeviceID(t *testing.T) {
	sys := t.TempDir()
	defer func(dir string) { drbdMinors = dir }(drbdMinors)
	drbdMinors = sys + "/minors"
	for name, text := range map[string]string{"sda/device/wwid": "naa.6001", "sda/sda2/partition": "2", "sda/sda2/start": "4096", "dm-0/dm/uuid": "LVM-x",
		"drbd0/dev": "147:0", "drbd1/dev": "147:1", "drbd2/dev": "147:2", "drbd3/dev": "147:3",
		"minors/1/ed_gen_id": "0x9F3C0000000000A1", "minors/2/ed_gen_id": "0x9F3C0000000000A0", "minors/3/ed_gen_id": "0x0000000000000005"} {
		must(t, errors.Join(os.MkdirAll(filepath.Dir(sys+"/"+name), 0o700), os.WriteFile(sys+"/"+name, []byte(text+"\n"), 0o600)))
	}
	must(t, os.Symlink("sda/sda2", sys+"/8:2"))
	for name, want := range map[string]string{"sda": "naa.6001", "8:2": "naa.6001 from sector 4096", "dm-0": "LVM-x",
		"drbd0": "", "drbd1": "DRBD generation 9F3C0000000000A0", "drbd2": "DRBD generation 9F3C0000000000A0", "drbd3": ""} {
		if got := deviceID(sys + "/" + name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestLoopDeviceWithAnOffsetIsNotItsFile(t *testing.T) {
	for offset, want := range map[string]string{"0": "/srv/g.raw", "1048576": ""} {
		sys := t.TempDir()
		must(t, errors.Join(os.Mkdir(sys+"/loop", 0o700), os.WriteFile(sys+"/loop/backing_file", []byte("/srv/g.raw\n"), 0o600), os.WriteFile(sys+"/loop/offset", []byte(offset+"\n"), 0o600)))
		if got := loopImage(sys); got != want {
			t.Errorf("offset %s: got %q, want %q", offset, got, want)
		}
	}
}
