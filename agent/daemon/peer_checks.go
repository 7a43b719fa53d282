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
	"paceline/agent/sys/beat"
)

// Gossip reports a witness as alive while any node reaches it, and only the coordinator sends it the log. A node that cannot reach the
// witness would find that out only when it needs the vote, so each voter checks for itself.

// witnessCheck is the time between two checks. A witness is reported after two failures in a row, which outlasts a reload.
const witnessCheck = 10 * time.Second

func (n *node) witnessProblems() []api.Problem {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.lostWitnesses)
}

func (n *node) isWitnessUnusable(name string) bool {
	return slices.ContainsFunc(n.witnessProblems(), func(p api.Problem) bool { return p.Object == name })
}

// checkWitnesses keeps lostWitnesses up to date until the node stops.
func (n *node) checkWitnesses() {
	var failing map[string]time.Time // since when, by ID
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-beat.Tick(witnessCheck):
		}
		before := failing
		failing = map[string]time.Time{}
		var found []api.Problem
		for _, m := range n.othersAlive() {
			if m.Role != membership.RoleWitness || !n.Voter() || n.reaches(m) {
				continue
			}
			since, again := before[m.ID]
			if failing[m.ID] = cmp.Or(since, time.Now()); !again {
				continue
			}
			found = append(found, api.Problem{
				Name: "witness-lost", Severity: api.SeverityWarning, Object: m.Name, Since: since,
				What: fmt.Sprintf("%s cannot reach witness %s: it may lose quorum when another node fails or shuts down", n.file.Node, m.Name),
				Hint: fmt.Sprintf("check the witness's disk, and the route and the firewalls from %s to %s", n.file.Node, m.PeerAddress()),
			})
		}
		n.mu.Lock()
		n.lostWitnesses = found
		n.mu.Unlock()
	}
}

// reaches reports whether a member responds on its peer port, and has a working log.
func (n *node) reaches(m membership.Member) bool {
	ctx, cancel := context.WithTimeout(n.ctx, n.profile.lease/5)
	defer cancel()
	_, err := askLog.AskNode(ctx, n, m.Name, nodeapi.None{})
	return err == nil
}
