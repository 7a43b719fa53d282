package explorer

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	history "paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/resources"
)

// vmAgents are those for which the scheduler has the rules of virtual machines.
var vmAgents = []string{"ocf:paceline:vm", "ocf:heartbeat:VirtualDomain"}

func isVM(a resources.Agent) bool { return slices.Contains(vmAgents, a.String()) }

// checkOrder checks the groups and mandatory orderings that were configured when the operation was planned, and still are.
func (c *check) checkOrder() {
	l, current := c.leaf, c.cur.leaves[c.leaf.ID]
	if k := l.previous; c.starts() && k != nil && current.previous != nil && !c.exempt(k) && !c.w.plausible(k.service, c.m, false) {
		c.violate(RuleStartOrder, "%s, which precedes it in its group, does not run there", k.ID)
	}
	if k := l.next; c.ends() && c.Operation == resources.Stop && k != nil && current.next != nil && !c.exempt(k) && c.runsBeside(k.service) {
		c.violate(c.stopRule(), "%s, which follows it in its group, still runs there", k.ID)
	}
	for _, o := range c.old.orders {
		if slices.Contains(c.cur.orders, o) {
			c.checkStartOrder(o)
			c.checkStopOrder(o)
			c.checkStorage(o)
		}
	}
}

// stopRule tells the instances of a clone that was created or removed since their start from others.
func (c *check) stopRule() Rule {
	if before := c.w.layout(c.w.states[c.x.ordered]).leafOf(c.service); before != nil && before.single() != c.leaf.single() {
		return RuleRemovedOrder
	}
	return RuleStopOrder
}

// exempt reports whether the cluster cannot, or need not, order its operations with those of a primitive.
func (c *check) exempt(l *leaf) bool {
	return l.bundle != nil || c.cur.leaves[l.ID] == nil || unmanagedAnywhere(c.then, l.ID) || unmanagedAnywhere(c.now, l.ID)
}

// ends reports whether the operation ends a healthy instance or its promoted role.
func (c *check) ends() bool {
	return c.x.healthy() && (c.Operation == resources.Stop || c.Operation == resources.Demote && c.x.promoted)
}

func (c *check) runsBeside(s *service) bool {
	return slices.ContainsFunc(c.m.instances, func(y *instance) bool { return y.service == s && y.number == c.number && y.healthy() })
}

func (c *check) checkStartOrder(o ordering) {
	rises := c.starts() && !o.thenPromoted || c.Operation == resources.Promote && o.thenPromoted
	if !rises || !slices.Contains(c.old.under[o.then], c.leaf) || slices.ContainsFunc(c.old.under[o.first], c.exempt) {
		return
	}
	for _, k := range c.old.under[o.first] {
		if !c.w.plausible(k.service, nil, o.firstPromoted) {
			c.violate(RuleStartOrder, "%s: %s is not up", o.id, k.ID)
		}
	}
}

func (c *check) checkStopOrder(o ordering) {
	if !o.symmetrical || o.partial || !c.ends() || o.firstPromoted != (c.Operation == resources.Demote) || !slices.Contains(c.old.under[o.first], c.leaf) {
		return
	}
	remains := func(y *instance) bool { return y != c.x && (y.promoting || !o.firstPromoted) }
	unnoticed := func(g ghost) bool { // on a node that the cluster has not missed yet
		return g.service == c.service && remains(g.instance) && g.on != c.m && time.Since(g.at) < c.w.lossNoticedWithin() && settings.Online(c.then.NodeState(g.on.name))
	}
	leftRunning := func(m *machine) bool { // the cluster cannot know that an operator has stopped it since
		return c.service.byHand && c.leaf.clone != nil && m.executor == nil && history.On(c.then.NodeState(m.name), c.leaf.ID).MayBeActive()
	}
	justCrashed := func(m *machine) bool { // no monitor has found that yet
		return slices.ContainsFunc(m.instances, func(y *instance) bool {
			f := history.On(c.then.NodeState(m.name), y.resource)
			return y.service == c.service && y.crashed && remains(y) && f.MayBeActive() && f.State != history.Failed
		})
	}
	if slices.ContainsFunc(c.w.running(c.service), remains) || slices.ContainsFunc(c.w.machines, justCrashed) ||
		slices.ContainsFunc(c.w.members, leftRunning) || slices.ContainsFunc(c.w.ghosts, unnoticed) || slices.ContainsFunc(c.old.under[o.then], c.exempt) {
		return
	}
	for _, k := range c.old.under[o.then] {
		for _, y := range c.w.running(k.service) {
			// As in Pacemaker, what migrates keeps running, and so does what is on another node than a clone instance.
			excused := c.old.migrates(k) || c.leaf.clone != nil && y.on != c.m
			excused = excused || y.guest == c.m.name                                                                                                               // what runs in a guest stops before its container
			excused = excused || y.on.host != nil && (y.on.fenceable || y.on.containerFailed() || y.on.isDetached(c.then) || c.old.ticketFences && c.w.ticketLost) // the stop of a guest's container is its fencing
			unreachable := y.isLeftRunning() || c.isDisconnected(y.on)
			excused = excused || unreachable && (len(c.leaf.ancestors) > 0 && k.clone != nil || c.recoversGroup()) // left running, like an unmanaged one
			// A removed name that is left running holds no configured resource: docs/reference/operations.md.
			removed := baseID(y) != k.ID || k.clone == nil && y.resource != k.ID // the latter was an instance of a unique clone
			excused = excused || removed && (unreachable || slices.ContainsFunc(c.w.running(k.service), (*instance).isLeftRunning) || c.isLeftOnRecord(y) || !c.w.wasOrdered(baseID(y), o))
			// What the connection needs is recovered first: docs/how-to/remote-nodes.md.
			excused = excused || slices.ContainsFunc(c.old.list, c.awaitsForConnection) && (!isConnected(c.then) || !isConnected(c.now)) && c.stopsThroughRemote(k, y)
			heldElsewhere := len(c.leaf.ancestors) > 0 && k.clone != nil && y.on != c.m
			excused = excused || (heldElsewhere || c.recoversGroup()) && c.old.freezes && c.w.ticketLost // what is frozen is blocked
			excused = excused || (heldElsewhere || c.recoversGroup() || len(c.leaf.ancestors) > 0 && c.w.ticketLost) && slices.ContainsFunc(c.old.dependents(k), c.mayBeBlocked)
			excused = excused || (c.recoversGroup() || len(c.leaf.ancestors) > 0 && c.w.ticketLost) && slices.ContainsFunc(append(c.old.dependents(k), k), c.isBlockedByCopy)
			excused = excused || c.recoversGroup() && slices.ContainsFunc(c.then.Status.Nodes, func(st *cib.NodeState) bool { return st.Join == "pending" }) // a blocked probe blocks that stop
			excused = excused || len(c.leaf.ancestors) > 0 && c.w.ticketLost && y.guest != "" && slices.ContainsFunc(c.old.list, c.exempt)                   // another site waits for the group
			if !excused && y.healthy() && (y.promoted || !o.thenPromoted) {
				c.violate(c.stopRule(), "%s: %s still runs on %s", o.id, k.ID, y.on.name)
			}
		}
	}
}

// awaitsForConnection reports whether the connection needs a primitive that is the one being stopped, or must stop after it.
func (c *check) awaitsForConnection(l *leaf) bool {
	return c.old.connectionNeeds(l) && (l == c.leaf || c.m.name != remoteNode && slices.Contains(c.old.dependents(l), c.leaf))
}

// isDisconnected reports whether a machine is that of a remote node, which has had no connection since the plan.
func (c *check) isDisconnected(m *machine) bool {
	return !m.member && m.host == nil && !isConnected(c.then) && !isConnected(c.now)
}

// isLeftOnRecord reports whether a stopped daemon has left the resource of an instance running, as far as the cluster knows.
func (c *check) isLeftOnRecord(x *instance) bool {
	return slices.ContainsFunc(c.w.members, func(m *machine) bool {
		st := c.then.NodeState(m.name)
		return (m.executor == nil || !settings.Online(st)) && history.On(st, x.resource).MayBeActive()
	})
}

// stopsThroughRemote reports whether an instance is on the remote node, or may have to stop after one that is.
func (c *check) stopsThroughRemote(l *leaf, x *instance) bool {
	before := c.old.dependents(l)
	far := c.w.machine(remoteNode).runningOn(l.service)
	demotesFirst := far != nil && far.promoted || history.On(c.then.NodeState(remoteNode), l.ID).State == history.Promoted // a clone stops no instance before its demotions
	if ordered, _ := c.old.Meta(l.Resource, l.ancestors, "ordered"); ordered == "true" || x.on.name == remoteNode || x.on.name == retiredMachine || demotesFirst {
		before = append(before, l)
	}
	return slices.ContainsFunc(before, func(k *leaf) bool {
		return c.w.machine(remoteNode).runningOn(k.service) != nil || history.On(c.then.NodeState(remoteNode), k.ID).MayBeActive()
	})
}

// isConnected reports whether the connection to the remote node is on record as working, from a member that is online.
// The lost target of a migration may have taken it over.
func isConnected(c *cib.CIB) bool {
	r, _ := settings.RemoteNodeByName(c, remoteNode)
	if len(r.Via) == 0 || r.Lost {
		return false
	}
	via := c.NodeState(r.Via[0])
	f := history.On(via, remoteNode)
	return settings.Online(via) && (!f.MigratedAway() || settings.Online(c.NodeState(f.Last.MigrateTarget)))
}

// wasOrdered reports whether a name and an order constraint were ever configured together. A removed name stops as it was last configured.
func (w *world) wasOrdered(name string, o ordering) bool {
	for _, state := range w.states {
		if l := w.layout(state); l.leaves[name] != nil && slices.ContainsFunc(l.orders, func(k ordering) bool { return k.id == o.id }) {
			return true
		}
	}
	return false
}

// isDetached reports whether a guest's connection was stopped, for a migration or by an isolated host. Its resources end with the container:
// docs/how-to/remote-nodes.md.
func (m *machine) isDetached(c *cib.CIB) bool {
	return (m.w.migrated || m.host.fenceable || m.w.faulted) && len(settings.ActiveOn(c, m.name)) == 0
}

// containerFailed reports whether a guest's container has failed. Its stop may have to follow the operation that is checked.
func (m *machine) containerFailed() bool {
	return slices.ContainsFunc(m.host.instances, func(x *instance) bool { return x.guest == m.name && !x.healthy() })
}

// isBlockedByCopy reports whether a second copy, from an operator or a former clone, may keep a resource from stopping.
func (c *check) isBlockedByCopy(x *leaf) bool {
	policy, _ := c.old.Meta(x.Resource, x.ancestors, "multiple-active")
	copies := 0 // one that has crashed counts until it is stopped
	for _, m := range c.w.machines {
		if slices.ContainsFunc(m.instances, func(y *instance) bool { return y.service == x.service }) {
			copies++
		}
	}
	return policy == "block" && (x.service.byHand || x.single() && max(copies, len(c.w.running(x.service))) > 1)
}

// recoversGroup reports whether a member of the operation's group has failed. Its recovery does not wait for a dependent that cannot stop.
func (c *check) recoversGroup() bool {
	return len(c.leaf.ancestors) > 0 && slices.ContainsFunc(c.old.under[c.leaf.ancestors[0].ID], func(x *leaf) bool { return x.service.disturbed })
}

func (c *check) mayBeBlocked(x *leaf) bool { return x.service.disturbed || c.exempt(x) }

// checkStorage treats what a virtual machine is ordered after and colocated with as its storage, unless that migrates itself.
func (c *check) checkStorage(o ordering) {
	together := func(k colocation) bool {
		return k.resource == o.then && k.with == o.first && k.score == "INFINITY" && k.role+k.withRole+k.attribute == ""
	}
	if !o.symmetrical || o.partial || o.firstPromoted || c.old != c.cur || !slices.ContainsFunc(c.old.colocations, together) {
		return
	}
	for _, storage := range c.old.under[o.first] {
		for _, vm := range c.old.under[o.then] {
			switch {
			case !slices.Contains(vmAgents, vm.Agent.String()) || c.old.migrates(storage) || c.exempt(storage) || c.exempt(vm):
			case c.w.ticketLost && (vm.service.disturbed || slices.ContainsFunc(c.old.dependents(vm), c.mayBeBlocked)):
				// another site waits for the storage, so a VM that cannot stop does not hold it
			case c.leaf == storage && slices.ContainsFunc(c.others(), func(y *instance) bool { return y.on == c.m }): // one instance is enough
			case c.leaf == storage && c.ends() && c.Operation == resources.Stop && c.m.runningOn(vm.service) != nil && !vm.service.byHand:
				c.violate(RuleStorage, "%s still runs there", vm.ID)
			case c.leaf == vm && c.Operation == resources.MigrateTo && !c.w.plausible(storage.service, c.w.machine(c.Meta["migrate_target"]), false):
				c.violate(RuleStorage, "%s does not run on %s", storage.ID, c.Meta["migrate_target"])
			}
		}
	}
}

// checkRemovedOrder checks that the members of a group stop in the order in which they were started, although they were deleted or renamed.
func (c *check) checkRemovedOrder() {
	movedByHand := func(y *instance) bool {
		return y.foreign && !y.unseen && y.running() && !y.sick && y.ordered < c.Revision
	}
	for _, y := range c.m.instances {
		if c.Operation == resources.Stop && c.x != nil && y.uses == c.service && movedByHand(c.x) && movedByHand(y) {
			c.violate(RuleRemovedOrder, "%s, which was moved there with it, still runs", y.resource)
		}
	}
	replaced := func(z *instance) bool { // its new name has started in another place while maintenance held it, and the group uses that
		return z != c.x && z.service == c.service && z.number == c.number && z.running()
	}
	if !c.ends() || c.Operation != resources.Stop || c.leaf == nil && slices.ContainsFunc(c.m.instances, replaced) {
		return
	}
	for _, y := range c.m.instances {
		if y.uses != c.service || y.ordered < c.x.ordered && c.w.layout(c.w.states[c.x.ordered]).isIndependent(y.service, c.service) || y.number != c.number || !y.healthy() || unmanagedOn(c.now, baseID(y), c.m.name) {
			continue
		}
		if slices.ContainsFunc(c.w.machines, func(k *machine) bool {
			recorded := k.runningOn(y.service) != nil || !k.powered && k.member || y.service.paused != nil || y.service.disturbed // the cluster cannot know that it has ended
			st := c.then.NodeState(k.name)
			away := k.runningOn(y.service) != nil && (k.executor == nil || c.isDisconnected(k)) || k.member && !settings.Online(st) && facts.LeftAlone.Has(st) && slices.Contains(outcome.StillActive(st), y.resource)
			return recorded && c.w.isMaintained(c.now, k) || away && !settings.FencingEnabled(c.then)
		}) {
			continue // a removed resource that is left running holds no configured one: docs/reference/operations.md
		}
		if c.wasReleased(y) && slices.ContainsFunc(c.w.machines, func(k *machine) bool { return c.w.isMaintained(c.then, k) }) {
			continue // an ordering that the operator has ended does not wait for a stop that maintenance blocks
		}
		renamed := c.old.leafOf(c.service)
		if c.old.leaves[baseID(y)] == nil && !c.isAdopted(y) || c.leaf == nil && renamed != nil && renamed.next != nil && renamed.next.service == y.service {
			c.violate(RuleRemovedOrder, "%s, which followed it in its group, still runs there", y.resource)
		}
	}
}

// wasReleased reports whether an instance no longer followed the service in the last configuration that had both.
func (c *check) wasReleased(y *instance) bool {
	for revision := c.Revision; revision > y.ordered; revision-- {
		if l := c.w.layout(c.w.states[revision]); l.leafOf(y.service) != nil && l.leafOf(c.service) != nil {
			return l.isIndependent(y.service, c.service)
		}
	}
	return false
}

// isAdopted reports whether an instance was renamed in maintenance, and is now recorded on this node under its new name only.
func (c *check) isAdopted(y *instance) bool {
	k, st := c.old.leafOf(y.service), c.then.NodeState(c.m.name)
	if k == nil || st == nil {
		return false
	}
	active := func(id string) bool {
		return slices.ContainsFunc(outcome.StillActive(st), func(name string) bool { return cib.BaseID(name) == id })
	}
	return active(k.ID) && !active(baseID(y))
}

// plausible reports whether the cluster can have a reason to consider a service started or promoted: on a machine, or anywhere if on is nil.
func (w *world) plausible(s *service, on *machine, promoted bool) bool {
	fits := func(x *instance) bool { return x.service == s && (x.tainted || x.started && (!promoted || x.promoted)) }
	for _, m := range w.machines {
		if (on == nil || on == m) && slices.ContainsFunc(m.instances, fits) {
			return true
		}
	}
	return slices.ContainsFunc(w.ghosts, func(g ghost) bool { return fits(g.instance) && time.Since(g.at) < w.lossNoticedWithin() })
}

// isIndependent reports whether a service is configured, and does not follow another one in a group.
func (l *layout) isIndependent(s, of *service) bool {
	x := l.leafOf(s)
	for x != nil && x.previous != nil && x.previous.service != of {
		x = x.previous
	}
	return x != nil && x.previous == nil
}
