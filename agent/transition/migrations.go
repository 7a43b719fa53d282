package transition

import "slices"

// The operations of a live migration: the source sends, then the target takes over.
const (
	migrateTo   = "migrate_to"
	migrateFrom = "migrate_from"
)

// migrations counts, by node, the live migrations in progress: from the order to the source until the target has taken over, or one half
// has failed.
func (m *Machine) migrations() map[string]int {
	if m.limits.Migrations <= 0 {
		return nil
	}
	second := map[string]*Action{}
	for _, a := range m.graph.Actions {
		if a.Operation == migrateFrom {
			second[a.Resource] = a
		}
	}
	out := map[string]int{}
	for _, g := range m.gates {
		if g.Peer != "" {
			out[g.Node]++
			out[g.Peer]++
		}
	}
	for _, a := range m.graph.Actions {
		switch from := second[a.Resource]; {
		case a.Operation == migrateTo && (m.state[a.ID] == inFlight || m.state[a.ID] == confirmed && from != nil && m.state[from.ID] <= inFlight):
			out[a.Node]++
			out[a.Meta["migrate_target"]]++
		case a.Operation == migrateFrom && m.state[a.ID] == inFlight && !m.hasMigrateTo(a.Resource):
			out[a.Node]++
			out[a.Meta["migrate_source"]]++
		}
	}
	return out
}

// hasMigrateTo reports whether the graph has the first half of a resource's migration, which counts for both.
func (m *Machine) hasMigrateTo(resource string) bool {
	return slices.ContainsFunc(m.graph.Actions, func(a *Action) bool { return a.Operation == migrateTo && a.Resource == resource })
}

// HoldMigrations keeps the machine from beginning a live migration of the resources for which held is true. It then stays unsettled until
// it is aborted.
func (m *Machine) HoldMigrations(held func(resource string) bool) {
	m.heldMigrations = map[int]bool{}
	for _, a := range m.graph.Actions {
		if a.Operation == migrateTo && held(a.Resource) {
			m.heldMigrations[a.ID] = true
		}
	}
}

// mayMigrate reports whether an action keeps its nodes within the migration limit, and counts it if it begins one. The second half of a
// migration is always allowed.
func (m *Machine) mayMigrate(a *Action, under map[string]int) bool {
	if m.heldMigrations[a.ID] {
		return false
	}
	if under == nil || a.Operation != migrateTo {
		return true
	}
	target := a.Meta["migrate_target"]
	if under[a.Node] >= m.limits.Migrations || under[target] >= m.limits.Migrations {
		return false
	}
	under[a.Node]++
	under[target]++
	return true
}

// MetaMigrateOrigin is the meta attribute of a probe on the target of a migration. It names the source.
const MetaMigrateOrigin = "migrate_origin"
