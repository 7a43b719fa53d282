package daemon

import "time"

const (
	// leaveSlack is how long a departing node waits for its coordinator beyond what the operations' timeouts explain: for elections, fencing
	// and starts on other nodes.
	leaveSlack = 3 * time.Minute
	// leaveQuiet bounds the handover of a goodbye, and is the least that a departing node waits for a coordinator.
	leaveQuiet = 5 * time.Second
	// leavePoll is how often a departing node asks whether it may go.
	leavePoll = 200 * time.Millisecond
	// votelessWait is how long a departing voter waits to hear that it is one no more. It may not hear it at all.
	// While another member stays, it waits for leaveQuiet, in case a replacement has to be admitted first.
	votelessWait = time.Second
	// closeTimeout bounds how long a daemon that ends waits for operations in flight; they then go on without it.
	closeTimeout = 5 * time.Second
	// announceMax bounds how long a daemon that is to start anew tries to have that committed: an election between two coordinators, with
	// room. Where nobody coordinates it ends without a word.
	announceMax = 2 * time.Second
	// announcePause spaces its attempts.
	announcePause = 50 * time.Millisecond
	// joinTimeout bounds a join from the command line: contact, admission, first contact by gossip. It also bounds the retries of a leave.
	joinTimeout = 20 * time.Second
	// redeemsAtOnce is about how many tokens of remote nodes a member asks the others at a time.
	redeemsAtOnce = 6

	// witnessVoteWait is how long a witness that joins waits for its vote. A coordinator grants it at once, or not before another voter goes.
	witnessVoteWait = 3 * time.Second
	// fenceWait bounds how long a person's fencing is waited for beyond the cluster's own time-out.
	fenceWait = 10 * time.Second
	// tokenTTLDefault is the life of a join token: long enough to walk to the next machine.
	tokenTTLDefault = 24 * time.Hour
	// remoteKeysMax bounds how long a step in the rotation of the cluster's key waits for remote nodes: well within nodeapi.Timeout.
	remoteKeysMax = time.Second
	// guestTokenLife is how long a machine or a container has to become its guest node: an image may have to be fetched first.
	guestTokenLife = time.Hour
	// guestStagger is remote.Stagger for a guest node: one that has just booted or migrated is slow, and several calls at once make it slower.
	guestStagger = 1500 * time.Millisecond
	// remoteWays bounds the routes that are tried to a remote node, and the relays to a member.
	remoteWays = 4
	// accessAddresses bounds the members that an access token names: all voters, and a text that can still be copied.
	accessAddresses = 7
)

// backlogTime is how long a daemon that has started takes to accept the connections that were queued on its peer port.
const backlogTime = 2 * time.Second
