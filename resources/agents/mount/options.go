package mount

import (
	"cmp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// setFlags are the options that set a flag of mount(2).
var setFlags = map[string]uintptr{
	"ro": unix.MS_RDONLY, "nosuid": unix.MS_NOSUID, "nodev": unix.MS_NODEV, "noexec": unix.MS_NOEXEC,
	"sync": unix.MS_SYNCHRONOUS, "dirsync": unix.MS_DIRSYNC, "noatime": unix.MS_NOATIME, "nodiratime": unix.MS_NODIRATIME,
	"relatime": unix.MS_RELATIME, "strictatime": unix.MS_STRICTATIME, "lazytime": unix.MS_LAZYTIME, "mand": unix.MS_MANDLOCK,
	"silent": unix.MS_SILENT, "iversion": unix.MS_I_VERSION, "nosymfollow": unix.MS_NOSYMFOLLOW, "bind": unix.MS_BIND,
	"rbind": unix.MS_BIND | unix.MS_REC,
}

// clearFlags are the options that clear one.
var clearFlags = map[string]uintptr{
	"defaults": 0, "rw": unix.MS_RDONLY, "suid": unix.MS_NOSUID, "dev": unix.MS_NODEV, "exec": unix.MS_NOEXEC,
	"async": unix.MS_SYNCHRONOUS, "atime": unix.MS_NOATIME, "diratime": unix.MS_NODIRATIME, "norelatime": unix.MS_RELATIME,
	"nostrictatime": unix.MS_STRICTATIME, "nolazytime": unix.MS_LAZYTIME, "nomand": unix.MS_MANDLOCK, "loud": unix.MS_SILENT,
	"noiversion": unix.MS_I_VERSION, "symfollow": unix.MS_NOSYMFOLLOW,
}

// propagation flags need a mount(2) of their own, after the mount.
var propagation = map[string]uintptr{
	"shared": unix.MS_SHARED, "slave": unix.MS_SLAVE, "private": unix.MS_PRIVATE, "unbindable": unix.MS_UNBINDABLE,
	"rshared": unix.MS_SHARED | unix.MS_REC, "rslave": unix.MS_SLAVE | unix.MS_REC,
	"rprivate": unix.MS_PRIVATE | unix.MS_REC, "runbindable": unix.MS_UNBINDABLE | unix.MS_REC,
}

// ignored are options that only the mount command and fstab know, and those of NFS that say when to give up: the cluster decides that.
var ignored = []string{"auto", "noauto", "user", "nouser", "users", "owner", "noowner", "group", "nogroup", "nofail", "_netdev", "bg", "fg"}

// options is an option string, sorted by what mount(2) wants.
type options struct {
	flags uintptr
	after []uintptr // propagation
	data  string    // for the file system
	tool  string    // for a program that mounts in our place: flags and data as they were written
	top   rootOptions
}

// parseOptions reads "ro,noexec,size=10m". What is no flag is the file system's business: it refuses what it does not know. What begins with
// x- or X- is for programs, and the mount command is one: an error names what only that could do.
func parseOptions(s string) (options, error) {
	var o options
	var data, tool []string
	var wrong error
	for opt := range strings.SplitSeq(s, ",") {
		opt = strings.TrimSpace(opt)
		set, sets := setFlags[opt]
		unset, unsets := clearFlags[opt]
		p, isPropagation := propagation[opt]
		switch {
		case sets || unsets:
			o.flags = o.flags&^unset | set
			tool = append(tool, opt)
		case isPropagation:
			o.after = append(o.after, p)
		case len(opt) > 2 && strings.EqualFold(opt[:2], "x-"):
			wrong = cmp.Or(wrong, o.top.read(opt[2:]))
		case opt != "" && !slices.Contains(ignored, opt) && !strings.HasPrefix(opt, "comment="):
			data = append(data, opt)
		}
	}
	o.data = strings.Join(data, ",")
	o.tool = strings.Join(append(tool, data...), ",")
	return o, wrong
}

// value returns the value of a key=value option of the data.
func (o options) value(key string) (string, bool) {
	for opt := range strings.SplitSeq(o.data, ",") {
		if k, v, ok := strings.Cut(opt, "="); ok && k == key {
			return v, true
		}
	}
	return "", false
}
