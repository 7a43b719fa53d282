package coordinator

import (
	"time"

	"paceline/agent/coordinator/lifecycle"
)

// Blocked says that a node will repeat an operation that waited for the cluster (see executor.Config.Blocked). It comes with each lease renewal until then.
type Blocked struct{ Node string }

func (Blocked) event() {}

// postpone gives a node's operations in flight their full time again. A result that the coordinator made up would get the node fenced.
func (c *Core) postpone(now time.Time, node string) {
	for _, m := range c.machines() {
		m.Postpone(now, node)
	}
	if s := c.sessions[node]; s != nil && len(s.inFlight) > 0 {
		s.inFlightBy = lifecycle.Latest(s.inFlightBy, now.Add(inFlightMax))
	}
}
