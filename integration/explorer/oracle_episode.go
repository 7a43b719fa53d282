package explorer

import (
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/resources"
	"paceline/resources/extension"
)

// bystander is the service that a neutral step may add and remove.
const bystander = "zz"

// change is an operation that changed what runs.
type change struct {
	operation string
	service   *service
	on        *machine
	boot      int
	number    string   // of a globally unique instance
	healthy   bool     // the instance was, and had its configured parameters, when the operation began
	input     *cib.CIB // what the operation was planned from
	revision  uint64   // of input
	failure   *string  // its injected outcome, or ""
	removed   bool     // the operation was under a name that is no longer configured
}

// stopRecord describes the last stop of a service.
type stopRecord struct {
	of      *instance // nil unless it was healthy
	planned *cib.CIB
}

// noteCause records a command or a fault, which may justify a restart.
func (w *world) noteCause() { w.lastCause, w.lastCauseAt = w.revision(), time.Now() }

// recordChange adds an operation to the episode.
func (c *check) recordChange() {
	w, s := c.w, c.service
	healthy := c.x.healthy() && (c.leaf == nil || c.x.place == c.old.Params(c.leaf.Resource)["place"] && c.x.mode == c.old.Params(c.leaf.Resource)["mode"])
	w.episode = append(w.episode, change{c.Operation, s, c.m, c.m.boots, c.number, healthy, c.then, c.Revision, &c.failure, c.leaf == nil})
	down := func(x *leaf) bool {
		return x.service != s && x.service.name != bystander && len(w.running(x.service)) == 0
	} // a blocked start counts as load only while it is managed
	vacant := c.Operation == resources.Promote && len(c.old.needs[s]) > 0                               // it was blocked on the node that is now in maintenance
	vacant = vacant || c.old.limited && len(w.running(s)) == 0 && slices.ContainsFunc(c.old.list, down) // and it takes capacity only then
	if w.lastChange = time.Now(); w.neutral && s.name != bystander && !vacant && (!c.old.rebalances || !c.old.limited && !slices.ContainsFunc(c.old.list, down)) {
		c.violate(RuleNeedless, "nothing had changed")
	}
	if last := s.lastStop; c.starts() && last.of != nil && last.of.on == c.m && last.of.ordered > w.lastCause && c.isolatedCase() &&
		!hasJoin(w.states[last.of.ordered], c.then) {
		w.violate(RuleRestarted, last.planned, "%s has started on %s, and is restarted there without a new cause", c.Resource, c.m.name)
	}
	if s.lastStop = (stopRecord{}); c.Operation == resources.Stop && c.x.healthy() && c.x.started {
		s.lastStop = stopRecord{c.x, c.then}
	}
}

// hasJoin reports whether a member has joined between two states. That is a new cause: it may begin a move, or call one off.
func hasJoin(before, after *cib.CIB) bool {
	return slices.ContainsFunc(after.Status.Nodes, func(st *cib.NodeState) bool {
		was := before.NodeState(st.ID)
		return settings.Online(st) && (!settings.Online(was) || was.Since != st.Since)
	})
}

// isolatedCase reports whether nothing but commands and its own faults can restart the service.
func (c *check) isolatedCase() bool {
	if far := c.w.findMachine(remoteNode); far != nil && !far.powered && c.old.rebalances {
		return false // each attempt to connect changes the load
	}
	if c.w.faulted && slices.ContainsFunc(c.old.orders, func(o ordering) bool {
		return len(c.old.under[o.first]) == 0 && slices.Contains(c.old.under[o.then], c.leaf)
	}) {
		return false // it restarts with a bundle that has no service
	}
	return c.leaf != nil && c.leaf.single() && !c.service.byHand && len(c.old.needs[c.service]) == 0 && !c.old.pathDependent && c.m.member && c.Meta["remote_node"] == "" &&
		!slices.ContainsFunc(c.old.dependents(c.leaf), func(x *leaf) bool { return x.service.disturbed })
}

// checkEpisode judges all that one step has caused between two rests.
func (w *world) checkEpisode(step Step) {
	l := w.layout(w.state())
	attracts := step.Verb == "attr" && step.arg(1) == "#health-disk" && step.arg(2) == "green" // all services to one node
	if l.limited && (attracts || slices.ContainsFunc(l.list, func(x *leaf) bool { return len(w.running(x.service)) == 0 || x.clone != nil })) {
		return // they may compete for capacity, and the plans of one step need not agree on the loser
	}
	if slices.ContainsFunc(w.episode, l.causesTimedStandby) {
		return // everything may leave that node, and return
	}
	if step.Verb == "ticket" && l.freezes {
		return // like the end of maintenance, a grant releases the restarts that were due
	}
	if (step.Verb == "cleanup" || step.Verb == "refresh") && w.faulted && slices.ContainsFunc(w.episode, func(c change) bool { return c.removed }) {
		return // it releases the restart for a rename that a failure has blocked
	}
	restarted := l.under[step.arg(0)]
	if step.Verb != "restart" && step.Verb != "param" {
		restarted = nil
	}
	if step.Verb == "restart" { // its dependents stop first, even if its own stop is then blocked
		for _, x := range restarted {
			restarted = slices.Concat(restarted, l.dependents(x))
		}
	}
	for _, x := range l.list {
		affected := slices.ContainsFunc(l.constrained(x.ID), func(k *leaf) bool { return k.service.disturbed || slices.Contains(restarted, k) })
		affected = affected || slices.ContainsFunc(l.list, func(k *leaf) bool { // its promotion scores may call off a move that has begun
			return (k.service.disturbed || slices.Contains(restarted, k)) && k.Agent.Type == promotableAgent && slices.Contains(l.dependents(k), x)
		})
		fences := w.faulted && (l.fencesOnFailure || w.stopFailedInGuest) || l.ticketFences && w.ticketLost
		if _, isContainer := l.Meta(x.Resource, nil, "remote-node"); isContainer && fences {
			continue // its restart is the fencing of its guest
		}
		// Without stickiness, or if services compete, one may follow each phase of a step that takes something away and brings it back.
		returns := slices.Contains([]string{"restart", "reboot", "reset"}, step.Verb) &&
			(l.pathDependent || l.number(x.Resource, "resource-stickiness", 0) == 0)
		follows := func(k *leaf) bool {
			return (k == x || !k.single() && slices.Contains(l.dependents(k), x)) && w.followsOthers(l, k)
		}
		if !affected && !returns && x.bundle == nil && !slices.ContainsFunc(l.list, follows) {
			w.checkBounce(l, x, step)
			w.checkMoves(l, x, step)
		}
	}
}

// causesTimedStandby reports whether an operation has failed with on-fail=standby and a failure-timeout.
func (l *layout) causesTimedStandby(c change) bool {
	x := l.leafOf(c.service)
	if x == nil {
		return false
	}
	_, expires := l.Meta(x.Resource, x.ancestors, "failure-timeout")
	return expires && slices.ContainsFunc(x.Operations.Ops, func(op *cib.Op) bool {
		failed := op.Name == c.operation && *c.failure != "" || op.Name == resources.Monitor && c.operation == resources.Stop && !c.healthy
		return failed && op.OnFail == "standby"
	})
}

// checkBounce demands that a healthy service is not restarted in place, unless something happened to what it depends on, or the source of its
// migration was fenced: docs/explanation/virtual-machines.md.
func (w *world) checkBounce(l *layout, x *leaf, step Step) {
	if slices.ContainsFunc(w.episode, func(c change) bool {
		interrupted := w.fenced && c.service == x.service && c.operation == resources.MigrateTo && (c.on.boots != c.boot || !c.on.powered)
		k := l.leafOf(c.service) // a new instance or primary restarts what is ordered after its clone, and so their dependents
		arrived := (c.operation == resources.Start || c.operation == resources.Promote) && k != nil && k != x && !k.single() && slices.Contains(l.dependents(k), x)
		// The containers of a bundle without a primitive are no leaves.
		needsBundle := func(bundle, dependent string) bool {
			return len(l.under[bundle]) == 0 && strings.HasPrefix(c.service.name, bundle+"-") &&
				slices.ContainsFunc(l.constrained(dependent), func(k *leaf) bool { return k == x || slices.Contains(l.dependents(k), x) })
		}
		arrived = arrived || slices.ContainsFunc(l.orders, func(o ordering) bool { return needsBundle(o.first, o.then) }) ||
			slices.ContainsFunc(l.colocations, func(k colocation) bool { return k.score == "INFINITY" && needsBundle(k.with, l.outermost(k.resource)) })
		surplus := k == x && x.single() && c.operation == resources.Stop && len(settings.ActiveOn(c.input, x.ID)) > 1 && !l.migrates(x) // multiple-active restarts it
		return interrupted || arrived || surplus || slices.ContainsFunc(l.needs[x.service], func(k *leaf) bool { return k.service == c.service })
	}) {
		return
	}
	opposite := map[string]string{resources.Start: resources.Stop, resources.Promote: resources.Demote}
	for i, up := range w.episode {
		for _, down := range w.episode[:i] {
			same := up.service == x.service && down.service == x.service && up.on == down.on && up.number == down.number && down.operation == opposite[up.operation]
			rescored := up.operation == resources.Promote && l.othersRescored(x, down.input, up.input)
			if same && !rescored && down.healthy && up.on.member && up.boot == down.boot && (step.Verb != "reboot" || up.on.name != w.lastNode) && !w.failedBetween(down, up) {
				w.violate(RuleBounce, down.input, "%s causes a %s and a %s of %s on %s", step.Verb, down.operation, up.operation, x.ID, up.on.name)
			}
		}
	}
}

// failedBetween reports whether an operation has failed after one change was planned, and before another was. No plan can foresee that.
func (w *world) failedBetween(first, then change) bool {
	return slices.ContainsFunc(w.failures, func(revision uint64) bool { return first.revision <= revision && revision <= then.revision })
}

// othersRescored reports whether another member of x's cloned group has set a promotion score between two states. The scores of a group add up.
func (l *layout) othersRescored(x *leaf, before, after *cib.CIB) bool {
	return slices.ContainsFunc(l.list, func(k *leaf) bool {
		return k != x && k.clone == x.clone && slices.ContainsFunc(after.Status.Nodes, func(st *cib.NodeState) bool {
			return slices.ContainsFunc(st.Resources, func(h *cib.ResourceHistory) bool { // a unique instance has its number in the name
				return cib.BaseID(h.ID) == k.ID && extension.Transient(st, "master-"+h.ID) != extension.Transient(before.NodeState(st.ID), "master-"+h.ID)
			})
		})
	})
}

// checkMoves demands that a service starts at most once, unless more news follows the step: a node returns, or agents set promotion scores.
func (w *world) checkMoves(l *layout, x *leaf, step Step) {
	inRebootedGuest := slices.ContainsFunc(w.episode, func(c change) bool { // the rules for its container judge that reboot
		return c.service == x.service && c.on.host != nil && c.boot != c.on.boots
	})
	rescored := (len(l.needs[x.service]) > 0 || inRebootedGuest) && slices.ContainsFunc(w.episode, func(c change) bool { return c.operation == resources.Promote })
	if !x.single() || w.faulted || w.fenced || rescored || step.Verb == "reboot" || step.Verb == "restart" {
		return
	}
	starts, demand := 0, 0
	for _, k := range l.list {
		demand += l.cpu(k.Utilization)
	}
	for _, c := range w.episode {
		if c.service == x.service && c.operation == resources.Start {
			if n := w.state().NodeByName(c.on.name); l.limited && n != nil && l.cpu(x.Utilization) > 0 && l.cpu(n.Utilization) < demand {
				return // services compete for this node, and their rank depends on where they run
			}
			if starts++; starts > 1 {
				w.violate(RuleMovesTwice, c.input, "%s causes a second start of %s, on %s", step.Verb, x.ID, c.on.name)
			}
		}
	}
}

// followsOthers reports whether the best node of a primitive may have changed between the plans of one step, because of another service: any
// that changed if there is no stickiness, or else a moved dependent whose stickiness counts for it, or another primary of a dependent.
// See docs/how-to/constraints.md.
func (w *world) followsOthers(l *layout, x *leaf) bool {
	return slices.ContainsFunc(w.episode, func(up change) bool {
		moved := up.operation == resources.Start && slices.ContainsFunc(w.episode, func(down change) bool {
			return down.service == up.service && down.operation == resources.Stop && down.on != up.on
		})
		other := l.leafOf(up.service)
		draws := func(k *leaf) bool {
			return moved && k == other && (!x.single() || len(l.needs[k.service]) > 1) ||
				(moved || up.operation == resources.Promote) && l.isColocated(k, other) && l.isColocated(k, x)
		}
		return up.service != x.service && (l.rebalances && x.single() || slices.ContainsFunc(l.dependents(x), draws))
	})
}
