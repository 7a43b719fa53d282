package fencer

import (
	"cmp"
	"maps"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
)

// Some devices fence by revoking a node's access to shared storage. The scheduler must know which before it plans, because their nodes need
// unfencing before anything runs there. So the method is read from each agent's metadata, and recorded in the status.

const (
	// agentWait bounds how long plans wait for metadata, which takes 0.1 s to 1 s to read on an idle machine. agentPause is the polling interval.
	agentWait  = 10 * time.Second
	agentPause = 20 * time.Millisecond
	// agentRetry is how often unreadable metadata is retried.
	agentRetry = 5 * time.Second
)

type agents struct {
	readingSince time.Time
	retryAt      time.Time // zero if all metadata was read
}

// readAgents returns the method of each configured agent. The recorded one stands where this node cannot tell.
func (f *Fencer) readAgents(now time.Time) (methods map[string]string, reading bool) {
	known, methods := f.state().FenceAgentFacts(), map[string]string{}
	f.agents.retryAt = time.Time{}
	for _, d := range settings.Devices(f.state()) {
		if isPill(d) || strings.ContainsAny(d.Agent, " =") {
			continue
		}
		how, asked := f.Cluster().Describe(d.Agent)
		if how == "" {
			f.agents.retryAt = now.Add(agentRetry)
		}
		if how = cmp.Or(how, known[d.Agent]); how != "" {
			methods[d.Agent] = how
		} else if !asked {
			reading = true
		}
	}
	return methods, reading
}

// SyncAgents records the methods, and reports whether planning may proceed.
func (f *Fencer) SyncAgents(now time.Time) bool {
	if f.Cluster().Describe == nil {
		return true
	}
	methods, reading := f.readAgents(now)
	if !reading {
		f.agents.readingSince = time.Time{}
	} else if f.agents.readingSince = cmp.Or(f.agents.readingSince, now); now.Sub(f.agents.readingSince) < agentWait {
		f.WakeAt(now.Add(agentPause))
		return false
	}
	return !f.commitAgents(methods)
}

// retryAgents records the metadata that was unavailable for the last plan.
func (f *Fencer) retryAgents(now time.Time) {
	if at := f.agents.retryAt; !at.IsZero() && !f.Cluster().Committing && (f.checks.pruned != f.state() || !f.Before(now, at)) {
		if methods, _ := f.readAgents(now); !maps.Equal(methods, f.state().FenceAgentFacts()) {
			f.commitAgents(methods)
		}
		f.WakeAt(f.agents.retryAt)
	}
}

// commitAgents commits the methods to every member's state, and reports whether anything changed.
func (f *Fencer) commitAgents(methods map[string]string) bool {
	text := cib.FenceAgentsText(methods)
	var batch []cib.Change
	for _, st := range f.state().Status.Nodes {
		if settings.Online(st) {
			batch = append(batch, facts.FenceAgents.Update(st, text)...)
		}
	}
	if batch != nil {
		f.Commit(func(time.Time, error) { f.Replan("the fence agents' capabilities are now known") }, batch...)
	}
	return batch != nil
}
