package server

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"time"

	"paceline/agent/api"
	"paceline/agent/server/status"
	"paceline/agent/services/purges"
	"paceline/resources/cluster/purge"
)

// PurgeLock must be held by any other writer of purge orders, from reading the existing ones until its commit.
func (s *Server) PurgeLock() sync.Locker { return &s.purging }

// purge removes pages from a resource's caches on every node. It commits the order, so that no node can miss it, and then collects the
// nodes' reports.
func (s *handler) purge(ctx context.Context, q *request, r api.PurgeRequest) (any, error) {
	path, err := purge.Parse(r.Path)
	if err != nil {
		return nil, q.usageError("%v", err).WithHint("use /news/1.html for one page, /news/ for everything below a path, or / for everything")
	}
	s.purging.Lock() // orders are numbered sequentially
	unlock := sync.OnceFunc(s.purging.Unlock)
	defer unlock()
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	id := q.PathValue("resource")
	if snap.CIB.Resource(id) == nil {
		return nil, q.notFound("no such resource")
	}
	caches := purges.Caches(&snap.CIB.Configuration, id)
	if len(caches) == 0 {
		return nil, q.refusal("it has no cache").
			WithHint("to purge pages, add an ocf:paceline:cache primitive before nginx in its group: `paceline ra info ocf:paceline:cache`")
	}
	for _, cache := range caches {
		if err := q.may.MayWrite(snap.CIB, "primitive", "id", cache); err != nil {
			return nil, forbidden(q, err)
		}
	}
	change, orders := purges.Order(snap.CIB, caches, path, rand.Text(), time.Now())
	e := edit{change: change, message: "purge " + path + " from " + id, yes: true}
	text := fmt.Sprintf("%s: %s is purged on every node (on an offline node, before it serves again)", strings.Join(caches, ", "), path)
	if sites := s.Sites.Sites(ctx); sites != nil {
		text += purgeSitesText(sites.Members)
	}
	reply, err := s.commitStatus(ctx, q, e, text)
	if err != nil {
		return nil, err
	}
	unlock()
	if reply.Purged, err = s.purgeResults(ctx, snap, orders); err != nil {
		reply.Notes = append(reply.Notes, "the purge is committed, but the nodes' reports are unavailable: "+err.Error())
	} else {
		reply.Notes = append(reply.Notes, purgeNotes(reply.Purged, path)...)
	}
	return reply, nil
}

// purgeResults collects the reports of the nodes on which the caches are active.
func (s *handler) purgeResults(ctx context.Context, snap status.Snapshot, orders map[string]purge.Done) ([]api.PurgeResult, error) {
	live := s.Daemon.Live(ctx)
	planned, revision := s.State.Planned(ctx)
	plan, err := s.Plan(snap, planned, revision)
	if err != nil {
		return nil, err
	}
	return collectPurgeResults(ctx, live, plan.Initial, orders), nil
}

// purgeSitesText says which other sites get a purge order, and when.
func purgeSitesText(members []api.SiteMember) string {
	var others []string
	for _, m := range members {
		switch {
		case m.Self, m.Arbitrator:
		case m.Fault != "":
			others = append(others, m.Name+" (when it is reachable again)")
		default:
			others = append(others, m.Name)
		}
	}
	if len(others) == 0 {
		return ""
	}
	return "; it is also purged from caches of the same name at " + strings.Join(others, ", ")
}
