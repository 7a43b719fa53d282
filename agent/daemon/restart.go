package daemon

import (
	"context"
	"errors"
	"net/http"
	"time"

	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/nodeapi"
	"paceline/resources/host/clock"
)

// announceRestart precedes the exit for a reload: the node hands over what it leads, and has the coordinator commit that it is to be waited
// for. If that fails, the coordinator may just have been lost, so the reload may still be refused. n may be nil.
func (n *node) announceRestart(ctx context.Context) error {
	if n == nil || n.contact.Alone() {
		return nil
	}
	n.handOver(ctx)
	if n.file.Witness {
		return nil // it runs nothing: nobody is in a hurry to have it fenced
	}
	n.leadership.Tell(coordinator.Announcing{})
	err := n.sayRestart(ctx)
	if err == nil {
		n.log.Info("the other nodes are waiting for this daemon to restart", "most", lifecycle.ReloadMax)
	} else if refusal := n.admitSuccessor(LogFormat); refusal != nil {
		n.exec.Resume()
		return refusal
	} else {
		n.log.Warn("cannot announce the daemon restart: this node is fenced if it stays down long enough for the other nodes to detect it", "err", err)
	}
	return nil
}

// sayRestart has the restart committed by whoever coordinates, and returns when that is done. Between two coordinators it waits.
func (n *node) sayRestart(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, announceMax)
	defer cancel()
	kick := n.d.notify.Subscribe(ctx)
	for {
		_, err := askRestart.Ask(ctx, n, restartRequest{Boot: n.id.Boot, Incarnation: n.id.Incarnation})
		if refused, ok := errors.AsType[*nodeapi.Refusal](err); err == nil || ok && refused.Status != http.StatusServiceUnavailable ||
			!clock.Await(ctx, kick, announcePause) {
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
