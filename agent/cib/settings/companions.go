package settings

import "paceline/agent/cib"

// Companions returns a function with the same result for the primitives that groups and mandatory colocations keep on one node.
func Companions(c *cib.Configuration) func(id string) string {
	g, next := requirementsOf(&cib.CIB{Configuration: *c}), map[string]string{}
	last := func(id string) string {
		for next[id] != "" {
			id = next[id]
		}
		return id
	}
	join := func(a, b string) {
		if a, b = last(a), last(b); a != b {
			next[a] = b
		}
	}
	g.s.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		cloned := false
		for _, a := range ancestors {
			cloned = a.Kind != cib.KindGroup
			join(r.ID, a.ID)
		}
		for _, d := range g.dependents[activity{r.ID, cloned}] { // of a clone, only the promoted instance names one node
			if d.tie != ordered {
				join(d.resource, r.ID)
			}
		}
	})
	return last
}
