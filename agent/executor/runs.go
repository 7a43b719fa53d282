package executor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/resources"
)

// Job runs are not operations: they may take hours, outlive the daemon, and block no operation on their resource. The coordinator requests
// a run by its key, in every session until it has the result. The journal records the started keys, so that none runs twice.

// RunOrder asks a node to run a job that is started there, or to report that run's result.
type RunOrder struct {
	Term     uint64 `json:"term"`
	Resource string `json:"resource"`
	Key      string `json:"key"`           // unique to this run
	Due      int64  `json:"due,omitempty"` // Unix seconds; 0: started by an operator
}

// RunResult answers a RunOrder.
type RunResult struct {
	Resource string `json:"resource"`
	Key      string `json:"key"`
	Begun    bool   `json:"begun,omitempty"`   // if false, nothing ran and Reason says why
	Stopped  bool   `json:"stopped,omitempty"` // it ended with its resource
	Lost     bool   `json:"lost,omitempty"`    // the machine was off meanwhile
	RC       int    `json:"rc"`
	Reason   string `json:"reason,omitempty"`
	BeganMS  int64  `json:"began_ms,omitempty"` // Unix
	TookMS   int64  `json:"took_ms,omitempty"`
}

// JobRun is the journal's record of a job's latest run on this node.
type JobRun struct {
	Resource string             `json:"resource"`
	Key      string             `json:"key"`
	Due      int64              `json:"due,omitempty"`
	BeganMS  int64              `json:"began_ms,omitempty"` // Unix
	Action   *transition.Action `json:"action,omitempty"`   // the resource's start action; nil once the run has ended
	Result   *RunResult         `json:"result,omitempty"`   // nil while it runs
}

// jobRunsMax bounds the jobs whose latest run is remembered. Only recently requested runs are ever needed.
const jobRunsMax = 1000

func (s *State) runBegan(e Entry) {
	if e.Run == nil || e.Resource == "" {
		return
	}
	s.Runs = slices.DeleteFunc(s.Runs, func(r JobRun) bool { return r.Resource == e.Resource })
	run := *e.Run
	run.Resource, run.Action, run.BeganMS = e.Resource, e.Action, e.WallMS
	s.Runs = append(s.Runs, run)
	s.Runs = s.Runs[max(0, len(s.Runs)-jobRunsMax):]
}

func (s *State) runEnded(e Entry) {
	for i, r := range s.Runs {
		if e.Run != nil && r.Resource == e.Resource && r.Key == e.Run.Key {
			s.Runs[i].Action, s.Runs[i].Result = nil, e.Run.Result
		}
	}
}

// runsLost marks unfinished runs as lost after a reboot.
func (s *State) runsLost() {
	for i, r := range s.Runs {
		if r.Result == nil {
			s.Runs[i].Action = nil
			s.Runs[i].Result = &RunResult{Resource: r.Resource, Key: r.Key, Begun: true, Lost: true, BeganMS: r.BeganMS, Reason: "the node went down before the run finished"}
		}
	}
}

// jobRun is a job's latest run and the session that awaits its result.
type jobRun struct {
	JobRun
	requester *nodeSession // nil once the result was sent
}

// recoverRuns loads the runs from the journal, and resumes waiting for unfinished ones; e.mu is held.
func (e *Executor) recoverRuns() {
	for _, run := range e.j.snapshot().Runs {
		r := &jobRun{JobRun: run}
		e.runs[r.Resource] = r
		if r.Result == nil && r.Action != nil {
			e.wg.Go(func() { e.executeRun(r) })
		}
	}
}

// handleRunOrder starts the run unless it is known, and registers the session for its result; e.mu is held.
func (e *Executor) handleRunOrder(s *nodeSession, o *RunOrder) {
	r := e.runs[o.Resource]
	if r == nil || r.Key != o.Key {
		action, why := e.prepareRun(r, o)
		r = &jobRun{Resource: o.Resource, Key: o.Key, Due: o.Due, Action: action}
		if why != "" {
			s.refused = append(s.refused, &RunResult{Resource: o.Resource, Key: o.Key, Reason: why})
			e.wakeSession()
			return
		}
		e.runs[o.Resource] = r
		e.wg.Go(func() { e.beginRun(r) })
	}
	r.requester = s
	e.wakeSession()
}

// prepareRun returns the action for a run, or why none may begin; e.mu is held.
func (e *Executor) prepareRun(newest *jobRun, o *RunOrder) (action *transition.Action, why string) {
	if why := e.leaseObstacle(); why != "" {
		return nil, why
	}
	switch {
	case e.closing || e.quiescing:
		return nil, "the daemon on " + e.cfg.Node + " is exiting"
	case o.Term != e.term:
		return nil, fmt.Sprintf("the request is from term %d, but the session is from term %d", o.Term, e.term)
	case newest != nil && newest.Result == nil:
		return nil, "an earlier run is still in progress"
	}
	e.j.view(func(s *State) {
		if a := s.find(o.Resource); a != nil && a.Role == RoleStarted {
			x := *a.Action
			x.Operation, x.IntervalMS, x.Notify, x.NotifyLists = "run", 0, "", nil
			action = &x
		}
	})
	if action == nil {
		return nil, o.Resource + " is not started on " + e.cfg.Node
	}
	return action, ""
}

// beginRun journals the start of a run, and executes it.
func (e *Executor) beginRun(r *jobRun) {
	r.BeganMS = time.Now().UnixMilli()
	err := e.j.append(Entry{Kind: KindRunBegin, Resource: r.Resource, Action: r.Action, Run: &JobRun{Key: r.Key, Due: r.Due}},
		true, journalWait)
	why := ""
	if err != nil {
		why = fmt.Sprintf("cannot write the operation log on %s (%v); check whether its disk is full", e.cfg.Node, err)
	} else {
		e.mu.Lock()
		why = e.leaseObstacle() // the write may have been slow
		e.mu.Unlock()
	}
	if why != "" {
		e.finishRun(r, RunResult{Reason: why})
		return
	}
	e.executeRun(r)
}

// executeRun has the agent execute a run, or wait for its end. If the daemon exits first, the next one resumes waiting.
func (e *Executor) executeRun(r *jobRun) {
	runner, _ := e.runnerOf(r.Action) // a missing agent is no worker
	worker, able := runner.(resources.Worker)
	if !able {
		e.finishRun(r, RunResult{Reason: fmt.Sprintf("%s cannot run jobs on %s", r.Action.Agent, e.cfg.Node)})
		return
	}
	j := &job{action: r.Action}
	req, refused, _ := e.reveal(j, runner, e.request(j), nil)
	if refused != nil {
		e.finishRun(r, RunResult{Reason: refused.Reason})
		return
	}
	w := resources.Work{Key: r.Key}
	if r.Due > 0 {
		w.Due = time.Unix(r.Due, 0)
	}
	out := callWorker(e.ctx, worker, req, w)
	if out.Code == resources.Unknown {
		return
	}
	out.Result = e.mask(out.Result)
	res := RunResult{
		Begun: !out.Began.IsZero(), Stopped: out.Code == resources.NotRunning, RC: int(out.Code),
		Reason: out.Reason, BeganMS: r.BeganMS,
	}
	if res.Reason == "" { // use the last line of output
		lines := strings.Split(out.Output, "\n")
		res.Reason = cleanReason(lines[len(lines)-1])
	}
	if res.Begun {
		res.BeganMS, res.TookMS = out.Began.UnixMilli(), out.Ended.Sub(out.Began).Milliseconds()
	}
	e.finishRun(r, res)
}

func callWorker(ctx context.Context, worker resources.Worker, req resources.Request, w resources.Work) (out resources.Worked) {
	defer func() {
		if p := recover(); p != nil {
			now := time.Now()
			out = resources.Worked{Result: resources.Errorf(resources.GenericError, "agent %s panicked in a job run: %v", req.Agent, p), Began: now, Ended: now}
		}
	}()
	return worker.Work(ctx, req, w)
}

// finishRun journals the end of a run and wakes the session that awaits it.
func (e *Executor) finishRun(r *jobRun, res RunResult) {
	res.Resource, res.Key = r.Resource, r.Key
	line := Entry{Kind: KindRunEnd, Resource: r.Resource, Run: &JobRun{Key: r.Key, Due: r.Due, Result: &res}}
	if err := e.j.append(line, false, journalWait); err != nil {
		e.log.Error("cannot write the operation log", "res", r.Resource, "op", "run", "cause", err)
		e.j.force(line)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	r.Result = &res
	e.wakeSession()
}

// pendingRunResults returns the results that a session has not received yet; e.mu is held.
func (e *Executor) pendingRunResults(s *nodeSession) []any {
	var out []any
	for _, r := range s.refused {
		out = append(out, r)
	}
	s.refused = nil
	for _, name := range lists.SortedKeys(e.runs) {
		if r := e.runs[name]; r.requester == s && r.Result != nil {
			r.requester = nil
			out = append(out, r.Result)
		}
	}
	return out
}
