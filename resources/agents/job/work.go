package job

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"path/filepath"
	"time"

	"paceline/resources"
	"paceline/resources/host/logfile"
	"paceline/resources/host/output"
	"paceline/resources/host/statefile"
	"paceline/resources/host/supervisor"
	"paceline/resources/host/watch"
)

// orderFile and resultFile hold the runSpec and the runResult of a job's latest run.
func (r *Runner) orderFile(resource string) string {
	return filepath.Join(r.c.RunDir, "job-orders", url.PathEscape(resource)+".json")
}

func (r *Runner) resultFile(resource string) string {
	return filepath.Join(r.c.RunDir, "job-results", url.PathEscape(resource)+".json")
}

// Log names the file with the output of a run.
func Log(dir, resource, key string) string {
	return filepath.Join(dir, url.PathEscape(resource), url.PathEscape(key)+".log")
}

// Work implements resources.Worker.
func (r *Runner) Work(ctx context.Context, req resources.Request, w resources.Work) resources.Worked {
	n, refused := r.begin(ctx, req, w)
	if refused != nil {
		return resources.Worked{Result: req.HideIn(*refused).Trim()}
	}
	if n.Ended == nil {
		n = r.await(ctx, req, n)
	}
	if n.Ended == nil {
		return resources.Worked{Code: resources.Unknown, Reason: "still running", Began: n.Began}
	}
	return resources.Worked{Result: req.HideIn(*n.Ended).Trim(), Began: n.Began, Ended: n.EndedAt}
}

// begin starts the command, unless this run has already started. A refused run has not started.
func (r *Runner) begin(ctx context.Context, req resources.Request, w resources.Work) (note, *resources.Result) {
	defer r.lock(req.Resource)()
	var n note
	known := r.notes.Load(req.Resource, &n)
	refuse := func(format string, args ...any) (note, *resources.Result) {
		return n, new(supervisor.Failf(format, args...))
	}
	switch {
	case known && n.Key == w.Key:
		return n, nil
	case !n.Started:
		return refuse("the job is not started on %s", req.Node)
	case n.Key != "" && n.Ended == nil:
		return refuse("run %s is still in progress", n.Key)
	}
	n.Key, n.Began, n.Ended, n.EndedAt = w.Key, time.Now(), nil, time.Time{}
	if err := r.notes.Save(req.Resource, n); err != nil {
		return refuse("%v", err)
	}
	if res := r.launch(ctx, req, w); res.Code != resources.OK {
		n.Ended, n.EndedAt = &res, time.Now()
		_ = r.notes.Save(req.Resource, n) // without the note, a repeated request reports an unknown result
	}
	return n, nil
}

// launch starts the supervising process, which runs the command.
func (r *Runner) launch(ctx context.Context, req resources.Request, w resources.Work) resources.Result {
	s, res := read(ctx, req)
	if res.Code != resources.OK {
		return res
	}
	log := Log(r.c.LogDir, req.Resource, w.Key)
	prune(filepath.Dir(log))
	due := ""
	if !w.Due.IsZero() {
		due = w.Due.Format(time.RFC3339)
	}
	env := append(s.identity.Environment(s.env...), "PACELINE_JOB="+req.Resource, "PACELINE_JOB_RUN="+w.Key, "PACELINE_JOB_DUE="+due, "PACELINE_NODE="+req.Node)
	err := statefile.Create(r.orderFile(req.Resource), 0o600, runSpec{
		Key: w.Key, Command: s.command, Directory: s.directory, Env: env, Cred: s.identity.Cred, Log: log, Secrets: output.Secrets(req), Result: r.resultFile(req.Resource),
	})
	if err != nil {
		return supervisor.Result(err)
	}
	return r.processes.Run(ctx, r.processRequest(req, resources.Start))
}

// await waits for a run to finish, and terminates it at its timeout. If ctx ends first, the run continues.
func (r *Runner) await(ctx context.Context, req resources.Request, n note) note {
	watching, cancel := context.WithCancel(ctx)
	defer cancel()
	over := make(chan struct{}, 1)
	go func() {
		_ = r.processes.Watch(watching, r.processRequest(req, resources.Monitor), func(string) { watch.Wake(over) })
	}()
	limit := resources.NewValues(&meta, req.Params).Duration("timeout")
	t := time.NewTimer(time.Until(n.Began.Add(limit)))
	late := false
	select {
	case <-ctx.Done():
		return n
	case <-t.C:
		late = true
	case <-over:
	}
	log := Log(r.c.LogDir, req.Resource, n.Key)
	defer maskLog(log, req) // after the lock is released: it can be slow, and a stop must not wait for it
	defer r.lock(req.Resource)()
	var now note
	if r.notes.Load(req.Resource, &now) && now.Key == n.Key && now.Ended != nil {
		return now // it was stopped meanwhile
	}
	n.Started = now.Started
	e, ended := r.outcome(req.Resource, n.Key)
	ctx, done := context.WithTimeout(context.WithoutCancel(ctx), endBudget)
	defer done()
	stop := r.processRequest(req, resources.Stop)
	stop.Timeout, stop.Params["kill_after"] = endBudget, fmt.Sprintf("%dms", r.killAfter.Milliseconds())
	left := r.processes.Run(ctx, stop)       // also stops the leftovers of a finished command
	tail, _, _ := logfile.Tail(log, tailMax) // the command may not have started
	res := resources.Result{Code: resources.OK, Output: output.Hider(output.Secrets(req))(string(tail))}
	switch {
	case ended && e.Code == 0:
	case ended:
		res.Code, res.Reason = resources.GenericError, e.How
	case late:
		res.Code, res.Reason, res.TimedOut = resources.GenericError, fmt.Sprintf("it exceeded its timeout of %v and was terminated", limit), true
	default:
		res.Code, res.Reason = resources.GenericError, "the result is unknown: its supervising process was killed outside the cluster"
	}
	if line := logfile.LastLine(res.Output); res.Code != resources.OK && line != "" {
		res.Reason += "; last output: " + line
	}
	if left.Code != resources.OK {
		res.Code, res.Reason = resources.GenericError, cmp.Or(res.Reason, "it succeeded")+"; cannot terminate its remaining processes: "+left.Reason
	}
	n.Ended, n.EndedAt = &res, time.Now()
	if ended {
		n.EndedAt = e.Ended
	}
	if err := r.notes.Save(req.Resource, n); err != nil {
		r.c.Logger.Warn("cannot record the end of a run", "res", req.Resource, "err", err)
	}
	return n
}

// outcome reads how a run ended, if it has.
func (r *Runner) outcome(resource, key string) (e runResult, ended bool) {
	if statefile.Read(r.resultFile(resource), &e) != nil || e.Key != key {
		return runResult{}, false
	}
	return e, true
}
