package server

import (
	"context"

	"paceline/agent/api"
	"paceline/agent/server/status"
)

// Jobs are the scheduled jobs of the cluster.
type Jobs interface {
	// RunJob triggers a job manually, on the coordinator, and returns when the run is committed.
	RunJob(ctx context.Context, job, user string) (api.JobRun, error)
	// JobLog returns the output of a run on this node; CodeNotFound if it is no longer stored.
	JobLog(ctx context.Context, job, log string) (string, error)
}

func (s *handler) findJob(ctx context.Context, q *request) (*api.JobReply, error) {
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	st, err := s.localStatus(ctx, "")
	if err != nil {
		return nil, err
	}
	seen, err := q.may.visible()
	if err != nil {
		return nil, err
	}
	reply, ok := status.JobHistory(snap.CIB, st, q.PathValue("job"))
	if !ok || seen.Resource(reply.Job.ID) == nil {
		return nil, q.notFound("no such job").
			WithHint("`paceline job list` lists the jobs; a job is an ocf:paceline:job resource")
	}
	return reply, nil
}

func (s *handler) job(ctx context.Context, q *request) (any, error) { return s.findJob(ctx, q) }

func (s *handler) runJob(ctx context.Context, q *request) (any, error) {
	if err := q.rejectDryRun(); err != nil {
		return nil, err
	}
	j, err := s.findJob(ctx, q)
	if err != nil {
		return nil, err
	}
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	if err := q.may.MayWrite(snap.CIB, "primitive", "id", j.Job.ID); err != nil {
		return nil, forbidden(q, err)
	}
	run, err := s.Jobs.RunJob(ctx, j.Job.ID, q.who.user)
	return &api.JobRunReply{Run: run}, err
}

// jobLog returns a run's output from the named node, by default this one.
func (s *handler) jobLog(ctx context.Context, q *request) (any, error) {
	reply := &api.JobLogReply{}
	if forwarded, err := s.fetchFromNode(ctx, q, reply); forwarded {
		return reply, err
	}
	text, err := s.Jobs.JobLog(ctx, q.PathValue("job"), q.query("log"))
	return &api.JobLogReply{Node: s.node(ctx), Text: text}, err
}
