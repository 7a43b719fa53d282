package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"paceline/agent/api"
	"paceline/agent/network/membership"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/store"
	"paceline/agent/store/quorum"
)

// askLog asks any member about its copy of the log.
var askLog = nodeapi.Call[nodeapi.None, logCopy]{Method: "GET", Path: "/node/v1/log"}

// logCopy describes one node's copy of the log.
type logCopy struct {
	End         store.LogEnd `json:"end"`
	Started     store.LogEnd `json:"started,omitzero"`      // see Store.Unchallenged
	Voters      []string     `json:"voters,omitempty"`      // IDs
	Coordinator string       `json:"coordinator,omitempty"` // as known to that node
	Members     []string     `json:"members,omitempty"`     // see knownMembers
	Revision    uint64       `json:"revision,omitempty"`    // of Members
}

func (n *node) describeLog(context.Context, peer.Identity, nodeapi.None) (logCopy, error) {
	end, err := n.store.LogEnd()
	name, _ := n.leadership.Coordinator()
	started, _ := n.store.Unchallenged()
	members, revision := n.knownMembers()
	return logCopy{End: end, Started: started, Voters: n.leadership.Voters(), Coordinator: name, Members: members, Revision: revision}, err
}

// knownMembers names the members by this node's log or by its last coordinator, whichever has the later revision.
func (n *node) knownMembers() (names []string, revision uint64) {
	own, told := n.store.Snapshot(), n.exec.Policy()
	if told.Members != nil && told.Revision > own.Revision {
		return told.Members, told.Revision
	}
	return own.CIB.Configuration.MemberNames(), own.Revision
}

// observeLineages passes a view's lineages to the store. That happens before the coordinator sees the view, so that the coordinator of a
// losing history commits nothing about a node of the winning one.
func (n *node) observeLineages(v membership.View) {
	for _, m := range v.Members {
		n.store.Meet(quorum.Lineage(m.Lineage))
	}
}

// announceLineage keeps this node's lineage current in the gossip.
func (n *node) announceLineage() {
	for l := range n.store.Lineages(n.ctx) {
		n.members.SetLineage(uint64(l))
	}
}

// dialExecutor connects the coordinator to a member's executor. A node that started as the only voter first makes sure that the member
// has no newer log: otherwise it runs on an old copy of its data directory, and must give no orders.
func (n *node) dialExecutor(ctx context.Context, address string) (*peer.Conn, error) {
	if _, alone := n.store.Unchallenged(); alone {
		other, err := askLog.Over(ctx, n.PeerPort(), address, nodeapi.None{})
		if _, refused := errors.AsType[*nodeapi.Refusal](err); !refused { // an older release, or a node whose store is down, proves nothing
			if err == nil {
				err = n.store.Challenge(cmp.Or(other.Started, other.End))
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return n.peer.DialBy(ctx, n.dialOrRelay, address, peer.ALPNExec)
}

// lineageProblems reports each log that this node has set aside, until the operator removes it.
func (n *node) lineageProblems() []api.Problem {
	var out []api.Problem
	for _, dir := range n.store.SetAside() {
		out = append(out, n.problem("log-set-aside", api.SeverityWarning,
			fmt.Sprintf("%s has set its log aside in %s, because the cluster continued with another history (forced quorum, or a restored disk): "+
				"changes that only this log holds are not in effect", n.file.Node, dir),
			fmt.Sprintf("check `paceline configure show` for missing changes; then move %s elsewhere on %s to clear this warning", dir, n.file.Node)))
	}
	return out
}
