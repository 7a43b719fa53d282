package executor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paceline/fencing"
)

// FenceAlone runs a fence order that no coordinator gave: the takeover of two (safety rule 5), where nobody leads. The caller
// answers for its right to fence, and is asked before the device runs whether a delayed order is still due; the order's delay, budget and line
// in the truth journal are as ever. An order during whose delay this node stood still longer than its lease is void (rule
// 10). It returns nil when the device confirmed the action.
func (e *Executor) FenceAlone(ctx context.Context, o fencing.Order, due func() bool) error {
	if o.Target == e.cfg.Node {
		return errors.New(againstItself)
	}
	if e.cfg.Fence == nil {
		return errNoFence
	}
	if o.Budget <= 0 || o.Delay < 0 {
		return errors.New("the request has no valid timeout")
	}
	defer e.countFencing()()
	arrived, lease := e.leaseTime()
	if o.Delay > 0 {
		select {
		case <-time.After(o.Delay):
		case <-ctx.Done():
			return ctx.Err()
		case <-e.ctx.Done():
			return errClosing
		}
	}
	if !due() && o.Delay > 0 {
		return fmt.Errorf("refused: %s came back during the fencing delay of %v", o.Target, o.Delay)
	}
	e.beginFence(o)
	var err error
	if now, _ := e.leaseTime(); now.Sub(arrived)-o.Delay > lease {
		err = fmt.Errorf("refused: this node was paused for %v, longer than its lease", now.Sub(arrived)-o.Delay)
	} else {
		ctx, cancel := context.WithTimeout(ctx, o.Budget)
		defer cancel()
		err = e.cfg.Fence(ctx, o)
	}
	end := Entry{Kind: KindFenceEnd, Fence: fenceLine(o)}
	end.Fence.OK = err == nil
	if err != nil {
		end.Reason = err.Error()
	}
	e.j.note(end)
	return err
}

// leaseTime returns the time as the lease counts it, and the lease: the shortest allowed while no coordinator has stated one.
func (e *Executor) leaseTime() (time.Time, time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.now(), max(e.lease.lease, LeaseMin)
}
