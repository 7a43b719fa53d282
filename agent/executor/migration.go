package executor

import (
	"paceline/agent/transition"
	"paceline/resources"
)

// Migrator is an agent that migrates resources between daemons. Its methods do not block.
type Migrator interface {
	// CancelMigration asks a running migrate_to to roll back, and reports whether there is one.
	CancelMigration(resource string) bool
	// Receiving reports whether a resource is migrating to this node.
	Receiving() bool
}

// CancelMigration asks the agent to abandon the migration of a resource from this node, and reports whether it can. A migration that has
// reached its handover completes regardless.
func (e *Executor) CancelMigration(resource string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	r := e.resources[resource]
	if r == nil || r.running == nil || e.cfg.Migrator == nil || !e.cfg.Migrator.CancelMigration(resource) {
		return false
	}
	r.running.withdrawn = true
	return true
}

// asWithdrawn reports a canceled migration as not executed, if it left the resource running here. It is no failure, and the coordinator
// probes only this node.
func (e *Executor) asWithdrawn(j *job, res transition.Result, out resources.Result) transition.Result {
	e.mu.Lock()
	defer e.mu.Unlock()
	if j.withdrawn && out.Stays {
		res = e.cancelled(j, "an operator canceled the migration")
		res.Stays = true
	}
	return res
}
