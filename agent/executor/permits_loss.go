package executor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib/settings"
	"paceline/agent/transition"
	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

// lossCheck is how often a node checks the resources of a lost ticket until they have stopped.
const lossCheck = 100 * time.Millisecond

// ticketLoss is what remains to be done about a lost ticket. Times count from the end of the permit.
type ticketLoss struct {
	active   []string
	suicide  bool
	selfStop time.Duration // until then the stop is left to the coordinator, which also knows the dependents on other nodes
	deadline time.Duration // then the watchdog resets the node
}

// loseTicket ensures that the resources of a ticket stop after its permit expired at uptime ended. ctx ends if the ticket is regained.
func (e *Executor) loseTicket(ctx context.Context, ticket string, ended time.Duration) {
	why := "this site no longer holds ticket " + ticket
	tick := time.Tick(lossCheck)
	var begun, stopping, overdue bool
	for ctx.Err() == nil {
		loss, since := e.lossOf(ticket), e.cfg.Uptime()-ended
		if len(loss.active) == 0 {
			e.forgetPermit(ticket, ended)
			return
		}
		if !begun {
			begun = true
			e.log.Error("the resources of a lost ticket must stop", "ticket", ticket, "resources", loss.active)
			if loss.suicide && e.cfg.Suicide != nil {
				e.cfg.Suicide(why)
			}
		}
		if !stopping && since >= loss.selfStop {
			stopping = true
			e.wg.Go(func() { e.stopForTicket(ctx, ticket, why) })
		}
		if !overdue && since >= loss.deadline {
			overdue = true
			e.ticketStopFailed(ticket, fmt.Sprintf("%s did not stop within %v (%s)", strings.Join(loss.active, ", "), loss.deadline, why))
		}
		clock.Wait(ctx, tick)
	}
}

func (e *Executor) lossOf(ticket string) ticketLoss {
	e.mu.Lock()
	defer e.mu.Unlock()
	loss, using := ticketLoss{selfStop: never, deadline: never}, e.ticketUsers(ticket)
	for _, h := range e.lease.policy.Tickets {
		if h.Ticket != ticket {
			continue
		}
		loss.suicide = loss.suicide || h.Loss == PolicySuicide && slices.ContainsFunc(using, h.covers)
		switch {
		case h.Quiet > 0 && e.cfg.Watchdog != nil:
			loss.deadline = settings.StopWindow(h.Quiet, e.cfg.Watchdog.Timeout())
			loss.selfStop = loss.deadline
		case !h.Manual:
			loss.selfStop = 0
			if h.Within > 0 {
				loss.deadline = h.Within
			}
		}
	}
	for _, a := range using {
		loss.active = append(loss.active, a.Resource)
		loss.selfStop -= stopTime(a)
		if a.Unmanaged || e.session == nil { // no order will come
			loss.selfStop = 0
		}
	}
	return loss
}

// covers reports whether an active resource needs the ticket because of this constraint.
func (h *TicketDependency) covers(a Active) bool {
	return h.names(a.Resource) && (!h.Promoted || mayBePromoted(a))
}

// mayBePromoted is false for a replica that is starting or has failed, although its state is unknown.
func mayBePromoted(a Active) bool {
	return a.Role == RolePromoted || a.Role == RoleUnsure && !a.Unpromoted
}

// stopTime is how long a resource may take to stop, by the timeouts that it was started with.
func stopTime(a Active) time.Duration {
	total := max(milliseconds(a.Action.StopTimeoutMS), transition.TimeoutDefault)
	if a.Role == RolePromoted {
		total += max(milliseconds(a.Action.DemoteTimeoutMS), transition.TimeoutDefault)
	}
	return total
}

// stopForTicket runs the self-stop for a ticket until it succeeds or ctx ends.
func (e *Executor) stopForTicket(ctx context.Context, ticket, why string) {
	for pause := stopRetryMin; ; pause = min(2*pause, stopRetryMax) {
		err := e.selfStop(ctx, why, func(a Active) transition.StopGoal { return e.goalWithout(ticket, a) })
		if err == nil || ctx.Err() != nil || errors.Is(err, errClosing) {
			return
		}
		e.ticketStopFailed(ticket, err.Error())
		if !clock.Sleep(ctx, pause) {
			return
		}
	}
}

func (e *Executor) ticketStopFailed(ticket, why string) {
	e.log.Error("the resources of a lost ticket did not stop", "ticket", ticket, "cause", why)
	if e.cfg.StopFailed != nil {
		e.cfg.StopFailed(why)
	}
}

// forgetPermit drops an expired permit that has been handled, so that the next daemon derives no deadline from it.
func (e *Executor) forgetPermit(ticket string, ended time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.permits.until[ticket] == ended {
		delete(e.permits.until, ticket)
		watch.Wake(e.permits.dirty)
	}
}

// goalWithout returns the goal for an active resource if the ticket is lost; e.mu is held.
func (e *Executor) goalWithout(ticket string, a Active) transition.StopGoal {
	goal := transition.GoalKeep
	if a.Unmanaged {
		goal = transition.GoalUnmanaged
	}
	for _, h := range e.lease.policy.Tickets {
		switch {
		case h.Ticket != ticket || !h.covers(a) || a.Unmanaged && h.Quiet == 0:
		case h.Loss != PolicyDemote || !promotable(a):
			return transition.GoalStop
		case mayBePromoted(a):
			goal = transition.GoalDemote
		}
	}
	return goal
}

// ticketUsers lists the resources that must be stopped or demoted here if the ticket is lost; e.mu is held.
func (e *Executor) ticketUsers(ticket string) []Active {
	return slices.DeleteFunc(e.active(), func(a Active) bool {
		goal := e.goalWithout(ticket, a)
		return goal != transition.GoalStop && goal != transition.GoalDemote
	})
}
