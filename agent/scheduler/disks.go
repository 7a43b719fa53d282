package scheduler

import (
	"fmt"
	"slices"

	"paceline/agent/cib/settings"
)

// No start opens a disk that another VM or mount still has open, after it was removed or has lost that disk in the configuration.

// holdForDisks orders such a start after the stop of a removed resource, or else blocks it, and reports whether it blocked any. It runs after
// propagation, which decides what restarts and what migrates.
func (w *world) holdForDisks() (held bool) {
	for _, holder := range w.all {
		for _, n := range holder.running {
			disks, stop := w.formerDisks(holder, n), w.existing(holder, taskStop, n)
			for i := 0; len(disks) > 0 && i < len(w.actions); i++ {
				switch a := w.actions[i]; {
				case !w.opensAnew(a, disks) || a.rsc.base == holder.base:
				case holder.removed && a.rsc.agent == holder.agent && a.rsc.spreads() && a.node != n && !a.rsc.hasStarted(): // a renamed clone
				case holder.removed && stop != nil && stop.done() && !a.rsc.hasStarted():
					w.order(stop, a, needsFirst)
				default:
					a.rsc.formerWhy, held = w.diskInUseText(holder, n), true
					a.block(a.rsc.formerWhy)
				}
			}
		}
	}
	return held
}

// opensAnew reports whether an action starts a primitive on a node where it does not have one of the disks open yet. A live migration opens none.
func (w *world) opensAnew(a *action, disks []string) bool {
	r := a.rsc
	if a.task != taskStart || !a.done() || !r.primitive() || r.migrating {
		return false
	}
	wanted := w.disksOf(r)
	if r.isRunningOn(a.node) && r.hasStarted() {
		wanted = withoutDisks(wanted, r.runsWith(a.node).Disks)
	}
	return haveCommon(disks, wanted)
}

func (w *world) diskInUseText(holder *rsc, n *node) string {
	switch {
	case !holder.removed:
		return fmt.Sprintf("%s still uses one of its disks on %s, until it is restarted: run `paceline resource restart %[1]s`", holder.id, n.name)
	case holder.managed:
		return fmt.Sprintf("the removed resource %s still uses one of its disks on %s, and must stop first", holder.id, n.name)
	}
	return fmt.Sprintf("the removed resource %s still uses one of its disks on %s, and must stop first: %s", holder.id, n.name, w.removalRemedy(holder, n))
}

// formerDisks returns the digests of the disks that a VM or a mount has open on n, but no longer has in the configuration.
func (w *world) formerDisks(r *rsc, n *node) []string {
	disks := r.runsWith(n).Disks
	if len(disks) == 0 || r.removed {
		return disks
	}
	return withoutDisks(disks, w.disksOf(r))
}

func (w *world) disksOf(r *rsc) []string {
	return settings.Of(&w.cib.Configuration).DiskDigests(r.conf, r.agent)
}

func withoutDisks(disks, others []string) []string {
	return slices.DeleteFunc(disks, func(d string) bool { return slices.Contains(others, d) })
}

func haveCommon(a, b []string) bool {
	return slices.ContainsFunc(a, func(x string) bool { return slices.Contains(b, x) })
}
