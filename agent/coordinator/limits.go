package coordinator

import "time"

const (
	// courtesyMin and courtesyMax bound the delay of the side of two that did not coordinate: the power switches that we
	// know of need 20 ms to 5 s.
	courtesyMin = 500 * time.Millisecond
	courtesyMax = 10 * time.Second
	// switchTime is the least of that delay with power switches, however quickly they answer queries.
	switchTime = 5 * time.Second
	// overlapAfter is how long a plan waits for operations that were just ordered, and lookAheadAfter how long a transition has to order
	// nothing before other work is looked for. Both grow by overlapPerAction with the size of the last plan, as the cost of planning does,
	// up to overlapMax.
	overlapAfter     = 50 * time.Millisecond
	lookAheadAfter   = 250 * time.Millisecond
	overlapPerAction = time.Millisecond
	overlapMax       = 5 * time.Second
	// inFlightMax is how long, beyond the longest timeout, the results of operations that a node has from elsewhere are waited for.
	inFlightMax = 30 * time.Second
	// sessionPatience is how long a session may fail to open before people are told: a daemon that starts is heard a little earlier than it
	// answers.
	sessionPatience = time.Second
	// cycleAfter is how often a resource may be interrupted in the same way without a new cause; see cycles.go.
	cycleAfter = 5
	// After calmAfter plans without a new cause, transitions begin calmPace apart: retries must not run at full speed.
	calmAfter = 30
	calmPace  = 200 * time.Millisecond
	// calmPause is the wait after the scheduler has failed.
	calmPause = 5 * time.Second
)
