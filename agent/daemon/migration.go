package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"

	"paceline/agent/cib/settings"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/resources/builtin"
	"paceline/resources/extension"
	"paceline/resources/host/clock"
)

// dialWatched connects to a node. The connection is closed when it is no longer wanted or that node is lost, since a node without power sends
// no reset.
func (n *node) dialWatched(ctx context.Context, name, protocol string, wanted func() bool) (net.Conn, error) {
	m, known := n.View().Member(name)
	if _, remote := settings.RemoteNodeByName(n.State(), name); remote && !known {
		return nil, errors.New("it is a remote node, and live migration works only between cluster nodes: set meta allow-migrate=false to move the VM with a reboot")
	}
	if !m.Alive() {
		return nil, fmt.Errorf("%s is unreachable", name)
	}
	c, err := n.peer.Dial(ctx, m.PeerAddress(), protocol)
	if err != nil {
		return nil, err
	}
	follow, stop := context.WithCancel(n.ctx)
	changed := n.d.notify.Subscribe(follow)
	n.wg.Go(func() {
		defer c.Close()
		for {
			if now, _ := n.View().Member(name); !now.Alive() || now.Incarnation != m.Incarnation || !wanted() || !clock.Wait(follow, changed) {
				return
			}
		}
	})
	return &watchedConn{c, stop}, nil
}

// watchedConn cancels its membership watcher when it is closed.
type watchedConn struct {
	net.Conn
	stop context.CancelFunc
}

func (w *watchedConn) Close() error {
	w.stop()
	return w.Conn.Close()
}

// serveMigrations accepts virtual machines that migrate from other members.
func (n *node) serveMigrations() {
	askCancelMigration.Handle(n.asked, func(_ context.Context, _ peer.Identity, resource string) (bool, error) {
		return n.exec.CancelMigration(resource), nil
	})
	for _, s := range builtin.Runners[extension.Server](n.registry) {
		l := n.peer.Listener(peer.ALPNMove)
		n.wg.Go(func() { s.Serve(n.ctx, l) })
	}
}

var askCancelMigration = nodeapi.Call[string, bool]{Method: "POST", Path: "/node/v1/cancel-migration", Max: 4 << 10}

func (n member) CancelMigration(ctx context.Context, source, resource string) bool {
	tries, _ := askCancelMigration.AskNode(ctx, n.node, source, resource) // an older release refuses the call
	return tries
}
