package daemon

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"paceline/agent/api"
	"paceline/agent/network/peer"
	"paceline/agent/server"
	"paceline/agent/services/config"
	"paceline/agent/sys/durable"
	"paceline/resources/host/watch"
)

// Daemon is one running pacelined. It is unconfigured until it is the member of a cluster.
type Daemon struct {
	opt    Options
	log    *slog.Logger
	id     identity
	server *server.Server
	notify watch.Signal

	reloadRefused atomic.Pointer[error] // why the last reload was refused

	ctx context.Context
	wg  sync.WaitGroup

	mu   sync.Mutex
	node *node  // nil while unconfigured
	busy string // what is being done that excludes init, join and leave; empty if nothing is

	remote     chan struct{} // closed when this machine has become a remote node
	arbitrator chan struct{} // closed when it has become an arbitrator between sites
}

// ErrRemoteNode is the error of Run on a machine that is a remote node, or has just become one: RunRemote is its daemon.
var ErrRemoteNode = errors.New("this machine is a remote node")

// Run runs a daemon until ctx ends or a reload that was requested through restart proceeds (its resources then keep running; in a reload
// the others are told to wait for the daemon that follows), or until leave is closed (it then leaves in good order first). It returns when everything
// that it started has ended.
func Run(ctx context.Context, opt Options, leave, restart <-chan struct{}) error {
	opt.complete()
	if err := os.MkdirAll(opt.ConfigDir, 0o700); err != nil {
		return fmt.Errorf("create the configuration directory: %w", err)
	}
	id, err := opt.identity()
	if err != nil {
		return fmt.Errorf("determine the node's identity: %w", err)
	}
	if opt.isRemoteNode() {
		return ErrRemoteNode
	}
	if opt.isArbitrator() {
		return ErrArbitrator
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	d := &Daemon{opt: opt, log: opt.Logger, id: id, ctx: ctx, remote: make(chan struct{}), arbitrator: make(chan struct{})}
	d.server = d.newServer()

	sock, err := d.server.ListenUnix(opt.socketPath())
	if err != nil {
		return err
	}
	failed := make(chan error, 1)
	starting, started := context.WithTimeout(ctx, api.RouteWait)
	d.wg.Go(func() {
		<-starting.Done() // until then, a member would answer that it is in no cluster
		if err := d.server.ServeUnix(ctx, sock); err != nil {
			failed <- fmt.Errorf("serve the control socket: %w", err)
		}
	})
	d.log.Info("paceline starting", "version", opt.Version, "id", id.ID, "boot", id.Boot, "incarnation", id.Incarnation)
	err = d.startConfigured()
	started()
	if err == nil {
		opt.Ready()
		leave, restart := d.reloadGate().watch(ctx, leave, restart)
		select {
		case <-ctx.Done():
		case <-leave:
			d.leaveInGoodOrder(ctx)
		case <-restart:
		case <-d.remote:
			err = ErrRemoteNode
		case <-d.arbitrator:
			err = ErrArbitrator
		case err = <-failed:
		}
	}
	cancel()
	if n := d.current(); n != nil {
		n.stop()
	}
	d.wg.Wait()
	d.log.Info("paceline stopped")
	return err
}

// startConfigured starts the node that the configuration folder describes; with none the daemon waits for init or join.
func (d *Daemon) startConfigured() error {
	f, err := config.Load(d.opt.filePath())
	if errors.Is(err, fs.ErrNotExist) {
		d.log.Info("this node is not in a cluster yet; waiting for paceline cluster init or join")
		return nil
	}
	if err != nil {
		return err
	}
	ring, err := peer.LoadRing(d.opt.keyPath())
	if err != nil {
		return err
	}
	release, err := d.reserve("the start of the daemon", false)
	if err != nil {
		return err
	}
	defer release()
	_, err = startNode(d, f, ring, nil, true)
	return err
}

// current returns the running node, nil while unconfigured.
func (d *Daemon) current() *node {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.node
}

// reserve keeps init, join and leave from running into one another. release must be called if it succeeds.
func (d *Daemon) reserve(what string, configured bool) (release func(), err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.busy != "":
		return nil, api.Errorf(api.CodeRefused, what, "%s is in progress", d.busy)
	case configured && d.node == nil:
		return nil, api.ErrUnconfigured
	case !configured && d.node != nil:
		return nil, api.Errorf(api.CodeRefused, what, "this node is already %s in cluster %s", d.node.file.Node, d.node.file.Cluster).
			WithHint("run `paceline cluster leave` to remove it from that cluster")
	}
	d.busy = what
	return func() {
		d.mu.Lock()
		d.busy = ""
		d.mu.Unlock()
	}, nil
}

// adopt writes the configuration of a new member and starts it. If it can not start, nothing is left behind; where something is
// left of an earlier cluster it does not begin: a node that brings a log along would lead that one beside the new one.
func (d *Daemon) adopt(f config.File, key peer.Key, contacts []string) (*node, error) {
	if err := f.Validate(); err != nil {
		return nil, err
	}
	for _, path := range []string{d.opt.logPath(), d.opt.snapshotsPath()} {
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%s is left over from an earlier cluster (hint: this node is no longer in a cluster; move %s and %s elsewhere)",
				path, d.opt.logPath(), d.opt.snapshotsPath())
		}
	}
	// A journal of another cluster would have this one's orders refused for their terms.
	if err := d.opt.forgetJournal(); err != nil {
		return nil, err
	}
	if err := key.Save(d.opt.keyPath()); err != nil {
		return nil, err
	}
	if err := durable.WriteJSON(d.opt.filePath(), 0o644, f); err != nil {
		d.forgetCluster()
		return nil, err
	}
	n, err := startNode(d, f, peer.Ring{Current: key}, contacts, false)
	if err != nil {
		d.forgetCluster()
		return nil, err
	}
	d.notify.Notify()
	return n, nil
}

// forgetJournal removes the operation log, and the secrets that its operations were given.
func (o *Options) forgetJournal() error {
	old, err := filepath.Glob(filepath.Join(o.DataDir, "journal.jsonl*"))
	if err != nil {
		return err
	}
	for _, p := range append(old, o.secretsPath()) {
		if err := os.RemoveAll(p); err != nil {
			return fmt.Errorf("remove the operation log and secrets of an earlier cluster: %w", err)
		}
	}
	return nil
}

// forgetCluster removes what belongs to a cluster, of a node that does not run: its configuration, key, log and journal.
func (d *Daemon) forgetCluster() {
	if err := d.opt.forgetJournal(); err != nil {
		d.log.Error("cannot remove the operation log after leaving the cluster", "err", err)
	}
	for _, p := range []string{
		d.opt.filePath(), d.opt.keyPath(), d.opt.logPath(), d.opt.snapshotsPath(), filepath.Join(d.opt.DataDir, "history"),
		filepath.Join(d.opt.DataDir, "peers.json"), filepath.Join(d.opt.DataDir, "node-name"), filepath.Join(d.opt.DataDir, "tokens.json"),
	} {
		if err := os.RemoveAll(p); err != nil {
			d.log.Error("cannot remove cluster data after leaving the cluster", "path", p, "err", err)
		}
	}
}

// abandon stops the node and forgets the cluster; the node that comes next is another one.
func (d *Daemon) abandon() {
	d.mu.Lock()
	n := d.node
	d.node = nil
	d.mu.Unlock()
	if n != nil {
		n.stop()
		n.units.Release(true)
	}
	d.forgetCluster()
	if err := os.Remove(d.opt.idPath()); err != nil {
		d.log.Error("cannot remove the node ID", "err", err)
	}
	if id, err := d.opt.identity(); err == nil {
		d.id = id
	}
	d.notify.Notify()
}
