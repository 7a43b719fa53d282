package daemon

import (
	"errors"
	"time"

	"paceline/agent/network/links"
	"paceline/resources/host/clock"
)

// twinPause is shorter than the time in which gossip can miss the original.
const twinPause = 100 * time.Millisecond

var errTwin = errors.New("another running machine has its ID or name: if this machine is a clone, remove its cluster state; " +
	"otherwise give it a name of its own or stop the other one, and restart this daemon")

// mayBeCopy reports whether this machine has none of the node's addresses, and has not been a member in this boot. The only voter needs no
// network to elect itself, and so would a copy of its disk. A cluster of one node needs no address.
func (n *node) mayBeCopy() bool {
	c := n.State()
	st := c.NodeState(n.id.ID)
	return n.d.opt.network == nil && st != nil && st.Boot != n.id.Boot && len(c.Configuration.Members()) > 1 && links.CheckOwn(n.file.Addresses()) != nil
}

func (n *node) copyText() string {
	if !n.mayBeCopy() {
		return ""
	}
	return "this machine does not have the node's address " + n.file.Address + ", so it may be a copy of that node"
}

// withdrawIfTwin ends the gossip, the vote and the SBD slot of a daemon that finds its ID or name in use before it has reached a coordinator. If it
// stayed, it would take the place of the original as soon as the others miss that. Only the coordinator knows which of two IDs has a name:
// the other machine may be a removed predecessor.
func (n *node) withdrawIfTwin() {
	formerSelfGone, contested := time.Now().Add(n.profile.timing.HeardAgain), false
	for !n.leadership.Heard() && clock.Sleep(n.ctx, twinPause) {
		rival := n.members.RespondingTwin()
		displaced := rival == n.id.ID || n.members.SawTwin() && time.Now().After(formerSelfGone)
		if !displaced && (contested || rival != "") {
			why, answered := n.nameRefusal()
			displaced, contested = why != "", !answered
		}
		if displaced {
			n.members.Close()
			n.log.Error("this node stays out of the cluster", "err", errors.Join(errTwin, n.store.Close()))
			if station := n.guard.Station(); station != nil {
				station.Close(false)
			}
			return
		}
	}
}
