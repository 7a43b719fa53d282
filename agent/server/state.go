package server

import (
	"context"
	"fmt"

	"paceline/agent/api"
	"paceline/agent/server/status"
)

// Only voters receive commits. Any other member fetches the state from the coordinator when a request needs it, or for LastKnown.

// currentState is the State of all handlers. Its snapshot is Behind only if no coordinator responds.
type currentState struct {
	State
	h *handler
}

// fetchedState is the last response of a coordinator.
type fetchedState struct {
	api.CIBReply
	from string
}

func (f *fetchedState) snapshot() status.Snapshot {
	return status.Snapshot{Revision: f.Revision, ConfigRevision: f.ConfigRevision, CIB: f.CIB}
}

func (c currentState) Snapshot(ctx context.Context) (status.Snapshot, error) {
	return c.h.snapshot(ctx, false)
}

func (c currentState) Apply(ctx context.Context, cmd Command) (Applied, error) {
	applied, err := c.State.Apply(ctx, cmd)
	c.h.committed = c.h.committed || !lacksCoordinator(err)
	return applied, err
}

// snapshot returns the newest state that this node can get. With patient, it waits for an election.
func (s *handler) snapshot(ctx context.Context, patient bool) (status.Snapshot, error) {
	snap, err := s.local.Snapshot(ctx)
	if !snap.Behind {
		return snap, err
	}
	if !patient && s.Daemon.Live(ctx).Coordinator == "" {
		return s.newerOf(snap), nil
	}
	search, cancel := context.WithTimeout(ctx, api.RouteWait)
	defer cancel()
	root := identity{user: "pacelined", Super: true}
	if route, err := s.route(search, root); err == nil && !route.Local {
		got, have := &fetchedState{from: route.Coordinator}, s.fetched.Load()
		if have == nil || have.from != got.from {
			have = got
		}
		if s.fetch(search, route, root, fmt.Sprint("/v1/cib?have=", have.Revision), got) == nil {
			if got.CIB == nil {
				got = have
			}
			s.fetched.Store(got)
			return got.snapshot(), nil
		}
	}
	snap, err = s.local.Snapshot(ctx)
	return s.newerOf(snap), err
}

// newerOf replaces the log of a former voter by the state that it has served since. It stays Behind.
func (s *handler) newerOf(own status.Snapshot) status.Snapshot {
	if last := s.LastKnown(own); own.Revision > 0 {
		own.Revision, own.ConfigRevision, own.CIB = last.Revision, last.ConfigRevision, last.CIB
	}
	return own
}

// rules returns the state against which tokens and roles are checked.
func (s *handler) rules(ctx context.Context) (status.Snapshot, error) {
	snap, err := s.snapshot(ctx, true)
	if snap.Behind {
		err = unverified()
	}
	return snap, err
}

func unverified() error {
	return api.Errorf(api.CodeNoCoordinator, "", "this node cannot reach a coordinator, so it cannot check your current permissions").
		WithHint("use another node, or run the command as root on this one")
}

// partitioned reports whether the others may be committing without this voter. The other one of two cannot, unless it has fenced
// this node before its daemon started.
func (s *handler) partitioned(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, api.RouteWait)
	defer cancel()
	if _, err := s.Peers.Route(ctx); err == nil {
		return false
	}
	live := s.Daemon.Live(ctx)
	return live.Quorum.Total != 2 || live.Unheard
}

// Snapshot returns the state that handlers see, for the daemon's own use.
func (s *Server) Snapshot(ctx context.Context) (status.Snapshot, error) {
	c, err := s.member()
	if err != nil {
		return status.Snapshot{}, err
	}
	return c.State.Snapshot(ctx)
}
