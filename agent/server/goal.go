package server

import (
	"context"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server/status"
)

// detached reports whether the client waits for the result itself, which it can do across an election.
func (q *request) detached() bool { return q.query(api.DetachParameter) == "true" }

// goalOf returns what a wait for an edit is to achieve. c has the states and plans.
func (s *handler) goalOf(e edit, c status.Commit, revision uint64) *api.Goal {
	c.Named, c.Drained, c.Confirmed, c.Whole = e.named, e.drainedNode, e.yes, e.change.Configure != nil
	return &api.Goal{
		Revision: revision, Known: knownFailures(c.Next),
		Resources: c.Expectations(func(state *cib.CIB) status.Plan { return s.plan(state, time.Now()) }),
	}
}

func knownFailures(c *cib.CIB) []api.Failure {
	return withoutOutput(status.Failures(c)) // not every caller may read it
}

// conclude does the waiting that an edit asks for, or leaves it to the client.
func (s *handler) conclude(ctx context.Context, q *request, reply *api.ChangeReply, e edit, c status.Commit) (*api.ChangeReply, error) {
	switch {
	case e.wait <= 0:
		return reply, nil
	case q.detached() && !e.step:
		reply.Goal = s.goalOf(e, c, reply.Revision)
		return reply, nil
	case e.change.Configure != nil:
		o, err := s.goalOf(e, c, reply.Revision).Await(ctx, ownCluster{s}, e.wait)
		reply.Conclude(o, e.wait)
		return reply, err
	}
	reply, err := s.settle(ctx, reply, e)
	if err != nil {
		return nil, err
	}
	later, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	reply.Failures = status.NewFailures(c.Next, later.CIB)
	if q.detached() && e.last && reply.Settled {
		reply.Goal = s.goalOf(e, c, reply.Revision)
	}
	return reply, nil
}

// awaitUnchanged is conclude for a request that has committed nothing.
func (s *handler) awaitUnchanged(ctx context.Context, q *request, snap status.Snapshot, reply *api.ChangeReply, e edit) (*api.ChangeReply, error) {
	if e.wait <= 0 || !q.detached() || e.step || e.dryRun {
		return s.settle(ctx, reply, e)
	}
	plan := s.planOf(ctx, snap, time.Now())
	reply.Goal = s.goalOf(e, status.Commit{Old: snap.CIB, Next: snap.CIB, Before: plan, After: plan}, reply.Revision)
	return reply, nil
}

// ownCluster lets the coordinator wait for a goal as a client does.
type ownCluster struct{ s *handler }

func (c ownCluster) Wait(ctx context.Context, revision uint64, d time.Duration) (*api.WaitReply, error) {
	return c.s.waitSettled(ctx, revision, d)
}

func (c ownCluster) Status(ctx context.Context) (*api.Status, error) { return c.s.localStatus(ctx, "") }
