package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib/settings"
	"paceline/agent/invariants"
	"paceline/resources/host/parallel"
)

func (s *handler) auditPart(ctx context.Context, q *request) (any, error) {
	return timedPart(ctx, s.Diagnostics.AuditPart)
}

// timedPart reads this node's part of an audit, with the times by which the asker compares the clocks.
func timedPart(ctx context.Context, read func(context.Context) (*invariants.Part, error)) (*api.AuditPartReply, error) {
	heard := time.Now()
	p, err := read(ctx)
	return &api.AuditPartReply{Part: p, Heard: &heard, Answered: new(time.Now())}, err
}

// auditParts reads the journals of all nodes that can be reached, and says which could not.
func (s *handler) auditParts(ctx context.Context, who identity) (parts []invariants.Part, unseen []string, err error) {
	own, err := s.Diagnostics.AuditPart(ctx)
	if err != nil {
		return nil, nil, err
	}
	parts = []invariants.Part{*own}
	others := s.Peers.Others(ctx)
	members := len(others)
	others = append(others, s.remoteRoutes(ctx)...)
	got, errs := make([]*invariants.Part, len(others)), make([]error, len(others))
	parallel.Each(others, func(i int, route Route) { got[i], errs[i] = s.auditPartOf(ctx, who, route) })
	for i, route := range others {
		if errs[i] != nil {
			unseen = append(unseen, fmt.Sprintf("operation log of %s: %v", route.Coordinator, errs[i]))
			continue
		}
		got[i].Remote = i >= members
		parts = append(parts, *got[i])
	}
	slices.SortFunc(parts, func(a, b invariants.Part) int { return cmp.Compare(a.Node, b.Node) })
	return parts, append(unseen, invariants.Missed(parts)...), nil
}

// remoteRoutes lists the remote and guest nodes; without Transport those that are not connected.
func (s *handler) remoteRoutes(ctx context.Context) []Route {
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil // a node without the configuration knows none
	}
	var out []Route
	for _, r := range settings.RemoteNodes(snap.CIB) {
		route := Route{Coordinator: r.Name}
		if way, err := s.Peers.Reach(ctx, r.Name); err == nil {
			route.Transport = way
		}
		out = append(out, route)
	}
	return out
}

// TicketUses tells when this cluster used tickets, for an audit at another site. Nothing else of the journals leaves it.
func (s *Server) TicketUses(ctx context.Context) (invariants.SitePart, error) {
	c, err := s.member()
	if err != nil {
		return invariants.SitePart{}, err
	}
	daemon := identity{user: "sites@" + s.node(ctx), allowed: true}
	daemon.Name, daemon.Super = "sites", true
	parts, unseen, err := (&handler{Server: s, Cluster: c}).auditParts(ctx, daemon)
	return invariants.SitePart{Uses: invariants.Uses(parts), Notes: unseen}, err
}

// auditCluster judges what the journals of the nodes tell, and what other sites do.
func (s *handler) auditCluster(ctx context.Context, q *request) (any, error) {
	parts, unseen, err := s.auditParts(ctx, q.who)
	if err != nil {
		return nil, err
	}
	reply := &api.AuditReply{
		Nodes: []api.AuditNode{}, Rules: []api.AuditRule{}, Violations: []api.AuditFinding{}, Unseen: nonNil(unseen),
	}
	sites := s.SiteAudit.Audit(ctx)
	for _, site := range sites {
		for _, note := range site.Notes {
			reply.Unseen = append(reply.Unseen, "site "+site.Site+": "+note)
		}
	}
	rep := invariants.Judge(parts)
	rep.JudgeSites(parts, sites)
	reply.OK = len(rep.Findings) == 0
	reply.From, reply.To, reply.Facts = moment(rep.From), moment(rep.To), rep.Facts
	for _, p := range parts {
		reply.Nodes = append(reply.Nodes, api.AuditNode{
			Name: p.Node, From: moment(p.From + p.Offset), Facts: len(p.Facts), ClockOff: api.Duration(p.Offset), Unsure: api.Duration(p.Unsure),
		})
	}
	for _, r := range rep.Rules {
		reply.Rules = append(reply.Rules, api.AuditRule(r))
	}
	for _, f := range rep.Findings {
		reply.Violations = append(reply.Violations, api.AuditFinding{Rule: f.Rule, Time: moment(f.Fact.At), Node: f.Fact.Node, Detail: f.Detail})
	}
	return reply, nil
}

// auditPartOf asks another node, and compares its clock with this one's.
func (s *handler) auditPartOf(ctx context.Context, who identity, route Route) (*invariants.Part, error) {
	if route.Transport == nil {
		return nil, errors.New("it is unreachable")
	}
	ctx, cancel := context.WithTimeout(ctx, api.AuditMax)
	defer cancel()
	var w watch
	reply := &api.AuditPartReply{}
	if err := s.fetch(w.follow(ctx), route, who, "/v1/audit/here", reply); err != nil {
		return nil, err
	}
	if reply.Part == nil {
		return nil, errors.New("empty response")
	}
	asked, answered := w.read()
	reply.Part.Offset, reply.Part.Unsure = apart(asked, answered, reply)
	return reply.Part, nil
}

// apart says how far this node's clock is ahead of another's, and how far that may be wrong. The other one was read at some time between the
// question and the answer; what it says of its own work in between is known.
func apart(asked, answered time.Time, reply *api.AuditPartReply) (offset, unsure time.Duration) {
	heard, told := moment(reply.Part.Now), moment(reply.Part.Now)
	if reply.Heard != nil && reply.Answered != nil {
		heard, told = *reply.Heard, *reply.Answered
	}
	// The difference lies between what it were if the question took no time, and if the answer took none.
	least, most := asked.Round(0).Sub(heard), answered.Round(0).Sub(told)
	return (least + most) / 2, max(most-least, 0) / 2
}

// watch takes the times of a request: when its connection stood, which may take long, and when the answer began.
type watch struct{ asked, answered atomic.Pointer[time.Time] }

func (w *watch) follow(ctx context.Context) context.Context {
	w.asked.Store(new(time.Now()))
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn:              func(httptrace.GotConnInfo) { w.asked.Store(new(time.Now())) },
		GotFirstResponseByte: func() { w.answered.Store(new(time.Now())) },
	})
}

func (w *watch) read() (asked, answered time.Time) {
	return *w.asked.Load(), *cmp.Or(w.answered.Load(), new(time.Now()))
}

func moment(t time.Duration) time.Time { return time.Unix(0, int64(t)).UTC() }
