package executor

import "time"

// Stock is the inventory that a node sends during a session. Results that follow it in the session are newer.
type Stock struct {
	Items []Item `json:"items"`
	// Unsettled names resources with an operation in flight or a result that is not acknowledged.
	Unsettled []string `json:"unsettled,omitempty"`
}

// stock takes the inventory; e.mu is held.
func (e *Executor) stock() *Stock {
	out := &Stock{}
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

func itemOf(a Active) Item {
	return Item{
		Resource: a.Resource, Agent: a.Action.Agent, Role: a.Role, Unmanaged: a.Unmanaged, Digest: a.Action.Digest, RestartDigest: a.Action.RestartDigest,
		StopTimeoutMS: a.Action.StopTimeoutMS, DemoteTimeoutMS: a.Action.DemoteTimeoutMS,
	}
}

// AskStock has the node send its inventory at this interval. The question and the answer travel with a renewal.
func (s *Session) AskStock(every time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stockEvery = every
}

// stockDue says whether the renewal sent now asks for the inventory; s.mu is held. All sessions ask at the same time, so that the coordinator wakes
// up once, and less often in a large cluster.
func (s *Session) stockDue(now time.Time) bool {
	if s.stockEvery == 0 {
		return false
	}
	round := now.Truncate(time.Duration(max(s.sparse, 1)) * s.stockEvery)
	due := !s.stockRound.IsZero() && !round.Equal(s.stockRound)
	s.stockRound = round
	return due
}
