package coordinator

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/resources"
)

// definitionsMax bounds the records that one commit updates. The next plan has the rest.
const definitionsMax = 1000

// updateDefinitions commits the updates of a plan. No other commit may be outstanding, because they replace records.
func (c *Core) updateDefinitions(plan *scheduler.Result) {
	batch := plan.DefinitionUpdates()
	if len(batch) == 0 {
		return
	}
	c.commit(func(time.Time, error) {
		if c.machine == nil { // a transition is followed by a plan anyway
			c.replan("the definitions of running resources were updated")
		}
	}, batch[:min(len(batch), definitionsMax)]...)
}

// noteRemovals remembers the current configuration if next lacks one of its resources. It may have been replaced before any plan was made for it.
func (c *Core) noteRemovals(next Snapshot) {
	if c.snap.CIB == nil || next.ConfigRevision == c.snap.ConfigRevision {
		return
	}
	kept := next.CIB.Configuration.ResourcesByID()
	if slices.ContainsFunc(c.snap.CIB.Configuration.Primitives(), func(r *cib.Resource) bool { return kept[r.ID] == nil }) {
		c.skipped = append(c.skipped, &c.snap.CIB.Configuration)
	}
}

// catchUpDefinitions commits the updates that plans for the skipped configurations would have made.
func (c *Core) catchUpDefinitions(now time.Time) {
	for ; len(c.skipped) > 0 && len(c.commits) == 0; c.skipped = c.skipped[1:] {
		state := *c.snap.CIB
		state.Configuration = *c.skipped[0]
		for batch := range slices.Chunk(scheduler.DefinitionUpdates(&state, now), definitionsMax) {
			c.commit(nil, batch...)
		}
	}
}

// migratingResources returns the resources that a plan finds in an incomplete migration, so that the probes of all others need no search.
func migratingResources(c *cib.CIB) map[string]bool {
	out := map[string]bool{}
	for _, h := range c.Status.Histories() {
		if slices.ContainsFunc(h.Ops, func(op *cib.OpRecord) bool { return transition.DefinitionOf(op).MigratedAt > 0 }) {
			out[h.ID] = true
		}
	}
	return out
}

// followMigration gives an order for the target of a migration the agent and the parameters with which the service left its source. The
// target's operation log does not have them yet.
func (c *Core) followMigration(a *transition.Action) {
	if !c.migrating[a.Resource] || a.IntervalMS > 0 || !slices.Contains([]string{resources.MigrateFrom, resources.Stop, resources.Monitor}, a.Operation) {
		return
	}
	state := *c.snap.CIB
	op := outcome.Defining(&state, c.stateOf(a.Node), a.Resource)
	revision := transition.DefinitionOf(op).MigratedAt
	if revision == 0 || revision == c.plannedConfig || op.MigrateSource == a.Node {
		return
	}
	if earlier, err := c.cfg.Earlier(revision); err == nil {
		state.Configuration = *earlier
		scheduler.ReadParameters(&state, c.issued).Redefine(a)
	}
}
