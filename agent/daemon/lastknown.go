package daemon

import (
	"time"

	"paceline/agent/cib"
	"paceline/agent/sys/beat"
	"paceline/resources/host/clock"
)

// fetchPause is multiplied by the square of the number of nodes to give the pause after a fetch, so that the coordinator serves fewer
// fetches per second as the cluster grows.
const fetchPause = 10 * time.Millisecond

// CannotWait reports whether this node's agents must go on without a coordinator: it is isolated and only stops resources, or acts alone as
// one of a pair.
func (n *node) CannotWait() bool {
	return n.CutOff() && n.exec.OnlyStops() || n.pair.Report().Alone != nil
}

// LastKnown returns the state for agents that cannot wait, or nil if there is none.
func (n *node) LastKnown() *cib.CIB {
	own, _ := member{n}.Snapshot(n.ctx) // it never fails
	if last := n.d.server.LastKnown(own); last.Revision > 0 {
		return last.CIB
	}
	return nil
}

// keepLastKnown has a node that receives no commits fetch the state after a change of the configuration, or of what its agents have seen.
// One that runs nothing does so only to replace the log that it had as a voter.
func (n *node) keepLastKnown() {
	var epoch int64
	var seen uint64
	for clock.Wait(n.ctx, beat.Tick(time.Second)) {
		nextEpoch, nextSeen := n.Epoch(), n.attributes.Seen()
		if nextEpoch == 0 || nextEpoch == epoch && nextSeen == seen || !n.behind() || len(n.exec.Inventory()) == 0 && n.store.Snapshot().Revision == 0 {
			continue
		}
		if snap, _ := n.d.server.Snapshot(n.ctx); !snap.Behind {
			epoch, seen = nextEpoch, nextSeen
		}
		nodes := time.Duration(len(n.gossipView().Members))
		clock.Sleep(n.ctx, nodes*nodes*fetchPause)
	}
}
