package coordinator

import "time"

// The documented limits that the tests expect of packages fencer and lifecycle.
const (
	powerOffMin = time.Second
	orderGrace  = 5 * time.Second
	agentWait   = 10 * time.Second
	checkTime   = 20 * time.Second
	checkGrace  = 2 * time.Second
	large       = 10
)
