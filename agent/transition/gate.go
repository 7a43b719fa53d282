package transition

import (
	"slices"
	"strings"
)

// Gate stands for an operation that is in flight outside of a transition, usually one of an earlier transition. While the gate is
// closed, the operation counts toward the limits, and the actions that it holds wait, with all that comes after them.
type Gate struct {
	Holds []int  // action IDs, each once
	Node  string // runs the operation; empty if it takes up no slot
	Peer  string // the other node, if the operation is half of a live migration
	Batch *Batch // if the operation is a probe of a batch, whose slots it shares
}

// Open opens a gate whose operation has ended. If the graph does not fit its result, the caller must call Abort first.
func (m *Machine) Open(gate int) {
	m.release(m.gates[gate].Holds)
	m.gates[gate] = Gate{}
}

// gated reports whether something may still be handed out when a gate opens.
func (m *Machine) gated() bool {
	if m.aborted != "" {
		return len(m.gates) > 0 && len(m.owed()) > 0
	}
	return slices.ContainsFunc(m.gates, func(g Gate) bool { return len(g.Holds) > 0 })
}

// Outstanding returns what an aborted machine still has in flight or may yet hand out, by ID. Fencings are left out: the next
// transition takes them over.
func (m *Machine) Outstanding() []*Action {
	var out []*Action
	for _, a := range m.graph.Actions {
		if a.Kind == KindResource && (m.state[a.ID] == inFlight || m.owed()[a.ID]) {
			out = append(out, a)
		}
	}
	return out
}

// Ended reports whether an outstanding action is outstanding no longer, and whether it succeeded.
func (m *Machine) Ended(action int) (ended, succeeded bool) {
	s := m.state[action]
	return s != inFlight && !m.owed()[action], s == confirmed
}

// owed returns the waiting notifications that an aborted machine hands out if everything in flight succeeds: those that report what
// has been done. In a machine with gates that includes the announcements before them, because a fencing may have stopped an instance
// while the announcement was held, and the next plan knows nothing of that instance.
func (m *Machine) owed() map[int]bool {
	if m.aborted == "" || m.debts != nil && m.debtsAt == m.finished {
		return m.debts
	}
	m.debts, m.debtsAt = map[int]bool{}, m.finished
	known := map[int]bool{}
	var possible func(a *Action) bool
	possible = func(a *Action) bool {
		if s := m.state[a.ID]; s != waiting {
			return s == confirmed || s == inFlight && a.Kind != KindFence
		}
		ok, seen := known[a.ID]
		if !seen {
			ok = a.Kind == KindPseudo || a.isPostNotification() || a.Notify != "" && len(m.gates) > 0
			for _, id := range a.After {
				ok = ok && possible(m.byID[id])
			}
			known[a.ID] = ok
		}
		return ok
	}
	visited := map[int]bool{}
	var owe func(a *Action)
	owe = func(a *Action) {
		if visited[a.ID] || m.state[a.ID] != waiting {
			return
		}
		visited[a.ID] = true
		if a.Kind == KindResource {
			m.debts[a.ID] = true
		}
		for _, id := range a.After {
			owe(m.byID[id])
		}
	}
	for _, a := range m.graph.Actions {
		if a.isPostNotification() && possible(a) {
			owe(a)
		}
	}
	return m.debts
}

// isPostNotification reports whether an action notifies of a completed operation.
func (a *Action) isPostNotification() bool {
	return a.Kind == KindResource && strings.HasPrefix(a.Notify, "post-")
}
