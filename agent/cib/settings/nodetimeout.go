package settings

import (
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
)

// NodeTimeout returns how long an unreachable node is waited for (node-timeout). It is 0 if the option is not set: the node is then lost
// as soon as gossip reports it failed. Older releases accept any value, so it is bounded here.
func NodeTimeout(c *cib.CIB) time.Duration {
	if c == nil {
		return 0
	}
	return min(Of(&c.Configuration).Duration("node-timeout"), cib.NodeTimeoutMax)
}

// GraceOf returns the grace period of a node; st may be nil. Nothing is granted if its presumed-dead time has been rewritten since, because
// that may no longer include the grace.
func GraceOf(st *cib.NodeState) facts.GracePeriod {
	g := facts.Grace.Of(st)
	if g.Presumed != facts.PresumedDead.Of(st) {
		g.Granted = 0
	}
	return g
}

// GraceWithin shortens a grace so that an explicit fencing-watchdog-timeout still covers a node that announces this presumed-dead time.
// Otherwise raising node-timeout would disable watchdog fencing.
func GraceWithin(c *cib.CIB, grace, announced time.Duration) time.Duration {
	if chosen := watchdogTimeout(c); chosen > 0 && announced > 0 {
		return min(grace, max(chosen-announced, 0)/2)
	}
	return grace
}
