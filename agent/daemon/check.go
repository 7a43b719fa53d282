package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/network/peer"
	"paceline/agent/network/remote"
	"paceline/agent/services/config"
	"paceline/agent/store"
	"paceline/fencing/watchdog"
	"paceline/resources/host/statefile"
)

// LogFormat is the newest format of the replicated log that this release reads.
const LogFormat = store.Format

// Check returns why a daemon could not start with the files on disk, or replace the running one. It opens no port or device, and leaves no
// file behind.
func Check(ctx context.Context, opt Options) error {
	opt.complete()
	var err error
	switch {
	case opt.isRemoteNode():
		_, err = remote.OpenCredentials(opt.remotePath(), "")
	case opt.isArbitrator():
		_, err = opt.arbitratorConfig()
	default:
		err = opt.checkMember(ctx)
	}
	if err != nil {
		return err
	}
	for _, path := range []string{opt.idPath(), opt.bootPath()} {
		if _, err := readName(path); statefile.IsFailure(err) {
			return err
		}
	}
	if err := checkWritable(opt.DataDir); err != nil {
		return err
	}
	return opt.checkRunning(ctx)
}

// notReloadable names the problem of valid files that the running daemon cannot switch to.
const notReloadable = "not-reloadable"

const checkRunningMax = 2 * time.Second

// oldestPeer is the oldest release that may share a cluster with this one.
const oldestPeer = "0~202612270738.852a561"

func isBeforeOldestPeer(version string) bool {
	return strings.Contains(version, "218265a") || strings.Contains(version, "0a3b7da") || strings.Contains(version, "b3b76c9")
}

// checkRunning asks the running daemon, if one responds, whether it would refuse a reload with the files.
func (o *Options) checkRunning(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkRunningMax)
	defer cancel()
	client := api.NewClient(o.socketPath())
	defer client.Close()
	if h, err := client.Health(ctx); err == nil {
		if h.Cluster != "" && isBeforeOldestPeer(h.Version) {
			return fmt.Errorf("the running daemon (%s) is too old for a rolling upgrade to this release: upgrade all nodes to %s first, or stop them all", h.Version, oldestPeer)
		}
		for _, p := range h.Problems {
			if p.Name == notReloadable && p.Object == h.Node {
				return errors.New(p.What)
			}
		}
		if h.Version == oldestPeer {
			return checkPeers(ctx, client)
		}
	}
	return nil
}

// checkPeers refuses an upgrade from oldestPeer while another node has not reached that release.
func checkPeers(ctx context.Context, client *api.Client) error {
	if status, err := client.Status(ctx); err == nil {
		for _, n := range status.Nodes {
			if n.Online && isBeforeOldestPeer(n.Version) {
				return fmt.Errorf("node %s runs %s, which cannot share a cluster with this release: upgrade all nodes to %s first", n.Name, n.Version, oldestPeer)
			}
		}
	}
	return nil
}

func (o *Options) checkMember(ctx context.Context) error {
	f, _, err := o.memberFiles()
	if errors.Is(err, errNoMember) {
		return nil
	}
	if err != nil {
		return err
	}
	if _, err := netip.ParseAddr(f.Address); err != nil {
		if _, err := net.DefaultResolver.LookupHost(ctx, f.Address); err != nil {
			return fmt.Errorf("resolve the address in %s: %w", o.filePath(), err)
		}
	}
	return nil
}

var errNoMember = errors.New("the node's configuration is missing")

// memberFiles reads and validates what a member starts with.
func (o *Options) memberFiles() (config.File, peer.Ring, error) {
	f, err := config.Load(o.filePath())
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: %w", errNoMember, err)
	}
	if err != nil {
		return f, peer.Ring{}, err
	}
	if _, err := profileFor(f.Profile); err != nil {
		return f, peer.Ring{}, fmt.Errorf("read %s: %w", o.filePath(), err)
	}
	if f.Watchdog != nil {
		if err := checkWatchdog(f.Watchdog.Device); err != nil {
			return f, peer.Ring{}, fmt.Errorf("watchdog setting in %s: %w", o.filePath(), err)
		}
	}
	ring, err := peer.LoadRing(o.keyPath())
	return f, ring, err
}

// checkWatchdog does not open the device: that would arm it.
func checkWatchdog(device string) error {
	path, standIn := strings.CutPrefix(device, watchdog.StandInPrefix)
	info, err := os.Stat(path)
	if err == nil && !standIn && info.Mode()&fs.ModeCharDevice == 0 {
		return fmt.Errorf("%s is not a character device", path)
	}
	return err
}

// checkWritable writes one block: a daemon that cannot append to its journal does not start.
func checkWritable(dir string) error {
	f, err := os.CreateTemp(dir, ".check-")
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the daemon creates the directory
	}
	if err == nil {
		err = os.Remove(f.Name())
		_, writeErr := f.Write(make([]byte, 4096))
		err = errors.Join(err, writeErr, f.Close())
	}
	if err != nil {
		return fmt.Errorf("write to the data directory: %w", err)
	}
	return nil
}

// fileProblems reports files that were changed in a way that would fail the next start, and a reload that was refused.
func (n *node) fileProblems() []api.Problem {
	problem := func(name, what string, err error) []api.Problem {
		return []api.Problem{n.problem(name, api.SeverityWarning,
			fmt.Sprintf(what+": %v", n.file.Node, err),
			"fix this on "+n.file.Node+", then verify it there with `pacelined --check`")}
	}
	f, ring, err := n.d.opt.memberFiles()
	if err == nil {
		err = n.checkCompatibleFiles(f, ring)
	} else if !errors.Is(err, errNoMember) {
		return problem("node-files", "the daemon on %s would fail to restart", err)
	}
	if err != nil {
		return problem(notReloadable, "the daemon on %s cannot be reloaded", err)
	}
	if err := n.d.reloadRefused.Load(); err != nil {
		refused := problem("reload-refused", "%s refused its last reload and still runs the previous daemon", *err)
		refused[0].Hint = "fix the cause, then run `systemctl reload pacelined` on " + n.file.Node + " again"
		return refused
	}
	return nil
}
