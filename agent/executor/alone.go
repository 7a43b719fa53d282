package executor

import (
	"context"
	"slices"
	"time"

	"paceline/agent/cib/settings"
	"paceline/agent/sys/beat"
	"paceline/agent/transition"
	"paceline/resources/host/clock"
	"paceline/resources/host/watch"
)

// leaseLoop gives the lease its ticks.
func (e *Executor) leaseLoop() {
	for wait := time.Duration(0); clock.Await(e.ctx, e.kick, beat.Before(wait)); {
		e.mu.Lock()
		if e.closing {
			e.mu.Unlock()
			return
		}
		e.stepLease(leaseTick{})
		now := e.now()
		wait = min(e.lease.wake(now).Sub(now), e.expireTickets())
		e.mu.Unlock()
	}
}

// stepLease takes an event of the lease in and does what follows; e.mu is held.
func (e *Executor) stepLease(ev leaseEvent) {
	if e.closing {
		return
	}
	due := e.lease.step(e.now(), ev)
	e.suspendMonitors()
	if why := due.paused; why != "" {
		e.log.Warn("no operations run until the coordinator opens a new session", "cause", why)
		e.j.note(Entry{Kind: KindPause, Reason: why})
		e.voidAll("refused: " + why)
	}
	if due.closed != "" {
		e.dropSession(due.closed)
	}
	if x := due.cutOff; x != nil {
		e.log.Error("this node is isolated and acts without a coordinator", "cause", x.why)
		e.j.note(Entry{Kind: KindCutOff, Reason: x.why})
		e.cutOffWas = x.why
		e.voidAll("this node was isolated before the operation started: " + x.why)
		e.hold(*x)
		ctx, cancel := context.WithCancel(e.ctx)
		e.stopAlone = cancel
		e.wg.Go(func() { e.actAlone(ctx, *x) })
	}
	if _, fresh := ev.(leaseHello); fresh && e.endStopAll != nil {
		e.endStopAll(ErrCoordinatorBack)
	}
	switch ev.(type) {
	case leaseHello, leasePolicy:
		watch.Wake(e.kick)
		e.informed.Notify()
	}
}

// leaseObstacle says why nothing may be begun now; empty if it may. e.mu is held.
func (e *Executor) leaseObstacle() string { return e.lease.obstacle(e.now()) }

func (e *Executor) voidAll(why string) {
	for _, name := range e.names() {
		e.void(e.resources[name], why)
	}
}

// actAlone carries the policy of a cut-off node out, until all is stopped or ctx ends because a coordinator is back.
func (e *Executor) actAlone(ctx context.Context, c cutOff) {
	switch c.how {
	case PolicyFreeze, PolicyIgnore:
		return
	case PolicySuicide:
		if e.cfg.Suicide != nil && slices.ContainsFunc(e.active(), func(a Active) bool { return !a.Unmanaged }) {
			e.cfg.Suicide(c.why)
		}
	}
	goals := stopEverything // also after suicide: whatever the hook does, nothing is left running
	if c.how == PolicyDemote {
		goals = demoteOrStop
	}
	pause := stopRetryMin
	for ctx.Err() == nil {
		err := e.selfStop(ctx, c.why, e.sparing(goals))
		if err == nil {
			e.stoppedAll(c.why + "; all its resources are stopped")
		}
		if err == nil || ctx.Err() != nil {
			return
		}
		e.log.Error("this node is isolated and could not stop all its resources", "cause", err)
		if e.cfg.StopFailed != nil {
			e.cfg.StopFailed(err.Error())
		}
		clock.Sleep(ctx, pause)
		pause = min(2*pause, stopRetryMax)
	}
}

// demoteOrStop is the goal under no-quorum-policy=demote. An instance that is starting or has failed is stopped: its role is not known.
func demoteOrStop(a Active) transition.StopGoal {
	switch {
	case a.Unmanaged, !promotable(a), a.Role == RoleUnsure:
		return stopEverything(a)
	case a.Role == RolePromoted:
		return transition.GoalDemote
	}
	return transition.GoalKeep
}

func promotable(a Active) bool {
	if a.Promotable || a.Role == RolePromoted {
		return true
	}
	for _, k := range []string{"promoted-max", "promoted_max", "master-max", "master_max"} {
		if a.Action.Meta[k] != "" {
			return true
		}
	}
	return settings.True(a.Action.Meta["promotable"], false)
}
