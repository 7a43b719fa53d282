package settings

import (
	"cmp"
	"time"

	"paceline/agent/cib"
)

// True parses a CIB boolean; invalid text yields the default.
func True(text string, def bool) bool {
	if text == "" { // the usual case, and an error is expensive to make
		return def
	}
	yes, err := cib.ParseBool(text)
	if err != nil {
		return def
	}
	return yes
}

// scoreOf parses a score; invalid text yields 0.
func scoreOf(text string) int {
	score, _ := cib.ParseScore(text)
	return score
}

// isInfinite reports whether a score is INFINITY, which makes a colocation mandatory.
func isInfinite(score string) bool { return scoreOf(score) >= cib.Infinity }

// Settings answers questions about one configuration, which must not change meanwhile. It is not safe for concurrent use.
type Settings struct {
	c          *cib.Configuration
	references *cib.Index // nil until one is met
}

// Of returns the settings of a configuration.
func Of(c *cib.Configuration) *Settings { return &Settings{c: c} }

// Option returns a cluster option by any of its names. If several are set, the newest name wins.
func (s *Settings) Option(name string) (value string, ok bool) {
	for _, known := range cib.OptionNames(name) {
		if v, ok := s.Value(s.c.Options, known); ok {
			return v, true
		}
	}
	return "", false
}

// OptionTrue reads a boolean cluster option.
func (s *Settings) OptionTrue(name string, def bool) bool {
	v, _ := s.Option(name)
	return True(v, def)
}

// Duration reads a cluster option that is a duration; 0 if it is unset, invalid or negative.
func (s *Settings) Duration(name string) time.Duration {
	v, _ := s.Option(name)
	if v == "" { // the coordinator asks for each node in each step, and an error is expensive to make
		return 0
	}
	ms, _ := cib.ParseMilliseconds(v)
	return time.Duration(max(ms, 0)) * time.Millisecond
}

// Value looks up a name in the sets, in the order of cib.OrderSets.
func (s *Settings) Value(sets []cib.NVSet, name string) (value string, ok bool) {
	s.each(sets, func(n, v string) bool {
		if n == name {
			value, ok = v, true
		}
		return !ok
	})
	return value, ok
}

// Values merges lists of sets: the first list that gives a name decides its value.
func (s *Settings) Values(lists ...[]cib.NVSet) map[string]string {
	out := map[string]string{}
	for _, sets := range lists {
		s.each(sets, func(n, v string) bool {
			if _, have := out[n]; !have {
				out[n] = v
			}
			return true
		})
	}
	return out
}

// each calls f with every pair that counts, in the order of precedence, until f returns false.
func (s *Settings) each(sets []cib.NVSet, f func(name, value string) bool) {
	if len(sets) > 1 {
		sets = cib.OrderSets(sets)
	}
	for i := range sets {
		set := s.set(&sets[i])
		if set.Rule != nil {
			continue
		}
		for j := range set.Pairs {
			name, value, ok := s.pair(&set.Pairs[j])
			if ok && !f(name, value) {
				return
			}
		}
	}
}

// set resolves a set's reference, if it has one that points somewhere.
func (s *Settings) set(set *cib.NVSet) *cib.NVSet {
	if set.IDRef == "" {
		return set
	}
	return cmp.Or(s.index().Set(set), set)
}

// pair resolves a pair's reference, if any. ok is false if the pair has no value, so that the next level applies.
func (s *Settings) pair(p *cib.NVPair) (name, value string, ok bool) {
	if name, value, ok = p.Name, p.Value, !p.NoValue; p.IDRef != "" {
		name, value, ok = s.index().Pair(p)
	}
	return name, value, ok && name != "" && value != "#default"
}

func (s *Settings) index() *cib.Index {
	if s.references == nil {
		s.references = cib.NewIndex(s.c)
	}
	return s.references
}
