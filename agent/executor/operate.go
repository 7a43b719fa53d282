package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"time"

	"paceline/agent/cib"
	"paceline/agent/transition"
	"paceline/resources"
	"paceline/resources/host/clock"
)

// Operations that are the executor's own: no agent runs for them.
const (
	opCancel = "cancel" // ends the recurring monitor of the action's interval
	opDelete = "delete" // forgets the resource
)

// run carries one job out, whatever its kind but recurring. Its result is kept when run returns.
func (e *Executor) run(r *resource, j *job) {
	op := j.action.Operation
	if d := milliseconds(j.action.StartDelayMS); d > 0 && j.kind == jobOrdered {
		clock.Sleep(j.ctx, d)
	}
	e.awaitTicket(j)
	j.call = e.j.nextCall()
	if why := e.forbidden(j); why != "" {
		e.settle(j, e.cancelled(j, "refused: "+why), time.Time{})
		return
	}
	if op == opCancel || op == opDelete {
		e.forget(r, j)
		return
	}
	e.endMonitors(r, j.action)
	e.mu.Lock()
	if j.kind == jobOrdered && op == resources.Monitor && j.action.IntervalMS == 0 {
		j.asked = j.action
	}
	j.action = e.asStarted(j.action)
	if next := announcedOperation(j.action); next != "" {
		e.announce(r, next, j.action)
	}
	e.mu.Unlock()
	runner, err := e.runnerOf(j.action)
	if err != nil {
		e.settle(j, e.resultOf(j, resources.NotInstalled, cib.OpNotInstalled, err.Error()), time.Time{})
		return
	}
	e.begin(r, j, runner)
}

// forbidden says why a job must not begin now; empty if it may.
func (e *Executor) forbidden(j *job) string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if j.ctx.Err() != nil {
		if e.closing {
			return "the daemon is exiting"
		}
		return "this node is stopping all its resources without a coordinator"
	}
	if j.kind != jobOrdered {
		return ""
	}
	if j.numbers.Term < e.term {
		return fmt.Sprintf("the request is from term %d, but term %d has begun", j.numbers.Term, e.term)
	}
	if why := e.leaseObstacle(); why != "" {
		return why
	}
	if j.promotes() && e.cfg.Outdates != nil && e.cfg.Outdates(j.numbers.Revision) {
		return whyUnscored
	}
	return e.ticketObstacle(j)
}

// begin writes that an operation begins, and then runs it. Only a stop may run without that entry.
func (e *Executor) begin(r *resource, j *job, runner resources.Runner) {
	op := j.action.Operation
	entry := entryOf(KindBegin, j.action, j.call)
	entry.Numbers, entry.Action, entry.SelfStop, entry.Reason = &j.numbers, j.action, j.kind == jobAlone, j.why
	wait, stops := journalWait, op == resources.Stop || j.kind == jobAlone && op != resources.Start
	if stops {
		wait = journalWaitStop
	}
	err := e.j.append(entry, changes(op), wait)
	if err == nil {
		if why := e.forbidden(j); why != "" { // the disk took its time
			e.settle(j, e.cancelled(j, "refused: "+why), time.Time{})
		} else {
			e.operate(r, j, runner, "")
		}
		return
	}
	e.log.Error("cannot write the operation log", "res", j.action.Resource, "op", op, "cause", err)
	if stops {
		e.j.force(entry)
		e.operate(r, j, runner, fmt.Sprintf("ran without an entry in the operation log: %v", err))
		return
	}
	why := fmt.Sprintf("not run: cannot write the operation log on %s (%v); check whether its disk is full", e.cfg.Node, err)
	e.settle(j, e.resultOf(j, resources.GenericError, cib.OpError, why), time.Time{})
}

// operate runs the agent and keeps the result.
func (e *Executor) operate(r *resource, j *job, runner resources.Runner, note string) {
	began := time.Now()
	req := e.request(j)
	told := e.reloading(runner, j)
	if req.Operation == resources.ReloadAgent {
		req.Operation = told(metaDataMax).operation
	}
	out, back := e.callWithin(j, runner, req)
	if back == nil && e.reprobeAsConfigured(j, out) {
		if runner, err := e.runnerOf(j.action); err != nil {
			out = resources.Errorf(resources.NotInstalled, "%v", err)
		} else {
			out, back = e.callWithin(j, runner, e.request(j))
		}
	}
	if e.interrupted(j) { // it stays open in the journal, as after a crash
		return
	}
	if next := j.completion(out.Code); next != nil && back == nil {
		e.complete(r, j, next)
		return
	}
	e.timings.add(j.action, time.Since(began))
	res := e.withOutput(j, e.outcome(j, out, began), began)
	e.markUnstarted(&res)
	markWithoutSecret(&res, j.noSecret)
	if back == nil {
		back = e.markStays(j, runner, &res, out)
	}
	if res.Stays || res.Status == cib.OpDone && running(out.Code) && res.Operation != resources.MigrateTo {
		noteReloading(&res, j.action, told(metaDataWait))
	}
	if note != "" {
		res.ExitReason = joinReason(res.ExitReason, note)
	}
	res = e.asWithdrawn(j, res, out)
	e.settle(j, res, began)
	if res.Operation == resources.Monitor && res.IntervalMS == 0 && res.Status == cib.OpDone && out.Code == resources.NotRunning {
		e.dropWatchers(r)
	}
	e.mu.Lock()
	if role, ok := activeAs(j.action, res); ok {
		e.onEvents(r, j.action, j.numbers, role)
	}
	if j.action.Operation == resources.ReloadAgent {
		e.tendWatch(r) // by the new parameters
	}
	e.mu.Unlock()
	if j.action.IntervalMS > 0 && res.Status != cib.OpCancelled {
		e.recur(r, j, res)
	}
	if back != nil {
		// Nobody waits for the agent any more, but nothing else may run on the resource before it is gone.
		<-back
		e.j.note(entryOf(KindReturned, j.action, j.call))
	}
}

// interrupted says whether the end of the daemon ended the job.
func (e *Executor) interrupted(j *job) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.closing && j.ctx.Err() != nil
}

func agentOf(a *transition.Action) resources.Agent {
	return resources.Agent(a.Agent)
}

// runnerOf finds the agent of an action.
func (e *Executor) runnerOf(a *transition.Action) (resources.Runner, error) {
	return e.cfg.Registry.Find(agentOf(a))
}

// parametersOf returns a copy of an action's parameters, with its arguments.
func parametersOf(a *transition.Action) map[string]string {
	if len(a.Args) == 0 {
		return maps.Clone(a.Params)
	}
	params := maps.Clone(a.Args)
	maps.Copy(params, a.Params)
	return params
}

func (e *Executor) request(j *job) resources.Request {
	a := j.action
	return resources.Request{
		Agent: agentOf(a), Resource: a.Resource, Operation: a.Operation,
		Interval: milliseconds(a.IntervalMS), Timeout: cmp.Or(milliseconds(max(a.TimeoutMS, 0)), transition.TimeoutDefault),
		Params: parametersOf(a), Meta: maps.Clone(a.Meta), Node: e.cfg.Node, Revision: j.numbers.Revision,
	}
}

// call runs the agent. If it does not return when its context has ended, call gives up on it after runnerGrace: back is then
// closed when it returns at last.
func (e *Executor) call(ctx context.Context, j *job, runner resources.Runner, req resources.Request) (out resources.Result, back <-chan struct{}) {
	earlier := e.secrets.recall(req)
	full, refused, stale := e.reveal(j, runner, req, earlier)
	if refused != nil {
		return *refused, nil
	}
	if e.cfg.Screen != nil {
		if answer := e.cfg.Screen(full); answer != nil {
			return e.mask(*answer), nil
		}
	}
	full, other := attempts(req, full, earlier)
	out, back = e.callAgent(ctx, runner, full)
	if other != nil && !running(out.Code) && ctx.Err() == nil {
		var again resources.Result
		if again, back = e.callAgent(ctx, runner, *other); running(again.Code) {
			full, out, stale = *other, again, errors.New("the monitor succeeds only with the previous value of a secret")
		}
	}
	e.secrets.remember(req, full, out)
	return withStaleSecret(full, out, stale), back
}

// callAgent is call with secrets in their place.
func (e *Executor) callAgent(ctx context.Context, runner resources.Runner, req resources.Request) (out resources.Result, back <-chan struct{}) {
	answer := make(chan resources.Result, 1)
	gone := make(chan struct{})
	e.wg.Go(func() {
		defer close(gone)
		defer func() {
			if p := recover(); p != nil {
				answer <- resources.Errorf(resources.GenericError, "agent %s panicked in %s: %v", req.Agent, req.Operation, p)
			}
		}()
		answer <- runner.Run(ctx, req)
	})
	select {
	case out = <-answer:
		<-gone
		return e.mask(out), nil
	case <-ctx.Done():
	}
	select {
	case out = <-answer:
		<-gone
		out.TimedOut = out.TimedOut || ctx.Err() == context.DeadlineExceeded && out.Code == resources.GenericError
		return e.mask(out), nil
	case <-time.After(runnerGrace):
	}
	out = resources.Errorf(resources.GenericError, "%s did not finish within %v, and was still running %v after it was canceled", req.Operation, req.Timeout, runnerGrace)
	out.TimedOut = ctx.Err() == context.DeadlineExceeded
	return out, gone
}

func (e *Executor) outcome(j *job, out resources.Result, began time.Time) transition.Result {
	res := e.resultOf(j, out.Code, cib.OpDone, out.Reason)
	res.Output = out.Output
	res.StartedMS, res.TookMS = began.UnixMilli(), time.Since(began).Milliseconds()
	switch {
	case out.TimedOut:
		res.RC, res.Status = int(resources.GenericError), cib.OpTimeout
		res.ExitReason = cmp.Or(res.ExitReason, j.action.Operation+" timed out")
	case out.Code < 0 || out.Code > 255:
		res.RC, res.Status = int(resources.GenericError), cib.OpError
		res.ExitReason = joinReason(res.ExitReason, "the agent returned exit code "+strconv.Itoa(int(out.Code)))
	}
	if j.preempted && (j.kind == jobOrdered || j.kind == jobProbe) {
		// No failure of the agent's: the operation that follows says what came of it.
		res.Status = cib.OpCancelled
		res.ExitReason = joinReason("this node was isolated and aborted the operation", res.ExitReason)
	}
	markMasked(&res, j.action)
	return res
}

func joinReason(a, b string) string {
	if a != "" {
		b = a + "; " + b
	}
	return cleanReason(b)
}

func cleanReason(text string) string { return resources.CleanText(text, resources.ReasonMax, false) }

// succeeded reports whether an agent ran and returned success.
func succeeded(r *transition.Result) bool {
	return r.Status == cib.OpDone && r.RC == int(resources.OK)
}

// settle writes the end of a job, keeps its result until it is acknowledged, and wakes the session. A zero began means that
// no agent ran.
func (e *Executor) settle(j *job, res transition.Result, began time.Time) {
	entry := Entry{Kind: KindEnd, Resource: res.Resource, Operation: res.Operation, IntervalMS: res.IntervalMS,
		CallID: res.CallID, Numbers: &res.Numbers, SelfStop: j.kind == jobAlone, Quiet: j.quiet, Result: &res}
	if !began.IsZero() {
		entry.BeganMS = e.mono(began)
	}
	if j.kind == jobProbe {
		entry.Quiet = res.Status == cib.OpCancelled || j.role != RoleUnsure && res.Status == cib.OpDone && res.RC == res.TargetRC
	}
	answered := e.joinsAnswer(j, &res)
	entry.Quiet = entry.Quiet || answered
	if err := e.j.append(entry, false, journalWait); err != nil {
		e.log.Error("cannot write the operation log", "res", res.Resource, "op", res.Operation, "cause", err)
		res.ExitReason = joinReason(res.ExitReason, fmt.Sprintf("its result is not in the operation log: %v", err))
		e.j.force(entry)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	j.result = res
	if answered {
		e.addToAnswer(j.batch, &res)
		return
	}
	if r := e.resources[res.Resource]; r != nil && !began.IsZero() {
		r.last = &res
	}
	if j.kind == jobProbe {
		e.wasProbed()
	}
	e.wakeSession()
}

// forget carries out cancel and delete.
func (e *Executor) forget(r *resource, j *job) {
	e.mu.Lock()
	line := Entry{Kind: KindForget, Resource: j.action.Resource}
	if j.action.Operation == opCancel {
		line.Operation, line.IntervalMS = resources.Monitor, j.action.IntervalMS
		e.dropMonitor(r, monitorKey{resources.Monitor, j.action.IntervalMS})
	} else {
		for key := range r.monitors {
			e.dropMonitor(r, key)
		}
		r.last = nil
	}
	e.tendWatch(r)
	e.mu.Unlock()
	e.j.note(line)
	e.settle(j, e.resultOf(j, resources.OK, cib.OpDone, ""), time.Time{})
}

func entryOf(kind Kind, a *transition.Action, call int64) Entry {
	return Entry{Kind: kind, Resource: a.Resource, Operation: a.Operation, IntervalMS: a.IntervalMS, CallID: call}
}
