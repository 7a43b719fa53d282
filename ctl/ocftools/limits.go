package ocftools

import "time"

// budget bounds one call: an agent's operation has 20 s by default, and must still be able to say why it failed.
const budget = 15 * time.Second

// coordinatorWait bounds a request that this node's copy of the state can answer too.
const coordinatorWait = time.Second

// permanentScoreWait bounds the change of a permanent promotion score, so that time remains to change the transient one.
const permanentScoreWait = budget / 3

// inputMax bounds a document that a tool reads: a configuration of some thousand resources is about 5 MiB.
const inputMax = 32 << 20

// editTries bounds how often a change of the configuration begins anew because somebody else's came first.
const editTries = 20

// waitDefault is how long --wait and --restart of crm_resource take when nobody says.
const waitDefault = time.Hour

// fencePrimary and fenceOther bound how long DRBD waits for its answer about a lost peer: a primary's writes are frozen until there is one, and
// stay frozen if there is none, so that it waits for a person's word, too. Another node is being promoted, and its agent has 90 s.
const (
	fencePrimary = 30 * time.Minute
	fenceOther   = 30 * time.Second
)

// unfenceMax bounds how long a handler in the background waits for a peer to be in sync.
const unfenceMax = time.Minute

// askAgain is the time between the first looks, askRarely between later ones, and askMax bounds one.
const (
	askAgain  = 100 * time.Millisecond
	askRarely = time.Second
	askMax    = 10 * time.Second
)

// rejectionMax bounds a rejected call, and its cause, in the status. Values shorter than secretMin are not hidden there.
const (
	rejectionMax = 300
	secretMin    = 3
)
