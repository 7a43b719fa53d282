package executor

import "time"

// inventoryEvery is how often a coordinator asks a node for its inventory. The question and the answer travel with a renewal.
const inventoryEvery = time.Minute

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

// stockDue says whether the renewal sent now asks for the inventory; s.mu is held. All sessions ask at the same time, so that the coordinator wakes
// up once, and less often in a large cluster.
func (s *Session) stockDue(now time.Time) bool {
	round := now.Truncate(time.Duration(max(s.sparse, 1)) * inventoryEvery)
	due := !s.stockRound.IsZero() && !round.Equal(s.stockRound)
	s.stockRound = round
	return due
}
