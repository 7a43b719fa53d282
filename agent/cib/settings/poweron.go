package settings

import (
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
)

// PowerOnWindow is how long after the fencing a power-on is tried. Later, someone may be working on the machine.
const PowerOnWindow = 30 * time.Minute

// WantsPowerOn reports whether a power-on still applies to a node; st may be nil. It does not once the node has rejoined, except to the
// other power supplies of a node that is running.
func WantsPowerOn(st *cib.NodeState, p facts.PendingOn) bool {
	return st != nil && len(p.Devices) > 0 && (st.Fenced != "" && !Online(st) || p.Shared && InMembership(st))
}
