package executor

import (
	"context"
	"errors"
	"time"

	"paceline/fencing"
)

// Storage fencing leaves its target running, and does not tell it. So one of two nodes that has no coordinator polls its own access at
// the devices that can revoke it (the revokers). It holds its lease only on a recent "on", and gives no fence order after an "off".

const (
	// accessWait is how long the query after an order to a power device may take.
	accessWait = 2 * time.Second
	// accessPause is the least time between a query and the next poll, in which a fence order gets the device.
	accessPause = 100 * time.Millisecond
)

// access is what this node has learned about its storage access.
type access struct {
	revoked  time.Time // when the last query began that a revoker answered with "off"
	proven   time.Time // likewise, that all answered with "on"; zero once revoked
	nextPoll time.Time
	cancel   context.CancelFunc // of the latest query
}

// isRevoked reports whether this node has found itself fenced since a coordinator last renewed its lease. A coordinator that accepts
// the node unfences it again. e.mu is held.
func (e *Executor) isRevoked() bool { return e.access.revoked.After(e.lease.renewed) }

// beginAccessQuery cancels an earlier query, because a switch may take one login at a time. It is called with e.mu held, and the function that it
// returns without. A revoker that does not respond within the limit proves nothing, and does not prevent a takeover by another device.
func (e *Executor) beginAccessQuery(ctx context.Context, limit time.Duration, revokers []fencing.Device) (run func()) {
	a, began := &e.access, e.now()
	if a.cancel != nil {
		a.cancel()
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	a.cancel, a.nextPoll = cancel, began.Add(limit)
	return func() {
		defer cancel()
		on, off := true, false
		for _, d := range revokers {
			o := fencing.Order{Device: d, Action: fencing.Status, Target: e.cfg.Node}
			r := e.fenceResult(o, e.cfg.Fence(ctx, o))
			on, off = on && r.OK, off || r.PowerOff()
		}
		e.mu.Lock()
		defer e.mu.Unlock()
		if ctx.Err() == nil {
			a.nextPoll = e.now().Add(accessPause)
		}
		if off {
			a.proven, a.revoked = time.Time{}, began
		} else if on && !e.isRevoked() {
			a.proven = began
		}
	}
}

// checkAccess queries the revokers, if there are any, and fails if this or an earlier query has found the access revoked. e.mu is held, and
// released meanwhile.
func (e *Executor) checkAccess(ctx context.Context, limit time.Duration, revokers []fencing.Device) error {
	if len(revokers) > 0 {
		run := e.beginAccessQuery(ctx, limit, revokers)
		e.mu.Unlock()
		run()
		e.mu.Lock()
	}
	if e.isRevoked() {
		return errors.New("this node has lost its own access to the shared storage, so the other node may have taken over: reboot this one")
	}
	return nil
}
