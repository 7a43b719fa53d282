package server

import "time"

const (
	// leadsEvery is how often a forwarded request checks that its target is still the coordinator.
	leadsEvery = 500 * time.Millisecond
	// vacancyMax is how long a forwarded request waits while this node knows no coordinator. Of two nodes, there is no successor if fencing fails.
	vacancyMax = 30 * time.Second
	// WatchElsewhere is the poll interval of a stream on a follower, which is not notified of the coordinator's in-memory changes.
	WatchElsewhere = 500 * time.Millisecond
	// WatchGap coalesces changes, so that a burst of results does not cause a burst of status updates.
	WatchGap = 50 * time.Millisecond
	// From largeTransition actions on, a status is expensive to compute; breathMax bounds the pause after each.
	largeTransition = 1000
	breathMax       = 2 * time.Second
	// planAge is how long a state's plan is cached: rules and expiries change a plan as time passes.
	planAge = time.Second
	// originMax is how many commits are searched for the origin of a setting.
	originMax = 200
	// historyViewsMax bounds the limited users whose view of earlier revisions is cached.
	historyViewsMax = 8
	// permitEvery is how often the right to an open stream is checked: a token expires without any event.
	permitEvery = time.Second
	// MoveExpiry ends a move's location constraint if no coordinator is left to remove it.
	MoveExpiry = 15 * time.Minute
	// promotionPoll is how often a restart checks whether its instance is promoted again.
	promotionPoll = 200 * time.Millisecond
	// tokenID is how many digits of its hash identify an access token; collisions are negligible.
	tokenID = 10
	// The timeline records at most refusalsMax refusals per refusalsPause, so that a retrying client cannot flush it.
	refusalsMax   = 20
	refusalsPause = time.Minute
	// remoteMax bounds the connections from clients outside the cluster; more wait.
	remoteMax = 64
	// A host that sends guessesMax invalid tokens within guessPause is blocked for that time; guessHostsMax hosts are tracked.
	guessesMax    = 5
	guessPause    = time.Minute
	guessHostsMax = 1024
	// issuedMax bounds the remembered tokens, which do not count as guesses once they are revoked.
	issuedMax = 4096
	// tokenWait is how long a node waits for a new token to be replicated, which takes milliseconds.
	tokenWait = time.Second
)
