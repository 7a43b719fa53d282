// Package instance holds what is known of one resource instance on one node, as separate facts.
//
// The facts are stored as a Pacemaker operation history, which every release can read. Of decodes it; scheduler/outcome makes the changes.
package instance

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/cib"
)

// State is the last observed state of an instance.
type State uint8

// The states. From Started on, the instance may be active.
const (
	Unknown State = iota // it was never observed
	Stopped
	Started
	Promoted
	Failed
)

// The suffixes of record IDs, after the name of the instance.
const (
	LastID    = "_last_0"         // the last one-time operation, or the pending one
	FailureID = "_last_failure_0" // the last failure
	StaleID   = "_stale_0"        // not an operation; it stands for Facts.Stale
)

// recoveredAttribute has the call number of a recorded failure that an operation before this record's has repaired.
const recoveredAttribute = "paceline-recovered"

// These notes are on the record of a failed operation, and keep the state before it.
var (
	promotedNote = cib.Attr{Name: "paceline-before", Value: "promoted"}
	stoppedNote  = cib.Attr{Name: "paceline-before", Value: "stopped"}
)

// ResumedNote is on a stale mark that no operator has asked for, and on the failure of its probe. That probe stands in for the recurring monitor.
var ResumedNote = cib.Attr{Name: "paceline-resumed", Value: "true"}

// UnansweredNote is on a stale mark whose probe has failed on a node that is leaving. It is repeated only when the node returns, or the maintenance ends.
var UnansweredNote = cib.Attr{Name: "paceline-unanswered", Value: "true"}

// UnmanagedNote is on the failure of a monitor or probe while its resource was unmanaged. It has no effect on the node, and the probe at the end of
// that time replaces it.
var UnmanagedNote = cib.Attr{Name: "paceline-unmanaged", Value: "true"}

// ReleasedNote is on a stale mark whose probe must not reserve the resource for a node in maintenance. See Facts.Hold.
var ReleasedNote = cib.Attr{Name: "paceline-released", Value: "true"}

// Facts is what is known of an instance on a node. Records are nil where there is none.
type Facts struct {
	// State does not include the effect of Pending.
	State State
	// Stale means that State may have changed unobserved. Nothing may rely on it until a probe has answered.
	Stale bool
	// Resumed, Released and Unanswered mean that the stale mark has the note of that name.
	Resumed, Released, Unanswered bool
	// Last is the result of the last one-time operation. While another is Pending, only State tells of it.
	Last, Pending *cib.OpRecord
	// Failure is the last one that was not cleaned up. Once Recovered, it is only a report.
	Failure   *cib.OpRecord
	Recovered bool
	// Monitors has the last success of each active recurring operation.
	Monitors []*cib.OpRecord
}

// On returns the facts of an instance on a node. st may be nil.
func On(st *cib.NodeState, name string) Facts { return Of(History(st, name)) }

// History returns the history of an instance on a node, or nil. st may be nil.
func History(st *cib.NodeState, name string) *cib.ResourceHistory {
	if st != nil {
		for _, h := range st.Resources {
			if h.ID == name {
				return h
			}
		}
	}
	return nil
}

// Of decodes a history, which may be nil.
func Of(h *cib.ResourceHistory) (f Facts) {
	if h == nil {
		return f
	}
	for _, op := range h.Ops {
		switch {
		case IsStaleMark(op):
			f.Stale, f.Resumed, f.Released = true, slices.Contains(op.Extra, ResumedNote), slices.Contains(op.Extra, ReleasedNote)
			f.Unanswered = slices.Contains(op.Extra, UnansweredNote)
		case strings.HasSuffix(op.ID, FailureID):
			f.Failure = op
		case op.IntervalMS != "" && op.IntervalMS != "0":
			f.Monitors = append(f.Monitors, op)
		case op.OpStatus == strconv.Itoa(cib.OpPending):
			f.Pending = op
		case f.Last == nil || Call(op) >= Call(f.Last):
			f.Last = op
		}
	}
	switch {
	case f.Pending == nil && f.Last != nil:
		f.State = StateAfter(f.Last)
	case f.Pending == nil:
	case f.Pending.Operation == "start" || f.Pending.Operation == "migrate_from":
		f.State = Stopped
	default:
		f.State = Started
	}
	if f.Failure != nil {
		f.Recovered = slices.ContainsFunc(h.Ops, func(op *cib.OpRecord) bool { return repairs(op, f.Failure) })
		if !f.Recovered && (f.Failure.IntervalMS != "0" || StateAfter(f.Failure) == Failed) {
			f.State = Failed
		}
	}
	return f
}

// MayBeActive reports whether the instance was active when it was last observed, or is being started.
func (f Facts) MayBeActive() bool { return f.State >= Started || f.Pending != nil }

// Latest returns the pending operation, or else the last result.
func (f Facts) Latest() *cib.OpRecord {
	return cmp.Or(f.Pending, f.Last)
}

// JoinedAfter reports whether a node has joined since an operation ended on another. If it has no history of the resource, it has booted
// since. st may be nil.
func JoinedAfter(st *cib.NodeState, op *cib.OpRecord) bool {
	ended, _ := strconv.ParseInt(cmp.Or(op.LastRCChange, op.LastRun), 10, 64)
	return st != nil && st.Since/1000 > ended
}

// IsStaleMark reports whether a record stands for Facts.Stale, and not for an operation.
func IsStaleMark(op *cib.OpRecord) bool { return strings.HasSuffix(op.ID, StaleID) }

// Call returns the call number of a record: 0 if it has none, and -1 if it is pending.
func Call(op *cib.OpRecord) int64 {
	call, _ := strconv.ParseInt(op.CallID, 10, 64)
	return call
}

// observed maps the exit codes of a monitor to states. 2 and 5 mean that the agent cannot run the resource on this node.
var observed = map[string]State{"0": Started, "190": Started, "8": Promoted, "191": Promoted, "7": Stopped, "2": Stopped, "5": Stopped}

// StateAfter returns the state that the result of a one-time operation shows.
func StateAfter(op *cib.OpRecord) State {
	switch {
	case op.Operation == "monitor" && observed[op.RC] != Unknown:
		return observed[op.RC]
	case len(op.Refusals()) > 0:
		return Started
	case op.OpStatus != "0":
	case op.Operation == "stop" && (op.RC == "0" || op.RC == "7"):
		return Stopped
	case op.Operation == "promote" && op.RC == "0":
		return Promoted
	case op.RC == "0":
		return Started
	}
	return Failed
}

// repairs reports whether a record shows that a failure is over.
func repairs(op, failure *cib.OpRecord) bool {
	switch {
	case NotesRecovery(op, failure):
		return true
	case Call(op) <= Call(failure) || StateAfter(op) == Failed:
		return false
	case op.IntervalMS != "0":
		return op.IntervalMS == failure.IntervalMS
	}
	return op.RC == "7" || slices.Contains([]string{"start", "stop", "promote", "migrate_from"}, op.Operation)
}

// NotesRecovery reports whether a record has replaced the one that showed a failure to be over.
func NotesRecovery(op, failure *cib.OpRecord) bool {
	return slices.Contains(op.Extra, cib.Attr{Name: recoveredAttribute, Value: failure.CallID})
}

// MayBePromoted reports whether a one-time operation, which may be nil, may have left its instance promoted.
func MayBePromoted(op *cib.OpRecord) bool {
	if op == nil {
		return false
	}
	state := StateAfter(op)
	return state == Promoted || state == Failed && (op.Operation == "promote" || op.Operation == "demote" || op.RC == "9" || slices.Contains(op.Extra, promotedNote))
}

// IsInconclusive reports whether a record, which may be nil, is of a failure that is no sign of activity, where the instance was last seen
// stopped: that of a probe, or of an operation that the agent could not attempt.
func IsInconclusive(op *cib.OpRecord) bool {
	return op != nil && StateAfter(op) == Failed && slices.Contains(op.Extra, stoppedNote)
}

// WasStopped reports whether the last conclusive observation found the instance stopped.
func (f Facts) WasStopped() bool {
	return f.State == Stopped && f.Pending == nil || IsInconclusive(f.Last)
}

// MigratedAway reports whether the last operation has sent the instance to another node.
func (f Facts) MigratedAway() bool {
	return f.Last != nil && f.Last.Operation == "migrate_to" && f.Last.RC == "0"
}

// Uninstalled reports whether the last probe missed an agent or a program that the node had before.
func (f Facts) Uninstalled() bool {
	return f.Last != nil && f.Last.RC == "5" && slices.Contains(f.Last.Extra, stoppedNote)
}

// Carry adds to a record that is about to replace Latest the facts that would be lost with it.
func (f Facts) Carry(next *cib.OpRecord) {
	switch {
	case next.Operation == "monitor" && next.RC == "5" && f.WasStopped() && (f.Uninstalled() || f.Last.RC != "5" && f.Last.LastRun != ""):
		addNote(next, stoppedNote)
	case StateAfter(next) != Failed:
	case next.Operation != "start" && MayBePromoted(f.Latest()):
		addNote(next, promotedNote)
	case next.Operation == "monitor" && next.RC != "9" && f.WasStopped(),
		(next.RC == "2" || next.RC == "5") && (next.Operation == "start" && f.State == Stopped || IsInconclusive(f.Last)):
		addNote(next, stoppedNote)
	}
	if f.Recovered && !NotesRecovery(next, f.Failure) {
		addNote(next, cib.Attr{Name: recoveredAttribute, Value: f.Failure.CallID})
	}
}

// heldAttribute is on the record of a probe during the maintenance of its node. It has the higher state from which an operator has taken the instance.
const heldAttribute = "paceline-held"

// Held returns the state that a record, which may be nil, reserves for its node while that is in maintenance; Unknown if there is none.
func Held(op *cib.OpRecord) State {
	for _, s := range []State{Started, Promoted} {
		if op != nil && slices.Contains(op.Extra, heldNote(s)) {
			return s
		}
	}
	return Unknown
}

func heldNote(s State) cib.Attr {
	if s == Promoted {
		return cib.Attr{Name: heldAttribute, Value: "promoted"}
	}
	return cib.Attr{Name: heldAttribute, Value: "started"}
}

// Hold notes on the record of a probe during node maintenance what the instance has been, because the operator may restore that unobserved.
func (f Facts) Hold(next *cib.OpRecord) {
	held := Held(f.Last)
	if MayBePromoted(f.Last) {
		held = Promoted
	} else if f.MayBeActive() && !f.WasStopped() && !f.MigratedAway() {
		held = max(held, Started)
	}
	if held != Unknown && held != StateAfter(next) && !f.Released {
		addNote(next, heldNote(held))
	}
}

// EndsMonitor reports whether an operation ends a recurring monitor with this expected exit code, even if the operation fails. The executor
// and the status must agree on that.
func EndsMonitor(operation string, expected int) bool {
	state := observed[strconv.Itoa(expected)]
	return operation == "stop" || operation == "promote" && state == Started || (operation == "start" || operation == "migrate_from") && state == Stopped
}

// ExpectedCode returns the exit code with which an operation was expected to end; -1 if its transition key has none.
func ExpectedCode(op *cib.OpRecord) int {
	_, rest, _ := strings.Cut(op.TransitionKey, ":")
	_, rest, _ = strings.Cut(rest, ":")
	code, _, whole := strings.Cut(rest, ":")
	if rc, err := strconv.Atoi(code); err == nil && whole {
		return rc
	}
	return -1
}

// Transition returns the term and the number of the transition that ordered an operation. The term is 0 if no coordinator did.
func Transition(op *cib.OpRecord) []int {
	parts := strings.Split(op.TransitionKey+":::", ":") // action, transition, expected code and coordinator
	term, _ := strconv.Atoi(strings.TrimPrefix(parts[3], "paceline-"))
	number, _ := strconv.Atoi(parts[1])
	return []int{term, number}
}

// addNote leaves the list that the record may share with others as it is.
func addNote(op *cib.OpRecord, note cib.Attr) { op.Extra = append(slices.Clip(op.Extra), note) }
