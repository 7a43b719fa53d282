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
	arrived := e.now()
	if o.Delay > 0 {
		select {
		case <-time.After(o.Delay):
		case <-ctx.Done():
			return ctx.Err()
		case <-e.ctx.Done():
			return errClosing
		}
		if !due() {
			return fmt.Errorf("refused: %s came back during the fencing delay of %v", o.Target, o.Delay)
		}
	}
	err := e.runDevice(ctx, o, func() string {
		if paused := e.now().Sub(arrived) - o.Delay; paused > max(e.lease.lease, LeaseMin) {
			return fmt.Sprintf("this node was paused for %v, longer than its lease", paused)
		}
		return ""
	})
	e.mu.Lock()
	defer e.mu.Unlock()
	e.fenced(o, arrived, err) // a coordinator that was elected meanwhile waits for the result
	return err
}
