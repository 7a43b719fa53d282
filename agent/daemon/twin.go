package daemon

import (
	"errors"
	"time"

	"paceline/resources/host/clock"
)

var errTwin = errors.New("another running machine has its ID: if this machine is a clone, remove its cluster state; otherwise stop the other one, and restart this daemon")

// withdrawIfTwin ends the gossip and the vote of a daemon that finds its ID in use before it has reached a coordinator. If it stayed, the
// others would take it for the rebooted original as soon as they miss that, and fence nothing.
func (n *node) withdrawIfTwin() {
	formerSelfGone := time.Now().Add(n.profile.timing.HeardAgain)
	for clock.Sleep(n.ctx, time.Second) && !n.leadership.Heard() {
		if n.members.SawTwin() && time.Now().After(formerSelfGone) {
			n.log.Error("this node stays out of the cluster", "err", errors.Join(errTwin, n.members.Close(), n.store.Close()))
			return
		}
	}
}
