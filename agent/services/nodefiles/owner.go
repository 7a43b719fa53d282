package nodefiles

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"strconv"
	"strings"
	"syscall"
)

// ownerOf returns api.NodeFile.Owner. It uses names, because a new machine assigns other IDs. An ID without a name is kept for the note on it.
func ownerOf(info fs.FileInfo) string {
	st := info.Sys().(*syscall.Stat_t)
	if int(st.Uid) == os.Getuid() && int(st.Gid) == os.Getgid() {
		return ""
	}
	name, group := fmt.Sprint(st.Uid), fmt.Sprint(st.Gid)
	if u, err := user.LookupId(name); err == nil {
		name = u.Username
	}
	if g, err := user.LookupGroupId(group); err == nil {
		group = g.Name
	}
	return name + ":" + group
}

func chown(root *os.Root, path, owner string) error {
	if owner == "" {
		return nil
	}
	name, group, _ := strings.Cut(owner, ":")
	u, noUser := user.Lookup(name)
	g, noGroup := user.LookupGroup(group)
	if err := cmp.Or(noUser, noGroup); err != nil {
		return err
	}
	uid, _ := strconv.Atoi(u.Uid) // numeric on Linux
	gid, _ := strconv.Atoi(g.Gid)
	return root.Lchown(path, uid, gid)
}
