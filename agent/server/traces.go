package server

import (
	"context"

	"paceline/agent/api"
)

// traces returns a resource's traces from the named node, by default this one.
func (s *handler) traces(ctx context.Context, q *request) (any, error) {
	reply := &api.TracesReply{}
	if forwarded, err := s.fetchFromNode(ctx, q, reply); forwarded || err != nil {
		return reply, err
	}
	v := q.URL.Query()
	if v.Get("resource") == "" {
		return nil, q.usageError("no resource specified")
	}
	files, err := s.Diagnostics.Traces(ctx, v.Get("resource"), v.Get("file"))
	if err != nil {
		return nil, err
	}
	return &api.TracesReply{Schema: api.Schema, Files: nonNil(files)}, nil
}
