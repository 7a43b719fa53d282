package mount

import (
	"io/fs"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"paceline/resources"
	"paceline/resources/nstest"
)

func TestCloneDoesNotMountALocalFileSystemOnASharedVolume(t *testing.T) {
	nstest.NeedRoot(t)
	dev, dir, r := loop(t), folder(t), newRunner(t)
	number, _ := deviceNumber(dev)
	for _, c := range []struct {
		volume, instances, options string
		refused                    bool
	}{
		{"my--data-db", "2", "", true},
		{"my--data-db", "2", "ro", false},
		{"my--data-db", "1", "", false},
		{"my--data-db", "", "", false},
		{"my--data--local-db", "2", "", false},
		{"global-db", "2", "", false},
	} {
		r.sysfs = fstest.MapFS{
			"dev/block/" + number + "/dm/name": {Data: []byte(c.volume + "\n")},
			"kernel/dlm/lvm_global":            {Mode: fs.ModeDir},
			"kernel/dlm/lvm_my-data":           {Mode: fs.ModeDir},
		}
		req := request("device", dev, "directory", dir, "options", c.options)
		req.Meta = map[string]string{"clone_max": c.instances}
		if !c.refused {
			run(t, r, req, resources.Start, resources.OK)
		} else if why := run(t, r, req, resources.Start, resources.NotConfigured).Reason; !strings.Contains(why, "shared volume group my-data") {
			t.Errorf("the start says %q", why)
		}
		run(t, r, req, resources.Stop, resources.OK)
	}
}

// The offsets and values are those that mkfs.gfs2 and mkfs.ocfs2 write.
func TestCloneDoesNotMountAClusterFileSystemWithoutLocking(t *testing.T) {
	nolock := map[int]string{0x10060: "lock_nolock"}
	for name, c := range map[string]struct {
		disk                                 map[int]string
		fstype, options, instances, separate string
		refused                              bool
	}{
		"GFS2":                      {map[int]string{0x10060: "lock_dlm"}, "gfs2", "", "2", "false", false},
		"lock_nolock":               {nolock, "gfs2", "noatime", "2", "false", true},
		"overridden":                {nolock, "gfs2", "lockproto=lock_dlm", "2", "false", false},
		"read-only":                 {nolock, "gfs2", "ro", "2", "false", false},
		"not cloned":                {nolock, "gfs2", "", "", "false", false},
		"separate disks":            {nolock, "gfs2", "", "2", "true", false},
		"OCFS2":                     {map[int]string{0x2000: "OCFSV2", 0x20e0: "\x50\xb7"}, "ocfs2", "", "2", "false", false},
		"local OCFS2":               {map[int]string{0x2000: "OCFSV2", 0x20e0: "\x58\xb7"}, "ocfs2", "", "2", "false", true},
		"local OCFS2, small blocks": {map[int]string{0x400: "OCFSV2", 0x4e0: "\x58\xb7"}, "ocfs2", "", "2", "false", true},
	} {
		image, path := make([]byte, 1<<17), t.TempDir()+"/disk"
		for offset, text := range c.disk {
			copy(image[offset:], text)
		}
		if err := os.WriteFile(path, image, 0o600); err != nil {
			t.Fatal(err)
		}
		req := request("device", path, "directory", "/srv/files", "fstype", c.fstype, "options", c.options, "separate_disks", c.separate)
		req.Meta = map[string]string{"clone_max": c.instances}
		s, _ := read(req)
		if res := s.refuseSharing(fstest.MapFS{}, path); res.Code != resources.OK != c.refused || c.refused && !strings.Contains(res.Reason, "without cluster locking") {
			t.Errorf("%s: %+v", name, res)
		}
	}
}
