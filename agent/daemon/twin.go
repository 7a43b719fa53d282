package daemon

import (
	"errors"
	"time"

	"paceline/resources/host/clock"
)

// twinPause is shorter than the time in which gossip can miss the original.
const twinPause = 100 * time.Millisecond

var errTwin = errors.New("another running machine has its ID: if this machine is a clone, remove its cluster state; otherwise stop the other one, and restart this daemon")

// withdrawIfTwin ends the gossip and the vote of a daemon that finds its ID in use before it has reached a coordinator. If it stayed, the
// others would take it for the rebooted original as soon as they miss that, and fence nothing.
func (n *node) withdrawIfTwin() {
	formerSelfGone := time.Now().Add(n.profile.timing.HeardAgain)
	for clock.Sleep(n.ctx, twinPause) && !n.leadership.Heard() {
		if n.members.TwinResponds() || n.members.SawTwin() && time.Now().After(formerSelfGone) {
			n.log.Error("this node stays out of the cluster", "err", errors.Join(errTwin, n.members.Close(), n.store.Close()))
			return
		}
	}
}
