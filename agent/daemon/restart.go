package daemon

import (
	"context"
	"errors"
	"net/http"
	"time"

	"paceline/agent/cib/settings"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/nodeapi"
	"paceline/resources/host/clock"
)

// announceRestart does what comes before a daemon ends to start anew, while its resources run on: it hands over what it led,
// and has the coordinator commit that it is to be waited for. What does not work within the limits
// is left to the others: they treat the node as one whose daemon just ended.
func (d *Daemon) announceRestart(ctx context.Context) {
	n := d.current()
	if n == nil || n.contact.Alone() {
		return
	}
	n.handOver(ctx)
	if n.file.Witness {
		return // it runs nothing: nobody is in a hurry to have it fenced
	}
	if err := n.sayRestart(ctx); err != nil {
		d.log.Warn("cannot announce the daemon restart: this node is fenced if it stays down long enough for the other nodes to detect it", "err", err)
		return
	}
	d.log.Info("the other nodes are waiting for this daemon to restart", "most", lifecycle.ReloadMax)
}

// sayRestart has the restart committed by whoever coordinates, and returns when that is done. Between two coordinators it waits.
func (n *node) sayRestart(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, announceMax)
	defer cancel()
	kick := n.d.notify.Subscribe(ctx)
	for {
		_, err := askRestart.Ask(ctx, n, restartRequest{Boot: n.id.Boot, Incarnation: n.id.Incarnation})
		if refused, ok := errors.AsType[*nodeapi.Refusal](err); err == nil || ok && refused.Status != http.StatusServiceUnavailable {
			return err
		}
		if !clock.Await(ctx, kick, announcePause) {
			return err
		}
	}
}

// ticketLease returns the lease of the tickets that resources of this site depend on; 0 if there are none.
func (n *node) ticketLease() time.Duration {
	if len(settings.TicketDependencies(n.State())) == 0 {
		return 0
	}
	if v := n.sites.View(); v != nil {
		return v.Rules.Lease
	}
	return 0
}
