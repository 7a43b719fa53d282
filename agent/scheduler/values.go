package scheduler

import (
	"cmp"
	"paceline/agent/cib"
)

// values merges sets of name-value pairs: higher scores first, the first to give a name decides its value.
func (w *world) values(sets []cib.NVSet, at scope) map[string]string {
	out := map[string]string{}
	w.valuesInto(out, sets, at)
	return out
}

// valuesInto adds to out what it does not have yet.
func (w *world) valuesInto(out map[string]string, sets []cib.NVSet, at scope) {
	if len(sets) == 0 {
		return
	}
	if len(sets) > 1 {
		sets = cib.OrderSets(sets)
	}
	for i := range sets {
		s := &sets[i]
		if s.IDRef != "" {
			s = cmp.Or(w.index.Sets[s.IDRef], s)
		}
		if s.Rule != nil && !w.satisfied(s.Rule, at) {
			continue
		}
		for j := range s.Pairs {
			w.pairInto(out, &s.Pairs[j])
		}
	}
}

func (w *world) pairInto(out map[string]string, p *cib.NVPair) {
	name, value, none := p.Name, p.Value, p.NoValue
	if p.IDRef != "" {
		to := w.index.Pairs[p.IDRef]
		if to == nil {
			w.problem("no name-value pair has the ID " + p.IDRef)
			return
		}
		if name == "" {
			name = to.Name
		}
		value, none = to.Value, to.NoValue
	}
	if _, have := out[name]; have || none || name == "" || value == "#default" {
		return
	}
	out[name] = value
}
