package daemon

import (
	"context"
	"errors"
	"io/fs"

	"paceline/agent/api"
	"paceline/agent/server"
	"paceline/agent/timeline"
)

// Past returns this node's part of the timeline, and any errors in reading it.
func (n member) Past(context.Context) ([]timeline.Event, []string, error) {
	if n.past == nil {
		return nil, []string{n.file.Node + " has no history: its history directory could not be opened"}, nil
	}
	n.past.Flush()
	events, problems := n.past.Events()
	if err := n.past.Problem(); err != nil {
		problems = append(problems, err.Error())
	}
	return events, problems, nil
}

func (n member) Note(e timeline.Event) {
	if n.past != nil {
		n.past.Note(e)
	}
}

// Input returns the saved input of a transition, if this node keeps it; else CodeNotFound.
func (n member) Input(_ context.Context, id timeline.ID) (*timeline.Input, error) {
	missing := api.Errorf(api.CodeNotFound, "", "%s has no saved input for transition %s", n.file.Node, id)
	if n.past == nil {
		return nil, missing
	}
	n.past.Flush()
	in, err := n.past.Load(id)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, missing
	}
	return &in, err
}

// Others lists the other nodes that may keep a part of the history, and how to reach them. One that is not alive has no
// Transport.
func (n member) Others(context.Context) []server.Route {
	var out []server.Route
	for _, m := range n.View().Members {
		if m.ID == n.id.ID || m.IsWitness() {
			continue
		}
		r := server.Route{Coordinator: m.Name}
		if m.Alive() {
			r.Transport = n.Transport(m.Name)
		}
		out = append(out, r)
	}
	return out
}
