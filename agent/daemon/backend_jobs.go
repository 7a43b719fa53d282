package daemon

import (
	"context"

	"paceline/agent/api"
	"paceline/agent/coordinator"
	"paceline/agent/coordinator/jobs"
	"paceline/agent/server/status"
)

// RunJob asks the local coordinator to start a run of a job, and returns when that is committed.
func (n member) RunJob(ctx context.Context, job, user string) (api.JobRun, error) {
	type answer struct {
		run jobs.Run
		err error
	}
	ctx, cancel := context.WithTimeout(ctx, api.RequestMax/2)
	defer cancel()
	got := make(chan answer, 1)
	asked := coordinator.JobAsked{Resource: job, Origin: "user " + user, To: func(run jobs.Run, err error) { got <- answer{run, err} }}
	if !n.leadership.Post(ctx, asked) {
		return api.JobRun{}, api.Errorf(api.CodeNoCoordinator, "run job "+job, "%s", n.verdictText())
	}
	select {
	case a := <-got:
		if a.err != nil {
			return api.JobRun{}, api.Errorf(api.CodeRefused, "run job "+job, "%v", a.err).
				WithHint("`paceline job list` shows its state; `paceline explain %s` shows why it is not running on any node", job)
		}
		return status.RunOf(&a.run), nil
	case <-ctx.Done():
		return api.JobRun{}, api.Errorf(api.CodeTimeout, "run job "+job, "the request was not committed in time").
			WithHint("`paceline job history %s` shows whether it is running", job)
	}
}
