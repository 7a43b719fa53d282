package server

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib/cibxml"
	"paceline/agent/server/status"
)

// endpoints is the whole API. A new route also needs a row in the tests' tables routes and operations, and then make docs.
var endpoints = []endpoint{
	{route: "GET /v1/health", where: here, alone: true, what: "check health", answer: (*handler).health},
	{route: "GET /v1/openapi.json", where: here, alone: true, what: "read the API description", right: rightOpen, answer: (*handler).openAPI},
	{route: "GET /v1/status", where: here, what: "read the status", answer: (*handler).status},
	{route: "GET /metrics", where: here, stream: true, quiet: true, what: "read metrics", right: rightMetrics, answer: (*handler).serveMetrics},
	{route: "GET /v1/watch", where: here, stream: true, what: "watch the status", answer: (*handler).watch},
	{route: "GET /v1/cib", what: "read the state", answer: (*handler).cib},
	{route: "GET /v1/cib/here", where: here, what: "read the state", answer: (*handler).cib},
	{route: "GET /v1/cib.xml", what: "read the state", answer: (*handler).cibXML},
	{route: "GET /v1/configuration", what: "read the configuration", answer: (*handler).configuration},
	{route: "GET /v1/configuration/here", where: here, what: "read the configuration", answer: (*handler).configuration},
	{route: "GET /v1/history", what: "read the history", answer: (*handler).history},
	{route: "GET /v1/history/here", where: here, what: "read the history", answer: (*handler).history},
	{route: "GET /v1/timeline", what: "read the timeline", answer: (*handler).timeline},
	{route: "GET /v1/timeline/here", where: here, what: "read the timeline", answer: (*handler).timelineHere},
	{route: "GET /v1/transition", what: "read the input of a transition", right: rightReadAll, answer: (*handler).transition},
	{route: "GET /v1/transition/here", where: here, what: "read the input of a transition", right: rightReadAll, answer: (*handler).transitionHere},
	{route: "GET /v1/rights", where: here, what: "check permissions for $name", answer: (*handler).rights},
	{route: "GET /v1/explain", what: "explain $resource", answer: (*handler).explain, elseHere: namesAwaited},
	{route: "GET /v1/name", where: here, what: "look up $name", answer: (*handler).name},
	{route: "GET /v1/wait", lasts: true, limit: api.WaitDefault + api.RequestMax, what: "wait for the cluster", answer: (*handler).waitEndpoint},
	{route: "GET /v1/agents", where: here, what: "list agents", right: rightOpen, answer: (*handler).agents},
	{route: "GET /v1/agent", where: here, limit: agentMax, what: "describe agent $agent", right: rightOpen, answer: (*handler).agent},

	{route: "GET /v1/inspection", where: here, what: "inspect the node", answer: (*handler).inspection},
	{route: "GET /v1/inspections", where: here, what: "inspect the nodes", answer: (*handler).inspections},
	{route: "GET /v1/report", where: here, limit: api.ReportMax, what: "collect a report", right: rightReadAll, answer: (*handler).report},
	{route: "GET /v1/traces", where: here, what: "read traces of $resource", right: rightReadAll, answer: (*handler).traces},
	{route: "GET /v1/audit", where: here, limit: 2 * api.AuditMax, what: "audit the cluster", right: rightReadAll, answer: (*handler).auditCluster},
	{route: "GET /v1/audit/here", where: here, limit: api.AuditMax, what: "audit the node", right: rightReadAll, answer: (*handler).auditPart},
	{route: "GET /v1/checkup", what: "check the cluster", answer: (*handler).checkup},

	{route: "POST /v1/configuration", what: "change the configuration", answer: withBody((*handler).change)},
	{route: "POST /v1/nodes/{node}/standby", what: "standby node $node", answer: nodeMode("standby", "on")},
	{route: "POST /v1/nodes/{node}/online", what: "online node $node", answer: nodeMode("standby", "")},
	{route: "POST /v1/nodes/{node}/maintenance", what: "maintenance node $node", answer: nodeMode("maintenance", "true")},
	{route: "POST /v1/nodes/{node}/ready", what: "ready node $node", answer: nodeMode("maintenance", "")},
	{route: "POST /v1/nodes/{node}/fence", limit: api.FenceMax, what: "fence node $node", answer: withSnapshot((*handler).fence), elseHere: endsNode},
	{route: "POST /v1/resources/{resource}/start", what: "start resource $resource", answer: withResource((*handler).start)},
	{route: "POST /v1/resources/{resource}/stop", what: "stop resource $resource", answer: withResource((*handler).stop)},
	{route: "POST /v1/resources/{resource}/restart", limit: api.WaitDefault, what: "restart resource $resource", answer: withResource((*handler).restart)},
	{route: "POST /v1/resources/{resource}/move", limit: api.WaitDefault, what: "move resource $resource", answer: withResource((*handler).move)},
	{route: "POST /v1/resources/{resource}/clear", what: "clear resource $resource", answer: withResource((*handler).clear)},
	{route: "POST /v1/resources/{resource}/promote", what: "promote resource $resource", answer: targetRole("Promoted")},
	{route: "POST /v1/resources/{resource}/demote", what: "demote resource $resource", answer: targetRole("Unpromoted")},
	{route: "POST /v1/resources/{resource}/ban", what: "ban resource $resource", answer: withResource((*handler).ban)},
	{route: "POST /v1/resources/{resource}/manage", what: "manage resource $resource", answer: hands("is-managed", "true", true)},
	{route: "POST /v1/resources/{resource}/unmanage", what: "unmanage resource $resource", answer: hands("is-managed", "false", false)},
	{route: "POST /v1/resources/{resource}/maintenance", what: "maintenance of resource $resource", answer: withBody((*handler).maintain)},
	{route: "POST /v1/resources/{resource}/value", what: "change resource $resource", answer: withSnapshot((*handler).resourceValue)},
	{route: "POST /v1/resources/{resource}/failcount", what: "fail count of resource $resource", answer: withSnapshot((*handler).failcount)},
	{route: "POST /v1/nodes/{node}/value", what: "change node $node", answer: withSnapshot((*handler).nodeValue)},
	{route: "POST /v1/resources/{resource}/purge", what: "purge resource $resource", answer: withBody((*handler).purge)},
	{route: "POST /v1/tickets/{ticket}", what: "change ticket $ticket", answer: withSnapshot((*handler).ticket)},
	{route: "GET /v1/sites", alone: true, what: "read the site status", answer: (*handler).sites},
	{route: "POST /v1/sites/join", alone: true, what: "join the sites", right: rightLocal, answer: withBody((*handler).becomeSite)},
	{route: "POST /v1/sites/token", what: "create a site token", right: rightLocal, answer: (*handler).siteToken},
	{route: "POST /v1/sites/leave", alone: true, what: "leave the sites", right: rightLocal, answer: withBody((*handler).leaveSites)},
	{route: "POST /v1/sites/tickets/{ticket}", limit: api.WaitMax, what: "assign ticket $ticket", right: rightWriteAll, despiteExceptions: true, answer: withSnapshot((*handler).siteTicket)},
	{route: "POST /v1/alerts/{alert}/test", what: "test alert $alert", right: rightWriteAll, answer: (*handler).testAlert},
	{route: "GET /v1/jobs/{job}", what: "show job $job", answer: (*handler).job},
	{route: "POST /v1/jobs/{job}/run", what: "run job $job", answer: (*handler).runJob},
	{route: "GET /v1/jobs/{job}/log", where: here, what: "read the log of job $job", right: rightReadAll, answer: (*handler).jobLog},
	{route: "GET /v1/resources/{resource}/logs", where: hereIfState, what: "read the log of resource $resource", right: rightReadAll, answer: (*handler).logs},
	{route: "GET /v1/resources/{resource}/console", where: here, stream: true, lasts: true, what: "show the console of resource $resource", right: rightWriteAll, answer: (*handler).console},
	{route: "POST /v1/resources/{resource}/console", where: here, stream: true, quiet: true, what: "type on the console of resource $resource", right: rightWriteAll, answer: (*handler).typeOnConsole},
	{route: "POST /v1/refresh", what: "refresh", answer: (*handler).refresh},
	{route: "POST /v1/cleanup", what: "clean up", answer: (*handler).cleanup},

	{route: "GET /v1/attributes", where: here, what: "read attributes", right: rightReadAll, answer: (*handler).attributes},
	{route: "POST /v1/attributes", where: here, quiet: true, what: "set attributes", right: rightWriteAll, answer: withBody((*handler).setAttributes)},

	{route: "GET /v1/secrets", what: "list secrets", right: rightReadAll, answer: (*handler).listSecrets},
	{route: "POST /v1/secrets/{secret}", what: "set secret $secret", right: rightWriteAll, answer: withSnapshot((*handler).setSecret)},
	{route: "POST /v1/secrets/{secret}/remove", what: "remove secret $secret", right: rightWriteAll, answer: withSnapshot((*handler).removeSecret)},

	{route: "GET /v1/web", where: here, what: "read the web UI status", answer: (*handler).web},
	{route: "GET /v1/access/tokens", what: "list access tokens", right: rightReadAll, answer: (*handler).accessList},
	{route: "POST /v1/access/tokens", what: "create an access token", right: rightLocal, answer: withSnapshot((*handler).accessCreate)},
	{route: "POST /v1/access/tokens/{token}/revoke", what: "revoke access token $token", right: rightLocal, despiteExceptions: true, answer: (*handler).accessRevoke},

	{route: "POST /v1/cluster/init", where: here, alone: true, limit: api.LeaveMax, what: "create a cluster", right: rightLocal, answer: withBody((*handler).initCluster)},
	{route: "POST /v1/cluster/join", where: here, alone: true, limit: api.LeaveMax, what: "join the cluster", right: rightLocal, answer: withBody((*handler).join)},
	{route: "POST /v1/cluster/token", where: here, what: "create a join token", right: rightLocal, answer: (*handler).token},
	{route: "POST /v1/cluster/leave", where: hereIfOwn, limit: api.LeaveMax, what: "leave the cluster", right: rightLocal, answer: withBody((*handler).leave)},
	{route: "POST /v1/cluster/key/rotate", limit: api.LeaveMax, what: "rotate the cluster key", right: rightLocal, despiteExceptions: true, answer: withBody((*handler).rotateKey)},
	{route: "POST /v1/cluster/key/renew", where: here, limit: api.LeaveMax, what: "renew the cluster key", right: rightLocal, answer: withBody((*handler).renewKey)},
	{route: "POST /v1/cluster/backup", what: "back up the cluster", right: rightLocal, answer: withSnapshot((*handler).backup)},
	{route: "POST /v1/nodes/{node}/files", what: "restore the files of node $node", right: rightLocal, answer: withBody((*handler).restoreFiles)},
	{route: "POST /v1/disks", where: here, alone: true, limit: api.FenceMax, what: "access shared disks", right: rightLocal, answer: withBody((*handler).disks)},
	{route: "POST /v1/cluster/force-quorum", where: here, limit: api.LeaveMax, what: "force quorum", right: rightLocal, answer: withBody((*handler).forceQuorum)},
}

func (s *handler) health(ctx context.Context, _ *request) (any, error) {
	l := s.Daemon.Live(ctx)
	h := &api.Health{
		Node: l.Node, Version: l.Version, Cluster: l.Cluster, Coordinator: l.Coordinator,
		Quorate: l.Quorum.Quorate, Problems: nonNil(l.Problems), Arbitrates: l.Arbitrates,
		OK: l.Arbitrates || l.Cluster != "" && l.Coordinator != "" && l.Quorum.Quorate,
	}
	for _, p := range l.Problems {
		h.OK = h.OK && p.Severity != api.SeverityError
	}
	return h, nil
}

func (s *handler) cib(ctx context.Context, q *request) (any, error) {
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	if q.who.Super && snap.Revision > 0 && q.URL.RawQuery == fmt.Sprint("have=", snap.Revision) { // see snapshot
		snap.CIB = nil
	}
	return &api.CIBReply{Revision: snap.Revision, ConfigRevision: snap.ConfigRevision, CIB: snap.CIB}, nil
}

func (s *handler) cibXML(ctx context.Context, q *request) (any, error) {
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	seen, err := q.may.Read(snap.CIB)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	if err := cibxml.Export(&b, seen); err != nil {
		return nil, err
	}
	return rawReply{"application/xml", b.Bytes()}, nil
}

func (s *handler) configuration(ctx context.Context, q *request) (any, error) {
	text := q.query("revision")
	if text == "" {
		snap, err := s.State.Snapshot(ctx)
		if err != nil {
			return nil, err
		}
		return &api.ConfigurationReply{Revision: snap.ConfigRevision, Configuration: &snap.CIB.Configuration}, nil
	}
	rev, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return nil, q.usageError("invalid revision %q", text).WithHint("`paceline configure commit-history` lists the revisions")
	}
	c, err := s.State.At(ctx, rev)
	return &api.ConfigurationReply{Revision: rev, Configuration: c}, err
}

func (s *handler) history(ctx context.Context, q *request) (any, error) {
	n, err := parseLimit(q, api.HistoryDefault)
	if err != nil {
		return nil, err
	}
	commits, err := s.commits(ctx, q, n)
	return &api.HistoryReply{Commits: nonNil(commits)}, err
}

func (s *handler) change(ctx context.Context, q *request, r api.ChangeRequest) (any, error) {
	if (r.Change == nil) == (r.Configuration == nil) {
		return nil, q.usageError("a request must contain either one change or one configuration")
	}
	e := edit{base: r.BaseRevision, message: r.Message, dryRun: r.DryRun, yes: r.Yes, wait: time.Duration(r.Wait)}
	if r.Configuration != nil {
		e.change, e.asRead = configureChange(r.Configuration), q.may.limited
	} else {
		if err := configurationOnly(r.Change); err != nil {
			return nil, err
		}
		if err := q.requireReadableTargets(r.Change); err != nil {
			return nil, err
		}
		e.change = *r.Change
	}
	return s.commit(ctx, q, e)
}

func (s *handler) initCluster(ctx context.Context, q *request, r api.InitRequest) (any, error) {
	if err := cmp.Or(checkName("cluster", r.Cluster), checkName("node", r.Node)); err != nil {
		return nil, err
	}
	switch r.Profile {
	case "", "lan", "fast", "wan":
	default:
		return nil, q.usageError("unknown timing profile %q", r.Profile).WithHint("use lan, fast or wan")
	}
	reply, err := s.Daemon.Init(ctx, r)
	return &reply, err
}

func (s *handler) join(ctx context.Context, q *request, r api.JoinRequest) (any, error) {
	if r.Token == "" {
		return nil, q.usageError("no token specified").WithHint("run `paceline cluster token` on a cluster node to get one")
	}
	if err := checkName("node", r.Node); err != nil {
		return nil, err
	}
	reply, err := s.Daemon.Join(ctx, r)
	return &reply, err
}

// tokenRequest decodes a request for a join token, and fills in the default lifetime.
func (q *request) tokenRequest() (api.TokenRequest, error) {
	var r api.TokenRequest
	if err := q.decode(&r); err != nil {
		return r, err
	}
	if r.TTL < 0 {
		return r, q.usageError("invalid token lifetime: it would have expired %v ago", time.Duration(-r.TTL))
	}
	r.TTL = cmp.Or(r.TTL, api.Duration(api.TokenTTL))
	return r, nil
}

func (s *handler) token(ctx context.Context, q *request) (any, error) {
	r, err := q.tokenRequest()
	if err != nil {
		return nil, err
	}
	reply, err := s.Membership.Token(ctx, r)
	return &reply, err
}

// leave guards against taking the last copy of something down: for the node that was asked its resources move away first, so the
// check is that they have somewhere to go. Another one is taken out only when it is gone.
func (s *handler) leave(ctx context.Context, q *request, r api.LeaveRequest) (any, error) {
	l := s.Daemon.Live(ctx)
	r.Node = cmp.Or(r.Node, l.Node)
	if another := q.who.forwarded != "" || r.Node != l.Node; another && isAlive(l, r.Node) {
		return nil, api.Errorf(api.CodeRefused, "remove node "+r.Node,
			"it is online: a running node must leave by its own request, so that its resources move away first").
			WithHint("on %s: paceline cluster leave", r.Node)
	}
	if r.DryRun || !r.Yes {
		snap, err := s.State.Snapshot(ctx)
		if err != nil {
			return nil, err
		}
		var risks []string
		if !r.Yes {
			risks = s.nodeRisks(ctx, q, snap, l, r.Node, false, withoutVoter)
		}
		if r.DryRun {
			return s.leavePreview(snap, r.Node, risks), nil
		}
		if err := confirm(q, risks); err != nil {
			return nil, err
		}
	}
	reply, err := s.Membership.Leave(ctx, r)
	return &reply, err
}

// forceQuorum is the last resort when the majority of the voters is lost for good.
func (s *handler) forceQuorum(ctx context.Context, q *request, r api.ForceQuorumRequest) (any, error) {
	l := s.Daemon.Live(ctx)
	if l.Coordinator != "" && l.Quorum.Quorate {
		return nil, q.refusal("the cluster has quorum, and %s is the coordinator", l.Coordinator).
			WithHint("there is no need to force quorum; `paceline cluster status` shows the voters")
	}
	var others []string
	for _, m := range l.Members {
		// An unreachable member may have become a voter since this node's log ended.
		if m.Name != l.Node && m.Role != api.RoleRemote && m.State != status.MemberAlive {
			others = append(others, m.Name)
		}
	}
	if !r.Yes {
		return nil, api.Errorf(api.CodeConfirm, q.what, "if any of %s is still running, services run twice (split-brain) and data is lost; changes that only those nodes have are lost in any case",
			cmp.Or(status.List(others), "the unreachable nodes")).
			WithHint("verify that they are powered off, then add --yes; in a two-node cluster, `paceline node fence --confirmed NODE` is enough")
	}
	s.Logger.Warn("forcing quorum", "user", q.who.user, "lost", others)
	return &api.ForceQuorumReply{Node: l.Node}, s.Membership.ForceQuorum(ctx)
}

// checkName refuses names that would not survive the places where they appear (configuration, host names, log lines).
func checkName(kind, name string) error {
	for i, c := range name {
		ok := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || i > 0 && (c == '-' || c == '_' || c == '.')
		if !ok {
			return api.Errorf(api.CodeUsage, "", "%q is not a valid %s name: %q is not allowed at that position", name, kind, string(c)).
				WithHint("use letters, digits, '-', '_' and '.', beginning with a letter or digit")
		}
	}
	if len(name) > 63 {
		return api.Errorf(api.CodeUsage, "", "%q is not a valid %s name: it is longer than 63 characters", name, kind)
	}
	return nil
}
