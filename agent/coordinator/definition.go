package coordinator

import (
	"maps"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/resources"
)

// definitionsMax bounds the records that one commit updates. The next plan has the rest.
const definitionsMax = 1000

// definitions is what the coordinator needs to maintain the definitions that instances run with; see transition.Definition.
type definitions struct {
	skipped   []*cib.Configuration          // see noteRemovals
	migrating map[string]*transition.Action // by resource: the last migrate_to, until its target has reported
}

// updateDefinitions commits the updates of a plan. No other commit may be outstanding, because they replace records.
func (c *Core) updateDefinitions(plan *scheduler.Result) {
	batch := plan.DefinitionUpdates()
	if len(batch) == 0 {
		return
	}
	c.commit(cib.Change{Batch: batch[:min(len(batch), definitionsMax)]}, func(time.Time, error) {
		if c.machine == nil { // a transition is followed by a plan anyway
			c.replan("the definitions of running resources were updated")
		}
	})
}

// noteRemovals remembers the current configuration if next lacks one of its resources. It may have been replaced before any plan was made for it.
func (c *Core) noteRemovals(next Snapshot) {
	if c.snap.CIB == nil || next.ConfigRevision == c.snap.ConfigRevision {
		return
	}
	kept := next.CIB.Configuration.ResourcesByID()
	if slices.ContainsFunc(c.snap.CIB.Configuration.Primitives(), func(r *cib.Resource) bool { return kept[r.ID] == nil }) {
		c.definitions.skipped = append(c.definitions.skipped, &c.snap.CIB.Configuration)
	}
}

// catchUpDefinitions commits the updates that plans for the skipped configurations would have made.
func (c *Core) catchUpDefinitions(now time.Time) {
	for d := &c.definitions; len(d.skipped) > 0 && len(c.commits) == 0; d.skipped = slices.Delete(d.skipped, 0, 1) {
		state := *c.snap.CIB
		state.Configuration = *d.skipped[0]
		for batch := range slices.Chunk(scheduler.DefinitionUpdates(&state, now), definitionsMax) {
			c.commitAll(nil, batch...)
		}
	}
}

// followMigration gives an order for the target of a migration the agent and the parameters with which the service left its source, if they
// have changed since. The target's operation log does not have them yet.
func (c *Core) followMigration(a *transition.Action) {
	d := &c.definitions
	switch left := d.migrating[a.Resource]; {
	case a.Operation == resources.MigrateTo && a.Agent != settings.RemoteAgent:
		d.migrating[a.Resource] = a
	case a.Operation == resources.Start:
		delete(d.migrating, a.Resource)
	case arrives(left, a.Node, a.Operation, a.IntervalMS) && (a.Agent != left.Agent || a.Digest != left.Digest && !c.isAsConfigured(left)):
		a.Agent, a.Params, a.Args, a.Own, a.Digest, a.RestartDigest = left.Agent, left.Params, left.Args, left.Own, left.Digest, left.RestartDigest
	}
}

// inheritMigrations learns the migrations that an earlier coordinator began. A remote node must not choose what others run, so it can only
// name the configured agent and parameters.
func (c *Core) inheritMigrations(e SessionUp) {
	if e.Inventory == nil {
		return
	}
	for _, h := range e.Inventory.Active {
		a := h.Migration
		if a != nil && (!c.session(e.Node).remote || a.Resource == h.Resource && a.Node == e.Node && len(a.Args)+len(a.Own) == 0 &&
			c.definitions.migrating[h.Resource] == nil && c.isAsConfigured(a)) {
			c.definitions.migrating[h.Resource] = a
		}
	}
}

// noteArrival forgets a migration once its target knows the service, or has none. A failed stop or probe shows neither.
func (c *Core) noteArrival(r transition.Result) {
	known := r.Operation == resources.MigrateFrom || !outcome.IsFailure(r)
	if r.Stays || known && arrives(c.definitions.migrating[r.Resource], r.Node, r.Operation, r.IntervalMS) {
		delete(c.definitions.migrating, r.Resource)
	}
}

// arrives reports whether an operation can be the first on the target of a migration. left may be nil.
func arrives(left *transition.Action, node, operation string, intervalMS int64) bool {
	return left != nil && node == left.Meta["migrate_target"] && intervalMS == 0 &&
		(operation == resources.MigrateFrom || operation == resources.Stop || operation == resources.Monitor)
}

// isAsConfigured reports whether an order has the agent and parameters that its resource now has on its node. Rules may give it others elsewhere.
func (c *Core) isAsConfigured(a *transition.Action) bool {
	params := map[string]string{}
	maps.Copy(params, a.Params)
	maps.Copy(params, a.Args)
	maps.DeleteFunc(params, func(name, _ string) bool { return slices.Contains(a.Own, name) })
	r := c.snap.CIB.Configuration.Resource(cib.BaseID(a.Resource))
	return r != nil && a.Agent == settings.Of(&c.snap.CIB.Configuration).Agent(r) && maps.Equal(params, scheduler.ReadParameters(c.snap.CIB, c.issued).On(r, a.Node))
}
