package settings

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
)

// `resource restart` keeps its intent in the configuration, so that another coordinator can finish it.
const (
	// RestartRole is the target-role during a restart. Its spelling distinguishes it from an operator's later stop, which must last.
	RestartRole = "STOPPED"
	// restartMeta is a meta attribute with the restart's deadline, which also identifies it, and the earlier target-role.
	restartMeta = "paceline-restart"
)

// BeginRestart returns the changes that stop a resource, which may be nil, for a restart.
func BeginRestart(r *cib.Resource, deadline time.Time) []cib.Change {
	if r == nil {
		return nil
	}
	return []cib.Change{changeMeta(r, "target-role", RestartRole), changeMeta(r, restartMeta, deadline.UTC().Format(time.RFC3339Nano)+","+ownMeta(r, "target-role"))}
}

// IsRestarting reports whether a resource with these meta attributes is stopped for a restart.
func IsRestarting(meta map[string]string) bool {
	return meta["target-role"] == RestartRole && meta[restartMeta] != ""
}

// EndRestarts returns the changes that end the restarts with a selected deadline: their target roles, unless changed since, and their marks.
func EndRestarts(c *cib.Configuration, selected func(deadline time.Time) bool) (roles, marks []cib.Change) {
	for r := range c.Walk() {
		text, before, _ := strings.Cut(ownMeta(r, restartMeta), ",")
		if deadline, err := time.Parse(time.RFC3339Nano, text); err == nil && selected(deadline) {
			if marks = append(marks, changeMeta(r, restartMeta, "")); ownMeta(r, "target-role") == RestartRole {
				roles = append(roles, changeMeta(r, "target-role", before))
			}
		}
	}
	return roles, marks
}

// restartBan matches the IDs of the constraints that a restart adds. One of its groups is the constraint's resource, unless that was
// renamed or unwrapped since. An operator's ban has "-on-" in its ID.
var restartBan = regexp.MustCompile(`^cli-ban-(?:.+-replicas-before-(.+)|(.+)-(?:restart|replicas)(?:-pin)?)$`)

// FinishRestarts returns the changes that finish all restarts. One whose deadline has passed leaves its resource stopped.
func FinishRestarts(c *cib.Configuration, now time.Time) []cib.Change {
	roles, marks := EndRestarts(c, now.Before)
	return slices.Concat(roles, dropRestartBans(c, nil), marks)
}

// dropRestartBans returns the changes that remove the constraints of restarts, except those to keep.
func dropRestartBans(c *cib.Configuration, keep []*cib.Constraint) (changes []cib.Change) {
	for _, k := range c.Constraints {
		if m := restartBan.FindStringSubmatch(k.ID()); m != nil && k.Location != nil && (k.Location.Resource == m[1]+m[2] || !strings.Contains(m[0], "-on-")) &&
			!slices.ContainsFunc(keep, func(kept *cib.Constraint) bool { return kept.ID() == k.ID() }) {
			changes = append(changes, cib.Change{DropConstraint: &cib.DropConstraint{ID: k.ID()}})
		}
	}
	return changes
}

// WithoutPastRestarts returns a configuration without the restarts that are no longer in progress in the current one. If they were restored
// with it, nothing would finish them.
func WithoutPastRestarts(c, current *cib.Configuration) *cib.Configuration {
	var running []time.Time
	EndRestarts(current, func(deadline time.Time) bool { running = append(running, deadline); return false })
	roles, marks := EndRestarts(c, func(deadline time.Time) bool { return !slices.ContainsFunc(running, deadline.Equal) })
	if next, err := cib.Apply(&cib.CIB{Configuration: *c}, cib.Change{Batch: slices.Concat(roles, dropRestartBans(c, current.Constraints), marks)}); err == nil {
		return &next.Configuration
	}
	return c
}

// ownMeta returns the value that a change of a resource's meta attribute would replace.
func ownMeta(r *cib.Resource, name string) string {
	for _, set := range cib.OrderSets(r.Meta) {
		if v, ok := set.Get(name); ok && set.Rule == nil {
			return v
		}
	}
	return ""
}

// changeMeta sets a meta attribute, or deletes it if the value is empty.
func changeMeta(r *cib.Resource, name, value string) cib.Change {
	set := &cib.SetMeta{Resource: r.ID, Name: name}
	if value != "" {
		set.Value = &value
	}
	return cib.Change{SetMeta: set}
}

// RestartBan returns the ID of the constraint that stops an instance of a clone for its restart.
func RestartBan(clone string) string { return "cli-ban-" + clone + "-restart" }
