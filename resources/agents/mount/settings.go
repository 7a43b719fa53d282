package mount

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"paceline/resources"
	"paceline/resources/host/diskaccess"
	"paceline/resources/host/statefile"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"

	"golang.org/x/sys/unix"
)

// Agent is the agent's name.
var Agent = supervisor.Builtin("mount")

var meta = resources.MetaData{
	Name: "mount", AgentVersion: "1.0",
	ShortDesc: "Mounts a file system",
	LongDesc: "Mounts a block device, a directory (bind mount), a tmpfs or an NFS export with mount(2). The stop operation terminates processes that use " +
		"the file system only as far as force_unmount allows, and never unmounts lazily. Loss of the mount is detected immediately. A different file " +
		"system on the mount point is left untouched: the resource counts as stopped on that node, and a start reports what is mounted there. NFS is " +
		"mounted with mount.nfs if it is installed, which negotiates the protocol version and starts the services that NFSv3 locking needs.",
	Parameters: []resources.Parameter{
		{Name: "device", Required: true, ShortDesc: "What to mount: a block device, LABEL=..., UUID=..., a directory (with the option bind), host:/export, or none"},
		{Name: "directory", Required: true, Unique: true, ShortDesc: "Mount point; created if it does not exist"},
		{Name: "fstype", ShortDesc: "File system type; ext, xfs and btrfs are detected automatically"},
		{Name: "options", ShortDesc: "Mount options, as in fstab"},
		{Name: "fsck", Type: "boolean", Default: "no", ShortDesc: "Run fsck on a block device before mounting it, and apply the repairs that are safe; skipped for GFS2, OCFS2, read-only mounts and clones, unless separate_disks is set"},
		{
			Name: "force_unmount", Type: "select", Default: "yes", Values: []string{"yes", "safe", "no"},
			ShortDesc: "How a stop treats processes that keep the mount busy: yes sends SIGTERM, and SIGKILL after half of the timeout, safe sends only SIGTERM, no only waits",
		},
		{Name: "separate_disks", Type: "boolean", Default: "no", ShortDesc: "The device is a different disk on each node, so a clone may write to a local file system such as ext4"},
	},
	Actions: supervisor.Actions(supervisor.Timeouts{
		resources.Start: time.Minute, resources.Stop: time.Minute, resources.Monitor: 40 * time.Second, supervisor.MonitorInterval: 20 * time.Second,
	}),
}

type settings struct {
	device, directory, fstype string
	options                   options
	force                     string
	fsck                      bool
	access                    diskaccess.Mode
	separate                  bool // the device is a different disk on each node
	instances                 int  // of its clone; 0 outside a clone
}

// read makes settings of a request. It looks at the configuration alone; devices are looked up by start.
func read(req resources.Request) (settings, resources.Result) {
	v := resources.NewValues(&meta, req.Params)
	s := settings{
		device: v.String("device"), directory: v.String("directory"), fstype: v.String("fstype"),
		force: v.Select("force_unmount"), fsck: v.Bool("fsck"), access: diskaccess.OfMount(req.Params), separate: v.Bool("separate_disks"),
	}
	s.instances, _ = strconv.Atoi(req.Meta["clone_max"])
	s.options = supervisor.Parameter(v, "options", parseOptions)
	if !filepath.IsAbs(s.directory) {
		v.Failf("directory", "%q is not an absolute path", s.directory)
	}
	if s.directory = filepath.Clean(s.directory); s.directory == "/" {
		v.Failf("directory", "%q is the root directory and cannot be used", s.directory)
	}
	if s.bind() && !filepath.IsAbs(s.device) {
		v.Failf("device", "%q is not an absolute path, which a bind mount requires", s.device)
	}
	if s.bind() {
		s.fstype = "none"
	}
	// Only the review of a configuration sets cloned, so existing clones still start. It ignores an error that concerns a secret's
	// reference, so this one comes first, and names none.
	if req.Meta["cloned"] == "true" && (v.Err() == nil || req.Secret != nil) {
		if req.IsSecret("device") {
			s.device = "a secret device"
		}
		if s.access == diskaccess.Exclusive && !s.separate {
			return s, supervisor.Invalidf("parameter device: a clone, or a second mount outside its group, corrupts a local file system on %s "+
				"if the nodes share that disk; put its mounts in one group, set fstype if it has gfs2 or ocfs2, or separate_disks=true if each node has its own", s.device)
		}
	}
	return s, native.Refuse(v.Err())
}

func (s settings) bind() bool { return s.options.flags&unix.MS_BIND != 0 }

func (s settings) nfs() bool {
	return strings.HasPrefix(s.fstype, "nfs") || s.fstype == "" && strings.Contains(s.device, ":/")
}

// virtual says whether there is no device behind the file system.
func (s settings) virtual() bool {
	return s.fstype == "tmpfs" || s.device == "none" || s.device == "tmpfs"
}

// source finds what LABEL= and UUID= stand for. The path may be missing.
func (s settings) source() string {
	for prefix, dir := range map[string]string{
		"LABEL=": "label", "UUID=": "uuid", "PARTLABEL=": "partlabel", "PARTUUID=": "partuuid",
	} {
		if name, ok := strings.CutPrefix(s.device, prefix); ok {
			return filepath.Join("/dev/disk/by-"+dir, udevEscape(strings.Trim(name, `"`)))
		}
	}
	return s.device
}

// udevEscape writes a label as udev does in its links: what is not plain becomes \xHH.
func udevEscape(s string) string {
	var b strings.Builder
	for _, c := range []byte(s) {
		if c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || strings.IndexByte("#+-.:=@_", c) >= 0 || c >= 0x80 {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, `\x%02x`, c)
		}
	}
	return b.String()
}

// prepare finds out what mount(2) has to be told: the device's path, the kind of file system, the data.
func (s *settings) prepare(ctx context.Context, sysfs fs.FS) (source string, res resources.Result) {
	source = s.source()
	switch {
	case s.virtual():
		s.fstype = cmp.Or(s.fstype, "tmpfs")
		return source, res
	case s.nfs():
		s.fstype = cmp.Or(s.fstype, "nfs4")
		if err := s.resolveServer(ctx); err != nil {
			return "", supervisor.Failf("mount %s: %v", s.device, err)
		}
		return source, res
	case s.bind():
		if !statefile.Exists(source) {
			return "", supervisor.Failf("bind mount source %s does not exist on this node", source) // it may come
		}
		return source, res
	}
	path, err := filepath.EvalSymlinks(source)
	if err != nil {
		path = s.identified()
	}
	if path == "" {
		return "", supervisor.Failf("device %s does not exist on this node", s.device) // it may come
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode()&os.ModeDevice == 0 || info.Mode()&os.ModeCharDevice != 0 {
		return "", resources.Errorf(resources.InvalidArgument, "%s is not a block device (to mount a directory, set the option bind)", path)
	}
	if s.fstype == "" || s.fstype == "auto" {
		if s.fstype, err = recognize(path); err != nil {
			code := resources.InvalidArgument
			if !errors.Is(err, errUnknown) { // it cannot be read now
				code = resources.GenericError
			}
			return "", resources.Errorf(code, "detect the file system type of %s: %v", s.device, err)
		}
	}
	if res := s.refuseSharing(sysfs, path); res.Code != resources.OK {
		return "", res
	}
	if s.fsck && !s.mayBeMountedElsewhere() {
		return path, check(ctx, path, s.fstype)
	}
	return path, res
}

// magics are where the usual file systems say what they are.
var magics = []struct {
	name   string
	offset int64
	magic  []byte
}{
	{"xfs", 0, []byte("XFSB")},
	{"btrfs", 0x10040, []byte("_BHRfS_M")},
	{"ext4", 0x438, []byte{0x53, 0xef}}, // the driver of ext4 serves ext2 and ext3 too
	{"squashfs", 0, []byte("hsqs")},
	{"gfs2", 0x10000, []byte{0x01, 0x16, 0x19, 0x70}},
}

var errUnknown = errors.New("it is not ext, xfs, btrfs, squashfs or gfs2: set fstype")

func recognize(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	for _, m := range magics {
		b := make([]byte, len(m.magic))
		_, err := f.ReadAt(b, m.offset)
		if err == nil && string(b) == string(m.magic) {
			return m.name, nil
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return "", err
		}
	}
	return "", errUnknown
}

// deviceNumber is a block device's major:minor as the mount table writes it.
func deviceNumber(path string) (string, bool) {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil || st.Mode&unix.S_IFMT != unix.S_IFBLK {
		return "", false
	}
	return fmt.Sprintf("%d:%d", unix.Major(st.Rdev), unix.Minor(st.Rdev)), true
}
