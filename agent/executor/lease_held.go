package executor

// Held reports whether this node's resources depend on HoldLease. A hold is not persisted, so it ends with the daemon.
func (e *Executor) Held() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.lease.acted == "" && (e.lease.frozen || e.now().Sub(e.lease.held) < e.lease.lease)
}
