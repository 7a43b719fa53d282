package scheduler

import (
	"slices"

	"paceline/agent/cib/settings"
)

// handoverNode returns the node to which a resource has migrated, while its migrate_from or its stop on the source is still due; else nil.
func (r *rsc) handoverNode() *node {
	switch {
	case !r.migratable:
		return nil
	case r.partialTo != nil && len(r.running) == 2:
		return r.partialTo
	case len(r.running) == 1 && len(r.dangling) == 1:
		if r.dangling[0].operable() {
			return r.running[0]
		}
	}
	return nil
}

// completesMigration reports whether a resource whose migrate_to has succeeded is assigned to the target, even if it now belongs on another node.
// It is already running there: abandoning the migration would restart it, whereas the next plan can migrate it again.
func (w *world) completesMigration(r *rsc) bool {
	to := r.handoverNode()
	if to.usable() && r.guest == nil {
		w.checkOn(r, to) // for others, that follows the placement
	}
	if !to.operable() || r.bans[to] == occupied || r.failed || r.restart ||
		r.next == roleStopped || r.target == roleStopped || to.shutdown {
		return false
	}
	for _, c := range r.withListOfGroup() {
		// Resources that belong together migrate one by one, so they are apart for a while in any case.
		if c.mandatory() && (c.score > 0) != places(c.pri, to, c.attr) && (c.score < 0 || !allMigrate(c.pri)) {
			return false
		}
	}
	if to.stopsServices() {
		return false
	}
	list, _ := w.candidates(r)
	return len(list) > 0 && r.at(list[0]) >= 0 && w.available(r, list[0]) || w.awaitedMigration(r, map[*rsc]bool{}) != "" // else it has to stop anyway
}

// holdApart blocks the start of a resource that was assigned away from its mandatory colocations for a handover, if an ordering restarts it after all.
// The next plan starts it where it belongs.
func (w *world) holdApart() (held bool) {
	for _, r := range w.all {
		if !r.keptForHandover || r.migrating {
			continue
		}
		apart := slices.ContainsFunc(r.withList(), func(c *colocation) bool { return c.score >= infinity && !places(c.pri, r.assigned, c.attr) })
		if start := w.existing(r, taskStart, r.assigned); apart && start.done() {
			start.block("the resources with which it is colocated are on another node")
			held = true
		}
	}
	return held
}

// allMigrate reports whether everything in r can migrate.
func allMigrate(r *rsc) bool {
	return !r.anyLeaf(func(l *rsc) bool { return !l.migratable })
}

// stopsServices reports whether a node is about to stop something that a migrated resource may need, such as its storage.
func (n *node) stopsServices() bool {
	return !n.usable() && slices.ContainsFunc(n.running, func(r *rsc) bool {
		return !r.migratable && !r.isVM() && !r.isDevice() && !isRemoteAgent(r.agent)
	})
}

func (r *rsc) isVM() bool { return r.agent == settings.VMAgent || r.agent.Type == "VirtualDomain" }

// startsOnTargetOf reports whether c has instances and starts one on the target of r, but none on its source, as storage does on a host that returns.
// The migration can wait for that start, unless c also stops an instance: that comes after the migration, and before the start.
func startsOnTargetOf(c, r *rsc) bool {
	return c.hasInstances() && needsAny(c, taskStart, r.assigned) && !needsAny(c, taskStart, r.current())
}

// needsAny reports whether a primitive in r needs the task on n, or on any node if n is nil.
func needsAny(r *rsc, task string, n *node) bool {
	return slices.ContainsFunc(leafActions(r, task), func(a *action) bool { return a.need && (n == nil || a.place() == n) })
}
