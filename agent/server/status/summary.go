package status

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/resources/extension"
)

// Summarize makes the status of a committed state, of what is known beside it, and of what the scheduler makes of it. It
// is pure.
func Summarize(snap Snapshot, live Live, p Plan, now time.Time) *api.Status {
	c := snap.CIB
	if live.Validation == nil {
		live.Validation = Validate(&c.Configuration, live.Parameters)
	}
	if live.Unheard {
		p.Active = nil
	}
	p.Active = withAlone(withoutSelfStopped(p.Active, live), live)
	st := &api.Status{
		Schema: api.Schema, Cluster: live.Cluster, Node: live.Node, Version: live.Version, Time: now,
		Stale: live.Stale != "", StaleReason: live.Stale, Coordinator: live.Coordinator, Term: live.Term, Quorum: live.Quorum,
		Revision: snap.Revision, ConfigRevision: snap.ConfigRevision,
		Maintenance: settings.Of(&c.Configuration).Maintenance(), NetworkMaintenance: settings.NetworkMaintenance(c),
		Transition: live.Transition, Leftovers: Leftovers(&c.Configuration),
	}
	st.Transition.Pending = append([]api.Action{}, st.Transition.Pending...)
	st.Failures = []api.Failure{}
	failedAt := map[[2]string]bool{}
	for _, f := range failuresShown(c, live) {
		st.Failures = append(st.Failures, f.Failure)
		if !f.harmless {
			at := [2]string{f.Node, f.instance} // the key marks the resource until a cleanup, the value the instance until it has recovered
			failedAt[at] = failedAt[at] || !recovered(c, f)
		}
	}
	st.Nodes = nodes(c, live, p)
	st.Fencing = fencingOf(c, live, st.Nodes)
	t := tree{c: &c.Configuration, status: &c.Status, plan: p, live: live, failed: failedAt, clusterMaintenance: st.Maintenance}
	st.Resources = t.resources()
	for _, x := range c.Status.OwnTickets() {
		st.Tickets = append(st.Tickets, api.Ticket{ID: x.ID, Granted: settings.True(x.Granted, false), Standby: settings.True(x.Standby, false)})
	}
	st.Jobs = jobsOf(c, st, now)
	st.Counts = count(st)
	st.Links, st.Alerts, st.Sites = live.Links, live.Alerts, live.Sites
	st.Problems = append(problems(c, live, p, st, runExtensions(extensionInput(c, live, p.Made, st))), Hazards(c, live)...)
	st.Problems = append(st.Problems, live.Validation.parameters...)
	st.Protected = protection(c, live, st)
	st.Health = health(c, live, p, st)
	return st
}

// failuresShown are the failures that are known to be of now.
func failuresShown(c *cib.CIB, live Live) []failure {
	if live.Unheard {
		return nil
	}
	return failures(c)
}

// nodes lists the configured nodes in their order, then living members that are not configured yet.
func nodes(c *cib.CIB, live Live, p Plan) []api.Node {
	out := []api.Node{}
	s, seen := settings.Of(&c.Configuration), map[string]bool{}
	members := map[string]Member{}
	for _, m := range live.Members {
		if n := c.NodeByID(m.ID); n != nil { // its rename may not be committed yet
			seen[m.Name], m.Name = true, n.Uname
		}
		members[m.Name] = m
	}
	lost := map[string]bool{}
	if slices.ContainsFunc(c.Configuration.Nodes, func(n *cib.Node) bool { return n.Type == cib.NodeRemote }) {
		for _, r := range settings.RemoteNodes(c) {
			lost[r.Name] = r.Lost && r.Guest == nil
		}
	}
	for _, n := range c.Configuration.Nodes {
		seen[n.Uname] = true
		m, known := members[n.Uname]
		node := api.Node{Name: n.Uname, ID: n.ID, Role: api.RoleMember}
		if n.Type == cib.NodeRemote {
			node.Role = api.RoleRemote
		}
		judgeNode(&node, s, c.NodeState(n.ID), m, known, n, live, p.Nodes[n.Uname])
		if lost[n.Uname] && slices.Contains([]api.NodeState{api.NodeOnline, api.NodeStandby, api.NodeMaintenance, api.NodeOffline}, node.State) {
			node.State, node.Online, node.Session, node.Cause = api.NodeUnclean, false, false, connectionLost
		} else if node.Role == api.RoleRemote && node.State == api.NodeOffline && node.Online { // its session outlasts the connection
			node.Online, node.Cause = false, "its connection is stopped"
		}
		out = append(out, node)
	}
	for _, m := range live.Members {
		if lostWitness := m.Role == api.RoleWitness && m.State == MemberFailed; seen[m.Name] || m.State != MemberAlive && !lostWitness {
			continue // gossip remembers for a while who was a member once; a witness is known from nowhere else
		}
		node := api.Node{Name: m.Name, ID: m.ID, Role: api.RoleMember}
		judgeNode(&node, s, c.NodeState(m.ID), m, true, nil, live, "")
		out = append(out, node)
	}
	for i := range out {
		out[i].Coordinator = out[i].Name == live.Coordinator && live.Coordinator != ""
		out[i].Resources = []string{}
		for _, pl := range p.Active {
			if pl.Node == out[i].Name && pl.Role != "Stopped" {
				out[i].Resources = append(out[i].Resources, pl.Resource)
			}
		}
	}
	return out
}

// connectionLost is the cause for a remote node that the plan counts as online, because its failed connection is unmanaged.
const connectionLost = "its connection is lost"

// judgeNode finds the one word for a node. What the plan says of it counts; without its word the committed state does. What
// gossip and the fencer know already, and nobody has committed yet, goes before both.
func judgeNode(n *api.Node, s *settings.Settings, ns *cib.NodeState, m Member, known bool, conf *cib.Node, live Live, planned string) {
	n.Role, n.Address, n.Version, n.Incarnation = cmp.Or(m.Role, n.Role), m.Address, m.Version, m.Incarnation
	n.Session, n.Since = m.Session, m.Since
	alive := m.State == MemberAlive
	n.Online = alive
	n.State = api.NodeOffline
	var member, online, joined, expected bool
	if ns != nil {
		member, online = since(ns.InCCM), ns.CRMD == "online" || number64(ns.CRMD) > 0
		joined, expected = ns.Join == "member", ns.Expected == "member"
		if n.Role == api.RoleRemote { // it joins nothing: it is there with its connection, and has its session then
			online, joined, n.Session = true, true, member
		}
		n.Cause = ns.Cause
		if ns.Since > 0 {
			n.Since = time.UnixMilli(ns.Since)
		}
		n.Incarnation = cmp.Or(n.Incarnation, ns.Incarnation)
		if !known && (n.Role == api.RoleRemote || len(live.Members) == 0) {
			n.Online = member && online // nobody else can tell
		}
	}
	if member && m.State == MemberFailed {
		n.Cause, n.Since = notHeard, m.Since // newer than what is committed
	}
	unseen := live.Stale != "" && !n.Online && !known && n.Role != api.RoleRemote
	if unseen && member {
		n.Cause, n.Since = "this node has received no heartbeat from it", time.Time{}
	}
	if n.Role == api.RoleWitness {
		// A witness runs nothing, so nothing has to be known of it but whether it is heard.
		switch {
		case alive:
			n.State = api.NodeOnline
		case m.State == MemberLeft:
			n.State = api.NodeLeft
		default:
			n.Cause = notHeard
		}
		return
	}
	switch awaited := live.Awaited[n.Name]; {
	case fencePending(live, n.Name):
		n.State = api.NodeUnclean
	case awaited.State != "":
		if n.State, n.Cause = awaited.State, awaited.Cause; n.State == api.NodeRestarting || n.Role == api.RoleRemote {
			n.Since = time.Time{}
		}
	case ns == nil && alive, member && (!online || !joined), alive && !member && !expected, member && unseen:
		n.State = api.NodePending
	case member && m.State == MemberFailed, planned == string(api.NodeUnclean):
		n.State = api.NodeUnclean
	case m.State == MemberLeft && planned != string(api.NodeOnline):
		n.State = api.NodeLeft
	case n.Role == api.RoleRemote && !member && ns != nil && ns.Since > 0: // a plan counts on the connection that it attempts
	case planned != "":
		n.State = api.NodeState(planned)
	case !member && expected:
		n.State = api.NodeUnclean
	case !member:
		n.State = api.NodeOffline
	case s.NodeTrue(conf, ns, "maintenance"):
		n.State = api.NodeMaintenance
	case s.NodeTrue(conf, ns, "standby"):
		n.State = api.NodeStandby
	default:
		n.State = api.NodeOnline
	}
}

const notHeard = "it stopped sending heartbeats"

func fencePending(live Live, node string) bool {
	return slices.ContainsFunc(live.Fencing, func(f api.FencePending) bool { return f.Target == node && f.Action != "on" })
}

// since reads in_ccm: boolean text, or the time since when.
func since(text string) bool { return settings.True(text, number64(text) > 0) }

func number64(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// fencingOf sums fencing up.
func fencingOf(c *cib.CIB, live Live, nodes []api.Node) api.Fencing {
	f := api.Fencing{
		Enabled: settings.FencingEnabled(c), Devices: settings.DeviceIDs(&c.Configuration),
		Pending: append([]api.FencePending{}, live.Fencing...), Last: []api.FenceEvent{}, Blocked: []string{}, Watchdog: watchdogOf(c, live, nodes),
	}
	f.Pills, f.Tested = pillsOf(c, f.Devices, nodes), tests(c, nodes)
	for _, e := range slices.Backward(c.Status.Fencing) {
		if e.State != "pending" && len(f.Last) < FenceLast {
			f.Last = append(f.Last, FenceEventOf(e))
		}
	}
	for _, b := range blockedFencings(c, live, nodes, f) {
		f.Blocked = append(f.Blocked, b.text())
	}
	return f
}

// blockedFencing is a node that has to be fenced and cannot be.
type blockedFencing struct {
	node, why, hint string
	on              bool // it is to get its access back
}

func (b blockedFencing) text() string {
	if b.on {
		return "resources that need shared storage cannot start on " + b.node + ": " + b.why
	}
	return fmt.Sprintf("failover from %s is blocked because the node cannot be fenced: %s", b.node, b.why)
}

// blockedFencings says for which nodes recovery waits for a person. Without quorum it waits for the others instead.
func blockedFencings(c *cib.CIB, live Live, nodes []api.Node, f api.Fencing) []blockedFencing {
	var out []blockedFencing
	add := func(node, why, hint string) { out = append(out, blockedFencing{node: node, why: why, hint: hint}) }
	confirm := func(node string) string {
		return "power off " + node + " manually, then confirm it: `paceline node fence --confirmed " + node + "`"
	}
	for _, p := range live.Fencing {
		why := p.Blocked
		if why == "" && p.Attempt > 1 {
			why = p.Detail // it is tried again and again: meanwhile people are told what they can do
		}
		switch {
		case why == "":
		case p.Action == "on":
			out = append(out, blockedFencing{p.Target, why, "fix the fence device on " + p.Target, true})
		case live.Alone != nil:
			why += "; this does not affect resources that are " + settings.DuplicateMeta
			add(p.Target, why, "to change the configuration or to recover other resources, "+confirm(p.Target))
		default:
			add(p.Target, why, "fix the fence device, or "+confirm(p.Target))
		}
	}
	for _, n := range nodes {
		if n.State != api.NodeUnclean || fencePending(live, n.Name) || !live.Quorum.Quorate {
			continue
		}
		switch far, _ := settings.RemoteNodeByName(c, n.Name); {
		case far.Previous != "" && far.Guest == nil:
			add(n.Name, "its address has changed, so its fence devices may control another machine", fmt.Sprintf(
				"start pacelined on the machine at %s, or power that off and confirm it: `paceline node fence --confirmed %s`; then run `paceline resource cleanup %[2]s`",
				far.Previous, cib.ShellWord(n.Name)))
		case n.Cause == connectionLost:
			add(n.Name, "its connection is lost and unmanaged",
				"start its daemon before you manage the connection, or the node is fenced; `paceline resource cleanup "+cib.ShellWord(n.Name)+"` reconnects sooner")
		case !f.Enabled:
			add(n.Name, "fencing is disabled", confirm(n.Name))
		case len(f.Devices) == 0 && f.Watchdog == nil:
			add(n.Name, "no fence device is configured", "configure a fence device, or "+confirm(n.Name))
		}
	}
	return out
}

// FenceEventOf converts a recorded fencing for the API.
func FenceEventOf(e *cib.FenceEvent) api.FenceEvent {
	out := api.FenceEvent{
		Target: e.Target, Action: e.Action, Device: e.Device, Executor: e.Executor, Origin: e.Origin,
		OK: e.State == "ok", Detail: e.Detail, Started: time.UnixMilli(e.Started),
	}
	if e.Completed > 0 {
		out.Completed = time.UnixMilli(e.Completed)
	}
	return out
}

func count(st *api.Status) api.Counts {
	n := api.Counts{Nodes: len(st.Nodes), Online: lists.Count(st.Nodes, func(n api.Node) bool { return n.Online })}
	for r := range extension.Walk(st.Resources...) {
		if r.Kind != string(cib.KindPrimitive) {
			continue
		}
		n.Resources += max(1, len(r.Instances))
		n.Active += len(r.Nodes)
		if r.Disabled {
			n.Disabled++
		}
		if r.Blocked != "" {
			n.Blocked++
		}
		if r.Failed {
			n.Failed++
		}
	}
	return n
}
