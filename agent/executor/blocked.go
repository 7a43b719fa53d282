package executor

import (
	"context"
	"slices"
	"time"

	"paceline/resources"
	"paceline/resources/host/clock"
)

// While a cluster file system waits for the fencing of another node, whatever touches it hangs. An operation that runs out of time for that
// reason says nothing about its resource, and a failed stop would cost this node too. So it is run again once the wait is over. Pausing its
// timeout would not do, because agents keep timers of their own. The same applies on a remote node whose agents wait for a member to answer.

const (
	// blockedPoll is how often an operation checks whether it can be repeated.
	blockedPoll = 250 * time.Millisecond
	// slowStop is how long a failed stop must have taken to count as having waited. An agent's own timer can be far below the timeout.
	slowStop = 5 * time.Second
)

// repeatable are the operations that an agent must accept twice.
var repeatable = []string{resources.Start, resources.Stop, resources.Monitor, resources.Promote, resources.Demote}

// callWithin is call within the request's timeout, which begins again whenever the node was blocked.
func (e *Executor) callWithin(j *job, runner resources.Runner, req resources.Request) (out resources.Result, back <-chan struct{}) {
	for repeats := false; ; {
		began := time.Now()
		attempt, cancel := context.WithTimeout(j.ctx, req.Timeout)
		out, back = e.call(attempt, j, runner, req)
		cancel()
		if !ranOutOfTime(req, out, began) || !e.blockedSince(req.Operation, began) {
			return out, back
		}
		if !repeats {
			repeats = true
			e.repeating.Add(1)
			defer e.repeating.Add(-1)
		}
		e.log.Warn("an operation ran out of time while the lock manager or an agent was waiting for the cluster, and is repeated after the wait",
			"res", req.Resource, "op", req.Operation, "cause", out.Reason)
		if !e.awaitUnblocked(j.ctx, req.Operation, back, req.Timeout) || !e.blockedSince(req.Operation, began) { // the wait may prove to be its own fault
			return out, back
		}
	}
}

// ranOutOfTime also counts an agent that gave up by itself after waiting. Quick failures are genuine.
func ranOutOfTime(req resources.Request, out resources.Result, began time.Time) bool {
	slow := req.Timeout / 2
	if req.Operation == resources.Stop {
		slow = min(slow, slowStop)
	}
	return slices.Contains(repeatable, req.Operation) && (out.TimedOut || !running(out.Code) && time.Since(began) >= slow)
}

func (e *Executor) blockedSince(operation string, began time.Time) bool {
	if e.cfg.Blocked == nil {
		return false
	}
	now, last := e.cfg.Blocked(operation)
	return now || last.After(began)
}

// awaitUnblocked waits until the node is not blocked, and then up to limit for an agent that has not returned. It gives up at a shutdown
// without a coordinator, since nothing would end the wait.
func (e *Executor) awaitUnblocked(ctx context.Context, operation string, back <-chan struct{}, limit time.Duration) bool {
	for until := time.Now().Add(limit); ctx.Err() == nil && !e.stoppingAll(); clock.Sleep(ctx, blockedPoll) {
		select {
		case <-back:
			back = nil
		default:
		}
		switch blocked, _ := e.cfg.Blocked(operation); {
		case blocked:
			until = time.Now().Add(limit)
		case back == nil:
			return true
		case time.Now().After(until):
			return false
		}
	}
	return false
}

func (e *Executor) stoppingAll() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.endStopAll != nil
}
