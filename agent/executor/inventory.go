package executor

import "time"

// Inventory lists the active resources, as a node sends them during a session. Later results in the session supersede it.
type Inventory struct {
	Items []Item `json:"items"`
	// Unsettled names resources with an operation in flight or a result that is not acknowledged.
	Unsettled []string `json:"unsettled,omitempty"`
}

// takeInventory returns the current inventory; e.mu is held.
func (e *Executor) takeInventory() *Inventory {
	out := &Inventory{}
	for _, r := range e.inFlight() {
		out.Unsettled = append(out.Unsettled, r.Resource)
	}
	e.j.view(func(s *State) {
		for _, a := range s.Active {
			out.Items = append(out.Items, itemOf(a))
		}
		for _, r := range s.Unacked {
			out.Unsettled = append(out.Unsettled, r.Resource)
		}
	})
	return out
}

// Monitors returns the intervals of the recurring operations, in milliseconds, for every resource in the inventory.
func (w *Welcome) Monitors() map[string][]int64 {
	out := make(map[string][]int64, len(w.Inventory))
	for _, item := range w.Inventory {
		var intervals []int64
		for _, r := range item.Recurring {
			intervals = append(intervals, r.IntervalMS)
		}
		out[item.Resource] = intervals
	}
	return out
}

func itemOf(a Active) Item {
	return Item{
		Resource: a.Resource, Agent: a.Action.Agent, Role: a.Role, Unmanaged: a.Unmanaged, Digest: a.Action.Digest,
		RestartDigest: a.Action.RestartDigest,
		StopTimeoutMS: a.Action.StopTimeoutMS, DemoteTimeoutMS: a.Action.DemoteTimeoutMS,
	}
}

// RequestInventory makes the node send its inventory at this interval. Request and response are piggybacked on lease renewals.
func (s *Session) RequestInventory(every time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inventoryEvery = every
}

// inventoryDue reports whether the current renewal requests the inventory; s.mu is held. All sessions request it at the same time, so that
// the coordinator wakes up once, and less often in a large cluster.
func (s *Session) inventoryDue(now time.Time) bool {
	if s.inventoryEvery == 0 {
		return false
	}
	round := now.Truncate(time.Duration(max(s.sparse, 1)) * s.inventoryEvery)
	due := !s.inventoryRound.IsZero() && !round.Equal(s.inventoryRound)
	s.inventoryRound = round
	return due
}
