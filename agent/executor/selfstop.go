package executor

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/transition"
	"paceline/resources"
)

// A self-stop is how a node stops resources without orders: at the end of its lease, when its site loses a ticket, and at a shutdown
// without a coordinator. transition.StopOrder decides what may begin; this file carries that out.

var errClosing = errors.New("the daemon is exiting")

// stopGoals returns a self-stop's goal for an active resource, managed or not. It is called with e.mu held.
type stopGoals func(Active) transition.StopGoal

// stopEverything stops all that is managed.
func stopEverything(a Active) transition.StopGoal {
	if a.Unmanaged {
		return transition.GoalUnmanaged
	}
	return transition.GoalStop
}

type stopAttempt struct{ resource, operation string }

// attemptEnded is the outcome of a stopAttempt: AttemptFailed, or AttemptNone after a success or an order that never ran.
type attemptEnded struct {
	stopAttempt
	state transition.Attempt
}

// selfStop stops or demotes resources as goals says, and with them their mandatory dependents. Dependents go first, independent resources
// in parallel, and each operation has its own timeout. A stop or demotion that is already in flight is waited for, whoever ordered it.
// Several self-stops may run at once.
//
// It returns nil when all goals are reached, and an error when nothing more can be done because a stop failed; each operation is tried
// once. When ctx ends it begins nothing more and returns; operations in flight go on.
func (e *Executor) selfStop(ctx context.Context, why string, goals stopGoals) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	attempts := map[stopAttempt]transition.Attempt{}
	ended := make(chan attemptEnded)
	running := 0
	watch := func(j *job) {
		key := stopAttempt{j.action.Resource, j.action.Operation}
		if attempts[key] != transition.AttemptNone {
			return
		}
		attempts[key] = transition.AttemptRunning
		running++
		limit := j.action.Budget() + selfStopGrace
		e.wg.Go(func() {
			select {
			case ended <- attemptEnded{key, e.awaitAttempt(ctx, j, limit)}:
			case <-ctx.Done():
			}
		})
	}
	for {
		left, err := e.selfStopRound(ctx, why, goals, attempts, watch)
		switch {
		case err != nil:
			return fmt.Errorf("self-stop: %w", err)
		case len(left) == 0:
			return nil
		case running == 0:
			return fmt.Errorf("%s did not stop (%s)", strings.Join(left, ", "), why)
		}
		select {
		case x := <-ended:
			attempts[x.stopAttempt] = x.state
			running--
		case <-ctx.Done():
		}
	}
}

// selfStopRound starts the operations that are ready, passes every job to be awaited to watch, and returns the unfinished instances.
func (e *Executor) selfStopRound(ctx context.Context, why string, goals stopGoals, attempts map[stopAttempt]transition.Attempt, watch func(*job)) ([]string, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closing {
		return nil, errClosing
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	var list []transition.StopInstance
	started := map[string]*transition.Action{}
	for _, a := range e.active() {
		if r := e.resources[a.Resource]; r != nil && r.running != nil && deactivates(r.running.action.Operation) {
			watch(r.running)
		}
		x := transition.StopInstance{
			Name: a.Resource, Goal: goals(a),
			Demote: attempts[stopAttempt{a.Resource, resources.Demote}], Stop: attempts[stopAttempt{a.Resource, resources.Stop}],
			StopTimeoutMS: a.Action.StopTimeoutMS, DemoteTimeoutMS: a.Action.DemoteTimeoutMS,
		}
		x.Promoted = a.Role == RolePromoted || a.Role == RoleUnsure && x.Goal == transition.GoalDemote
		list, started[a.Resource] = append(list, x), a.Action
	}
	begin, left := e.lease.policy.StopOrder.Next(list)
	for _, op := range begin {
		watch(e.selfStopJob(started[op.Instance], op, why))
	}
	return left, nil
}

// OnlyStops reports whether a stop or a demotion is in flight, and no other operation.
func (e *Executor) OnlyStops() (stops bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, r := range e.resources {
		if j := r.running; j != nil && !j.preempted {
			if stops = deactivates(j.action.Operation); !stops {
				break
			}
		}
	}
	return stops
}

// active lists what may be active, in the order of the starts. A fencing device is only a record: nothing runs.
func (e *Executor) active() []Active {
	var out []Active
	e.j.view(func(s *State) {
		for _, a := range s.Active {
			if a.Action.Agent.Class != "stonith" {
				out = append(out, a)
			}
		}
	})
	return out
}

// awaitAttempt waits for a job. One that has not ended within limit has failed: its agent, or the one before it, does not return.
func (e *Executor) awaitAttempt(ctx context.Context, j *job, limit time.Duration) transition.Attempt {
	began := time.Now()
	select {
	case <-j.done:
		r := j.result
		if r.Status == cib.OpCancelled && j.kind == jobOrdered || succeeded(&r) {
			return transition.AttemptNone
		}
	case <-time.After(limit):
		// The job may not even have begun: a monitor that waits for a lock cannot be killed.
		if e.repeating.Load() > 0 || e.blockedSince(j.action.Operation, began) && !e.stoppingAll() {
			return e.awaitAttempt(ctx, j, limit)
		}
	case <-ctx.Done():
	}
	return transition.AttemptFailed
}

// selfStopJob queues an operation ahead of everything, and ends whatever else runs on the resource unless that is a stop or a
// demotion; e.mu is held.
func (e *Executor) selfStopJob(started *transition.Action, op transition.StopOperation, why string) *job {
	r := e.resource(op.Instance)
	for _, j := range r.queue {
		if j.kind == jobAlone && j.action.Operation == op.Operation {
			return j // of an earlier attempt, or of another self-stop
		}
	}
	x := localAction(*started, op.Operation, op.Timeout)
	x.Meta["timeout"] = strconv.FormatInt(x.TimeoutMS, 10)
	j := &job{kind: jobAlone, action: x, why: why}
	e.enqueue(r, j)
	if p := r.running; p != nil && !deactivates(p.action.Operation) {
		p.preempt()
	}
	e.pump(r)
	return j
}
