package quorum

import (
	"strconv"
	"strings"
)

// Fault is why a node's store cannot take part in the quorum; empty if it can.
type Fault string

// The faults that a node announces. They are short, because all gossip tags of a node share 512 bytes.
const (
	DiskFull    Fault = "full"
	StoreHalted Fault = "halted"
	StoreFailed Fault = "failed"
)

// Text names the fault for status.
func (f Fault) Text() string {
	switch f {
	case DiskFull:
		return "its state disk is full"
	case StoreHalted:
		return "its release cannot read the replicated log"
	}
	return "its state disk has failed"
}

// Rank orders the two voters of a pair that reach each other by gossip and elect no coordinator: the higher one fences the other.
type Rank uint8

// The ranks, lowest first.
const (
	Unable    Rank = iota // it may not fence, or has not shown that it can write
	Tried                 // its fencing has failed
	Able                  // it may fence
	Preferred             // and the fencing delays, or the resources that it runs, favor it
	Fencing               // its fencing is under way
	Switching             // and the order is at the device, where it cannot be canceled
)

// Standing is a node's quorum state as announced in gossip. The zero value means that nothing is wrong, or that its release announces none.
// A takeover never fences such a node while it is reachable, because it may have continued alone.
type Standing struct {
	Fault Fault
	Waits bool // it is one of exactly two voters, and has no coordinator
	Rank  Rank // while it waits; Switching also while it does not
}

// Leaving is the gossip tag by which a witness asks to be removed from the voters, while its vote still helps with that.
const Leaving = "leaving"

// String returns the gossip tag.
func (s Standing) String() string {
	switch {
	case s.Fault != "":
		return "fault:" + string(s.Fault)
	case s.Waits:
		return "wait:" + strconv.Itoa(int(s.Rank))
	case s.Rank == Switching:
		return "switching"
	}
	return ""
}

// ParseStanding parses a gossip tag. An unknown tag gives the zero value.
func ParseStanding(tag string) Standing {
	switch kind, value, _ := strings.Cut(tag, ":"); kind {
	case "fault":
		return Standing{Fault: Fault(value)}
	case "switching":
		return Standing{Rank: Switching}
	case "wait":
		if rank, err := strconv.ParseUint(value, 10, 8); err == nil {
			return Standing{Waits: true, Rank: Rank(rank)}
		}
	}
	return Standing{}
}

// Troubled reports whether the node announces that it cannot continue.
func (s Standing) Troubled() bool { return s.Waits || s.Fault != "" }

// Beats reports whether the node with this standing is the one of two that fences. It never holds for both.
func (s Standing) Beats(peer Standing, id, peerID string) bool {
	switch {
	case s.Fault != "" || !s.Waits || s.Rank == Unable || !peer.Troubled():
		return false
	case peer.Fault != "":
		return true
	}
	return s.Rank > peer.Rank || s.Rank == peer.Rank && id < peerID
}

// StallIsShared reports whether a voter whose disk has stalled gains nothing by withdrawing: so many of the other voters have stalled too
// that no majority can write. Of two voters, one is enough to continue, by a takeover.
func StallIsShared(voters, othersStalled int) bool {
	if voters == 2 {
		return othersStalled == 1
	}
	return voters-1-othersStalled < Majority(voters)
}
