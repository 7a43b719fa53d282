package coordinator

import (
	"maps"
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
)

// takeAttributes returns, once, the changes for SessionUp.Attributes. They are committed before the first plan: by the attributes from
// before a partition, it could stop the only healthy copy of a resource.
func (s *session) takeAttributes(id string) []cib.Change {
	var out []cib.Change
	for _, name := range slices.Sorted(maps.Keys(s.Attributes)) {
		out = append(out, facts.Text(name).Set(id, s.Attributes[name]))
	}
	s.Attributes = nil
	return out
}
