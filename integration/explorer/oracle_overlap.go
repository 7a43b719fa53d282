package explorer

import (
	"slices"
	"time"

	"paceline/agent/cib/settings"
)

// This file checks what may and what must happen beside other operations.

// recoveryMax bounds the time from a power cut to the first start elsewhere: detection, an election, the wait for sessions, and the fencing.
const recoveryMax = 8 * time.Second

// checkNeighbors checks a start against serializing orders and mandatory anti-colocations between primitives.
func (c *check) checkNeighbors() {
	partners := func(a, b string) []*instance {
		if b == c.leaf.ID {
			a, b = b, a
		}
		other := c.old.leaves[b]
		if a != c.leaf.ID || other == nil || len(other.ancestors)+len(c.leaf.ancestors) > 0 || c.exempt(other) || c.old.migrates(other) {
			return nil
		}
		return slices.DeleteFunc(c.w.running(other.service), func(y *instance) bool { return !y.healthy() })
	}
	for _, o := range c.old.serialized {
		for _, y := range partners(o.first, o.then) {
			if !y.started && slices.Contains(c.w.layout(c.w.states[y.ordered]).serialized, o) {
				c.violate(RuleSerialized, "%s: %s is starting on %s", o.id, y.resource, y.on.name)
			}
		}
	}
	for _, k := range c.old.colocations {
		for _, y := range partners(k.resource, k.with) {
			// What restarts in its place stays beside a frozen resource, as it does beside an unmanaged one.
			stays := c.old.freezes && c.w.ticketLost && slices.ContainsFunc(c.w.episode, func(k change) bool {
				return k.operation == "stop" && k.service == c.service && k.on == c.m
			})
			if k.score == "-INFINITY" && y.on == c.m && !stays && slices.Contains(c.cur.colocations, k) {
				c.violate(RuleApart, "%s: %s still runs there", k.id, y.resource)
			}
		}
	}
}

// checkRecoveryTime demands that a service without ties does not wait for slow operations of others when its node has lost power.
func (c *check) checkRecoveryTime() {
	w := c.w
	i := slices.IndexFunc(w.ghosts, func(g ghost) bool {
		return g.service == c.service && g.at.Equal(w.powerCutAt) && g.healthy() && g.started
	})
	if i < 0 || c.service.recoveredAt.After(w.powerCutAt) {
		return
	}
	c.service.recoveredAt = time.Now()
	undisturbed := w.lastCauseAt.Equal(w.powerCutAt) && w.ghosts[i].on != c.m && w.pace == 0 && !c.service.disturbed && len(c.service.delays) == 0
	if took := time.Since(w.powerCutAt); undisturbed && took > recoveryMax && c.independent() {
		c.violate(RuleLateRecovery, "its node lost power %v ago", took.Round(time.Millisecond))
	}
}

// independent reports whether the configuration lets the service's recovery wait for nothing but the fencing.
func (c *check) independent() bool {
	for _, option := range []string{"batch-limit", "node-action-limit", "node-timeout", "priority-fencing-delay", "placement-strategy"} {
		if _, set := c.old.Option(option); set {
			return false
		}
	}
	for service, needs := range c.old.needs {
		if service == c.service || slices.Contains(needs, c.leaf) {
			return false
		}
	}
	return c.leaf.single() && settings.FencingEnabled(c.then) && len(c.w.machines) == len(c.w.members) && c.w.soundAtCut
}
