package admin

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"paceline/agent/api"
	"paceline/resources/extension"
	"paceline/resources/host/clock"
)

// JobsReply is the JSON output of job list.
type JobsReply struct {
	Schema int       `json:"schema"`
	Jobs   []api.Job `json:"jobs"`
}

var jobArgs = []extension.Arg{{Name: "JOB", Kind: extension.ArgResource}}

var jobListCommand = extension.Command{
	Path: "job list", Short: "list scheduled jobs with their last result and next run", Run: runJobList, Before: "job rehearse",
	JSON: true, Examples: []string{"paceline job list"},
}

func runJobList(in *extension.Call) error {
	st, err := in.API.Status(in.Ctx)
	if err != nil {
		return err
	}
	in.WarnIfStale(st)
	if in.JSON() {
		return in.WriteJSON(JobsReply{api.Schema, append([]api.Job{}, st.Jobs...)})
	}
	if len(st.Jobs) == 0 {
		in.Printf("no jobs are configured; see `paceline ra info ocf:paceline:job` to add one\n")
	}
	w := extension.Table(in.Out)
	for _, j := range st.Jobs {
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\n", j.ID, j.Schedule, jobText(j))
	}
	return w.Flush()
}

var jobRunCommand = extension.Command{
	Path: "job run", Short: "run a job now, on the node where it is started", Run: runJobRun, Before: "job rehearse",
	Long:     "Returns once the run is committed. With --wait, returns when the run has finished, and exits with status 1 unless it\nsucceeded. The next scheduled run is not affected.",
	Args:     jobArgs,
	Flags:    []extension.Flag{{Name: "wait", Kind: extension.FlagWait, Default: "24h", Usage: "wait up to `TIME` for the run to finish"}},
	JSON:     true,
	Examples: []string{"paceline job run nightly", "paceline job run nightly --wait"},
}

// runPoll is the polling interval of --wait.
const runPoll = 250 * time.Millisecond

func runJobRun(in *extension.Call) error {
	id := in.Arg(0)
	r, err := in.API.RunJob(in.Ctx, id)
	if err != nil {
		return err
	}
	run, wait := r.Run, in.Flags.Duration("wait")
	if !in.JSON() {
		in.Printf("starting run %d of %s on %s\n", run.Run, id, run.Node)
	}
	if wait > 0 {
		if run, err = awaitRun(in, id, run, wait); err != nil {
			return err
		}
		if !in.JSON() {
			in.Printf("%s\n", runText(run))
		}
	}
	if in.JSON() {
		if err := in.WriteJSON(api.JobRunReply{Schema: api.Schema, Run: run}); err != nil {
			return err
		}
	}
	if wait > 0 && run.Outcome != api.RunDone {
		return extension.ErrFailed
	}
	return nil
}

// awaitRun waits for a run to finish. It does not follow a rerun on another node, which has another number.
func awaitRun(in *extension.Call, id string, run api.JobRun, limit time.Duration) (api.JobRun, error) {
	end := time.Now().Add(limit)
	for {
		reply, err := in.API.Job(in.Ctx, id)
		if err == nil {
			i := slices.IndexFunc(reply.Runs, func(r api.JobRun) bool { return r.Log == run.Log })
			if i >= 0 && reply.Runs[i].Outcome != "" {
				return reply.Runs[i], nil
			}
		} else if code := api.AsError(err, "", "").Code; code != api.CodeNoCoordinator && code != api.CodeUnreachable {
			return run, err
		}
		if time.Now().After(end) {
			return run, api.Errorf(api.CodeTimeout, "wait for run "+strconv.FormatInt(run.Run, 10)+" of "+id, "it is still running").
				WithHint("run `paceline job history %s` later to see the result", id)
		}
		if !clock.Sleep(in.Ctx, runPoll) {
			return run, in.Ctx.Err()
		}
	}
}

var jobHistoryCommand = extension.Command{
	Path: "job history", Short: "list the recent and missed runs of a job", Run: runJobHistory, Before: "job rehearse",
	Args: jobArgs, JSON: true, Examples: []string{"paceline job history nightly"},
}

func runJobHistory(in *extension.Call) error {
	reply, err := in.API.Job(in.Ctx, in.Arg(0))
	if err != nil {
		return err
	}
	if in.JSON() {
		return in.WriteJSON(reply)
	}
	if len(reply.Runs) == 0 {
		in.Printf("%s has not run yet; next run at %s\n", reply.Job.ID, extension.Moment(reply.Job.Next))
	}
	w := extension.Table(in.Out)
	for _, r := range reply.Runs {
		number, why := "-", "due "+extension.Moment(r.Due)
		if r.Run > 0 {
			number = strconv.FormatInt(r.Run, 10)
		}
		if r.By != "" {
			why = "by " + r.By
		}
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\n", number, why, runText(r))
	}
	return w.Flush()
}

var jobLogCommand = extension.Command{
	Path: "job log", Short: "print the output of a job run", Run: runJobLog, Before: "job rehearse",
	Long: "Without --run, shows the latest run. Each node keeps the beginning and end of the output of its most recent runs.",
	Args: jobArgs, Flags: []extension.Flag{{Name: "run", Kind: extension.FlagNumber, Usage: "run `NUMBER`, as listed by job history"}},
	JSON:     true,
	Examples: []string{"paceline job log nightly", "paceline job log nightly --run 17"},
}

func runJobLog(in *extension.Call) error {
	id, number := in.Arg(0), in.Flags.Int("run")
	reply, err := in.API.Job(in.Ctx, id)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(reply.Runs, func(r api.JobRun) bool { return r.Run > 0 && (number == 0 || r.Run == int64(number)) })
	if i < 0 {
		return api.Errorf(api.CodeNotFound, "read the log of "+id, "no such run").WithHint("run `paceline job history %s` to list runs", id)
	}
	log, err := in.API.JobLog(in.Ctx, id, reply.Runs[i])
	if err != nil {
		return err
	}
	if in.JSON() {
		return in.WriteJSON(log)
	}
	in.Printf("%s", log.Text)
	return nil
}
