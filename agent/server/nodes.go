package server

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
)

// nodeMode sets or (with an empty value) deletes a permanent attribute of a node.
func nodeMode(attribute, value string) answerFunc {
	return withSnapshot(func(s *handler, ctx context.Context, q *request, r api.NodeRequest, snap status.Snapshot) (any, error) {
		node, err := s.findNode(ctx, snap.CIB, q.PathValue("node"))
		if err != nil {
			return nil, err
		}
		batch, transient := modeChange(snap.CIB, node, attribute, value, r.UntilReboot)
		e := edit{
			change: cib.Change{Batch: batch}, message: cmp.Or(r.Message, q.what),
			dryRun: r.DryRun, yes: r.Yes, wait: time.Duration(r.Wait),
		}
		if attribute == "standby" && value != "" {
			e.drainedNode, e.interactive = node.Uname, r.Ask
		}
		if transient == "" {
			return s.commit(ctx, q, e)
		}
		return s.commitStatus(ctx, q, e, "node "+node.Uname+": "+transient)
	})
}

// modeChange sets a node's mode, or takes it away wherever it is set: for good, or until the node leaves. What it does to the
// status is said, because the configuration does not show it.
func modeChange(c *cib.CIB, node *cib.Node, attribute, value string, untilReboot bool) (batch []cib.Change, transient string) {
	ns := c.NodeState(node.ID)
	switch {
	case value != "" && untilReboot && ns != nil:
		return []cib.Change{cib.TransientChange(ns.ID, attribute, &value)}, attribute + " until it leaves or reboots"
	case value != "":
		return []cib.Change{setNodeAttr(node.Uname, attribute, &value)}, ""
	}
	if _, ok := status.MetaOf(node.Attributes, attribute); ok {
		batch = append(batch, setNodeAttr(node.Uname, attribute, nil))
	}
	if transientOf(ns, attribute) != nil {
		batch = append(batch, cib.TransientChange(ns.ID, attribute, nil))
		transient = attribute + " ended"
	}
	return batch, transient
}

func (s *handler) findNode(ctx context.Context, c *cib.CIB, name string) (*cib.Node, error) {
	if n := c.NodeByName(name); n != nil {
		return n, nil
	}
	for _, m := range s.Daemon.Live(ctx).Members {
		if m.Name == name && m.Role == api.RoleWitness {
			return nil, api.Errorf(api.CodeRefused, "", "%s is a witness: it votes but runs no resources", name)
		}
	}
	return nil, api.Errorf(api.CodeNotFound, "", "there is no node %q", name).WithHint("known nodes: %s", status.List(c.Configuration.NodeNames()))
}

// fence carries out what a person ordered.
func (s *handler) fence(ctx context.Context, q *request, r api.FenceRequest, snap status.Snapshot) (any, error) {
	r.Node, r.User = q.PathValue("node"), q.who.user
	if len(snap.CIB.Configuration.Nodes) == 0 {
		return nil, api.Errorf(api.CodeNoCoordinator, q.what, "this node has no copy of the configuration, and no coordinator").WithHint("run the command on a voter")
	}
	node, err := s.findNode(ctx, snap.CIB, r.Node)
	if err != nil {
		return nil, err
	}
	if r.Login != nil {
		return s.testLogin(ctx, q, snap.CIB, r)
	}
	if err := q.may.MayWrite(snap.CIB, "node", "uname", node.Uname); err != nil {
		return nil, forbidden(q, err)
	}
	live := s.Daemon.Live(ctx)
	configured, _ := snap.CIB.Option("fencing-action")
	r.Action = cmp.Or(r.Action, configured, "reboot")
	switch r.Action {
	case "off", "reboot", "on":
	case "test":
		r.Yes, r.Confirmed, r.Wait = true, false, 0
	default:
		return nil, q.usageError("invalid fencing action %q", r.Action).WithHint("use off, reboot, on or test")
	}
	far, isRemote := settings.RemoteNodeByName(snap.CIB, node.Uname)
	if r.Confirmed {
		for _, m := range live.Members {
			replaced := m.ID != node.ID && snap.CIB.NodeByID(m.ID) == nil // a new machine that waits for the name
			if m.Name == node.Uname && !replaced && m.State == status.MemberAlive {
				return nil, q.refusal("%s responds at %s: it is not off", node.Uname, m.Address).
					WithHint("--confirmed states that the node is powered off; omit it to use a fence device")
			}
		}
		if isRemote && s.answers(ctx, q.who, far.Name) {
			return nil, q.refusal("remote node %s responds at %s: it is not off", far.Name, far.Address).
				WithHint("--confirmed states that the node is powered off; omit it to use a fence device")
		}
	} else if far.Previous != "" && far.Guest == nil && r.Action != "test" && r.Action != "on" && len(outcome.StillActive(snap.CIB.NodeState(far.ID))) > 0 {
		return nil, q.refusal("resources may still run at its previous address, and its fence devices may control another machine").
			WithHint("power off the machine at %s, then confirm it with `paceline node fence --confirmed %s`", far.Previous, node.Uname)
	} else if none := len(settings.DeviceIDs(&snap.CIB.Configuration)) == 0; none && r.Action == "test" {
		return nil, q.refusal("no fence device is configured, so there is nothing to test").
			WithHint("`paceline fence add` adds one; `paceline status` shows whether the watchdogs are armed")
	} else if none && !settings.WatchdogFencing(snap.CIB) {
		return nil, q.refusal("no fence device is configured").
			WithHint("power off the node manually, then confirm it with `paceline node fence --confirmed %s`", node.Uname)
	}
	var risks []string
	if !r.Yes && !r.Confirmed && r.Action != "on" {
		risks = s.nodeRisks(ctx, q, snap, live, node.Uname, true, withoutVote)
	}
	if r.DryRun {
		return s.fencePreview(snap, node, r, risks)
	}
	if err := confirm(q, risks); err != nil {
		return nil, err
	}
	reply, err := s.Fencing.Fence(ctx, r)
	if err != nil {
		return nil, err
	}
	if !reply.Event.OK && r.Action == "test" {
		return nil, api.Errorf(api.CodeFailed, "test fencing of "+node.Uname, "%s", cmp.Or(reply.Event.Detail, "no device responded")).
			WithHint("until this is fixed, failover from %s needs another device that works, or an operator; `paceline doctor` shows details", node.Uname)
	}
	if !reply.Event.OK {
		failure := api.Errorf(api.CodeFailed, q.what, "%s", cmp.Or(reply.Event.Detail, "no device confirmed it"))
		if far.Guest != nil {
			return nil, failure.WithHint("%s is a guest node: it ends when the resource %s that contains it is stopped or restarted", node.Uname, far.Guest.Container)
		}
		return nil, failure.WithHint("`paceline status` shows the fence devices; only if you have verified that the node is powered off: `paceline node fence --confirmed %s`", node.Uname)
	}
	if r.Wait > 0 && q.detached() {
		reply.Goal = &api.Goal{Revision: snap.Revision + 1, Known: knownFailures(snap.CIB)}
		if lost, err := withoutNode(snap.CIB, node); err == nil && r.Action != "on" {
			reply.Goal.Resources = status.Recoveries(lost, s.plan(lost, time.Now()), node.Uname)
		}
	} else if r.Wait > 0 {
		w, err := s.waitSettled(ctx, snap.Revision+1, time.Duration(r.Wait))
		if err != nil {
			return nil, err
		}
		reply.Settled, reply.Why = w.Settled, w.Why
	}
	return &reply, nil
}

// answerWait is how long a remote node may take to show that it is not off.
const answerWait = 2 * time.Second

// answers says whether the daemon of a node replies to a request, whatever the reply is.
func (s *handler) answers(ctx context.Context, who identity, node string) bool {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	route, err := s.reach(ctx, node)
	if err != nil {
		return false
	}
	resp, err := s.send(ctx, route, who, http.MethodGet, "/", nil)
	if err != nil {
		return false
	}
	_ = resp.Body.Close() // its content does not matter
	return true
}

// fencePreview says what the cluster would do if a node were fenced: as if it were lost now.
func (s *handler) fencePreview(snap status.Snapshot, node *cib.Node, r api.FenceRequest, risks []string) (*api.FenceReply, error) {
	event := api.FenceEvent{Target: node.Uname, Action: r.Action, Origin: "user " + r.User}
	reply := &api.FenceReply{DryRun: true, Event: event, Confirm: strings.Join(risks, "; ")}
	if r.Action == "on" || r.Action == "test" {
		return reply, nil
	}
	lost, err := withoutNode(snap.CIB, node)
	if err != nil {
		return nil, err
	}
	reply.Actions = s.plan(lost, time.Now()).Actions
	return reply, nil
}

// withoutNode returns the state in which a node is lost.
func withoutNode(c *cib.CIB, node *cib.Node) (*cib.CIB, error) {
	return cib.Apply(c, cib.Change{NodeStatus: &cib.NodeStatus{
		ID: node.ID, Uname: node.Uname, InCCM: "false", CRMD: "offline", Join: "down", Expected: "member",
	}})
}

// endsNode reports whether a request fences a node, or confirms that it is off. The survivor of two may be waiting for just
// that, and has no coordinator until then.
func endsNode(_ *handler, q *request) bool {
	var r api.FenceRequest
	return q.decode(&r) == nil && (r.Confirmed || r.Action != "on" && r.Action != "test")
}

// leavePreview says what the cluster would do if a node were to leave: as if it went to standby.
func (s *handler) leavePreview(snap status.Snapshot, node string, risks []string) *api.LeaveReply {
	reply := &api.LeaveReply{Node: node, DryRun: true, Confirm: strings.Join(risks, "; ")}
	if without, err := cib.Apply(snap.CIB, setNodeAttr(node, "standby", new("on"))); err == nil {
		reply.Actions = s.plan(without, time.Now()).Actions
	}
	return reply
}

// nodeRisks lists what needs confirmation before a node is fenced or leaves: whatever runs on it, whether it stops or moves,
// is interrupted, and with it goes a vote. quorate says whether the others have quorum without it.
func (s *handler) nodeRisks(ctx context.Context, q *request, snap status.Snapshot, live status.Live, node string, fenced bool, quorate func(api.Quorum) bool) []string {
	var why []string
	for _, m := range live.Members {
		if votes := m.Role == api.RoleVoter || m.Role == api.RoleWitness; m.Name == node && votes && m.State == status.MemberAlive && live.Quorum.Quorate && !quorate(withoutFenced(live, snap.CIB, node)) {
			why = append(why, "the cluster would lose quorum, and all resources would stop")
		}
	}
	without, err := cib.Apply(snap.CIB, setNodeAttr(node, "standby", new("on")))
	if err == nil { // else the node is not configured: nothing can run on it
		p := s.previewOf(ctx, snap, without)
		var interrupted []string
		for _, a := range p.Before.Active {
			if fenced && a.Node == node {
				interrupted = append(interrupted, a.Resource)
			}
		}
		if left := lists.Filter(interrupted, func(id string) bool { return slices.Contains(settings.Unmanaged(snap.CIB, node), cib.BaseID(id)) }); len(left) > 0 &&
			q.occasion().Has(api.AtTerminal) {
			why = append(why, "this ends "+status.List(left)+", which the cluster does not manage now and may not recover")
		}
		why = append(why, dangers(edit{drainedNode: node, interactive: true, risks: p.Reboots(interrupted...)}, p)...)
	}
	return why
}

// withoutFenced returns the quorum without the votes of fenced nodes other than target. For a moment after its fencing, a node
// is still a voter, and gossip still reports it as alive.
func withoutFenced(live status.Live, c *cib.CIB, target string) api.Quorum {
	v := live.Quorum
	for _, m := range live.Members {
		if st := c.NodeState(m.Name); m.Name != target && m.Role == api.RoleVoter && m.State == status.MemberAlive && st != nil && st.Fenced != "" {
			v.Votes--
		}
	}
	return v
}

// withoutVote says whether there is quorum when a voter is off. The survivor of two goes on: it has fenced the other.
func withoutVote(v api.Quorum) bool { return v.Total <= 2 || v.Votes-1 >= v.Needed }

// withoutVoter says whether there is quorum when a voter has given its vote back.
func withoutVoter(v api.Quorum) bool { return v.Votes-1 >= (v.Total-1)/2+1 || v.Total <= 2 }

func setNodeAttr(node, name string, value *string) cib.Change {
	return cib.Change{SetNodeAttr: &cib.SetNodeAttr{Node: node, Name: name, Value: value}}
}
