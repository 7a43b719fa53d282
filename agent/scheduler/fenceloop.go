package scheduler

import (
	"slices"
	"time"
)

// refenceWindow is how soon after a fencing the same failure counts as a recurrence: a server's boot time, with a margin.
const refenceWindow = 15 * time.Minute

// isFencingLoop reports whether a node's last two fencings had the same cause as this failure, each within refenceWindow of the next: a
// third would not help. That remains so until an operator cleans up the failure.
func (w *world) isFencingLoop(n *node, why string, k *record) bool {
	after := w.now
	if at := k.changed(); at > 0 {
		after = time.Unix(at, 0)
	}
	found := 0
	for _, e := range slices.Backward(w.cib.Status.Fencing) {
		if e.Target != n.name || e.State != "ok" || e.Action != "reboot" && e.Action != "off" {
			continue
		}
		if e.Cause != why || after.Sub(time.UnixMilli(e.Completed)) > refenceWindow {
			return false
		}
		if found++; found == 2 {
			return true
		}
		after = time.UnixMilli(e.Started)
	}
	return false
}
