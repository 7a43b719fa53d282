// Package diskaccess decides whether a mount may share its disk, for the mount agent and the scheduler alike.
package diskaccess

import "strings"

// Mode is how a disk is opened. Users may share it only if their mode is the same, and not exclusive: even a read-only mount replays a
// writer's journal. The values are stored.
type Mode string

// The modes.
const (
	Exclusive Mode = ""
	ReadOnly  Mode = ":ro"
	Locking   Mode = ":locking" // a cluster file system
	None      Mode = ":none"
)

// OfMount returns the Mode of a mount with these parameters. In doubt it is Exclusive.
func OfMount(params map[string]string) Mode {
	device, fstype, writes := params["device"], params["fstype"], true
	for option := range strings.SplitSeq(params["options"], ",") {
		switch option = strings.TrimSpace(option); option {
		case "bind", "rbind":
			return None
		case "ro", "rw":
			writes = option == "rw"
		}
	}
	switch {
	case device == "none", device == "tmpfs", fstype == "tmpfs", strings.HasPrefix(fstype, "nfs"),
		fstype == "" && strings.Contains(device, ":/") && !strings.HasPrefix(device, "secret:"):
		return None
	case (fstype == "gfs2" || fstype == "ocfs2") && !strings.Contains(params["options"], "lock_nolock"):
		return Locking
	case !writes, fstype == "squashfs", fstype == "iso9660", fstype == "erofs":
		return ReadOnly
	}
	return Exclusive
}
