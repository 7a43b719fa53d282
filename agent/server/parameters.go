package server

import (
	"paceline/agent/cib"
	"paceline/agent/server/status"
)

// preserve extends an edit by the parameters that keep the hardware and identity of virtual machines stable, and returns notes about them.
func (e *edit) preserve(q *request, snap status.Snapshot, live status.Live) ([]string, error) {
	if live.Parameters == nil {
		return nil, nil
	}
	next, err := cib.Apply(snap.CIB, e.change)
	if err != nil {
		return nil, q.invalid("%v", err)
	}
	kept, notes, err := live.Parameters.Preserve(&snap.CIB.Configuration, &next.Configuration)
	if err != nil {
		return nil, q.invalid("%v", err)
	}
	if len(notes) > 0 { // only the configuration is changed by requests that can concern a machine's parameters
		e.change = configureChange(kept)
	}
	return notes, nil
}
