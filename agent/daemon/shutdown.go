package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"paceline/agent/executor"
	"paceline/resources/host/clock"
)

// departure is a member or remote node that waits for the coordinator to move its resources away.
type departure struct {
	exec *executor.Executor
	log  *slog.Logger
	// released reports whether the node may go. An error means that no coordinator answers, and the result is that of its own log.
	released func(context.Context) (bool, error)
	changed  <-chan struct{} // released may have a new answer; may be nil
}

// await waits until the node is released. It fails when no coordinator has answered for a node lease, or when nothing has happened here for
// longer than the configured timeouts can explain.
func (p departure) await(ctx context.Context) error {
	answered, worked := time.Now(), time.Now()
	for {
		s := p.exec.ShutdownState()
		quiet := max(s.Lease, leaveQuiet)
		ask, cancel := context.WithTimeout(ctx, quiet)
		released, err := p.released(ask)
		cancel()
		if err == nil {
			answered = time.Now()
		}
		if s.Busy {
			worked = time.Now()
		}
		switch {
		case released && (err == nil || time.Since(answered) >= quiet/2): // a lingering voter stays through an election
			return nil
		case err != nil && time.Since(answered) >= quiet:
			return fmt.Errorf("no coordinator has responded for %v: %w", quiet, err)
		case time.Since(worked) > s.Patience+leaveSlack:
			return fmt.Errorf("the coordinator has neither stopped a resource here nor released this node for %v", s.Patience+leaveSlack)
		}
		if !clock.Await(ctx, p.changed, leavePoll) {
			return fmt.Errorf("wait for the resources to stop: %w", ctx.Err())
		}
	}
}

// shutDown returns when nothing more can be stopped here, and reports whether the node was released. What the coordinator does not stop,
// the node stops by itself; a coordinator that returns meanwhile takes over again.
func (p departure) shutDown(ctx context.Context) (released bool) {
	for {
		err := p.await(ctx)
		why := "the cluster no longer counts this node as a member" // as after fencing that only cut its storage off
		switch {
		case ctx.Err() != nil, err == nil && p.exec.Tied():
			return err == nil
		case err != nil:
			why = err.Error()
			p.log.Warn("this node is shutting down and stops its resources without a coordinator", "cause", why)
		}
		switch stop := p.exec.StopAll(ctx, why); {
		case errors.Is(stop, executor.ErrCoordinatorBack):
			p.log.Info("a coordinator is back and continues the shutdown")
			continue
		case stop != nil:
			p.log.Error("resources are still active after the shutdown; the other nodes will treat this node as lost", "err", stop)
		case err != nil:
			p.log.Warn("all managed resources are stopped, but no coordinator has released this node; the other nodes may fence it")
		}
		return err == nil
	}
}
