package scheduler

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// ownsUnit reports whether the cluster has taken a unit over from its package, which may have started it on any node. Its probes precede
// the starts of what it depends on, so that a process from before those starts is restarted and not adopted.
func (w *world) ownsUnit(r *rsc) bool {
	return r.agent.Class == "systemd" && (w.flag(r, cib.MetaClusterStartOnly, false) || w.flag(r, cib.MetaDisableAtBoot, false))
}

// separateStrays treats the copies of such a unit, or of a connection, that probes have found beside the monitored one as remainders. They are
// stopped, and have no effect on its placement or its dependents.
func (w *world) separateStrays() {
	for _, r := range w.all {
		if len(r.running) < 2 || !w.ownsUnit(r) && (!r.isRemote || r.partialTo != nil) || !r.managed || r.failed || r.inClone() != nil || r.meta["multiple-active"] != "" {
			continue
		}
		monitored := func(n *node) bool {
			return slices.ContainsFunc(r.hist.on(n), func(k *record) bool { return k.interval > 0 && k.rc == rcOK })
		}
		strays := lists.WithoutFunc(r.running, monitored)
		if len(strays) != len(r.running)-1 || slices.ContainsFunc(r.running, func(n *node) bool { return !n.online || n.unclean || n.maintenance }) {
			continue
		}
		for _, n := range strays {
			n.running = lists.Without(n.running, r)
		}
		r.running, r.dangling = lists.Without(r.running, strays...), append(r.dangling, strays...)
	}
}
