package server

import (
	"context"

	"paceline/agent/api"
)

// traces returns a resource's traces from the named node, by default this one.
func (s *handler) traces(ctx context.Context, q *request) (any, error) {
	reply := &api.TracesReply{}
	if forwarded, err := s.fetchFromNode(ctx, q, reply); forwarded {
		return reply, err
	}
	if q.query("resource") == "" {
		return nil, q.usageError("no resource specified")
	}
	files, err := s.Diagnostics.Traces(ctx, q.query("resource"), q.query("file"))
	return &api.TracesReply{Files: nonNil(files)}, err
}
