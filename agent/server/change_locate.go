package server

import (
	"context"
	"maps"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/server/status"
)

// locateWait bounds how long a change waits for the probes of locateRedefined.
const locateWait = 5 * time.Second

// locateRedefined probes the unmanaged primitives that a change removes or redefines, on the nodes where they are recorded as stopped.
// An operator may have started one there, and only the outgoing definition can find and stop it.
func (s *handler) locateRedefined(ctx context.Context, q *request, c *cib.CIB, p status.Preview) error {
	if p.Before.Made == nil {
		return nil
	}
	unwatched := p.Before.Made.Unwatched()
	if len(unwatched.Primitives)+len(unwatched.Nodes) == 0 {
		return nil
	}
	before, after, old, next := p.Old.ResourcesByID(), p.Next.ResourcesByID(), settings.Of(p.Old), settings.Of(p.Next)
	ids := map[string]bool{}
	for id, a := range before {
		if b := after[id]; (unwatched.Primitives[id] || len(unwatched.Nodes) > 0) && a.Kind == cib.KindPrimitive &&
			(b == nil || old.Agent(a) != next.Agent(b) || !maps.Equal(old.Params(a), next.Params(b))) {
			ids[id] = true
		}
	}
	var marks []cib.Change
	for _, st := range c.Status.Nodes {
		passive := *st
		passive.Resources = slices.DeleteFunc(slices.Clone(st.Resources), func(h *cib.ResourceHistory) bool {
			id := cib.BaseID(h.ID)
			return st.InCCM != "true" || !ids[id] || !unwatched.Primitives[id] && !unwatched.Nodes[st.Uname] || instance.Of(h).MayBeActive()
		})
		marks = append(marks, outcome.Resumed(&passive, nil)...)
	}
	if len(marks) == 0 {
		return nil
	}
	applied, err := s.State.Apply(ctx, Command{Change: cib.Change{Batch: marks}, User: q.who.user, Message: "probe unmanaged resources before they change"})
	if err == nil {
		_, err = s.waitSettled(ctx, applied.Revision, locateWait, slices.Sorted(maps.Keys(ids))...)
	}
	return err
}
