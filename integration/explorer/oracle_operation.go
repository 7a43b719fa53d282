package explorer

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/coordinator"
	"paceline/fencing"
	"paceline/resources"
)

// observed is what the oracles remember of a run.
type observed struct {
	faulted           bool // a fault has been injected
	fenced            bool // a running machine has been fenced
	unwatched         bool // something was changed by hand, and the monitors may not have run since
	wasImpaired       bool // the last settle ended with work left to do
	ticketLost        bool // the ticket has been revoked
	migrated          bool // a migration has begun
	transitions       int
	stopFailedInGuest bool
	lastInput         *cib.CIB // of the newest transition
	requests          int      // to the API
	openRequests      int
	inFlight          int // operations, without recurring monitors
	probes            int // those of them that are probes
	lastActivity      time.Time
	lastChange        time.Time     // of what runs
	reactionBy        time.Time     // see expectReaction
	lastCause         uint64        // the revision at the last command or fault
	lastCauseAt       time.Time     // of the last command or fault
	lastFlap          time.Time     // when a start was last followed by an injected crash, whose recovery gets its own time
	blip              time.Duration // see isBlipping
	powerCutAt        time.Time     // the last one
	soundAtCut        bool          // all other members were online then, and all devices worked
	failures          []uint64      // the revisions after which the coordinator has recorded one
	episode           []change      // since the cluster was last at rest
	stepBegins        int           // the index in episode of the current step's first change
	neutral           bool          // the current step must change nothing
}

// check is the judgment of one operation as it begins.
type check struct {
	*operation
	w         *world
	x         *instance // what runs in its place; may be nil
	then, now *cib.CIB  // when it was planned, and now
	old, cur  *layout   // of then and now
	leaf      *leaf     // in old
}

func (c *check) violate(rule Rule, format string, args ...any) {
	c.w.violate(rule, c.then, "%s of %s on %s: %s", c.Operation, c.Resource, c.m.name, fmt.Sprintf(format, args...))
}

// starts reports whether the operation creates an instance.
func (c *check) starts() bool { return c.Operation == resources.Start && !c.x.running() }

// others lists the service's other instances that the cluster could know of.
func (c *check) others() []*instance {
	return slices.DeleteFunc(c.w.running(c.service), func(y *instance) bool {
		watched := settings.Online(c.then.NodeState(y.on.name)) && !unmanagedOn(c.then, c.leaf.ID, y.on.name)
		watched = watched && (!y.on.upgraded || !c.old.NodeTrue(c.then.NodeByName(y.on.name), c.then.NodeState(y.on.name), "standby"))
		watched = watched || y.leftBehind && !y.secondCopy
		// Without fencing, the cluster only assumes that an unreachable node has stopped its resources: docs/explanation/failover.md.
		held := slices.ContainsFunc(y.on.instances, func(z *instance) bool { return z.selfStop != nil && z.selfStop.failure != "" }) // by a failed self-stop
		assumed := !settings.FencingEnabled(c.then) && y.on.fenceable && (y.tainted || held || y.on.operations > 0 || y.on.executor == nil)
		assumed = assumed && (!y.leftBehind || y.byHand || y.on.executor != nil) // but it knows what a daemon has left running
		assumed = assumed && (!y.leftBehind || !y.unprobed)                      // and it waits for a node whose probe is due
		// What is renamed and also given other parameters in maintenance counts as another service: docs/reference/operations.md.
		y.unseen = y.unseen || y.place != c.place && baseID(y) != c.leaf.ID &&
			slices.ContainsFunc(c.w.running(c.service), func(z *instance) bool {
				return c.w.isMaintained(c.then, z.on) || z.isLeftRunning() || c.isLeftOnRecord(z)
			})
		y.unseen = y.unseen || y.place != c.place && baseID(y) != c.leaf.ID && // and so does what a fault or a frozen dependent keeps from stopping
			(c.w.faulted || slices.ContainsFunc(c.old.dependents(c.leaf), func(x *leaf) bool { return unmanagedAnywhere(c.then, x.ID) || c.old.freezes && c.w.ticketLost }))
		redefined := y.unseen && y.place != c.place && (c.Operation != resources.Promote || y.foreign || baseID(y) == c.leaf.ID)
		return y == c.x || redefined || y.byHand && (!watched || y.ordered >= c.Revision) || assumed || c.old.isUnsearched(c.then, y)
	})
}

// endsUnrecognizedName reports whether the stop of a removed resource hits its service, which was started with another name and other parameters
// while maintenance held that stop. The cluster takes it for another service, and a monitor must notice its end: docs/reference/operations.md.
func (c *check) endsUnrecognizedName() bool {
	return c.Operation == resources.Stop && c.leaf == nil && c.x.running() && c.x.resource != c.Resource && c.x.mode != c.Params["mode"] &&
		slices.ContainsFunc(c.w.machines, func(m *machine) bool { return m != c.m && c.w.isMaintained(c.w.states[c.x.ordered], m) })
}

// checkOperation is called when an operation begins. x is what runs in its place.
func (w *world) checkOperation(op *operation, x *instance) {
	if w.checkHandover(op, x); !op.changes() || op.Agent.Class == "stonith" {
		return
	}
	id := cib.BaseID(op.Resource)
	c := &check{operation: op, w: w, x: x, then: w.states[op.Revision], now: w.state()}
	c.old, c.cur = w.layout(c.then), w.layout(c.now)
	c.leaf = c.old.leaves[id]
	w.migrated = w.migrated || op.Operation == resources.MigrateTo
	if op.Revision == 0 {
		if !op.m.fenceable && w.term != nil && w.term.sessions[op.m.name] != nil && !op.m.blocked {
			c.violate(RuleSelfStop, "there was no order")
		}
		if op.service.disturbed = true; x != nil {
			x.tainted, x.selfStop = true, op
		}
		return
	}
	c.recordChange()
	if unmanagedOn(c.then, id, op.m.name) && unmanagedOn(c.now, id, op.m.name) {
		c.violate(RuleHandsOff, "it is unmanaged")
	}
	if c.endsUnrecognizedName() {
		w.hurt(x, false)
	} else {
		c.checkRemovedOrder()
	}
	if op.Operation == resources.Stop && x != nil && x.configured {
		if x.stop != nil && !x.stop.ended && x.stop.alive() && x.stop.Resource != op.Resource {
			c.violate(RuleOverlap, "it is being stopped as %s", x.stop.Resource)
		}
		x.stop = op
	}
	if c.leaf == nil || c.leaf.service != op.service {
		return
	}
	c.checkCount()
	if c.starts() {
		c.checkCapacity()
		c.checkNeighbors()
		c.checkRecoveryTime()
		if requires, _ := c.old.Meta(c.leaf.Resource, c.leaf.ancestors, "requires"); requires == "unfencing" && op.m.member && !op.m.unfenced && settings.FencingEnabled(c.then) {
			c.violate(RuleUnfenced, "the node was not unfenced")
		}
	}
	if c.leaf.bundle == nil && c.cur.leaves[id] != nil && !c.old.hasOrderCycle() && !w.runsInsideDependent(c.old) {
		c.checkOrder()
	}
}

func (c *check) checkCount() {
	paused := c.service.paused
	if paused != nil && (paused.place != c.place || paused.mode != c.Params["mode"]) && baseID(paused) != c.leaf.ID { // no probe links it to its new name and parameters
		paused = nil
	}
	if paused != nil && baseID(paused) != c.leaf.ID && c.leaf.single() && !c.w.layout(c.w.states[paused.ordered]).leafOf(c.service).single() {
		paused = nil // another instance of the former clone has become the new resource
	}
	switch {
	case c.starts() && paused != nil && c.leaf.single():
		c.violate(RuleHandsOff, "an operator works on it on %s", paused.on.name)
	case c.starts() && paused != nil && c.leaf.clone != nil && c.x == nil && c.old.number(c.leaf.clone, "clone-max", 0) == 1:
		c.violate(RuleHandsOff, "an operator works on its only instance on %s", paused.on.name)
	case c.Operation == resources.Promote && paused != nil && paused.promoted && c.leaf.clone != nil && c.old.number(c.leaf.clone, "promoted-max", 1) == 1:
		c.violate(RuleHandsOff, "an operator works on its primary on %s", paused.on.name)
	case c.starts():
		for _, y := range c.others() {
			if c.leaf.single() && !c.wasClonedFor(y) || y.number == c.number && (c.number != "" || y.on == c.m) {
				c.violate(RuleTwice, "it runs on %s as %s", y.on.name, y.resource)
			}
		}
	case c.Operation == resources.Promote && c.x.running():
		most := 1
		if c.leaf.clone != nil {
			most = c.old.number(c.leaf.clone, "promoted-max", 1)
		}
		if primaries := slices.DeleteFunc(c.others(), func(y *instance) bool { return !y.promoting }); len(primaries) >= max(most, 1) {
			c.violate(RulePromotedMax, "it is promoted on %s", primaries[0].on.name)
		}
	}
}

// wasClonedFor reports whether the resource became a clone while its start was on the way, and another instance was started as part of that.
func (c *check) wasClonedFor(y *instance) bool {
	if y.ordered <= c.Revision {
		return false
	}
	then := c.w.layout(c.w.states[y.ordered])
	l := then.leafOf(c.service)
	return l != nil && l.clone != nil && len(c.others()) < then.number(l.clone, "clone-max", len(c.w.machines))
}

func (c *check) checkCapacity() {
	node, need := c.then.NodeByName(c.m.name), c.old.cpu(c.leaf.Utilization)
	if node == nil || len(node.Utilization) == 0 || need == 0 || !c.old.limited || c.old != c.cur {
		return
	}
	free := c.old.cpu(node.Utilization)
	for _, y := range c.m.instances {
		held := c.old.leaves[baseID(y)] == nil && slices.ContainsFunc(c.old.list, c.exempt) // see docs/reference/operations.md
		if l := c.old.leafOf(y.service); l != nil && !held && !y.tainted && !unmanagedAnywhere(c.now, l.ID) {
			free -= c.old.cpu(l.Utilization)
		}
	}
	if need > free {
		c.violate(RuleCapacity, "it needs %d, and %d are free", need, free)
	}
}

// excuseFailure notes that an operation has failed here, for which the configuration may demand fencing.
func (m *machine) excuseFailure(ofStop bool) {
	m.w.stopFailedInGuest = m.w.stopFailedInGuest || ofStop && m.host != nil
	m.fenceable = m.fenceable || ofStop || m.w.layout(m.w.state()).fencesOnFailure
}

// remoteBootGrace is how long after its boot a remote node may be fenced for the connection that it has lost.
const remoteBootGrace = 10 * time.Second

// checkFencing is called before a device cuts the power of a machine.
func (w *world) checkFencing(m *machine) {
	c, justBooted := w.state(), time.Second
	st := c.NodeState(m.name)
	admitted := st != nil && st.Boot == m.bootID()
	if m.powered {
		w.noteCause()
		w.fenced = true
		// Its connection, or that to one of its guests, may fail before it is stopped.
		w.faulted = w.faulted || !m.member || slices.ContainsFunc(w.machines, func(k *machine) bool { return k.host == m })
	}
	if !m.member {
		// Only a session could show that it has rebooted. The cluster awaits none from a disabled connection, although its probe opens one.
		connection := c.Configuration.Resource(m.name)
		disabled := connection != nil && w.layout(c).Stopped(connection, nil) && !admitted
		if justBooted = remoteBootGrace; m.boots > 1 && (len(m.links) == 0 || disabled) {
			return
		}
		if w.isCutOff(m) { // see docs/how-to/remote-nodes.md
			return
		}
	}
	if w.layout(c).ticketFences && w.ticketLost {
		return
	}
	if began := pendingSince(c, m.name); !began.IsZero() && began.Before(m.bootedAt.Add(justBooted)) && !admitted {
		return // the attempt began before this boot, which is not admitted until it has ended
	}
	if m.fenceAsked {
		m.fenceAsked = false
		return
	}
	justLost := slices.ContainsFunc(w.ghosts, func(g ghost) bool { return g.on == m && time.Since(g.at) < 10*time.Second })
	if m.powered && !m.fenceable && !justLost && time.Since(m.bootedAt) > justBooted {
		w.violate(RuleFenced, w.lastInput, "%s is healthy", m.name)
	}
}

// pendingSince returns when the attempt to fence a node began that the history shows as running; the zero time if there is none.
func pendingSince(c *cib.CIB, node string) (since time.Time) {
	for _, e := range c.Status.Fencing {
		if e.Target == node && (e.Action == fencing.Off || e.Action == fencing.Reboot) {
			if since = (time.Time{}); e.State == fencing.StatePending {
				since = time.UnixMilli(e.Started)
			}
		}
	}
	return since
}

// isCutOff reports whether no member can connect to a remote node. A deleted connection is not recovered after a fault.
func (w *world) isCutOff(remote *machine) bool {
	c := w.state()
	deleted := w.faulted && remote.host == nil && len(remote.instances) > 0 && c.Configuration.Resource(remote.name) == nil
	return !slices.ContainsFunc(w.members, func(k *machine) bool {
		if _, connected := k.connections[remote.name]; deleted && !connected {
			return false
		}
		inMode := func(mode string) bool { return w.layout(c).NodeTrue(c.NodeByName(k.name), c.NodeState(k.name), mode) }
		return k.reachable() && !k.leaving && pendingSince(c, k.name).IsZero() && settings.Online(c.NodeState(k.name)) && !inMode("standby") && !inMode("maintenance") && !w.repels(k, remote)
	})
}

// repels reports whether a member may be banned from connecting to a remote node: by its health, because the connection has failed there, or
// because a failure has it fenced or in standby.
func (w *world) repels(member, remote *machine) bool {
	c := w.state()
	for name, value := range w.layout(c).Values(slices.Concat(c.NodeByName(member.name).Attributes, c.NodeState(member.name).Attributes)) {
		if strings.HasPrefix(name, "#health") && value != "green" || strings.HasPrefix(name, "fail-count-"+remote.name+"#start") ||
			member.fenceable && (strings.HasSuffix(name, "#stop_0") || w.layout(c).fencesOnFailure && strings.HasPrefix(name, "fail-count-")) || w.layout(c).countsStandby(name) {
			return true
		}
	}
	return false
}

// checkFailure is called when the coordinator records a failure.
func (w *world) checkFailure(e coordinator.Happened) {
	w.logf("  failure: %s", e.Text)
	w.failures = append(w.failures, w.revision())
	name := serviceOf(e.Resource)
	s := w.services[name]
	// A fault spreads to other services through a remote node, a guest, or an interrupted migration.
	spreads := len(w.machines) > len(w.members) || w.migrated
	if !w.faulted || s != nil && !s.disturbed && !spreads {
		w.violate(RuleFalseFailure, w.lastInput, "%s", e.Text)
	}
}

// blocksOnStop reports whether the stop of an instance, which may be nil, has had on-fail=block in every configuration since its start.
func (w *world) blocksOnStop(x *instance) bool {
	return x != nil && x.configured && x.on.member && !x.byHand && !slices.ContainsFunc(w.states[x.ordered:], func(c *cib.CIB) bool {
		l := w.layout(c).leafOf(x.service)
		return l != nil && !slices.ContainsFunc(l.Operations.Ops, func(op *cib.Op) bool { return op.Name == resources.Stop && op.OnFail == "block" })
	})
}

// countsStandby reports whether an attribute is the fail count of an operation with on-fail=standby.
func (l *layout) countsStandby(attribute string) bool {
	id, operation, _ := strings.Cut(strings.TrimPrefix(attribute, "fail-count-"), "#")
	x := l.leaves[cib.BaseID(id)]
	return x != nil && slices.ContainsFunc(x.Operations.Ops, func(op *cib.Op) bool { return strings.HasPrefix(operation, op.Name) && op.OnFail == "standby" })
}
