package coordinator

import (
	"maps"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler/outcome"
)

// takeAttributes returns, once, the changes for SessionUp.Attributes. They are committed before the first plan: by the attributes from
// before a partition, it could stop the only healthy copy of a resource.
func (s *session) takeAttributes(id string) []cib.Change {
	var out []cib.Change
	for _, name := range slices.Sorted(maps.Keys(s.attributes)) {
		set := &cib.SetTransient{NodeID: id, Name: name}
		if value := s.attributes[name]; value != "" {
			set.Value = &value
		}
		out = append(out, cib.Change{SetTransient: set})
	}
	s.attributes = nil
	return out
}

// losesEarly reports whether a failed member of a cluster without fencing is lost after node-timeout already. It needs no time to stop its
// resources if all of them are safe to duplicate. A daemon that restarts keeps the usual time.
func (c *Core) losesEarly(now time.Time, m membership.Member, st *cib.NodeState) bool {
	state := c.snap.CIB
	if settings.FencingEnabled(state) || m.Refused || !c.restarts.until(st).IsZero() || c.outvoices(now, m) {
		return false
	}
	pair := settings.PairOf(state)
	if !pair.Active() || len(pair.Resources) != len(state.Primitives()) ||
		slices.ContainsFunc(outcome.StillActive(st), func(name string) bool { return !slices.Contains(pair.IDs(), cib.BaseID(name)) }) {
		return false
	}
	due := m.Since.Add(silenceWait(state, c.cfg.Timing.Noticed))
	if now.Before(due) {
		c.wakeAt(due)
	}
	return !now.Before(due)
}
