package coordinator

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
)

// takeAttributes returns, once, the changes for SessionUp.Attributes. They are committed before the first plan: by the attributes from
// before a partition, it could stop the only healthy copy of a resource.
func (s *session) takeAttributes(id string) []cib.Change {
	var out []cib.Change
	for _, name := range lists.SortedKeys(s.Attributes) {
		out = append(out, facts.Text(name).Set(id, s.Attributes[name]))
	}
	s.Attributes = nil
	return out
}

// isDuplicable reports whether all resources are safe to duplicate, including any removed one that a node may still run.
func isDuplicable(c *cib.CIB, st *cib.NodeState) bool {
	pair := settings.PairOf(c)
	return pair.Active() && len(pair.Resources) == len(c.Primitives()) &&
		!slices.ContainsFunc(outcome.StillActive(st), func(name string) bool { return !slices.Contains(pair.IDs(), cib.BaseID(name)) })
}
