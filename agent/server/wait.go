package server

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"time"

	"paceline/agent/api"
	"paceline/agent/server/status"
	"paceline/resources/host/clock"
)

func (s *handler) waitEndpoint(ctx context.Context, q *request) (any, error) {
	rev, err := strconv.ParseUint(cmp.Or(q.query("revision"), "0"), 10, 64)
	if err != nil {
		return nil, q.usageError("invalid revision %q", q.query("revision"))
	}
	return s.waitSettled(ctx, rev, cmp.Or(q.wait(), api.WaitDefault))
}

// waitSettled waits until the cluster has planned for a revision and found nothing (more) to do, or until d has passed.
// That time has passed is an answer, not an error. If primitives are named, it is enough that nothing is left to do for them.
func (s *handler) waitSettled(ctx context.Context, revision uint64, d time.Duration, only ...string) (*api.WaitReply, error) {
	return s.waitUntil(ctx, d, func(l status.Live) bool {
		if l.Planned < revision {
			return false
		}
		if l.Transition.Idle || len(only) == 0 || concern(l.Transition.Pending, only) {
			return l.Transition.Idle
		}
		snap, err := s.State.Snapshot(ctx) // between two plans, work that is still due is not listed as pending
		return err == nil && !concern(s.planOf(ctx, snap, time.Now()).Actions, only)
	})
}

// concern reports whether any of the actions is for one of the primitives.
func concern(actions []api.Action, primitives []string) bool {
	return slices.ContainsFunc(actions, func(a api.Action) bool { return slices.Contains(primitives, status.BaseID(a.Resource)) })
}

// waitUntil waits until the daemon's knowledge satisfies done.
func (s *handler) waitUntil(ctx context.Context, d time.Duration, done func(status.Live) bool) (*api.WaitReply, error) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	changed := s.Daemon.Changed(ctx)
	for {
		began := time.Now()
		l := s.Daemon.Live(context.WithoutCancel(ctx))
		r := &api.WaitReply{Revision: l.Planned, Settled: done(l), Pending: nonNil(l.Transition.Pending)}
		if r.Settled {
			return r, nil
		}
		if l.Coordinator != l.Node {
			return nil, api.Errorf(api.CodeNoCoordinator, "", "%s is no longer the coordinator; committed changes remain in effect", l.Node).
				WithHint("`paceline status` shows the progress")
		}
		breathe(ctx, l.Transition, time.Since(began))
		if !clock.Wait(ctx, changed) {
			if ctx.Err() != context.DeadlineExceeded {
				return nil, ctx.Err()
			}
			r.Why = waitsFor(l)
			return r, nil
		}
	}
}

// breathe pauses after a look at a large transition: there is always news, and who follows it is to leave the coordinator most of its time.
func breathe(ctx context.Context, t api.Transition, took time.Duration) {
	if t.Total >= largeTransition {
		clock.Sleep(ctx, min(4*took, breathMax))
	}
}

// waitsFor says what keeps the cluster from being settled: first what will not pass by itself.
func waitsFor(l status.Live) string {
	for _, f := range l.Fencing {
		if f.Blocked != "" {
			return fencingText(f) + " is blocked: " + f.Blocked
		}
	}
	for _, f := range l.Fencing {
		return fencingText(f) + " is in progress"
	}
	for _, a := range l.Transition.Pending {
		return a.Label() + " has not finished"
	}
	if !l.Quorum.Quorate {
		return "there is no quorum: " + l.Quorum.Reason
	}
	if len(l.Unchecked) > 0 {
		return "the fence devices are being checked"
	}
	return "the scheduler is still planning"
}

// fencingText names a fencing for people.
func fencingText(f api.FencePending) string {
	if f.Action == "on" {
		return "unfencing of " + f.Target
	}
	return "fencing of " + f.Target
}

// watch streams the status whenever it changes, as lines of JSON, until the client goes. While nothing changes, a line
// without a status says that the stream lives.
func (s *handler) watch(ctx context.Context, q *request) (any, error) {
	changed := s.Daemon.Changed(ctx)
	st, err := s.currentStatus(ctx, q.who)
	if err != nil {
		return nil, err // before the first line an error can still be a status code
	}
	q.w.Header().Set("Content-Type", "application/x-ndjson")
	send := func(e api.WatchEvent) bool {
		e.Schema = api.Schema
		if e.Status != nil {
			var err error
			if e.Status, err = q.may.filterStatus(e.Status); err != nil {
				return false
			}
		}
		return json.NewEncoder(flushWriter{q.w}).Encode(e) == nil
	}
	last, took := "", time.Duration(0)
	for {
		e := api.WatchEvent{}
		if err != nil {
			e.Error = q.may.filterError(q, api.AsError(err, q.what, s.node(ctx)))
			send(e)
			return nil, nil
		}
		if key := fingerprint(st); key != last {
			last = key
			e.Status = st
		}
		if !send(e) {
			return nil, nil
		}
		breathe(ctx, st.Transition, took)
		// What only the coordinator knows wakes nobody elsewhere: there it is looked up now and then.
		pause := api.HeartbeatEvery
		if st.Stale || st.Node != s.node(ctx) {
			pause = WatchElsewhere
		}
		for _, t := range q.may.cib.Status.Access {
			if t.ID == q.who.Token {
				pause = min(pause, time.Until(time.Unix(t.Expires, 0)))
			}
		}
		select {
		case <-ctx.Done():
			return nil, nil
		case <-time.After(pause):
		case <-changed:
			if !clock.Sleep(ctx, WatchGap) { // what changes together is shown together
				return nil, nil
			}
		}
		// The node may have left, rights may have changed, a token may be gone.
		if s.Cluster, err = s.member(); err != nil {
			continue
		}
		if err = s.authorize(ctx, endpoint{}, q); err == nil {
			began := time.Now()
			st, err = s.currentStatus(ctx, q.who)
			took = time.Since(began)
		}
		if ctx.Err() != nil {
			return nil, nil
		}
	}
}

// fingerprint is equal for statuses that differ only in the time they were made.
func fingerprint(st *api.Status) string {
	c := *st
	c.Time = time.Time{}
	b, _ := json.Marshal(c) // empty after an error
	return string(b)
}
