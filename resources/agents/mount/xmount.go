package mount

import (
	"fmt"
	"os"
	accounts "os/user"
	"strconv"
	"strings"
	"syscall"
)

// rootOptions holds the X-mount.* options, which mount(8) implements and the kernel does not.
type rootOptions struct {
	made        os.FileMode // mode of a mount point that is created; 0: the default
	owner       string      // owner, group and mode of the mounted root; empty: unchanged
	group, mode string
}

// read parses an option without its X- prefix. It rejects invalid or unsupported X-mount options and ignores those for other programs.
func (t *rootOptions) read(opt string) error {
	name, value, _ := strings.Cut(opt, "=")
	switch name {
	case "mount.mkdir":
		if value == "" {
			return nil
		}
		mode, err := strconv.ParseUint(value, 8, 12)
		if err != nil {
			return fmt.Errorf("invalid directory mode %q in X-%s", value, opt)
		}
		t.made = os.FileMode(mode)
	case "mount.owner":
		t.owner = value
	case "mount.group":
		t.group = value
	case "mount.mode":
		if _, err := strconv.ParseUint(value, 8, 12); err != nil {
			return fmt.Errorf("invalid directory mode %q in X-%s", value, opt)
		}
		t.mode = value
	case "mount.subdir", "mount.idmap":
		return fmt.Errorf("option X-%s is not supported: only the mount command implements it", name)
	}
	return nil
}

// apply sets the owner and mode of the mounted root.
func (t *rootOptions) apply(dir string) error {
	uid, gid := -1, -1
	if t.owner != "" {
		if u, err := accounts.Lookup(t.owner); err == nil {
			uid, _ = strconv.Atoi(u.Uid)
		} else if uid, err = strconv.Atoi(t.owner); err != nil {
			return fmt.Errorf("option X-mount.owner: user %q does not exist on this node", t.owner)
		}
	}
	if t.group != "" {
		if g, err := accounts.LookupGroup(t.group); err == nil {
			gid, _ = strconv.Atoi(g.Gid)
		} else if gid, err = strconv.Atoi(t.group); err != nil {
			return fmt.Errorf("option X-mount.group: group %q does not exist on this node", t.group)
		}
	}
	if uid >= 0 || gid >= 0 {
		if err := os.Chown(dir, uid, gid); err != nil {
			return err
		}
	}
	if t.mode != "" {
		mode, _ := strconv.ParseUint(t.mode, 8, 12)
		return syscall.Chmod(dir, uint32(mode)) // os.FileMode has other bits for sticky, setgid and setuid
	}
	return nil
}
