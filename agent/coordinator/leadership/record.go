package leadership

import (
	"fmt"

	"paceline/agent/coordinator"
	"paceline/agent/timeline"
	"paceline/agent/transition"
)

// Record keeps what the coordinator tells, in this node's history.
func (e *environment) Record(effect coordinator.Effect) {
	e.m.count(effect)
	r := e.m.c.History
	if r == nil {
		return // it could not be opened, and status says so
	}
	switch e := effect.(type) {
	case coordinator.Planned:
		id := timeline.ID{Term: e.Term, Graph: e.Graph}
		r.Keep(timeline.Input{ID: id, Now: e.Now, Zone: zoneName(), Revision: e.Revision, Cause: e.Cause, CIB: e.CIB}, e.Plan)
		r.Note(timeline.Event{
			Time: e.Now, Kind: timeline.Transition, Transition: id.String(), Revision: e.Revision, Text: e.Cause,
			Ordered: labels(e.Runs.Sequence(), ""),
		})
	case coordinator.Ended:
		id := timeline.ID{Term: e.Term, Graph: e.Graph}
		text := "complete"
		if len(e.Failed)+len(e.Rest) > 0 {
			text = fmt.Sprintf("%d done, %d failed, %d not executed", len(e.Done), len(e.Failed), len(e.Rest))
		}
		if e.Aborted != "" {
			text += "; aborted: " + e.Aborted
		}
		results := append(labels(e.Failed, " failed"), labels(e.Rest, " was not executed")...)
		r.Note(timeline.Event{Time: e.Now, Kind: timeline.Result, Transition: id.String(), Text: text, Results: results})
	case coordinator.Happened:
		kinds := map[coordinator.HappenedKind]string{
			coordinator.HappenedElection: timeline.Election, coordinator.HappenedMembership: timeline.Membership, coordinator.HappenedFailure: timeline.Failure,
		}
		r.Note(timeline.Event{Time: e.Now, Kind: kinds[e.Kind], Node: e.Node, Resource: e.Resource, Revision: e.Revision, Text: e.Text})
	}
}

// count takes in what the coordinator tells.
func (m *Monitor) count(effect coordinator.Effect) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch e := effect.(type) {
	case coordinator.Planned:
		m.tally.Transitions++
		m.failovers.planned(e)
	case coordinator.Ended:
		m.failovers.ended(e, &m.tally)
	case coordinator.Happened:
		switch e.Kind {
		case coordinator.HappenedElection:
			m.tally.Elections++
			clear(m.failovers.open) // another coordinator may have completed them
		case coordinator.HappenedFailure:
			m.tally.Failures++
		}
	}
}

// labels names actions for people, at most as many as the history keeps of one transition and one to see that there are more.
func labels(list []*transition.Action, after string) []string {
	out := make([]string, 0, min(len(list), timeline.ListMax+1))
	for _, a := range list {
		if len(out) == timeline.ListMax {
			return append(out, fmt.Sprintf("... and %d more", len(list)-len(out)))
		}
		out = append(out, a.Label()+after)
	}
	return out
}
