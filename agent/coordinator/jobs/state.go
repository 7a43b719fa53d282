package jobs

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
)

// Outcome is how a run ended.
type Outcome string

// The outcomes of runs.
const (
	Done    Outcome = "done"
	Failed  Outcome = "failed"
	Stopped Outcome = "stopped" // with the job, on its node
	Lost    Outcome = "lost"    // with its node
	Missed  Outcome = "missed"  // it never began
)

// Run is one run of a job, or a series of missed slots. Times are Unix seconds unless the name says otherwise.
type Run struct {
	Number   int64   `json:"n,omitempty"`    // starts at 1; 0: it never started
	Key      string  `json:"key,omitempty"`  // unique, even across jobs that reuse a name
	Slot     int64   `json:"slot,omitempty"` // when it was due; 0: started by an operator
	Slots    int64   `json:"slots,omitempty"`
	Last     int64   `json:"last,omitempty"` // of several Slots: the last
	By       string  `json:"by,omitempty"`   // the user that requested it
	Node     string  `json:"node,omitempty"`
	OpenedMS int64   `json:"opened,omitempty"`
	BeganMS  int64   `json:"began,omitempty"` // by the node's clock
	TookMS   int64   `json:"took,omitempty"`
	Outcome  Outcome `json:"outcome,omitempty"` // empty while it runs
	Reason   string  `json:"reason,omitempty"`
	Tries    int     `json:"tries,omitempty"`  // of the same slot before this one
	LatestMS int64   `json:"latest,omitempty"` // deadline for a retry
}

// State is the committed state of a job.
type State struct {
	Schedule string `json:"schedule"` // by which Until was counted
	Until    int64  `json:"until"`    // Unix seconds: slots up to then are handled
	Since    int64  `json:"since"`    // Unix milliseconds: when first seen; distinguishes jobs that reuse a name
	Number   int64  `json:"number"`   // of the newest run
	Open     *Run   `json:"open,omitempty"`
	Again    *Run   `json:"again,omitempty"` // awaits a retry: lost or, without an Outcome, never started
	Good     *Run   `json:"good,omitempty"`  // the newest success
	Past     []Run  `json:"past,omitempty"`  // newest first, at most PastMax
}

const (
	// PastMax bounds State.Past: seven weeks of a nightly job, a few kilobytes that are committed twice per run.
	PastMax = 50
	// reasonMax bounds a reason in bytes, for display. The run's log has the full text.
	reasonMax = 200
	// triesMax bounds the attempts for a slot whose runs are lost, because the job may be what crashes the nodes.
	triesMax = 3
	// ahead is how far Until may be ahead of the clock, beyond the next slot, before a problem is reported.
	ahead = time.Hour
)

// stateAttribute holds the state in a job's ticket.
const stateAttribute = "paceline-state"

// StateOf returns a job's state, or the zero State if it is missing or unreadable.
func StateOf(c *cib.CIB, id string) State { return Read(Ticket(c, id)) }

// Ticket returns the pseudo-ticket that stores a job's state, or nil.
func Ticket(c *cib.CIB, id string) *cib.TicketState {
	at := slices.IndexFunc(c.Status.Tickets, func(t *cib.TicketState) bool { return t.ID == cib.JobTicket+id })
	if at < 0 {
		return nil
	}
	return c.Status.Tickets[at]
}

// Read reads the state in a job's ticket, which may be nil.
func Read(t *cib.TicketState) State {
	var s State
	if t == nil {
		return s
	}
	for _, a := range t.Extra {
		if a.Name == stateAttribute && json.Unmarshal([]byte(a.Value), &s) != nil {
			return State{}
		}
	}
	return s
}

// Change returns the status change that stores the state.
func (s State) Change(id string) cib.Change {
	return cib.StoreRecord(id, stateAttribute, s)
}

// addToHistory prepends a finished run or missed slots to the history. Consecutive misses with the same reason are merged.
func (s *State) addToHistory(r Run) {
	if len(r.Reason) > reasonMax {
		r.Reason = strings.ToValidUTF8(r.Reason[:reasonMax], "")
	}
	if r.Outcome == Done {
		s.Good = &r
	}
	if len(s.Past) > 0 && r.Outcome == Missed {
		if last := s.Past[0]; last.Outcome == Missed && last.Reason == r.Reason {
			last.Slots, last.Last = last.Slots+r.Slots, r.Last
			s.Past = append([]Run{last}, s.Past[1:]...)
			return
		}
	}
	s.Past = append([]Run{r}, s.Past[:min(len(s.Past), PastMax-1)]...)
}

func (s *State) hasRun(slot int64) bool {
	return slices.ContainsFunc(s.Past, func(r Run) bool { return r.Number > 0 && r.Slot == slot })
}
