package settings

import (
	"slices"

	"paceline/agent/cib"
)

// ParamVariants returns the parameters that a primitive can have: first those that hold when no rule does, then, for each set with a rule,
// those that hold when only that rule does.
func (s *Settings) ParamVariants(r *cib.Resource) []map[string]string {
	lists := [][]cib.NVSet{r.Params}
	if t := s.c.Template(r.Template); t != nil {
		lists = append(lists, t.Params)
	}
	out := []map[string]string{s.Values(lists...)}
	for i, sets := range lists {
		for j, set := range sets {
			if set = *s.set(&set); set.Rule == nil {
				continue
			}
			set.Rule = nil
			variant := slices.Clone(lists)
			variant[i] = slices.Clone(sets)
			variant[i][j] = set
			out = append(out, s.Values(variant...))
		}
	}
	return out
}
