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
//
// A node whose storage was revoked keeps running, and must not fence back. So it queries its own access at the revokers after each order,
// and before one that goes to such a device: of two nodes that fence each other, at least one then notices. An order to a power device,
// whose time decides the race, relies on the polls of HoldLease instead, of which there are none in maintenance mode.
// A node that has lost its SBD devices gives no order, because its watchdog may reset it before it can take over.
func (e *Executor) FenceAlone(ctx context.Context, o fencing.Order, due func() bool, revokers ...fencing.Device) error {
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
	arrived, began := e.now(), time.Now()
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
		if e.cfg.Disks != nil && e.cfg.Disks.Proof() != nil {
			return "this node cannot read its SBD devices, so its watchdog is about to reset it"
		}
		return ""
	}, revokers...)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.fenced(o, began, err) // a coordinator that was elected meanwhile waits for the result
	return err
}
