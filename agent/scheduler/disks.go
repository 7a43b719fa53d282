package scheduler

import (
	"fmt"
	"slices"
	"strings"

	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/resources/host/diskaccess"
)

// No start opens a disk beside another VM or mount that still has it in a way that is no longer configured: that one was removed, has lost
// the disk, or now opens it differently. The checks of a commit keep apart what is configured.

// holdForDisks orders such a start after the stop of a removed resource, or else blocks it, and reports whether it blocked any. It runs after
// propagation, which decides what restarts and what migrates.
func (w *world) holdForDisks() (held bool) {
	for _, holder := range w.all {
		for _, n := range slices.Concat(holder.running, holder.unanswered) {
			disks, stop := w.formerDisks(holder, n), w.existing(holder, taskStop, n)
			for i := 0; len(disks) > 0 && i < len(w.actions); i++ {
				switch a := w.actions[i]; {
				case !w.opensAnew(a, disks) || a.rsc == holder:
				case holder.removed && stop.done() && !a.rsc.hasStarted():
					w.order(stop, a, needsFirst|guards)
				default:
					a.rsc.formerWhy, held = w.diskInUseText(holder, n), true
					a.block(a.rsc.formerWhy)
				}
			}
		}
	}
	return held
}

// orderReaders lets a read-only mount start only after the probes of all readers of its disk, which fail if an operator has mounted it writable.
func (w *world) orderReaders() {
	probes, starts := map[string][]*action{}, map[string][]*action{}
	for _, r := range w.all {
		for _, d := range w.disksOf(r) {
			for _, a := range r.acts {
				switch {
				case !strings.HasSuffix(d, string(diskaccess.ReadOnly)):
				case a.task == taskStart:
					starts[d] = append(starts[d], a)
				case a.isProbe() && a.node.online && a.node.kind != kindGuest:
					probes[d] = append(probes[d], a)
				}
			}
		}
	}
	for _, d := range lists.SortedKeys(starts) {
		w.orderEach(probes[d], starts[d], 0)
	}
}

// opensAnew reports whether an action starts a primitive on a node where it does not have one of the disks open yet. A live migration opens none.
func (w *world) opensAnew(a *action, disks []string) bool {
	r := a.rsc
	if a.task != taskStart || !a.done() || !r.primitive() || r.migrating {
		return false
	}
	wanted := w.disksOf(r)
	if r.isRunningOn(a.node) && r.hasStarted() {
		for _, own := range r.runsWith(a.node).Disks {
			wanted = slices.DeleteFunc(wanted, func(d string) bool { return strings.HasPrefix(d, own) }) // exclusive access includes the others
		}
	}
	return settings.DisksConflict(disks, wanted)
}

func (w *world) diskInUseText(holder *rsc, n *node) string {
	switch {
	case slices.Contains(holder.unanswered, n):
		return holder.id + " may still use one of its disks: " + holder.unansweredText(n)
	case holder.failed:
		return fmt.Sprintf("%s has failed on %s, where it still uses one of its disks, and must stop first", holder.base, n.name)
	case !holder.removed:
		return fmt.Sprintf("%s still uses one of its disks on %s until it is restarted, which requires that it is managed and not in maintenance: "+
			"run `paceline resource restart %[1]s`", holder.base, n.name)
	case holder.managed:
		return fmt.Sprintf("the removed resource %s still uses one of its disks on %s, and must stop first", holder.id, n.name)
	}
	return fmt.Sprintf("the removed resource %s still uses one of its disks on %s, and must stop first: %s", holder.id, n.name, w.removalRemedy(holder, n))
}

// formerDisks returns the digests of the disks that a VM or a mount has open on n, but no longer has in the configuration.
func (w *world) formerDisks(r *rsc, n *node) []string {
	disks := r.runsWith(n).Disks
	for i := 0; r.failed && i < len(disks); i++ {
		disks[i] = strings.TrimSuffix(disks[i], string(diskaccess.ReadOnly)) // a failed reader may have been found writable
	}
	if len(disks) == 0 || r.removed {
		return disks
	}
	return lists.Without(disks, w.disksOf(r)...)
}

func (w *world) disksOf(r *rsc) []string {
	return settings.Of(&w.cib.Configuration).DiskDigests(r.conf, r.agent)
}
