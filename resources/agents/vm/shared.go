package vm

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"paceline/agent/sys/lists"
	"paceline/resources/agents/vm/qmp"
	"paceline/resources/host/statefile"
)

// A path names the same storage on two nodes only if that is proven: it may be a local copy, or lie below a mount that is missing. The source
// describes each disk that its guest can write, and the target compares before it starts QEMU:
//
//	image         a marker file with a random name, created beside the image for this migration; where that cannot tell (an image that is a
//	              mount point), the lock of the source's QEMU on the image
//	block device  its WWID or UUID (of DRBD, the generation of its data), the start of the partition, and its size
//
// Backing files are part of a disk, and are compared likewise. As they are only read, the operator may vouch for identical copies.

const (
	markerPrefix = ".paceline-migration-"
	// QEMU locks single bytes of an image in this range, one for each permission.
	qemuLockStart, qemuLockLength = 100, 200

	drbdMajor = "147:"
	drbdBlank = 4 // the generation of every newly created DRBD device
)

// drbdMinors is where the kernel describes DRBD devices.
var drbdMinors = "/sys/kernel/debug/drbd/minors"

// evidence identifies one of the source's disks.
type evidence struct {
	Path   string `json:"path"`             // as QEMU was given it
	Marker string `json:"marker,omitempty"` // path of the marker on the source
	Image  string `json:"image,omitempty"`  // name of the image beside the marker
	Device bool   `json:"device,omitempty"`
	ID     string `json:"id,omitempty"` // of a device; empty if it has none
	Size   int64  `json:"size,omitempty"`

	Backing bool `json:"backing,omitempty"`
}

// openDisks lists the files and devices that a guest can write, those from options included, and the backing files of its images. Flash memory
// is part of the migration stream.
func openDisks(ctx context.Context, q *qmp.Client) (writable, backing []string, err error) {
	var nodes []struct {
		Driver   string `json:"drv"`
		File     string `json:"file"`
		ReadOnly bool   `json:"ro"`
		Backing  string `json:"backing_file"`
	}
	var drives []struct {
		Device   string `json:"qdev"`
		Inserted struct {
			File string `json:"file"`
		} `json:"inserted"`
	}
	if err := errors.Join(q.Do(ctx, "query-named-block-nodes", map[string]bool{"flat": true}, &nodes), q.Do(ctx, "query-block", nil, &drives)); err != nil {
		return nil, nil, err
	}
	flash := map[string]bool{}
	for _, d := range drives {
		if strings.HasPrefix(d.Device, "/machine/system.flash") {
			flash[d.Inserted.File] = true
		}
	}
	for _, n := range nodes {
		if (n.Driver == "file" || n.Driver == "host_device") && !n.ReadOnly && filepath.IsAbs(n.File) && !flash[n.File] {
			writable = append(writable, n.File)
		}
		if filepath.IsAbs(n.Backing) {
			backing = append(backing, n.Backing)
		}
	}
	return lists.SortUnique(writable), lists.SortUnique(backing), nil
}

// storage is what a path leads to on this node.
type storage struct {
	image  string // path of the regular file, links resolved; of a loop device, its backing file
	device bool   // a block device that no file backs
	id     string
	size   int64
}

func inspect(path string) (storage, error) {
	resolved, err := filepath.EvalSymlinks(path)
	if err != nil {
		return storage{}, err
	}
	var st unix.Stat_t
	if err := unix.Stat(resolved, &st); err != nil {
		return storage{}, err
	}
	if st.Mode&unix.S_IFMT != unix.S_IFBLK {
		return storage{image: resolved}, nil
	}
	sys := sysfsOf(st)
	if backing := loopImage(sys); backing != "" {
		if s, err := inspect(backing); err == nil {
			return s, nil
		}
	}
	f, err := os.Open(resolved)
	if err != nil {
		return storage{}, err
	}
	defer func() { _ = f.Close() }() // only read
	size, err := f.Seek(0, io.SeekEnd)
	return storage{device: true, id: deviceID(sys), size: size}, err
}

// sysfsOf returns the directory of a block device in sysfs.
func sysfsOf(st unix.Stat_t) string {
	return fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(st.Rdev), unix.Minor(st.Rdev))
}

// loopImage returns the file that a loop device shows from its start; empty for other devices. One file may hold several disks at different offsets.
func loopImage(sys string) string {
	if attribute(sys, "loop/offset") != "0" {
		return ""
	}
	return attribute(sys, "loop/backing_file")
}

// attribute reads a file of sysfs; empty if there is none. The path is not cleaned, because ".." must follow a link.
func attribute(dir, name string) string { return statefile.Text(dir + "/" + name) }

// deviceID returns what identifies the block device with that directory in sysfs on every node; empty if nothing does.
func deviceID(sys string) string {
	if attribute(sys, "partition") != "" {
		if whole := deviceID(sys + "/.."); whole != "" {
			return whole + " from sector " + attribute(sys, "start")
		}
		return ""
	}
	if image := attribute(sys, "device/image_id"); image != "" { // Ceph RBD
		return "rbd " + attribute(sys, "device/cluster_fsid") + "/" + attribute(sys, "device/pool_id") + "/" + image
	}
	if minor, ok := strings.CutPrefix(attribute(sys, "dev"), drbdMajor); ok {
		// Connected replicas expose the same generation of the data, and a primary that goes on alone begins a new one. The lowest bit is the role.
		if id, err := strconv.ParseUint(attribute(drbdMinors, minor+"/ed_gen_id"), 0, 64); err == nil && id&^1 > drbdBlank {
			return fmt.Sprintf("DRBD generation %016X", id&^1)
		}
	}
	for _, name := range []string{"dm/uuid", "md/uuid", "wwid", "device/wwid", "serial"} {
		if id := attribute(sys, name); id != "" {
			return id
		}
	}
	return ""
}

// lockedByQEMU reports whether a lock of a QEMU, on any node, is visible on an image.
func lockedByQEMU(image string) bool {
	f, err := os.Open(image)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // only read
	lock := unix.Flock_t{Type: unix.F_WRLCK, Start: qemuLockStart, Len: qemuLockLength}
	return unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, &lock) == nil && lock.Type != unix.F_UNLCK
}

func isMountPoint(path string) bool {
	var st unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, path, 0, 0, &st) == nil && st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}

// collectEvidence describes the source's disks. QEMU locks those in locked. The caller must call removeMarkers, also after an error.
func collectEvidence(disks, backing, locked []string) ([]evidence, error) {
	var out []evidence
	for i, path := range slices.Concat(disks, backing) {
		s, err := inspect(path)
		if err != nil {
			return out, fmt.Errorf("cannot identify disk %s: %w", path, err)
		}
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && slices.Contains(locked, path) && !lockedByQEMU(path) {
			return out, fmt.Errorf("disk %s was replaced while the VM was running: the guest still uses the previous file", path)
		}
		e := evidence{Path: path, Device: s.device, ID: s.id, Size: s.size, Backing: i >= len(disks)}
		if !s.device && !isMountPoint(s.image) {
			marker := filepath.Join(filepath.Dir(s.image), markerPrefix+rand.Text())
			if os.WriteFile(marker, nil, 0o600) == nil { // else the lock decides
				e.Marker, e.Image = marker, filepath.Base(s.image)
			}
		}
		out = append(out, e)
	}
	return out, nil
}

func removeMarkers(list []evidence) {
	for _, e := range list {
		if e.Marker != "" {
			_ = os.Remove(e.Marker) // an empty file that is left does no harm
		}
	}
}

// verify checks on the target that a disk is the source's. assume accepts a disk that cannot be identified, but none that is known to differ.
func (e evidence) verify(assume bool) error {
	s, err := inspect(e.Path)
	if err != nil {
		return fmt.Errorf("cannot identify disk %s: %w", e.Path, err)
	}
	return e.compare(s, assume)
}

func (e evidence) compare(s storage, assume bool) error {
	differs := func(why string) error {
		return fmt.Errorf("disk %s is not shared: %s. Put it on storage that both nodes use, and check that it is mounted", e.Path, why)
	}
	unproven := func(why string) error {
		if assume {
			return nil
		}
		return fmt.Errorf("cannot prove that disk %s is shared: %s. If you have verified that it is, set assume_shared=true", e.Path, why)
	}
	if e.Backing {
		differs = func(why string) error {
			if assume {
				return nil
			}
			return fmt.Errorf("backing file %s is not shared: %s. Put it on shared storage, or set assume_shared=true if the copies are identical", e.Path, why)
		}
	}
	switch {
	case e.Device != s.device:
		return differs("it is a block device on only one of the nodes")
	case e.Device && e.Size != s.size:
		return differs(fmt.Sprintf("it has %d bytes on the source, and %d on the target", e.Size, s.size))
	case e.Device && (e.ID == "" || s.id == ""):
		return unproven("the device has no WWID or UUID")
	case e.Device && e.ID != s.id:
		return differs(fmt.Sprintf("it is %q on the source, and %q on the target", e.ID, s.id))
	case e.Device:
		return nil
	case e.Marker != "" && !isMountPoint(s.image):
		if _, err := os.Lstat(filepath.Join(filepath.Dir(s.image), filepath.Base(e.Marker))); err != nil || filepath.Base(s.image) != e.Image {
			return differs("the target has a different file at that path")
		}
		return nil
	case !lockedByQEMU(s.image):
		return unproven("the target does not see the source's lock on it")
	}
	return nil
}
