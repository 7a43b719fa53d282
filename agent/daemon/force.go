package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/coordinator/fencer"
	"paceline/agent/network/membership"
	"paceline/agent/network/nodeapi"
	"paceline/agent/network/peer"
	"paceline/agent/store/quorum"
	"paceline/agent/sys/lists"
	"paceline/fencing"
	"paceline/fencing/manual"
)

// askForce has the node with the most recent log force a quorum, on an operator's confirmation that was given on another node.
var askForce = nodeapi.Call[manual.Confirmation, done]{Method: "POST", Path: "/node/v1/force", Max: 1 << 12}

// alive lists the nodes that the gossip reaches.
func (n *node) alive() []membership.Member {
	return lists.Filter(n.View().Members, membership.Member.Alive)
}

// othersAlive is alive without this node.
func (n *node) othersAlive() []membership.Member {
	return slices.DeleteFunc(n.alive(), func(m membership.Member) bool { return m.ID == n.id.ID })
}

// reachableCopies describes the log of each reachable node, this one first. It fails if one does not respond, or has a coordinator.
func (n *node) reachableCopies(ctx context.Context) (copies []quorum.Copy, err error) {
	self, _ := n.View().ByID(n.id.ID)
	for _, m := range append([]membership.Member{self}, n.othersAlive()...) {
		call, cancel := context.WithTimeout(ctx, n.profile.lease)
		l, err := askLog.AskNode(call, n, m.Name, nodeapi.None{})
		cancel()
		switch {
		case err != nil:
			return nil, fmt.Errorf("%s may have a more recent log, but did not report it: %w", m.Name, err)
		case l.Coordinator != "":
			return nil, fmt.Errorf("%s reports %s as the coordinator: run the command there", m.Name, l.Coordinator)
		}
		copies = append(copies, quorum.Copy{
			ID: m.ID, Name: m.Name, Witness: m.IsWitness(), Term: l.End.Term, Index: l.End.Index, Voters: l.Voters, Members: l.Members, Revision: l.Revision,
		})
	}
	return copies, nil
}

// checkMostRecent refuses to force a quorum beside a node with a more recent log, or beside a majority. The log of a former voter ends at its
// demotion, so it cannot tell which nodes vote now.
func (n *node) checkMostRecent(ctx context.Context) error {
	if len(n.othersAlive()) == 0 {
		return nil
	}
	copies, err := n.reachableCopies(ctx)
	if err != nil {
		return api.Errorf(api.CodeRefused, "force quorum", "%v", err).WithHint("check `paceline status` on that node; to discard its log, stop pacelined there first")
	}
	switch heir, missing := quorum.Heir(copies); {
	case heir.ID != n.id.ID:
		return api.Errorf(api.CodeRefused, "force quorum", "%s has a more recent log, whose changes would be lost", heir.Name).WithHint("run the command on %s", heir.Name)
	case heir.IsQuorateWithout(missing):
		return api.Errorf(api.CodeRefused, "force quorum", "a majority of the voters is still running, and may yet elect a coordinator").
			WithHint("to exclude a node, stop pacelined there first")
	}
	return nil
}

// continueWithout handles an operator's confirmation that a node is off while there is no coordinator: after a shutdown one by one, the
// nodes that went last are the only voters. When every absent node is confirmed on this node, the one with the most recent log forces a
// quorum. Only the last confirmation is recorded: the other nodes may have booted since, and are fenced as unseen nodes are.
func (n *node) continueWithout(ctx context.Context, req api.FenceRequest) (api.FenceReply, error) {
	refuse := func(format string, args ...any) (api.FenceReply, error) {
		return api.FenceReply{}, api.Errorf(api.CodeRefused, "confirm that "+req.Node+" is off", format, args...).
			WithHint("`paceline status` shows what this node is waiting for; `paceline cluster force-quorum` is the last resort")
	}
	if n.View().IsAlive(req.Node) {
		return refuse("it is reachable right now")
	}
	copies, err := n.reachableCopies(ctx)
	if err != nil {
		return refuse("%v", err)
	}
	c := n.State()
	heir, missing := quorum.Heir(copies)
	absent := quorum.Absent(copies, nodeNames(c, missing))
	switch {
	case heir.IsQuorateWithout(missing):
		return refuse("a majority of the voters is reachable: repeat the command when they have elected a coordinator")
	case heir.ID != n.id.ID && slices.ContainsFunc(missing, func(id string) bool { return c.NodeByID(id) == nil }):
		return refuse("%s has the most recent log: run the command there", heir.Name)
	case !slices.Contains(absent, req.Node):
		return refuse("this does not restore quorum: %s has the most recent log and is waiting for %s", heir.Name, strings.Join(absent, ", "))
	case slices.ContainsFunc(absent, func(name string) bool { return c.NodeByName(name) == nil }):
		return refuse("any of %s may have continued without this node, whose configuration does not list them all", strings.Join(absent, ", "))
	}
	if open := n.recordConfirmation(absent, req.Node); len(open) > 0 {
		return api.FenceReply{}, api.Errorf(api.CodeRefused, "continue without "+req.Node, "%s may have continued alone", strings.Join(open, ", ")).
			WithHint("the confirmation is kept for %v; check that the others are off too, and confirm each on this node", confirmationTTL)
	}
	confirmation := manual.Confirmation{Node: req.Node, User: req.User, At: time.Now()}
	if _, err := askForce.AskNode(ctx, n, heir.Name, confirmation); err != nil {
		return api.FenceReply{}, api.Errorf(api.CodeFailed, "force quorum on "+heir.Name, "%v", err).WithHint("`paceline status` shows whether it has taken effect")
	}
	r := confirmation.Record()
	return api.FenceReply{Event: api.FenceEvent{
		Target: r.Target, Action: fencing.Off, Device: r.Device, Origin: r.Origin, OK: true, Detail: r.Detail, Started: confirmation.At, Completed: confirmation.At,
	}}, nil
}

// confirmationTTL is how long a confirmation waits for those of the other absent nodes.
const confirmationTTL = 10 * time.Minute

// recordConfirmation notes that an operator has confirmed an absent node as off, and returns those still unconfirmed.
func (n *node) recordConfirmation(absent []string, name string) []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.confirmedOff[name] = time.Now()
	return slices.DeleteFunc(absent, func(name string) bool {
		m, _ := n.view.Member(name)
		return time.Since(n.confirmedOff[name]) < confirmationTTL && !m.Since.After(n.confirmedOff[name]) // else it was seen again
	})
}

func nodeNames(c *cib.CIB, ids []string) []string {
	names := slices.Clone(ids)
	for i, id := range ids {
		if node := c.NodeByID(id); node != nil {
			names[i] = node.Uname
		}
	}
	return names
}

// handleForce serves askForce. The election continues if the caller stops waiting.
func (n *node) handleForce(_ context.Context, _ peer.Identity, confirmation manual.Confirmation) (done, error) {
	fenced, err := fencer.Manual(confirmation.At, confirmation.Node, "user "+confirmation.User, n.View().IsAlive(confirmation.Node))
	if err != nil {
		return done{}, err
	}
	if name, _ := n.leadership.Coordinator(); name != "" || n.Leads() {
		return done{}, errors.New("a coordinator has been elected in the meantime")
	}
	ctx, cancel := context.WithTimeout(n.ctx, fenceWait)
	defer cancel()
	return done{}, n.leadership.ForceQuorum(ctx, fenced)
}
