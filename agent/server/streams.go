package server

import (
	"context"
	"time"

	"paceline/resources/host/clock"
	"paceline/resources/host/parallel"
)

// whilePermitted returns a context that ends, with the refusal as its cause, as soon as the caller could not make the request again: the
// token was revoked or has expired, or a role was withdrawn.
func (s *handler) whilePermitted(ctx context.Context, e endpoint, q *request) (context.Context, func()) {
	if s.Cluster == nil || q.who.Super && q.who.Scope == nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	again := &request{who: q.who, what: q.what}
	changed := s.Daemon.Changed(ctx)
	h := *s
	stop := parallel.Start(ctx, func(ctx context.Context) {
		for judged := uint64(0); clock.Await(ctx, changed, permitEvery); {
			snap, err := h.rules(ctx)
			if err == nil {
				err = again.who.current(snap.CIB, time.Now())
			}
			if err == nil && (snap.ConfigRevision != judged || e.where == here) { // this node may have lost its coordinator
				judged = snap.ConfigRevision
				err = h.authorize(ctx, e, again)
			}
			if err != nil {
				cancel(err)
			}
		}
	})
	return ctx, func() { cancel(nil); stop() }
}
