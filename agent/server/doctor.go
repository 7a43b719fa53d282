package server

import (
	"context"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/server/status"
)

// checkup runs the checks of `paceline doctor`.
func (s *handler) checkup(ctx context.Context, q *request) (any, error) {
	live := s.Daemon.Live(ctx)
	snap, err := s.State.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	st := s.summarize(snap, live, s.planOf(ctx, snap, now), now)
	conf := &snap.CIB.Configuration
	out := status.DoctorInput{
		CIB: snap.CIB, Status: st, Live: live, Inspections: s.lookAtAll(ctx, q, live, sought{agents: status.Units(conf), machine: true}), Advice: s.advisedTimeouts(ctx, conf), Now: now,
	}.Run()
	return &out, nil
}

// advisedTimeouts returns the actions in the meta-data of this node's agents, by agent.
func (s *handler) advisedTimeouts(ctx context.Context, c *cib.Configuration) map[string][]api.AgentAction {
	ctx, cancel := context.WithTimeout(ctx, inspectMax)
	defer cancel()
	out := map[string][]api.AgentAction{}
	for _, r := range c.Primitives() {
		name := settings.Of(c).Agent(r).String()
		if _, done := out[name]; done || strings.HasPrefix(name, "stonith:") || strings.HasPrefix(name, "systemd:") {
			continue
		}
		out[name] = nil
		if a, err := s.Agents.Agent(ctx, name); err == nil { // a missing agent is reported by another check
			out[name] = a.Actions
		}
	}
	return out
}
