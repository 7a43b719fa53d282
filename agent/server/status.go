package server

import (
	"cmp"
	"context"
	"time"

	"paceline/agent/api"
	"paceline/agent/server/status"
)

func (s *handler) status(ctx context.Context, q *request) (any, error) {
	return s.currentStatus(ctx, q.who)
}

func (s *handler) serveMetrics(_ context.Context, q *request) (any, error) {
	if s.Metrics == nil {
		return nil, q.notFound("not available from this daemon")
	}
	s.Metrics.ServeHTTP(q.w, q.Request)
	return nil, nil
}

// Status returns this node's view of the cluster, for the daemon's own use.
func (s *Server) Status(ctx context.Context) (*api.Status, error) {
	c, err := s.member()
	if err != nil {
		return nil, err
	}
	return (&handler{Server: s, Cluster: c}).localStatus(ctx, "")
}

// currentStatus fetches the coordinator's status. If that fails within RouteWait, it returns the local status, marked stale.
func (s *handler) currentStatus(ctx context.Context, who identity) (*api.Status, error) {
	search, cancel := context.WithTimeout(ctx, api.RouteWait)
	defer cancel()
	route, err := s.route(search, who)
	switch {
	case err != nil: // fall back to the local status
	case route.Local:
		return s.localStatus(ctx, "")
	case who.forwarded != "":
		return nil, api.Errorf(api.CodeNoCoordinator, "", "%s is not the current coordinator", s.node(ctx))
	default:
		st := &api.Status{}
		if err = s.fetch(search, route, who, "/v1/status", st); err == nil {
			return st, nil
		}
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return s.localStatus(ctx, api.AsError(err, "", "").Why)
}

func (s *handler) localStatus(ctx context.Context, stale string) (*api.Status, error) {
	live := s.sampledLive(ctx)
	live.Stale = cmp.Or(live.Stale, stale)
	snap, err := s.local.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	st := s.summarize(snap, live, s.planOf(ctx, snap, now), now)
	if commits, err := s.State.History(ctx, 1); err == nil && len(commits) > 0 {
		st.LastChange = &commits[0]
	}
	if live.Planned < snap.Revision || st.LastChange != nil && snap.ConfigRevision < st.LastChange.Revision {
		st.Transition.Idle = false // it was true of an earlier revision
	}
	return st, nil
}

// sampledLive is Live with the agents' samples. Unlike Live, it may wait briefly for other nodes.
func (s *handler) sampledLive(ctx context.Context) status.Live {
	live := s.Daemon.Live(ctx)
	if live.GatherSamples != nil {
		live.Samples = live.GatherSamples(ctx)
	}
	return live
}
