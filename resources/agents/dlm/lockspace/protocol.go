// Package lockspace decides who is a member of each lockspace of the kernel's distributed lock manager (DLM).
//
// The kernel frees the locks of a node, and replays its journal, as soon as a lockspace is started without it. It never asks whether that node
// is fenced. So the one safety rule is kept here: a lockspace is never started without a node that may still use it.
//
// A Node runs in each node's controller and has the true state. The Coordinator stores nothing: it acts only when every registered node has
// reported to it or is known to be gone. docs/contributing/dlm.md has the design.
package lockspace

import (
	"cmp"
	"net/netip"

	"paceline/resources/agents/dlm/plock"
)

// A controller outlives upgrades of the daemon, so the messages in this file may only gain fields.

const (
	// Attribute is the transient node attribute that registers a controller. Its value is the controller's token, or Off.
	Attribute = "#dlm"
	// Off says that the node's controller ended with no lockspace left.
	Off = "off"
	// Port is the TCP port on which the kernels connect to each other.
	Port = 21064
)

// Member is one life of a node's controller.
type Member struct {
	Node    string     `json:"node"` // ID
	Boot    string     `json:"boot"`
	Token   string     `json:"token"`
	Number  uint32     `json:"number"` // the kernel's name for the node
	Address netip.Addr `json:"address"`
}

// Generation orders the changes of all coordinators. The zero value is before the first.
type Generation struct {
	Term uint64 `json:"term"`
	Seq  uint64 `json:"seq"`
}

func (g Generation) compare(h Generation) int {
	return cmp.Or(cmp.Compare(g.Term, h.Term), cmp.Compare(g.Seq, h.Seq))
}

// Up is a message to the coordinator. One field is set.
type Up struct {
	Hello  string         `json:"hello,omitempty"` // the controller's token; it is answered by Welcome once that is registered
	Sync   *Sync          `json:"sync,omitempty"`
	Report *Report        `json:"report,omitempty"`
	Lock   *plock.Request `json:"lock,omitempty"`
	Paths  *Paths         `json:"paths,omitempty"`
}

// Down is a message to a node. One field is set.
type Down struct {
	Welcome *Welcome     `json:"welcome,omitempty"`
	Order   *Order       `json:"order,omitempty"`
	Notice  *Notice      `json:"notice,omitempty"`
	Lock    *plock.Reply `json:"lock,omitempty"`
	Survey  uint64       `json:"survey,omitempty"` // a serial number; it is answered by Paths
}

// Attempts counts TCP's unanswered attempts to reach the peers that have not acknowledged the DLM's traffic for seconds.
type Attempts map[netip.Addr]int

// Paths is what a node has read from its kernel after it received a survey.
type Paths struct {
	Survey     uint64   `json:"survey"`
	Unanswered Attempts `json:"unanswered,omitempty"`
}

// Welcome admits a controller.
type Welcome struct {
	Term    uint64 `json:"term"`
	Self    Member `json:"self"` // the first one that a controller gets stays valid
	Fencing bool   `json:"fencing"`
}

// Sync answers Welcome. It promises that the node will obey no earlier term.
type Sync struct {
	Self   Member       `json:"self"`
	Report Report       `json:"report"`
	Locks  []plock.Lock `json:"locks,omitempty"`
}

// Report is the state of a node's lockspaces.
type Report struct {
	Seen   uint64           `json:"seen"` // how many orders of this connection it reflects
	Spaces map[string]Space `json:"spaces,omitempty"`
	Failed bool             `json:"failed,omitempty"` // the node cannot go on, and has to be fenced
}

// Space is one lockspace on one node.
type Space struct {
	Started   Generation `json:"started"`            // zero while the node waits to join
	Members   []Member   `json:"members,omitempty"`  // of that generation, by node ID
	Prepared  Generation `json:"prepared"`           // not zero: stopped, and ready to start this generation
	Admitted  bool       `json:"admitted,omitempty"` // the join has returned, so the node has reached every member
	Recovered bool       `json:"recovered,omitempty"`
	Leaving   bool       `json:"leaving,omitempty"`
	Stalled   string     `json:"stalled,omitempty"` // ID of the node for which the kernel has waited too long
}

func (s Space) joining() bool { return s.Started == Generation{} }
func (s Space) stopped() bool { return s.Prepared != Generation{} }

// Verb is what an Order tells a node to do with a lockspace.
type Verb string

// The verbs.
const (
	Prepare Verb = "prepare" // stop locking, and accept connections from Members
	Start   Verb = "start"   // recover with Members, and resume
	Release Verb = "release" // finish leaving
	Refuse  Verb = "refuse"  // fail the join, because the recovery waits for the node Awaited
	Expel   Verb = "expel"   // the others have resumed without this node
)

// Order is answered by a Report.
type Order struct {
	Verb       Verb       `json:"verb"`
	Space      string     `json:"space"`
	Generation Generation `json:"generation"`
	Members    []Member   `json:"members,omitempty"`
	Awaited    string     `json:"awaited,omitempty"`
	// Gone are the members that a Start removes because they have ended. They may have left a journal to replay.
	Gone []Member `json:"gone,omitempty"`
}

// Notice is what the coordinator knows of the other nodes.
type Notice struct {
	Tokens []string          `json:"tokens"`          // of the controllers that may be alive
	Waits  map[string][]Wait `json:"waits,omitempty"` // by lockspace
}

// Reason is why a lockspace waits for a node.
type Reason string

// The reasons.
const (
	Lost          Reason = "fencing"     // it has failed, and is not fenced yet
	Disconnected  Reason = "daemon"      // its daemon is stopped or restarting
	Unreachable   Reason = "network"     // its kernel does not respond on Port
	NoCoordinator Reason = "coordinator" // it has none
)

// Wait names a node that holds a lockspace up.
type Wait struct {
	Node   string `json:"node"` // ID
	Reason Reason `json:"reason"`
	From   string `json:"from,omitempty"` // for Unreachable: ID of the node that gets no response; by default the one that reports the wait
}
