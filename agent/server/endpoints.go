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
	{method: "GET", path: "/v1/health", where: here, alone: true, what: says("check health"), answer: (*handler).health},
	{method: "GET", path: "/v1/openapi.json", where: here, alone: true, what: says("read the API description"), right: rightOpen, answer: (*handler).openAPI},
	{method: "GET", path: "/v1/status", where: here, what: says("read the status"), answer: (*handler).status},
	{method: "GET", path: "/metrics", where: here, stream: true, quiet: true, what: says("read metrics"), right: rightMetrics, answer: (*handler).serveMetrics},
	{method: "GET", path: "/v1/watch", where: here, stream: true, what: says("watch the status"), answer: (*handler).watch},
	{method: "GET", path: "/v1/cib", what: says("read the state"), answer: (*handler).cib},
	{method: "GET", path: "/v1/cib/here", where: here, what: says("read the state"), answer: (*handler).cib},
	{method: "GET", path: "/v1/cib.xml", what: says("read the state"), answer: (*handler).cibXML},
	{method: "GET", path: "/v1/configuration", what: says("read the configuration"), answer: (*handler).configuration},
	{method: "GET", path: "/v1/configuration/here", where: here, what: says("read the configuration"), answer: (*handler).configuration},
	{method: "GET", path: "/v1/history", what: says("read the history"), answer: (*handler).history},
	{method: "GET", path: "/v1/history/here", where: here, what: says("read the history"), answer: (*handler).history},
	{method: "GET", path: "/v1/timeline", what: says("read the timeline"), answer: (*handler).timeline},
	{method: "GET", path: "/v1/timeline/here", where: here, what: says("read the timeline"), answer: (*handler).timelineHere},
	{method: "GET", path: "/v1/transition", what: says("read the input of a transition"), right: rightReadAll, answer: (*handler).transition},
	{method: "GET", path: "/v1/transition/here", where: here, what: says("read the input of a transition"), right: rightReadAll, answer: (*handler).transitionHere},
	{method: "GET", path: "/v1/rights", where: here, what: about("check permissions for", "name"), answer: (*handler).rights},
	{method: "GET", path: "/v1/explain", what: about("explain", "resource"), answer: (*handler).explain, elseHere: namesAwaited},
	{method: "GET", path: "/v1/name", where: here, what: about("look up", "name"), answer: (*handler).name},
	{method: "GET", path: "/v1/wait", lasts: true, limit: api.WaitDefault + api.RequestMax, what: says("wait for the cluster"), answer: (*handler).waitEndpoint},
	{method: "GET", path: "/v1/agents", where: here, what: says("list agents"), right: rightOpen, answer: (*handler).agents},
	{method: "GET", path: "/v1/agent", where: here, limit: agentMax, what: about("describe agent", "agent"), right: rightOpen, answer: (*handler).agent},

	{method: "GET", path: "/v1/inspection", where: here, what: says("inspect the node"), answer: (*handler).inspection},
	{method: "GET", path: "/v1/inspections", where: here, what: says("inspect the nodes"), answer: (*handler).inspections},
	{method: "GET", path: "/v1/report", where: here, limit: api.ReportMax, what: says("collect a report"), right: rightReadAll, answer: (*handler).report},
	{method: "GET", path: "/v1/traces", where: here, what: about("read traces of", "resource"), right: rightReadAll, answer: (*handler).traces},
	{method: "GET", path: "/v1/audit", where: here, limit: 2 * api.AuditMax, what: says("audit the cluster"), right: rightReadAll, answer: (*handler).auditCluster},
	{method: "GET", path: "/v1/audit/here", where: here, limit: api.AuditMax, what: says("audit the node"), right: rightReadAll, answer: (*handler).auditPart},
	{method: "GET", path: "/v1/checkup", what: says("check the cluster"), answer: (*handler).checkup},

	{method: "POST", path: "/v1/configuration", what: says("change the configuration"), answer: withBody((*handler).change)},
	{method: "POST", path: "/v1/nodes/{node}/standby", what: on("standby", "node"), answer: nodeMode("standby", "on")},
	{method: "POST", path: "/v1/nodes/{node}/online", what: on("online", "node"), answer: nodeMode("standby", "")},
	{method: "POST", path: "/v1/nodes/{node}/maintenance", what: on("maintenance", "node"), answer: nodeMode("maintenance", "true")},
	{method: "POST", path: "/v1/nodes/{node}/ready", what: on("ready", "node"), answer: nodeMode("maintenance", "")},
	{method: "POST", path: "/v1/nodes/{node}/fence", limit: api.FenceMax, what: on("fence", "node"), answer: withSnapshot((*handler).fence), elseHere: endsNode},
	{method: "POST", path: "/v1/resources/{resource}/start", what: on("start", "resource"), answer: (*handler).start},
	{method: "POST", path: "/v1/resources/{resource}/stop", what: on("stop", "resource"), answer: (*handler).stop},
	{method: "POST", path: "/v1/resources/{resource}/restart", limit: api.WaitDefault, what: on("restart", "resource"), answer: (*handler).restart},
	{method: "POST", path: "/v1/resources/{resource}/move", limit: api.WaitDefault, what: on("move", "resource"), answer: (*handler).move},
	{method: "POST", path: "/v1/resources/{resource}/clear", what: on("clear", "resource"), answer: (*handler).clear},
	{method: "POST", path: "/v1/resources/{resource}/promote", what: on("promote", "resource"), answer: targetRole("Promoted")},
	{method: "POST", path: "/v1/resources/{resource}/demote", what: on("demote", "resource"), answer: targetRole("Unpromoted")},
	{method: "POST", path: "/v1/resources/{resource}/ban", what: on("ban", "resource"), answer: (*handler).ban},
	{method: "POST", path: "/v1/resources/{resource}/manage", what: on("manage", "resource"), answer: (*handler).manage},
	{method: "POST", path: "/v1/resources/{resource}/unmanage", what: on("unmanage", "resource"), answer: (*handler).unmanage},
	{method: "POST", path: "/v1/resources/{resource}/maintenance", what: on("maintenance of", "resource"), answer: withBody((*handler).maintain)},
	{method: "POST", path: "/v1/resources/{resource}/value", what: on("change", "resource"), answer: withSnapshot((*handler).resourceValue)},
	{method: "POST", path: "/v1/resources/{resource}/failcount", what: on("fail count of", "resource"), answer: withSnapshot((*handler).failcount)},
	{method: "POST", path: "/v1/nodes/{node}/value", what: on("change", "node"), answer: withSnapshot((*handler).nodeValue)},
	{method: "POST", path: "/v1/resources/{resource}/purge", what: on("purge", "resource"), answer: withBody((*handler).purge)},
	{method: "POST", path: "/v1/tickets/{ticket}", what: onTicket, answer: withSnapshot((*handler).ticket)},
	{method: "GET", path: "/v1/sites", alone: true, what: says("read the site status"), answer: (*handler).sites},
	{method: "POST", path: "/v1/sites/join", alone: true, what: says("join the sites"), right: rightLocal, answer: withBody((*handler).becomeSite)},
	{method: "POST", path: "/v1/sites/token", what: says("create a site token"), right: rightLocal, answer: (*handler).siteToken},
	{method: "POST", path: "/v1/sites/leave", alone: true, what: says("leave the sites"), right: rightLocal, answer: withBody((*handler).leaveSites)},
	{method: "POST", path: "/v1/sites/tickets/{ticket}", limit: api.WaitMax, what: on("assign", "ticket"), right: rightWriteAll, despiteExceptions: true, answer: withSnapshot((*handler).siteTicket)},
	{method: "POST", path: "/v1/alerts/{alert}/test", what: on("test", "alert"), right: rightWriteAll, answer: (*handler).testAlert},
	{method: "GET", path: "/v1/jobs/{job}", what: on("show", "job"), answer: (*handler).job},
	{method: "POST", path: "/v1/jobs/{job}/run", what: on("run", "job"), answer: (*handler).runJob},
	{method: "GET", path: "/v1/jobs/{job}/log", where: here, what: on("read the log of", "job"), right: rightReadAll, answer: (*handler).jobLog},
	{method: "GET", path: "/v1/resources/{resource}/logs", where: hereIfState, what: on("read the log of", "resource"), right: rightReadAll, answer: (*handler).logs},
	{method: "GET", path: "/v1/resources/{resource}/console", where: here, stream: true, lasts: true, what: on("show the console of", "resource"), right: rightWriteAll, answer: (*handler).console},
	{method: "POST", path: "/v1/resources/{resource}/console", where: here, stream: true, quiet: true, what: on("type on the console of", "resource"), right: rightWriteAll, answer: (*handler).typeOnConsole},
	{method: "POST", path: "/v1/refresh", what: says("refresh"), answer: (*handler).refresh},
	{method: "POST", path: "/v1/cleanup", what: says("clean up"), answer: (*handler).cleanup},

	{method: "GET", path: "/v1/attributes", where: here, what: says("read attributes"), right: rightReadAll, answer: (*handler).attributes},
	{method: "POST", path: "/v1/attributes", where: here, quiet: true, what: says("set attributes"), right: rightWriteAll, answer: withBody((*handler).setAttributes)},

	{method: "GET", path: "/v1/secrets", what: says("list secrets"), right: rightReadAll, answer: (*handler).listSecrets},
	{method: "POST", path: "/v1/secrets/{secret}", what: on("set", "secret"), right: rightWriteAll, answer: withSnapshot((*handler).setSecret)},
	{method: "POST", path: "/v1/secrets/{secret}/remove", what: on("remove", "secret"), right: rightWriteAll, answer: (*handler).removeSecret},

	{method: "GET", path: "/v1/web", where: here, what: says("read the web UI status"), answer: (*handler).web},
	{method: "GET", path: "/v1/access/tokens", what: says("list access tokens"), right: rightReadAll, answer: (*handler).accessList},
	{method: "POST", path: "/v1/access/tokens", what: says("create an access token"), right: rightLocal, answer: withSnapshot((*handler).accessCreate)},
	{method: "POST", path: "/v1/access/tokens/{token}/revoke", what: on("revoke access", "token"), right: rightLocal, despiteExceptions: true, answer: (*handler).accessRevoke},

	{method: "POST", path: "/v1/cluster/init", where: here, alone: true, limit: api.LeaveMax, what: says("create a cluster"), right: rightLocal, answer: withBody((*handler).initCluster)},
	{method: "POST", path: "/v1/cluster/join", where: here, alone: true, limit: api.LeaveMax, what: says("join the cluster"), right: rightLocal, answer: withBody((*handler).join)},
	{method: "POST", path: "/v1/cluster/token", where: here, what: says("create a join token"), right: rightLocal, answer: (*handler).token},
	{method: "POST", path: "/v1/cluster/leave", where: hereIfOwn, limit: api.LeaveMax, what: says("leave the cluster"), right: rightLocal, answer: withBody((*handler).leave)},
	{method: "POST", path: "/v1/cluster/key/rotate", limit: api.LeaveMax, what: says("rotate the cluster key"), right: rightLocal, despiteExceptions: true, answer: withBody((*handler).rotateKey)},
	{method: "POST", path: "/v1/cluster/key/renew", where: here, limit: api.LeaveMax, what: says("renew the cluster key"), right: rightLocal, answer: withBody((*handler).renewKey)},
	{method: "POST", path: "/v1/cluster/backup", what: says("back up the cluster"), right: rightLocal, answer: withSnapshot((*handler).backup)},
	{method: "POST", path: "/v1/nodes/{node}/files", what: on("restore the files of", "node"), right: rightLocal, answer: withBody((*handler).restoreFiles)},
	{method: "POST", path: "/v1/disks", where: here, alone: true, limit: api.FenceMax, what: says("access shared disks"), right: rightLocal, answer: withBody((*handler).disks)},
	{method: "POST", path: "/v1/cluster/force-quorum", where: here, limit: api.LeaveMax, what: says("force quorum"), right: rightLocal, answer: withBody((*handler).forceQuorum)},
}

func says(what string) func(*request) string { return func(*request) string { return what } }

func about(verb, parameter string) func(*request) string {
	return func(q *request) string { return verb + " " + q.query(parameter) }
}

// on describes a request about the object that its path names under kind.
func on(verb, kind string) func(*request) string {
	return func(q *request) string { return verb + " " + kind + " " + q.PathValue(kind) }
}

func onTicket(q *request) string {
	var r api.TicketRequest
	if q.decode(&r) != nil || r.Action == "" {
		return "change ticket " + q.PathValue("ticket")
	}
	return r.Action + " ticket " + q.PathValue("ticket")
}

func (s *handler) health(ctx context.Context, _ *request) (any, error) {
	l, err := s.daemon.Live(ctx)
	if err != nil {
		return nil, err
	}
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
	reply, err := s.daemon.Init(ctx, r)
	return &reply, err
}

func (s *handler) join(ctx context.Context, q *request, r api.JoinRequest) (any, error) {
	if r.Token == "" {
		return nil, q.usageError("no token specified").WithHint("run `paceline cluster token` on a cluster node to get one")
	}
	if err := checkName("node", r.Node); err != nil {
		return nil, err
	}
	reply, err := s.daemon.Join(ctx, r)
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
	l, err := s.daemon.Live(ctx)
	if err != nil {
		return nil, err
	}
	r.Node = cmp.Or(r.Node, l.Node)
	if another := q.who.forwarded != "" || r.Node != l.Node; another && isAlive(l, r.Node) {
		return nil, api.Errorf(api.CodeRefused, "remove node "+r.Node,
			"it is online: a running node must leave by its own request, so that its resources move away first").
			WithHint("on %s: paceline cluster leave", r.Node)
	}
	var guard error
	if !r.Yes {
		guard = s.guardNode(ctx, q, r.Node, false, withoutVoter)
	}
	if r.DryRun {
		return s.leavePreview(ctx, r.Node, guard)
	}
	if guard != nil {
		return nil, guard
	}
	reply, err := s.Membership.Leave(ctx, r)
	return &reply, err
}

// forceQuorum is the last resort when the majority of the voters is lost for good.
func (s *handler) forceQuorum(ctx context.Context, q *request, r api.ForceQuorumRequest) (any, error) {
	l, err := s.daemon.Live(ctx)
	if err != nil {
		return nil, err
	}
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
	s.log.Warn("forcing quorum", "user", q.who.user, "lost", others)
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
