package server

import (
	"context"
	"slices"
	"time"

	"paceline/agent/api"
	"paceline/agent/server/status"
)

func (s *handler) explain(ctx context.Context, q *request) (any, error) {
	id, node := q.query("resource"), q.query("node")
	if id == "" {
		return nil, q.usageError("no resource specified")
	}
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	seen, err := q.may.visible()
	if err != nil {
		return nil, err
	}
	_, err = status.Find(&seen.Configuration, id)
	if err != nil && node == "" {
		if n, nerr := s.findNode(ctx, seen, id); nerr == nil {
			return s.explainNode(ctx, snap, n.Uname)
		}
	}
	if err != nil {
		return nil, err
	}
	if node != "" {
		if _, err := s.findNode(ctx, seen, node); err != nil {
			return nil, err
		}
	}
	t, err := status.Find(&snap.CIB.Configuration, id)
	if err != nil {
		return nil, err
	}
	live := s.sampledLive(ctx)
	now := time.Now()
	p := s.planOf(ctx, snap, now)
	commits, err := s.commits(ctx, q, originMax)
	if err != nil {
		return nil, err
	}
	st := s.summarize(snap, live, p, now)
	if q.may.limited {
		st.Failures = withoutOutput(st.Failures)
	}
	return status.Explain(snap, t, node, p, st, commits), nil
}

func (s *handler) explainNode(ctx context.Context, snap status.Snapshot, name string) (any, error) {
	live := s.Daemon.Live(ctx)
	now := time.Now()
	p := s.planOf(ctx, snap, now)
	return status.ExplainNode(snap, name, p, s.summarize(snap, live, p, now)), nil
}

// namesAwaited reports whether a request is about the peer for which the survivor of two is waiting, or which it is fencing.
func namesAwaited(s *handler, q *request) bool {
	live := s.Daemon.Live(q.Context())
	name := q.query("resource")
	_, awaited := live.Awaited[name]
	return awaited || slices.ContainsFunc(live.Fencing, func(f api.FencePending) bool { return f.Target == name })
}
