package daemon

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/agent/coordinator/lifecycle"
	"paceline/agent/network/membership"
	"paceline/agent/network/nodeapi"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/store/quorum"
	"paceline/agent/sys/lists"
	"paceline/resources/host/clock"
)

// leaveInGoodOrder takes this node out of the membership for a while: its resources move away, the coordinator lets it go,
// it hands over what it led, and says goodbye. Without a coordinator it stops its resources by itself, and the others will
// treat it as lost.
func (d *Daemon) leaveInGoodOrder(ctx context.Context) {
	n := d.current()
	if n == nil {
		return
	}
	defer n.units.Release(false)
	n.leadership.Tell(coordinator.Stopping{})
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if !n.file.Witness && !n.depart(ctx).shutDown(ctx) {
		return
	}
	n.guard.Release()
	n.goodbye(ctx, true)
}

// drain asks the coordinator to let this node go, and waits until nothing runs here any more.
func (n *node) drain(ctx context.Context) error {
	if n.file.Witness {
		return n.awaitSpareVote(ctx)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err := n.depart(ctx).await(ctx)
	n.pair.SetLeaving(err == nil)
	return err
}

var errVoteNeeded = errors.New("the other nodes would lose quorum without its vote: bring back or fence the unreachable voters, then repeat the command")

func (n *node) isVoteNeeded(id string) bool {
	return coordinator.IsVoteNeeded(n.State(), n.View(), n.leadership.Voters(), id)
}

// awaitSpareVote waits until the others can do without the vote of this witness, which no coordinator releases.
func (n *node) awaitSpareVote(ctx context.Context) error {
	for until := time.Now().Add(coordinator.LingerMax); n.leadership.Verdict().Quorate && n.isVoteNeeded(n.id.ID); {
		if time.Now().After(until) || !clock.Sleep(ctx, leavePoll) {
			return errVoteNeeded
		}
	}
	return nil
}

// depart begins this member's departure, which may be waited for until ctx ends.
func (n *node) depart(ctx context.Context) departure {
	n.log.Info("requesting to leave the cluster")
	n.leadership.Leave()
	n.pair.SetLeaving(true)
	asked, askedAs := false, ""
	return departure{exec: n.exec, log: n.log, changed: n.d.notify.Subscribe(ctx), released: func(ctx context.Context) (bool, error) {
		st, err := askState.Ask(ctx, n, nodeapi.None{})
		if err != nil { // the last coordinator may have exited since it committed the release
			st = n.State().NodeState(n.id.ID)
			return coordinator.StoppedGracefully(st) && st.Incarnation == n.id.Incarnation, err
		}
		if !asked || st.Incarnation != askedAs { // the join of a daemon that has just started clears an earlier request
			if _, err := askLeave.Ask(ctx, n, nodeapi.None{}); err != nil {
				return false, err
			}
			asked, askedAs = true, st.Incarnation
		}
		if st.Expected == "member" {
			return false, nil
		}
		n.log.Info("the coordinator has released this node")
		return true, nil
	}}
}

// goodbye hands over the coordination, waits to be taken out of the voters, and leaves the gossip. Each step has its own time limit.
// A node that was removed has no vote that an election could need.
func (n *node) goodbye(ctx context.Context, mayVote bool) {
	if n.handOver(ctx); n.file.Witness {
		lingers := true
		for since := time.Now(); lingers && n.Voter() && clock.Sleep(ctx, leavePoll); {
			lingers = n.leadership.Verdict().Quorate && !coordinator.Lingers(n.State(), since, len(n.leadership.Voters()), false, time.Now()).IsZero()
		}
		n.members.SetStanding(quorum.Leaving)
	}
	limit := time.Now().Add(joinTimeout + settings.NodeTimeout(n.State()))
	for needed := time.Now(); n.Voter() && clock.Sleep(ctx, 20*time.Millisecond); {
		name, _ := n.leadership.Coordinator()
		wait, stays := votelessWait, slices.ContainsFunc(n.View().Members, n.stays)
		wanted := !n.stays(membership.Member{Name: name})
		if n.file.Witness {
			wanted = name != "" // it still gets heartbeats, so its vote has not been removed
		}
		if stays && !n.file.Witness {
			wait = leaveQuiet
		}
		if mayVote && stays && wanted && time.Now().Before(limit) && clock.Sleep(ctx, leavePoll) {
			n.handOver(ctx) // the role may come back from a voter that leaves too
			needed = time.Now()
		} else if len(n.leadership.Voters()) < 2 || time.Since(needed) > wait {
			break
		}
	}
	if n.file.Witness {
		_ = n.awaitSpareVote(ctx) // a shutdown cannot be refused
	}
	if err := n.members.Leave(ctx); err != nil {
		n.log.Warn("some nodes may not have been notified that this node is leaving", "err", err)
	}
	if err := n.attributes.End(); err != nil {
		n.log.Warn("cannot clear this node's private attributes", "err", err)
	}
}

// stays reports whether a member is expected to keep running, even if it is unreachable for now.
func (n *node) stays(m membership.Member) bool {
	return m.Status != membership.Left && lifecycle.IsMember(n.State().NodeState(m.Name))
}

// handOver has another voter lead, if this node leads and there is one, and waits until it coordinates.
func (n *node) handOver(ctx context.Context) {
	if !n.Leads() || len(n.leadership.Voters()) < 2 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, leaveQuiet)
	defer cancel()
	kick := n.d.notify.Subscribe(ctx)
	err := errors.New("no other voter is reachable")
	for _, id := range n.heirs() {
		if err = n.store.TransferLeadership(ctx, id); err == nil || !n.Leads() {
			break
		}
	}
	if err != nil {
		n.log.Warn("cannot hand over the coordinator role", "err", err)
		return
	}
	for {
		if name, here := n.leadership.Coordinator(); name != "" && !here {
			if _, err := askState.Ask(ctx, n, nodeapi.None{}); err == nil {
				return
			}
		}
		if !clock.Await(ctx, kick, 100*time.Millisecond) {
			return
		}
	}
}

// heirs lists the IDs of the other voters that are heard, by name, those that run nothing last: raft by itself would also choose one that
// has just ended.
func (n *node) heirs() []string {
	voters := n.leadership.Voters()
	var nodes, idle []string
	for _, m := range n.othersAlive() {
		switch {
		case !slices.Contains(voters, m.ID):
		case !settings.Online(n.State().NodeState(m.ID)): // a witness, or a node that leaves too
			idle = append(idle, m.ID)
		default:
			nodes = append(nodes, m.ID)
		}
	}
	return append(nodes, idle...)
}

// leave takes a node out of the cluster for good.
func (d *Daemon) leave(ctx context.Context, req api.LeaveRequest) (api.LeaveReply, error) {
	n := d.current()
	if n == nil {
		return api.LeaveReply{}, api.ErrUnconfigured
	}
	if req.Node != "" && req.Node != n.file.Node {
		return n.removeOther(ctx, req.Node)
	}
	release, err := d.reserve("cluster leave", true)
	if err != nil {
		return api.LeaveReply{}, err
	}
	defer release()
	what := "leave the cluster"
	if err := cmp.Or(n.refuseUnmanaged(what, ""), n.refuseOnlyCopy(what, "")); err != nil {
		return api.LeaveReply{}, err
	}
	if err := n.drain(ctx); err != nil {
		return api.LeaveReply{}, api.Errorf(api.CodeFailed, what, "%v", err).
			WithHint("`paceline status` shows what is blocking it; no cluster data was removed, but to stay in the cluster, restart pacelined here")
	}
	if err := n.refuseUnmanaged(what, "restart pacelined here to rejoin, "); err != nil { // the drain has found one
		return api.LeaveReply{}, err
	}
	for until := time.Now().Add(joinTimeout); !n.isLast(); { // an election, or another node that leaves, may intervene
		n.handOver(ctx)
		if err = n.askToBeForgotten(ctx); err == nil {
			break
		}
		if time.Now().After(until) || !clock.Sleep(ctx, leavePoll) {
			return api.LeaveReply{}, api.Errorf(api.CodeFailed, what, "%v", err)
		}
	}
	if err := n.refuseOnlyCopy(what, "restart pacelined here to run resources again; to leave, "); err != nil { // the peer has failed meanwhile
		return api.LeaveReply{}, err
	}
	n.guard.Release()
	n.stopExecutor() // the next coordinator would take a session for that of a new node
	n.goodbye(ctx, n.file.Witness)
	d.abandon()
	return api.LeaveReply{Node: req.Node}, nil
}

// refuseOnlyCopy refuses to discard the log while an offline member depends on it.
func (n *node) refuseOnlyCopy(what, first string) error {
	for _, other := range n.State().Configuration.Nodes {
		if st := n.State().NodeState(other.ID); other.ID != n.id.ID && other.Type != cib.NodeRemote && st != nil && st.Incarnation != "" && n.isLast() {
			return api.Errorf(api.CodeRefused, what, "%s is offline, so this node has the only current copy of the configuration", st.Uname).
				WithHint("%sstart pacelined on %s and repeat this command; to dissolve the cluster, first run `paceline node delete %[2]s`", first, st.Uname)
		}
	}
	return nil
}

// isLast reports whether this node is the only voter, and no configured node is left that could take over, or has yet to leave.
func (n *node) isLast() bool {
	return len(n.leadership.Voters()) == 1 && n.Leads() &&
		!slices.ContainsFunc(n.othersAlive(), func(m membership.Member) bool {
			st := n.State().NodeState(m.ID) // gossip may not have noticed a fencing yet
			return n.State().NodeByID(m.ID) != nil && (st == nil || st.Fenced == "")
		})
}

// refuseUnmanaged refuses to remove this node while an unmanaged resource may be active on it: the record of that would go with the node, and
// the resource would be started a second time. The last node may leave, because no other is left to start anything.
func (n *node) refuseUnmanaged(what, first string) error {
	if c := n.State(); len(c.Configuration.Nodes) == 1 && c.NodeByID(n.id.ID) != nil {
		return nil
	}
	var names []string
	for _, x := range n.exec.Inventory() {
		if x.Unmanaged && x.Agent.Class != "stonith" {
			names = append(names, x.Resource)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return api.Errorf(api.CodeRefused, what, "unmanaged resources may be active on %s, and another node would start them a second time: %s",
		n.file.Node, strings.Join(names, ", ")).
		WithHint("%send maintenance or manage them again so that the cluster can move them, then repeat this command", first)
}

// askToBeForgotten has the coordinator take this node out of the configuration. Nobody tells a witness without a vote which node that is: it
// asks those that it hears.
func (n *node) askToBeForgotten(ctx context.Context) error {
	_, err := askForget.Ask(ctx, n, nodeapi.None{})
	if err == nil || !n.file.Witness {
		return err
	}
	for _, m := range n.othersAlive() {
		if _, other := askState.AskNode(ctx, n, m.Name, nodeapi.None{}); other == nil { // only the coordinator answers
			_, err = askForget.AskNode(ctx, n, m.Name, nodeapi.None{})
			return err
		}
	}
	return err
}

// removeOther forgets a node that is gone. It runs on the coordinator.
func (n *node) removeOther(ctx context.Context, name string) (api.LeaveReply, error) {
	what := "remove node " + name
	c := n.State()
	known := c.NodeByName(name)
	if id := n.lostWitness(name); known == nil && id != "" {
		if err := n.removeWitness(ctx, id); err != nil {
			return api.LeaveReply{}, err
		}
		return api.LeaveReply{Node: name}, n.commitHere(ctx, "remove witness "+name, cib.Change{Batch: c.MarkRemoved(id)})
	}
	if known == nil {
		return api.LeaveReply{}, api.Errorf(api.CodeNotFound, what, "no such node")
	}
	if st := c.NodeState(known.ID); facts.Awaited.Has(st) || st != nil && st.Expected != "down" && (known.Type != cib.NodeRemote || settings.InMembership(st)) {
		how := "run `paceline cluster leave` on it"
		if known.Type == cib.NodeRemote {
			how = "delete its resource, and repeat this command on a member when it is offline"
		}
		return api.LeaveReply{}, api.Errorf(api.CodeRefused, what, "it is still a member, or may still be running resources").
			WithHint("%s; if it is down, run `paceline node fence %s` first", how, name)
	} else if st != nil && len(outcome.StillActive(st)) > 0 { // its daemon was stopped while they were unmanaged
		return api.LeaveReply{}, api.Errorf(api.CodeRefused, what, "resources may still be running on it, and another node would start them a second time: %s",
			strings.Join(outcome.StillActive(st), ", ")).
			WithHint("start pacelined there and run `paceline cluster leave` on it, or fence it first: paceline node fence %s", name)
	} else if err := refuseLockHolder(st); err != nil {
		return api.LeaveReply{}, err
	}
	if err := n.removeVoter(ctx, known.ID); err != nil {
		return api.LeaveReply{}, err
	}
	batch := settings.Removal(n.State(), name, n.id.ID)
	if known.Type != cib.NodeRemote {
		batch = append(batch, n.State().MarkRemoved(known.ID)...)
	}
	return api.LeaveReply{Node: name}, n.commitHere(ctx, what, cib.Change{Batch: batch})
}

// removeVoter removes a vote if a majority of the other voters responds now. A voter set without one could not be changed back.
func (n *node) removeVoter(ctx context.Context, id string) error {
	voters, began := n.leadership.Voters(), time.Now()
	if !slices.Contains(voters, id) {
		return nil
	}
	responds := func(v string) bool {
		return v != id && (v == n.id.ID || n.store.AwaitHeard(ctx, v, began, n.profile.timing.Patience))
	}
	if lists.Count(voters, responds) < quorum.Majority(len(voters)-1) {
		return errVoteNeeded
	}
	return n.store.Remove(ctx, id)
}
