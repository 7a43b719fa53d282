package daemon

import (
	"context"
	"errors"
	"fmt"

	"paceline/agent/coordinator"
	"paceline/agent/executor"
	"paceline/agent/network/peer"
	"paceline/agent/services/config"
	"paceline/agent/services/selffencing"
	"paceline/agent/sys/lists"
	"paceline/resources/host/clock"
)

// Reload connects a daemon to the program that replaces it in a reload. Any field may be nil.
type Reload struct {
	// Verify proves that the next daemon can start with the files on disk, and returns the newest log format that it reads.
	Verify func(ctx context.Context) (logFormat int, err error)
	// Decided receives nil when the daemon is about to exit for a reload, or the reason why it refused and keeps running.
	Decided func(refusal error)
}

// reloadGate stands between reload requests and the exit of a daemon. A node whose daemon exits and is not back within seconds is fenced,
// so the daemon exits only if its successor can start and nothing is in flight.
type reloadGate struct {
	opt    *Options
	daemon *Daemon            // nil on a remote node or an arbitrator
	exec   *executor.Executor // of a remote node
}

// member returns the running member, or nil.
func (g reloadGate) member() *node {
	if g.daemon == nil {
		return nil
	}
	return g.daemon.current()
}

// watch handles requests until ctx ends or it has closed one of the returned channels: leaving when leave is closed, also during a reload
// that still waits, and restarting when a reload may proceed. The executor is then quiesced.
func (g reloadGate) watch(ctx context.Context, leave, requests <-chan struct{}) (leaving, restarting <-chan struct{}) {
	left, restart := make(chan struct{}), make(chan struct{})
	attempt, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		clock.Wait(attempt, leave)
	}()
	go func() {
		defer cancel()
		for clock.Wait(attempt, requests) {
			err := g.prepare(attempt)
			if err == nil {
				err = g.member().announceRestart(ctx)
			}
			if err != nil && attempt.Err() != nil {
				continue
			}
			if err != nil && g.daemon != nil {
				g.daemon.reloadRefused.Store(&err)
			}
			if g.opt.Reload.Decided != nil {
				g.opt.Reload.Decided(err)
			}
			if err == nil {
				g.opt.Logger.Info("the daemon is exiting to reload; its resources keep running")
				close(restart)
				return
			}
			g.opt.Logger.Error("reload refused; this daemon keeps running", "err", err)
		}
		if ctx.Err() == nil {
			close(left)
		}
	}()
	return left, restart
}

func (g reloadGate) prepare(ctx context.Context) error {
	if err := g.verify(ctx); err != nil {
		return err
	}
	e := g.exec
	if n := g.member(); n != nil {
		e = n.exec
	}
	if e == nil {
		return nil
	}
	now, cancel := context.WithCancel(ctx)
	cancel()
	if e.Quiesce(now) == nil {
		return nil
	}
	g.opt.Logger.Info("the reload is waiting for operations in flight")
	if err := e.Quiesce(ctx); err != nil {
		return err
	}
	if err := g.verify(ctx); err != nil { // minutes may have passed
		e.Resume()
		return err
	}
	return nil
}

func (g reloadGate) verify(ctx context.Context) error {
	format := LogFormat
	if g.opt.Reload.Verify != nil {
		var err error
		if format, err = g.opt.Reload.Verify(ctx); err != nil {
			return err
		}
	}
	if n := g.member(); n != nil {
		return n.admitSuccessor(format)
	}
	return nil
}

// reloadGate returns the gate of a member, or of a daemon that is not configured yet.
func (d *Daemon) reloadGate() reloadGate { return reloadGate{opt: new(d.opt), daemon: d} }

// admitSuccessor refuses a successor that would start, but could not take this daemon's place in the cluster.
func (n *node) admitSuccessor(logFormat int) error {
	if need := n.store.LogFormat(); need > logFormat {
		return fmt.Errorf("the log has format %d, and the installed release reads formats up to %d; install the newer release again", need, logFormat)
	}

	if disks := n.guard.Station(); disks != nil {
		if _, hangs := disks.Unusable(); hangs {
			return errors.New("an SBD device hangs, so this daemon could not exit before the watchdog resets the node; reload when the device responds or fails")
		}
	}
	if n.exec.Held() {
		return errors.New("this node keeps its services running without a coordinator, which a new daemon could not continue; reload when the cluster has a coordinator again")
	}
	if n.guard.Armed() && !n.exec.Status().Connected {
		return errors.New("the watchdog is armed, and a new daemon feeds it only once it reaches a coordinator; reload when this node has a coordinator again")
	}
	f, ring, err := n.d.opt.memberFiles()
	if errors.Is(err, errNoMember) {
		return err
	}
	if err != nil {
		return nil // the successor has accepted the files; it may know more settings than this release
	}
	if f.Node != n.file.Node { // currentState may take seconds, which would outdate the checks above
		if c := n.currentState(); c.NodeByName(f.Node) != nil || coordinator.NameTaken(c, n.id.ID, f.Node) != "" {
			return fmt.Errorf("%s is the name of another node, which a reload cannot take", f.Node)
		}
	}
	return n.checkCompatibleFiles(f, ring)
}

// checkCompatibleFiles returns why the other nodes would not recognize a daemon that starts with these files, or why its watchdog would
// reset the node.
func (n *node) checkCompatibleFiles(f config.File, ring peer.Ring) error {
	if err := selffencing.KeepsDevices(n.file, f); err != nil && n.guard.Armed() {
		return fmt.Errorf("%s: %w; `systemctl restart pacelined` moves the services away first", n.d.opt.filePath(), err)
	}
	if !n.exec.Status().Connected || n.contact.Alone() {
		return nil // the node is out of the cluster anyway, and the change may be the fix
	}
	path := n.d.opt.filePath()
	const needsRestart = "%q in %s has changed, which a reload cannot apply; `systemctl restart pacelined` moves the services away first"
	switch {
	case f.Address != n.file.Address:
		return fmt.Errorf(needsRestart, "address", path)
	case f.GossipPort != n.file.GossipPort:
		return fmt.Errorf(needsRestart, "gossip_port", path)
	case f.PeerPort != n.file.PeerPort:
		return fmt.Errorf(needsRestart, "peer_port", path)
	case f.Witness != n.file.Witness:
		return fmt.Errorf(needsRestart, "witness", path)
	}
	if f.Cluster != n.file.Cluster {
		return fmt.Errorf("%q in %s has changed, so the other nodes would reject this one; set it to %q again", "cluster", path, n.file.Cluster)
	}
	if m, _ := n.View().Member(f.Node); m.ID != n.id.ID && m.Alive() {
		return fmt.Errorf("%q in %s is %q, the name of another node", "node", path, f.Node)
	}
	if !lists.Overlap(ring.Keys(), n.keys.Current().Keys()) {
		return fmt.Errorf("%s does not hold this cluster's key; copy the file from another node", n.d.opt.keyPath())
	}
	return nil
}
