package scheduler

import (
	"fmt"
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// awaitFormerCopy keeps the service of a removed resource from starting under another name until old has stopped. Unlike the orderings of
// orderFormer, this can last indefinitely, so it needs evidence that the service is the same: other resources of the agent must still recover.
func (w *world) awaitFormerCopy(old *rsc, configured []*rsc) {
	oldBase, _ := splitInstance(old.id)
	for _, r := range configured {
		for _, n := range old.running {
			if r.changedOn.has(n) && w.sameService(r, old, n) { // after an undo, a probe may have found r under the name that was then removed
				w.orderNames(r, old, n)
			}
			sibling := r.base == oldBase && r.inClone() != nil // another instance of its clone competes only for the promotion
			held := slices.DeleteFunc(duplicating(r, old, n), func(a *action) bool { return sibling && a.task != taskPromote })
			if len(held) > 0 && r.base != oldBase && !w.sameService(r, old, n) {
				held = slices.DeleteFunc(held, func(a *action) bool { return !w.mayTakeOver(a, old, n) })
			}
			if len(held) == 0 {
				continue
			}
			if !r.hasStarted() { // its failed probe may have found old
				w.order(w.existing(old, taskStop, n), w.existing(r, taskStop, n), yields)
			}
			for _, a := range held {
				if old.managed {
					w.order(w.existing(old, taskStop, n), a, needsFirst|guards)
				} else if a.need {
					r.formerWhy = w.formerCopyText(old, n)
					a.block(r.formerWhy)
				}
			}
		}
	}
}

// awaitFormerAnswer is awaitFormerCopy for a removed resource whose state is unknown on a node that is away.
func (w *world) awaitFormerAnswer(old *rsc, n *node, configured []*rsc) {
	if !old.removed || w.isNeededToReach(n, old) {
		return
	}
	for _, r := range configured {
		same := w.sameService(r, old, n)
		for _, a := range r.acts {
			if a.need && old.roleIsVacant(a.task) && r.roleIsVacant(a.task) && (same || w.mayTakeOver(a, old, n)) && !w.isNeededToReach(n, r) {
				r.formerWhy = "as " + old.id + ", " + old.unansweredText(n)
				a.block(r.formerWhy)
			}
		}
	}
}

// mayTakeOver reports whether an action of a resource with another definition than old must wait for it all the same. A promotion waits for a
// primary of its agent, unless the two have existed side by side. If n cannot be probed for a new resource, so do any promotion, any first start,
// and the starts with old's agent.
func (w *world) mayTakeOver(a *action, old *rsc, n *node) bool {
	r := a.rsc
	if !n.online && w.unsearched(r, n) && !r.stale.has(n) {
		return !r.isDevice() && !w.isNeededToReach(n, r) && (a.task == taskPromote || r.agent == old.agent || !r.hist.has(func(k *record) bool { return !k.probe() }))
	}
	return a.task == taskPromote && r.agent == old.agent && old.promotedOn.has(n) &&
		!slices.ContainsFunc(r.equivalents(), func(l *rsc) bool { return w.existedBeside(l, old, n) })
}

// existedBeside reports whether the history shows that r is another service than old: it has been active since before old's promotion, or has
// run on old's node. The latter proves nothing if r may have started there while old waited for the maintenance of another node. An old probe
// or stop proves nothing either: a node in standby or offline keeps it while r is deleted.
func (w *world) existedBeside(r, old *rsc, n *node) bool {
	return !sharesService(r, old, n) && r.hist.has(func(k *record) bool {
		return k.node == n && (k.started() || k.task == taskStop) && (n.maintenance || !w.opts.stopRemoved) ||
			r.isRunningOn(k.node) && k.started() && old.hist.has(func(p *record) bool { return p.task == taskPromote && p.follows(k) })
	})
}

// awaitFormerDefinition is awaitFormerCopy for a resource that still runs as it was defined earlier, as when its name was given to another
// service. The others start in the plan that follows its restart.
func (w *world) awaitFormerDefinition(old *rsc) {
	for _, n := range old.running {
		if old.managed || (!old.changedOn.has(n) || old.reloadOn.has(n)) && !slices.Contains(old.otherAgent, n) {
			continue
		}
		for _, r := range w.all {
			if r.removed || !r.primitive() || r.base == old.base {
				continue
			}
			for _, a := range duplicating(r, old, n) {
				if a.need && w.takesOverDefinition(r, old, n) {
					r.formerWhy = fmt.Sprintf("%s still runs with the same parameters on %s, and is not restarted while it is unmanaged or in maintenance", old.id, n.name)
					a.block(r.formerWhy)
				}
			}
		}
	}
}

// takesOverDefinition reports whether r, and no longer old, has the agent and parameters with which old was started on n.
func (w *world) takesOverDefinition(r, old *rsc, n *node) bool {
	agent := old.agent
	if slices.Contains(old.otherAgent, n) {
		agent = old.formerAgent
	}
	return r.agent == agent && slices.ContainsFunc(sinceStop(old, n), func(k *record) bool {
		return k.interval == 0 && !k.failed && k.started() && r.ranWith(w.digestParams(r, n, k.task, 0), k.op) &&
			(agent != old.agent || !old.ranWith(w.digestParams(old, n, k.task, 0), k.op))
	})
}

// duplicating lists the actions of r that would make a second copy of what old is on n. An anonymous clone may start on other nodes.
func duplicating(r, old *rsc, n *node) []*action {
	var out []*action
	if !r.hasStarted() || r.activeTwice() || r.spreads() && !r.isRunningOn(n) {
		out = slices.DeleteFunc(r.acting(taskStart), func(a *action) bool { return r.spreads() && a.node != n })
	}
	if old.role == rolePromoted && r.role != rolePromoted {
		out = append(out, r.acting(taskPromote)...)
	}
	return out
}

// spreads reports whether r is an instance of an anonymous clone that runs on several nodes.
func (r *rsc) spreads() bool { return r.exchangeable() && r.inClone().clone.max > 1 }

// hasStarted reports whether r is active because it was started or found running, and not just because a probe failed.
func (r *rsc) hasStarted() bool {
	return slices.ContainsFunc(r.running, func(n *node) bool { return slices.ContainsFunc(sinceStop(r, n), (*record).started) })
}

// sameService reports whether r has the parameters with which old runs on n (but for reloadable ones), one of its disks, its guest
// node, is a VM with its identity, or has taken over one of its instances. With another agent, there must be parameters, and all must be equal.
func (w *world) sameService(r, old *rsc, n *node) bool {
	guest := w.byName[r.meta["remote-node"]]
	if r.agent == settings.VMAgent && w.paramsOn(r, n)["identity"] == old.id || guest != nil && guest.attrs[facts.Container.Name] == old.id {
		return true
	}
	if slices.ContainsFunc(r.running, func(m *node) bool { return lists.Overlap(r.aliases(m), old.aliases(n)) }) {
		return true
	}
	return settings.DisksConflict(old.runsWith(n).Disks, w.disksOf(r)) || slices.ContainsFunc(old.hist.on(n), func(k *record) bool {
		params := w.digestParams(r, n, k.task, 0)
		return k.interval == 0 && (r.ranWith(params, k.op) && (r.agent == old.agent || len(params) > 0) || r.agent == old.agent && r.canReload(params, k.op))
	})
}

func (w *world) formerCopyText(old *rsc, n *node) string {
	return fmt.Sprintf("the removed resource %s is still active on %s and may be the same service, so it must stop first: %s", old.id, n.name, w.removalRemedy(old, n))
}

// removalRemedy says what ends the wait for a removed resource that the cluster does not stop.
func (w *world) removalRemedy(old *rsc, n *node) string {
	remedy := "set is-managed=true in the resource defaults"
	switch maintained := slices.IndexFunc(old.running, func(m *node) bool { return m.maintenance }); {
	case old.leftOn != nil:
		remedy = "start the daemon there, or if the node is off, run `paceline node fence " + old.leftOn.name + " --confirmed`"
	case old.blocked:
		remedy = "it failed, so stop it manually and then clean it up"
	case !n.online:
		remedy = "start the daemon there before you end the maintenance"
	case w.opts.maintenance:
		remedy = "end maintenance mode"
	case maintained >= 0:
		remedy = "end the maintenance of " + old.running[maintained].name
	case !w.opts.stopRemoved:
		remedy = "set stop-removed-resources=true, or stop it manually and then refresh it"
	case old.maintenance:
		remedy = "set maintenance=false in the resource defaults"
	}
	return remedy
}

// RemovedCopy is a removed resource that the cluster leaves active on a node, because it is unmanaged or cannot be stopped.
type RemovedCopy struct {
	Resource, Node string
	Agent          cib.Agent
}

// Unstopped lists the removed resources that stay active, except for fence devices and connections to remote nodes.
func (r *Result) Unstopped() []RemovedCopy {
	if r.world == nil {
		return nil
	}
	var out []RemovedCopy
	for _, old := range r.world.all {
		if !old.removed || !old.primitive() || old.managed && !slices.ContainsFunc(old.acting(taskStop), (*action).isBlocked) || isRemoteAgent(old.agent) || old.isDevice() {
			continue
		}
		for _, n := range old.running {
			out = append(out, RemovedCopy{Resource: old.id, Node: n.name, Agent: old.agent})
		}
	}
	return out
}
