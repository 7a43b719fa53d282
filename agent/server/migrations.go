package server

import (
	"context"
	"slices"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/server/status"
	"paceline/resources"
)

// Migrations controls live migrations.
type Migrations interface {
	// CancelMigration asks the source of a migration to keep the resource, and reports whether it tries to.
	CancelMigration(ctx context.Context, source, resource string) bool
}

// migrationTarget returns the node to which a resource is migrating from another, or "".
func migrationTarget(source *cib.NodeState, resource string) string {
	if op := instance.On(source, resource).Pending; op != nil && op.Operation == resources.MigrateTo {
		return op.MigrateTarget
	}
	return ""
}

// cancelMigrations cancels the migrations in progress that a committed change reverses, or redirects from a target that stops services,
// and returns a note on each. A migration that continues is followed by another, or by a restart if the target stops its storage first.
func (s *handler) cancelMigrations(ctx context.Context, c status.Commit, moved []string) (notes []string) {
	affected := slices.Clone(moved)
	for _, a := range c.Before.Actions {
		if a.Operation == resources.MigrateTo {
			affected = append(affected, a.Resource)
		}
	}
	for _, p := range c.After.Wanted {
		if !slices.Contains(affected, p.Resource) {
			continue
		}
		for _, st := range c.Old.Status.Nodes {
			switch target := migrationTarget(st, p.Resource); {
			case target == "" || p.Node == target:
			case st.Uname != p.Node && !slices.ContainsFunc(c.After.Actions, func(a api.Action) bool { return a.Operation == resources.Stop && a.Node == target }):
			case s.Migrations.CancelMigration(ctx, st.Uname, p.Resource):
				notes = append(notes, "canceling the live migration of "+p.Resource)
			default:
				notes = append(notes, "the live migration of "+p.Resource+" cannot be canceled, and completes first")
			}
		}
	}
	return notes
}
