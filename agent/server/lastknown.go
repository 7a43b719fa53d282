package server

import (
	"context"

	"paceline/agent/api"
	"paceline/agent/server/status"
)

// An isolated node must be able to stop its resources, and many agents read the cluster's state when they stop. While the node cannot wait,
// root's requests with the occasion api.ByAgent therefore get a copy that may be outdated.

// LastKnown returns the state in this node's log, or the one that it fetched last if the log is behind. Its revision is 0 if there is neither.
func (s *Server) LastKnown(own status.Snapshot) status.Snapshot {
	if got := s.fetched.Load(); own.Behind && got != nil && got.Revision > own.Revision {
		return got.snapshot()
	}
	return own
}

// isolated replaces the State and the Peers of a request that is answered here, from the last known state.
type isolated struct {
	State
	Peers
	snap status.Snapshot
}

func (i isolated) Snapshot(context.Context) (status.Snapshot, error) {
	if i.snap.Revision == 0 {
		return i.snap, api.Errorf(api.CodeUnreachable, "", "this node is isolated, and has no copy of the cluster state")
	}
	return i.snap, nil
}

func (isolated) Route(context.Context) (Route, error) { return Route{Local: true}, nil }

func (s *handler) useLastKnown(ctx context.Context) {
	own, _ := s.local.Snapshot(ctx) // after an error, there is no copy
	last := isolated{s.local, s.Peers, s.LastKnown(own)}
	if s.State, s.Peers = last, last; last.snap.Revision > 0 {
		s.local = last
	}
}
