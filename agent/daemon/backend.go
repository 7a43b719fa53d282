package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/coordinator"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler"
	"paceline/agent/server"
	"paceline/agent/server/metrics/scrape"
	"paceline/agent/server/status"
	"paceline/agent/services/hostcheck"
	"paceline/agent/store"
	"paceline/agent/store/quorum"
	"paceline/resources/host/clock"
)

// backend answers the API's server whether the node belongs to a cluster or not.
type backend struct{ d *Daemon }

// member answers the API's server for a node that belongs to a cluster.
type member struct{ *node }

// newServer returns the server of this daemon's API.
func (d *Daemon) newServer() *server.Server {
	return server.New(server.Config{Daemon: backend{d}, Arbitrator: candidate{d}, Machine: d.checkMachine, Logger: d.log, Group: d.opt.Group, Metrics: scrape.Handler(d.facts, d.log), Cluster: func() *server.Cluster {
		if n := d.current(); n != nil {
			return n.services()
		}
		return nil
	}})
}

// checkMachine returns the mistakes in the setup of this machine.
func (d *Daemon) checkMachine(ctx context.Context) []api.Problem {
	n := d.current()
	if n == nil {
		return nil
	}
	m := hostcheck.Local(n.file.Node)
	if w := n.file.Watchdog; w != nil {
		m.Watchdog = w.Device
	}
	return m.Check(ctx)
}

// services returns what the API's server answers with. member stands in where an answer needs several parts of the node.
func (n *node) services() *server.Cluster {
	m := member{n}
	return &server.Cluster{
		Attributes: n.attributes, Secrets: n.secrets, Files: n.files, Alerts: n.alerts, Software: n.software, SiteAudit: n.sites, CannotWait: n.CannotWait,
		State: m, Peers: m, Membership: m, Fencing: m, Keys: m, Agents: m, Past: m, Diagnostics: m, Names: m, Jobs: m, Logs: m, Consoles: m, Migrations: m, Sites: m,
	}
}

// Route says who answers.
func (n member) Route(ctx context.Context) (server.Route, error) {
	kick := n.d.notify.Subscribe(ctx)
	for {
		if name, local := n.leadership.Coordinator(); name != "" {
			r := server.Route{Coordinator: name, Local: local}
			if !local {
				r.Transport = n.Transport(name)
			}
			return r, nil
		}
		if !clock.Wait(ctx, kick) {
			return server.Route{}, api.Errorf(api.CodeNoCoordinator, "find the coordinator", "%s", n.verdictText())
		}
	}
}

func (n *node) role() string {
	switch {
	case n.file.Witness:
		return api.RoleWitness
	case n.Voter():
		return api.RoleVoter
	}
	return api.RoleMember
}

// Snapshot returns the newest state known here.
func (n member) Snapshot(context.Context) (status.Snapshot, error) {
	s := n.store.Snapshot()
	return status.Snapshot{Revision: s.Revision, ConfigRevision: s.ConfigRevision, CIB: s.CIB, Behind: n.behind(), Pending: s.Pending}, nil
}

// behind reports whether this node's copy of the state is known not to be current. A node that was replaced while it was down still has a
// vote in its own log. So may a demoted witness, and no session tells it otherwise.
func (n *node) behind() bool {
	coordinator, _ := n.leadership.Coordinator()
	return !n.Leads() && (!n.Voter() || n.file.Witness && coordinator == "" || n.exec.Policy().Revision > n.store.Snapshot().Revision)
}

// currentState is State, but from the coordinator if this node's copy is behind.
func (n *node) currentState() *cib.CIB {
	snap, _ := n.d.server.Snapshot(n.ctx) // it fails only while the node starts or stops
	return cmp.Or(snap.CIB, n.State())
}

// Changed pokes when something may have changed.
func (b backend) Changed(ctx context.Context) <-chan struct{} { return b.d.notify.Subscribe(ctx) }

// Live returns what is known beside the CIB.
func (b backend) Live(ctx context.Context) status.Live {
	n := b.d.current()
	if n == nil {
		return status.Live{Version: b.d.opt.Version}
	}
	name, local := n.leadership.Coordinator()
	v, view := n.leadership.Verdict(), n.View()
	l := status.Live{
		Node: n.file.Node, Cluster: n.file.Cluster, Version: b.d.opt.Version,
		Coordinator: name, Term: n.leadership.Term(), Unheard: !n.leadership.Heard(),
	}
	l.Quorum = api.Quorum{Quorate: v.Quorate, Reason: v.Reason, Votes: v.Votes, Total: v.Total, Needed: v.Needed}
	fences, awaited := v.Fencing, v.Awaited
	p, coordinates := n.leadership.Progress(ctx)
	if coordinates {
		if len(p.Awaits) > 0 {
			l.Quorum.Quorate, l.Unheard = false, true
			l.Quorum.Reason = "the cluster is starting and waits for " + strings.Join(p.Awaits, ", ") + " (wait-for-all), or for confirmation that it is powered off (paceline node fence --confirmed)"
		}
		fences, awaited = p.Fences, p.Awaited
		if l.Quorum.Changing = p.Regrouping; p.Regrouping {
			l.Quorum.Reason += ", and the voter set is changing"
		}
		l.Planned, l.Unchecked, l.Kept, l.Premature = p.Planned, p.Unchecked, p.Kept, p.Premature
		if p.Idle { // later revisions, such as the record of a device check, needed no new plan
			l.Planned = p.Seen
		}
		l.Transition = transitionOf(p)
		l.Problems = unsafePlanProblems(p, time.Now())
		for _, u := range p.Unseen {
			l.Missing = append(l.Missing, status.Missing(u))
		}
	}
	l.GatherSamples, l.NodeSamples = n.overview.Samples, n.overview.NodeSamples
	l.Awaited = awaitedOf(awaited)
	for _, f := range fences {
		l.Fencing = append(l.Fencing, api.FencePending{
			Target: f.Target, Action: f.Action, Since: f.Since, Attempt: f.Attempt, Detail: f.Detail, Blocked: f.Blocked, SelfFenced: f.SelfFenced,
		})
	}
	voters := n.leadership.Voters()
	for _, m := range view.Members {
		l.Members = append(l.Members, n.memberOf(m, voters, p.Sessions))
		if m.IsWitness() && slices.Contains(voters, m.ID) {
			l.Quorum.Witness = m.Name
		}
	}
	l.Vitals, l.Parameters, l.Sessions = n.allVitals(), n.parameters, p.Sessions
	l.Links, l.Alerts = n.linkStates(), n.alerts.Receivers()
	if local {
		l.Sites = sitesOf(n.sites.View())
		l.Site, l.OtherSites = n.bulletins.Known()
	}
	l.Problems = slices.Concat(l.Problems, n.problems(), n.told.Problems(time.Now()))
	switch {
	case name == "":
		l.Stale, l.StillActive = "there is no coordinator: "+cmp.Or(n.copyText(), v.Reason), n.stillActive()
		l.Alone = n.alone()
	case !local:
		l.Stale = "this is the local view of " + n.file.Node + "; the coordinator is " + name
	}
	return l
}

// Planned returns the coordinator's plan, if it is here.
func (n member) Planned(ctx context.Context) (*scheduler.Result, uint64) {
	p, _ := n.leadership.Progress(ctx) // empty where this node does not coordinate
	return p.Plan, p.Planned
}

func (n *node) memberOf(m membership.Member, voters []string, sessions map[string]bool) status.Member {
	out := status.Member{
		Name: m.Name, ID: m.ID, Role: api.RoleMember, State: status.MemberFailed, Incarnation: m.Incarnation, Version: m.Version,
		Address: net.JoinHostPort(m.Addr, strconv.Itoa(m.Port)), Since: m.Since, Session: sessions[m.Name],
		StoreFailed: quorum.ParseStanding(m.Standing).Fault != "",
		// A release that announces no format reads the first one.
		CannotReadLog: m.Alive() && max(m.LogFormat, 1) < n.store.LogFormat(),
	}
	switch {
	case m.IsWitness():
		out.Role = api.RoleWitness
	case slices.Contains(voters, m.ID):
		out.Role = api.RoleVoter
	}
	switch m.Status {
	case membership.Alive:
		out.State = status.MemberAlive
	case membership.Left:
		out.State = status.MemberLeft
	}
	return out
}

func transitionOf(p coordinator.Progress) api.Transition {
	t := api.Transition{Running: p.Graph != 0 || len(p.InFlight) > 0, Idle: p.Idle && len(p.Unchecked) == 0, Graph: p.Graph, Revision: p.Revision, Done: p.Done, Total: p.Total}
	for i, a := range slices.Concat(p.InFlight, p.Waiting) {
		t.Pending = append(t.Pending, api.Action{Operation: a.Operation, Resource: a.Resource, Node: a.Node, Reason: a.Reason, InFlight: i < len(p.InFlight)})
	}
	return t
}

// Apply commits a change.
func (n member) Apply(ctx context.Context, cmd server.Command) (server.Applied, error) {
	a, err := n.leadership.CommitDerived(ctx, store.Command{Change: cmd.Change, BaseRevision: cmd.BaseRevision, User: cmd.User, Message: cmd.Message}, cmd.Derive)
	var conflict *store.Conflict
	switch {
	case errors.As(err, &conflict):
		return server.Applied{}, api.Errorf(api.CodeConflict, "", "%v", conflict).WithHint("review the changes with `paceline configure commit-history`, then try again")
	case errors.Is(err, store.ErrNotLeader):
		return server.Applied{}, api.Errorf(api.CodeNoCoordinator, "", "%v", err)
	}
	return server.Applied{Revision: a.Revision, ConfigRevision: a.ConfigRevision}, err
}

// History lists commits of the configuration.
func (n member) History(_ context.Context, max int) ([]api.Commit, error) {
	var out []api.Commit
	for _, c := range n.store.History(max) {
		out = append(out, api.Commit{
			Revision: c.Revision, Time: c.Time, User: c.User, Message: c.Message, Changes: n.commits.of(c),
		})
	}
	return out, nil
}

// At returns an old configuration.
func (n member) At(_ context.Context, revision uint64) (*cib.Configuration, error) {
	c, err := n.store.At(revision)
	if errors.Is(err, store.ErrUnknownRevision) {
		return nil, api.Errorf(api.CodeNotFound, fmt.Sprintf("find revision %d", revision), "%v", err).
			WithHint("`paceline configure commit-history` lists the available revisions")
	}
	return c, err
}

// Token issues a join token.
func (n member) Token(_ context.Context, req api.TokenRequest) (api.TokenReply, error) {
	ttl := time.Duration(req.TTL)
	if ttl <= 0 {
		ttl = tokenTTLDefault
	}
	if req.RemoteNode != "" {
		return n.tokenForRemote(req.RemoteNode, ttl)
	}
	t, err := n.token(ttl)
	return api.TokenReply{Token: t.Encode(), Expires: t.Expires}, err
}

// Leave takes a node out for good.
func (n member) Leave(ctx context.Context, req api.LeaveRequest) (api.LeaveReply, error) {
	return n.d.leave(ctx, req)
}

// outsider refuses what only a machine that is, or may become, a member can do. It returns the refusal of an action.
type outsider func(what string) error

// Changed never signals: no request waits for the local state of an arbitrator or a remote node.
func (outsider) Changed(context.Context) <-chan struct{} { return make(chan struct{}) }

func (refuse outsider) Init(context.Context, api.InitRequest) (api.InitReply, error) {
	return api.InitReply{}, refuse("cluster init")
}

func (refuse outsider) Join(context.Context, api.JoinRequest) (api.JoinReply, error) {
	return api.JoinReply{}, refuse("cluster join")
}

func (refuse outsider) Disks(context.Context, api.DisksRequest) (api.DisksReply, error) {
	return api.DisksReply{}, refuse("manage SBD devices")
}
