package coordinator

import (
	"time"

	"paceline/agent/coordinator/lifecycle"
)

// suspected returns Timing.Suspected, which spans nearly three renewal intervals, extended for the skipped renewals.
func (c *Core) suspected() time.Duration {
	sparse, _ := c.cfg.Timing.Pace(c.snap.CIB)
	return c.cfg.Timing.Suspected + time.Duration(sparse-1)*c.cfg.Timing.Suspected*3/8
}

// detectOverload checks whether a large cluster is overloaded: more than a quarter of its nodes respond late at once, possibly because this
// node sends late. The condition lasts for one lease after it was last seen.
func (c *Core) detectOverload(now time.Time) {
	if !lifecycle.Large(c.snap.CIB) {
		return
	}
	late, limit := 0, c.suspected()-c.cfg.Timing.Suspected/4
	all := 0
	for name, at := range c.heard {
		if s := c.sessions[name]; s != nil && s.Via != "" && now.Sub(c.heard[s.Via]) > c.cfg.Timing.Suspected/2 {
			continue // its relay is late or dead, which counts only once
		}
		if all++; now.Sub(at) > limit {
			late++
		}
	}
	if late < 2 || 4*late <= all {
		return
	}
	if !c.isOverloaded(now) {
		c.say("warn", "many nodes are responding slowly; waiting longer for unreachable nodes",
			"late", late, "of", all, "wait", 2*c.cfg.Timing.Patience)
	}
	c.cluster.OverloadEnds = now.Add(c.cfg.Timing.NodeLease)
}

func (c *Core) isOverloaded(now time.Time) bool { return now.Before(c.cluster.OverloadEnds) }
