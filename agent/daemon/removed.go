package daemon

import (
	"context"
	"errors"
	"slices"
	"time"

	"paceline/agent/network/membership"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/store"
)

// A node that was removed while it was off still has the cluster key, so gossip finds it when it boots. Members leave it out of their view
// and refuse its connections. The coordinator notifies it, and it then forgets the cluster as if it had left.

// removedCall notifies the node with that ID that it was removed.
var removedCall = nodeapi.Call[string, nodeapi.None]{Method: "POST", Path: "/node/v1/removed", Max: 1 << 10}

// removedPause is the time between two notifications of a removed node.
const removedPause = 2 * time.Second

// isRemoved reports whether another node was removed. That is never true of a voter: it loses its vote first.
func (n *node) isRemoved(id string) bool {
	return id != n.id.ID && n.State().Removed(id) && !slices.ContainsFunc(n.store.Members(), func(v store.Voter) bool { return v.ID == id })
}

// refuseRemoved keeps removed nodes away from the peer port.
func (n *node) refuseRemoved(caller peer.Identity) error {
	if n.isRemoved(caller.ID) {
		return errors.New(caller.Node + " was removed from the cluster; run `paceline cluster rotate-key` to invalidate its key")
	}
	return nil
}

// noteCollision tells notifyRemoved of a machine that gossip refuses: a removed node's successor may have its name.
func (n *node) noteCollision(m membership.Member) {
	m.Status = membership.Alive
	n.collided.Store(&m)
	n.viewed.Notify()
}

// notifyRemoved notifies, while this node leads, the removed nodes that gossip finds alive.
func (n *node) notifyRemoved() {
	viewed := n.viewed.Subscribe(n.ctx)
	for {
		var again <-chan time.Time
		members := n.gossipView().Members
		if m := n.collided.Swap(nil); m != nil {
			members = append(slices.Clip(members), *m)
		}
		for _, m := range members {
			if !m.Alive() || !n.isRemoved(m.ID) {
				continue
			}
			again = time.After(removedPause)
			if n.Leads() {
				ctx, cancel := context.WithTimeout(n.ctx, nodeapi.Timeout)
				_, err := removedCall.Over(ctx, n.PeerPort(), m.PeerAddress(), m.ID)
				cancel()
				n.log.Debug("a removed node is running, and was notified", "node", m.Name, "id", m.ID, "err", err)
			}
		}
		select {
		case <-viewed:
		case <-again:
		case <-n.ctx.Done():
			return
		}
	}
}

// handleRemoved stops this node's resources and forgets the cluster. A node that has a coordinator ignores the notification: it comes from
// the other side of a fork, which lineages resolve.
func (n *node) handleRemoved(_ context.Context, from peer.Identity, id string) (nodeapi.None, error) {
	if name, _ := n.leadership.Coordinator(); id != n.id.ID || name != "" {
		return nodeapi.None{}, errors.New("this node has a different ID, or has a coordinator")
	}
	release, err := n.d.reserve("the removal of this node", true)
	if err != nil {
		return nodeapi.None{}, err
	}
	n.d.wg.Go(func() { // not in the node's group, because it stops the node
		defer release()
		err := n.exec.StopAll(n.ctx, "it was removed from the cluster")
		if err == nil {
			err = n.refuseUnmanaged("discard the cluster state", "")
		}
		if err != nil {
			n.log.Error("this node was removed from the cluster, and resources are still active here: stop them", "err", err)
			return
		}
		n.log.Warn("this node was removed from the cluster and is discarding its cluster state; run `paceline cluster join TOKEN` to rejoin", "notified_by", from.Node)
		n.guard.Release()
		// It does not announce a leave, which gossip would apply to a successor of the same name.
		if err := n.attributes.End(); err != nil {
			n.log.Warn("cannot clear this node's private attributes", "err", err)
		}
		if n.ctx.Err() == nil {
			n.d.abandon()
		}
	})
	return nodeapi.None{}, nil
}
