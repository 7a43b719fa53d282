package cluster

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Copy is the replication state that an instance reports, in the node attribute named CopyOf plus the resource. Any agent of a promotable
// clone may set it, for example with attrd_updater; status, explain and metrics read it.
//
//	state=primary copies=3
//	state=primary copies=1 writes=wait
//	state=sync
//	state=async lag=40
//	state=copying reads=no
//	state=stopped lag=600 note=the slot is gone
type Copy struct {
	State  string        // primary, sync (has every acknowledged write), async, copying, or stopped (not replicating)
	Lag    time.Duration // replication lag, in whole seconds
	Copies int           // of a primary: nodes that have every acknowledged write, itself among them
	Wait   bool          // of a primary: writes wait for a replica
	// NeedsReplica says that a primary acknowledges no write without a synchronous replica.
	NeedsReplica bool
	// Unreadable says that no server accepts queries there: what is colocated with the unpromoted role avoids the node.
	Unreadable bool
	Note       string // free text for the operator; comes last
}

// CopyOf begins the name of the attribute.
const CopyOf = "copy-"

var copyStates = map[string]bool{"primary": true, "sync": true, "async": true, "copying": true, "stopped": true}

// ParseCopy parses the attribute, ignoring unknown words. ok reports whether it has a valid state.
func ParseCopy(text string) (c Copy, ok bool) {
	text, c.Note, _ = strings.Cut(text, "note=")
	for word := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(word, "=")
		n, err := strconv.Atoi(value)
		switch {
		case name == "state":
			c.State = value
		case name == "writes":
			c.Wait = value == "wait"
		case name == "needs":
			c.NeedsReplica = value == "replica"
		case name == "reads":
			c.Unreadable = value == "no"
		case err != nil || n < 0 || n > 1<<30:
		case name == "lag":
			c.Lag = time.Duration(n) * time.Second
		case name == "copies":
			c.Copies = n
		}
	}
	return c, copyStates[c.State]
}

func (c Copy) String() string {
	text := "state=" + c.State
	if c.Lag >= time.Second {
		text += fmt.Sprintf(" lag=%d", c.Lag/time.Second)
	}
	if c.Copies > 0 {
		text += fmt.Sprintf(" copies=%d", c.Copies)
	}
	if c.Wait {
		text += " writes=wait"
	}
	if c.NeedsReplica {
		text += " needs=replica"
	}
	if c.Unreadable {
		text += " reads=no"
	}
	if c.Note != "" {
		text += " note=" + c.Note
	}
	return text
}

// RecloneOf begins the name of the node attribute by which an operator asks the agent of a resource for a new copy of the data on that node.
// The agent removes it when the copy is complete.
const RecloneOf = "reclone-"

// Reclone is the value of that attribute.
type Reclone string

// The requests.
const (
	RecloneBeside Reclone = "beside" // the old data stays until the new copy is complete, unless another replica is up to date
	RecloneErase  Reclone = "erase"  // if there is no room for both, the old data is erased first in any case
)

// RecloneFailed begins the value, followed by the cause, with which an agent replaces a request that it has given up.
const RecloneFailed = "failed: "

// NoRoom is the note of a Copy that needs to be replaced, and waits with its old data because both do not fit.
const NoRoom = "no room for a new copy"

// These begin the note of a Copy while its node holds a restored backup. The command that restores it reads them.
const (
	RestoreWaits  = "holds a restored backup that needs confirmation"
	RestoreRuns   = "recovering a restored backup"
	RestoreFailed = "the recovery of a restored backup failed: "
)

// LacksSlots begins the note of a replica whose promotion would lose replication slots. Their names follow.
const LacksSlots = "failover slots not synchronized: "

// ArchiveOf begins the name of the permanent node attribute that says what a present or former primary owes the WAL archive.
const ArchiveOf = "wal-archive-"

// The values of that attribute.
const (
	ArchiveOpen = "open" // the node may have WAL that is not archived yet
	ArchiveGap  = "gap"  // such WAL is gone; the operator removes the attribute after a new base backup
)
