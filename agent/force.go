package agent

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/membership"
	"paceline/agent/nodeapi"
	"paceline/agent/peer"
	"paceline/agent/quorum"
	"paceline/fencing"
	"paceline/fencing/manual"
)

// askForce has the node with the most recent log force a quorum, on an operator's confirmation that was given on another node.
var askForce = nodeapi.Call[manual.Confirmation, done]{Method: "POST", Path: "/node/v1/force", Max: 1 << 12}

// othersAlive lists the other nodes that the gossip reaches.
func (n *node) othersAlive() []membership.Member {
	return slices.DeleteFunc(slices.Clone(n.View().Members), func(m membership.Member) bool { return m.ID == n.id.ID || m.Status != membership.Alive })
}

// continueWithout takes an operator's confirmation that a node is off, where no node that is up coordinates: after a shutdown
// one by one, the node that went last is the only voter. If it is the only voter that is missing, and most nodes are reachable, the one
// with the most recent log forces a quorum.
func (n *node) continueWithout(ctx context.Context, req api.FenceRequest) (api.FenceReply, error) {
	refuse := func(format string, args ...any) (api.FenceReply, error) {
		return api.FenceReply{}, api.Errorf(api.CodeRefused, "confirm that "+req.Node+" is off", format, args...).
			WithHint("paceline status says what this node waits for; paceline cluster force-quorum is the last resort")
	}
	self, _ := n.View().ByID(n.id.ID)
	var copies []quorum.Copy
	for _, m := range append([]membership.Member{self}, n.othersAlive()...) {
		l, err := askLog.AskNode(ctx, n, m.Name, nodeapi.None{})
		switch {
		case m.Name == req.Node:
			return refuse("it is reachable right now")
		case err != nil:
			return refuse("%s may have a more recent log, and does not report it: %v", m.Name, err)
		case l.Coordinator != "":
			return refuse("%s reports %s as the coordinator: run the command there", m.Name, l.Coordinator)
		}
		copies = append(copies, quorum.Copy{
			ID: m.ID, Name: m.Name, Witness: m.Role == membership.RoleWitness, Term: l.End.Term, Index: l.End.Index, Voters: l.Voters,
		})
	}
	c := n.State()
	heir, missing := quorum.Heir(copies)
	target, absent, members := c.NodeByName(req.Node), 0, 0
	for _, node := range c.Configuration.Nodes {
		if node.Type == "" || node.Type == cib.NodeMember {
			members++
			if !slices.ContainsFunc(copies, func(c quorum.Copy) bool { return c.ID == node.ID }) {
				absent++
			}
		}
	}
	switch {
	case len(heir.Voters)-len(missing) >= quorum.Majority(len(heir.Voters)):
		return refuse("a majority of the voters is reachable: repeat the command when they have elected a coordinator")
	case target == nil || !slices.Equal(missing, []string{target.ID}):
		for i, id := range missing {
			if node := c.NodeByID(id); node != nil {
				missing[i] = node.Uname
			}
		}
		return refuse("that gives no quorum: %s has the most recent log, and waits for %s", heir.Name, strings.Join(missing, ", "))
	case absent > 1 && members-absent < quorum.Majority(members):
		return refuse("%d of %d nodes are unreachable, and may have continued without this one", absent, members)
	}
	word := manual.Confirmation{Node: req.Node, User: req.User, At: time.Now()}
	if _, err := askForce.AskNode(ctx, n, heir.Name, word); err != nil {
		return api.FenceReply{}, api.Errorf(api.CodeFailed, "force a quorum on "+heir.Name, "%v", err).WithHint("paceline status shows whether it has taken effect")
	}
	r := word.Record()
	return api.FenceReply{Schema: api.Schema, Event: api.FenceEvent{
		Target: r.Target, Action: fencing.Off, Device: r.Device, Origin: r.Origin, OK: true, Detail: r.Detail, Started: word.At, Completed: word.At,
	}}, nil
}

// forceWithout answers askForce. The election goes on when the caller has stopped waiting.
func (n *node) forceWithout(_ context.Context, _ peer.Identity, word manual.Confirmation) (done, error) {
	m, known := n.View().Member(word.Node)
	if err := word.Check(known && m.Status == membership.Alive); err != nil {
		return done{}, err
	}
	if name, _ := n.leadership.Coordinator(); name != "" || n.Leads() {
		return done{}, errors.New("there is a coordinator by now")
	}
	ctx, cancel := context.WithTimeout(n.ctx, fenceWait)
	defer cancel()
	r := word.Record()
	return done{}, n.leadership.ForceQuorum(ctx, cib.FenceEvent{
		Target: r.Target, Action: r.Action, Device: r.Device, Origin: r.Origin, State: r.State, Detail: r.Detail, Started: r.Started, Completed: r.Completed,
	})
}
