package daemon

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/network/membership"
	"paceline/agent/network/nodeapi"
	"paceline/agent/store/quorum"
	"paceline/agent/sys/beat"
)

// Gossip reports a node as alive while any other reaches it, and only the coordinator sends it the log. A broken path would show only when
// the vote is needed, so each voter checks for itself. A cluster with all its voters can spare some, and checks only its witnesses.

// peerCheck is the time between two checks. A node is reported after two failures in a row, which outlasts a reload. The need
// for a relay counts as the first.
const peerCheck = 10 * time.Second

func (n *node) reachProblems() []api.Problem {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.unreached)
}

func (n *node) isUnusable(name string) bool {
	return slices.ContainsFunc(n.reachProblems(), func(p api.Problem) bool { return p.Object == name })
}

// checkPeers keeps unreached up to date until the node stops.
func (n *node) checkPeers() {
	var failing map[string]time.Time // since when, by ID
	for relayed := n.relayed.Subscribe(n.ctx); ; {
		suspect := false
		select {
		case _, suspect = <-relayed:
		case <-n.ctx.Done():
			return
		case <-beat.Tick(peerCheck):
		}
		before := failing
		failing = map[string]time.Time{}
		var found []api.Problem
		for _, m := range n.othersAlive() {
			witness := m.IsWitness()
			if !witness && len(n.leadership.Voters()) >= quorum.VotersMax || !n.Voter() || n.reaches(m) {
				continue
			}
			since, again := before[m.ID]
			p := api.Problem{
				Name: "peer-unreachable", Severity: api.SeverityWarning, Object: m.Name, Since: cmp.Or(since, time.Now()),
				What: fmt.Sprintf("%s cannot replicate the log to %s: it may lose quorum when another node fails or shuts down", n.file.Node, m.Name),
				Hint: fmt.Sprintf("check that node's state disk, and the route and the firewalls from %s to %s", n.file.Node, m.PeerAddress()),
			}
			if witness {
				p.Name = "witness-lost"
			}
			if failing[m.ID] = p.Since; again || suspect {
				found = append(found, p)
			}
		}
		n.mu.Lock()
		n.unreached = found
		if n.mu.Unlock(); len(before)+len(found) > 0 {
			n.viewed.Notify() // the voters may have to change
		}
	}
}

// reaches reports whether a member responds on its peer port without a relay, and has a working log.
func (n *node) reaches(m membership.Member) bool {
	ctx, cancel := context.WithTimeout(n.ctx, n.profile.lease/5)
	defer cancel()
	_, err := askLog.Over(ctx, n.PeerPort(), m.PeerAddress(), nodeapi.None{})
	return err == nil
}
