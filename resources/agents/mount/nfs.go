package mount

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"paceline/resources"
	"paceline/resources/host/logfile"
	"paceline/resources/host/supervisor"
	"paceline/resources/native"
)

// toolDirs are searched for mount.nfs.
var toolDirs = []string{"/sbin", "/usr/sbin"}

// nfsTool finds the NFS mount helper, which negotiates the version, sets the callback address and starts version 3 locking (nfs(5)).
// Without it the kernel mounts only version 4.
func (r *Runner) nfsTool(fstype string) string {
	names := []string{"mount.nfs"}
	if fstype == "nfs4" {
		names = []string{"mount.nfs4", "mount.nfs"}
	}
	for _, name := range names {
		for _, dir := range r.tools {
			if path := filepath.Join(dir, name); unix.Access(path, unix.X_OK) == nil {
				return path
			}
		}
	}
	return ""
}

// mountNFS runs the helper, by default without retries: the cluster decides when and where to retry.
func (s settings) mountNFS(ctx context.Context, tool string) resources.Result {
	opts := s.options.tool
	if _, ok := s.options.value("retry"); !ok {
		opts = strings.TrimPrefix(opts+",retry=0", ",")
	}
	native.Doing(ctx, "mounting %s on %s with %s", s.device, s.directory, tool)
	cmd := exec.CommandContext(ctx, tool, s.device, s.directory, "-o", opts)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C.UTF-8"}
	cmd.WaitDelay = checkGrace
	out, err := cmd.CombinedOutput()
	text := resources.CleanText(string(out), resources.OutputMax, true)
	switch {
	case err == nil:
		return resources.Result{Output: text}
	case ctx.Err() != nil:
		return supervisor.Failf("mount %s on %s: the server did not respond in time", s.device, s.directory)
	}
	res := supervisor.Failf("mount %s on %s: %v: %s", s.device, s.directory, err, logfile.LastLine(text))
	res.Output = text
	return res
}

// resolveServer adds the addr= option, since the kernel does not resolve names, and a default version.
func (s *settings) resolveServer(ctx context.Context) error {
	if _, ok := s.options.value("addr"); !ok {
		host, _, _ := strings.Cut(s.device, ":/")
		host = strings.Trim(host, "[]")
		native.Doing(ctx, "resolving %s", host)
		ips, err := net.DefaultResolver.LookupIPAddr(ctx, host)
		if err != nil {
			return err
		}
		if len(ips) == 0 {
			return fmt.Errorf("server %s has no address", host)
		}
		s.addData("addr=" + ips[0].String())
	}
	_, vers := s.options.value("vers")
	_, nfsvers := s.options.value("nfsvers")
	if !vers && !nfsvers && s.fstype == "nfs" {
		s.addData("vers=4.2")
	}
	return nil
}

func (s *settings) addData(opt string) {
	if s.options.data != "" {
		s.options.data += ","
	}
	s.options.data += opt
}
