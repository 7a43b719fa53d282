package executor

import (
	"context"
	"errors"
	"slices"

	"paceline/agent/cib"
	"paceline/agent/transition"
	"paceline/resources/host/clock"
)

// One of two nodes without fencing runs the resources that are safe to duplicate without a coordinator (agent/services/pair). This file is
// all that the executor allows for it, and only for the resources named by Spare.

// whyPair is the reason in the operation log of an operation that RunAlone began.
const whyPair = "there is no coordinator, and the resource is safe to duplicate"

// Spare names the resources that no-quorum-policy leaves running, and that RunAlone and StopAlone may operate.
func (e *Executor) Spare(names []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.spared = names
}

// spares reports whether Spare has named a resource; e.mu is held.
func (e *Executor) spares(name string) bool { return slices.Contains(e.spared, name) }

// sparing returns goals that keep the spared resources.
func (e *Executor) sparing(goals stopGoals) stopGoals {
	return func(a Active) transition.StopGoal {
		if e.spares(a.Resource) && !a.Unmanaged {
			return transition.GoalKeep
		}
		return goals(a)
	}
}

// EndSession ends the session of a coordinator that is gone, so that none of its orders arrives late. The lease is not affected.
func (e *Executor) EndSession(why string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.session != nil {
		e.dropSession(why)
		e.stepLease(leaseLost{})
	}
}

// Busy lists the resources with an operation in flight or queued, other than a recurring monitor.
func (e *Executor) Busy() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.DeleteFunc(e.names(), func(name string) bool {
		r := e.resources[name]
		return len(r.queue) == 0 && (r.running == nil || r.running.kind == jobRecurring)
	})
}

// mayActAlone returns why a resource must not be operated without an order; e.mu is held.
func (e *Executor) mayActAlone(name string) error {
	switch {
	case e.closing, e.quiescing, e.endStopAll != nil:
		return errClosing
	case e.session != nil:
		return ErrCoordinatorBack
	case !e.spares(name):
		return errors.New(name + " is not safe to duplicate")
	}
	return nil
}

// RunAlone runs a start, or begins a recurring monitor, and waits for the result. The next coordinator receives it as unasked.
func (e *Executor) RunAlone(ctx context.Context, a *transition.Action) (transition.Result, error) {
	e.mu.Lock()
	if err := e.mayActAlone(a.Resource); err != nil {
		e.mu.Unlock()
		return transition.Result{}, err
	}
	// A coordinator discards results from before the node has joined in this boot, and probes instead.
	j := &job{kind: jobAlone, action: a, why: whyPair, quiet: e.lease.lease <= 0}
	r := e.resource(a.Resource)
	e.enqueue(r, j)
	e.pump(r)
	e.mu.Unlock()
	if !clock.Wait(ctx, j.done) {
		return transition.Result{}, ctx.Err()
	}
	if j.result.Status == cib.OpCancelled {
		return j.result, errors.New(j.result.ExitReason)
	}
	return j.result, nil
}

// StopAlone stops resources and their mandatory dependents. It begins no further stop once a coordinator is back.
func (e *Executor) StopAlone(ctx context.Context, names []string, why string) error {
	return e.selfStop(ctx, why, func(a Active) transition.StopGoal {
		switch {
		case a.Unmanaged:
			return transition.GoalUnmanaged
		case slices.Contains(names, a.Resource) && e.mayActAlone(a.Resource) == nil:
			return transition.GoalStop
		}
		return transition.GoalKeep
	})
}
