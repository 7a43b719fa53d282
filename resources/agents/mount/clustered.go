package mount

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"paceline/resources"
	"paceline/resources/host/diskaccess"
)

// lockManagerError explains why a cluster file system could not join its lockspace; "" if that is not what failed.
func lockManagerError(fstype string, err error) string {
	switch {
	case fstype != "gfs2" && fstype != "ocfs2":
	case errors.Is(err, unix.ENOTCONN), errors.Is(err, unix.EUNATCH):
		return "the lock manager is not running on this node; order this resource after a clone of ocf:paceline:dlm"
	case errors.Is(err, unix.EBADR):
		return "the file system was made for a cluster with another name (see `dmesg`); if no other cluster uses it, change the name with tunegfs2 or tunefs.ocfs2"
	case errors.Is(err, unix.EHOSTUNREACH):
		return "the lock manager of another node does not respond; allow TCP port 21064 between all nodes"
	case errors.Is(err, unix.ENOTUNIQ):
		return "its lockspace has the same checksum as another on this node; rename one of the two"
	case fstype == "gfs2" && errors.Is(err, unix.EUSERS):
		return "all its journals are in use; add one with gfs2_jadd"
	}
	return ""
}

// wronglyWritable describes a writable mount of a resource that should only read its disk, or returns "". Readers on other nodes would replay its journal.
func (s settings) wronglyWritable(e entry) string {
	if mount, super := e.readOnly(); mount || super || s.access != diskaccess.ReadOnly || s.separate {
		return ""
	}
	return e.point + " is mounted writable, but configured as read-only"
}

// refuseSharing keeps a clone from writing to a local file system that all its nodes see. Other devices may be a different disk on each node.
func (s settings) refuseSharing(sysfs fs.FS, path string) resources.Result {
	if s.instances < 2 || s.access != diskaccess.Exclusive {
		return resources.Result{}
	}
	group := sharedGroup(sysfs, path)
	if group == "" {
		return resources.Result{}
	}
	return resources.Errorf(resources.NotConfigured,
		"%s is in the shared volume group %s, and mounting it as %s on several nodes would corrupt it; use GFS2 or OCFS2, or do not clone this resource",
		s.device, group, s.fstype)
}

// sharedGroup returns the volume group of a logical volume if lvmlockd has a lockspace for it, and otherwise "".
func sharedGroup(sysfs fs.FS, path string) string {
	number, _ := deviceNumber(path)
	name, _ := fs.ReadFile(sysfs, "dev/block/"+number+"/dm/name") // only the device mapper's devices have one
	spaces, _ := fs.ReadDir(sysfs, "kernel/dlm")                  // without the module there are none
	for _, space := range spaces {
		group, isLVM := strings.CutPrefix(space.Name(), "lvm_")
		volume, inGroup := strings.CutPrefix(string(name), strings.ReplaceAll(group, "-", "--")+"-")
		if isLVM && group != "global" && inGroup && !strings.HasPrefix(volume, "-") {
			return group
		}
	}
	return ""
}

// withdrawn reports whether a GFS2 file system has stopped all I/O after an error. It stays mounted.
func (e entry) withdrawn() bool {
	if e.fstype != "gfs2" {
		return false
	}
	dirs, _ := filepath.Glob("/sys/fs/gfs2/*") // the pattern is valid
	for _, dir := range dirs {
		device, _ := os.ReadFile(dir + "/id") // it may be unmounted meanwhile
		if state, _ := os.ReadFile(dir + "/withdraw"); string(device) == e.device+"\n" {
			return string(state) == "1\n"
		}
	}
	return false
}
