package executor

import "paceline/fencing"

// HoldLease keeps this node from acting on no-quorum-policy for one more lease. The caller guarantees that no other node can start
// what runs here before a device has fenced this node (coordinator.Takeover.HoldsLease), and calls again as long as that is so.
//
// A hold is not a renewal. When the lease expires it freezes: resources keep running, no operation begins, and the node
// is not Tied, so poison pills still count for it. Tickets expire independently. A hold has no effect once the node has acted on the loss
// of its lease.
//
// A node that the revokers have fenced keeps running. With any, the hold therefore counts from the last proof of its storage access,
// which this call polls for, and ends when the access is found revoked.
func (e *Executor) HoldLease(revokers ...fencing.Device) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var hold leaseHold
	if len(revokers) > 0 {
		hold.age = e.now().Sub(e.access.proven)
		if !e.closing && !e.isRevoked() && e.now().After(e.access.nextPoll) {
			e.wg.Go(e.beginAccessQuery(e.ctx, e.lease.lease, revokers))
		}
	}
	e.stepLease(hold)
}

// Frozen reports whether the lease has run out while it was held, or is within its grace.
func (e *Executor) Frozen() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.lease.frozen
}

// Policy returns the last coordinator's policy. It must not be changed.
func (e *Executor) Policy() Policy {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.lease.policy
}

// NextPolicy returns a channel that is closed when the next policy arrives.
func (e *Executor) NextPolicy() <-chan struct{} { return e.informed.Next() }
