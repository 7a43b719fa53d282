package executor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paceline/fencing"
)

// accessWait is how long the queries for this node's storage access may take around an order to a power device.
const accessWait = 2 * time.Second

// FenceAlone runs a fence order that no coordinator gave: the takeover of two (safety rule 5), where nobody leads. The caller
// answers for its right to fence, and is asked before the device runs whether a delayed order is still due; the order's delay, budget and line
// in the truth journal are as ever. An order during whose delay this node stood still longer than its lease is void (rule
// 10). It returns nil when the device confirmed the action.
//
// A node whose storage was revoked keeps running, and must not fence back. So it queries its own access at the revokers after each order,
// and before one that is delayed or goes to such a device: of two nodes that fence each other, at least one then notices.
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
		// This query must not postpone the order, whose time decides the race. runDevice gets its result from e.revoked.
		defer time.AfterFunc(o.Delay-accessWait, func() { _ = e.checkAccess(ctx, o, o.Budget/4, revokers) }).Stop()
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

// checkAccess fails once a device has reported this node's access as revoked, until the next session. A device that does not respond within the
// limit must not prevent a takeover by another.
func (e *Executor) checkAccess(ctx context.Context, o fencing.Order, limit time.Duration, revokers []fencing.Device) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, d := range revokers {
		if e.fenceResult(o, e.cfg.Fence(ctx, fencing.Order{Device: d, Action: fencing.Status, Target: e.cfg.Node})).PowerOff() {
			e.revoked.Store(true)
		}
	}
	if e.revoked.Load() {
		return errors.New("this node has lost its own access to the shared storage, so the other node may have taken over: reboot this one")
	}
	return nil
}
