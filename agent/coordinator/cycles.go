package coordinator

import (
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/resources"
)

// Plans can undo each other forever, for example if an agent lowers its promotion score whenever it is promoted. A resource that has been
// interrupted in the same way cycleAfter times without a new cause is therefore kept as it is: the scheduler sees it as unmanaged. Every
// new cause ends that before the next plan, so no fencing, recovery or command waits for it.

// cycle is what the plans have done since the last new cause.
type cycle struct {
	interrupted map[string]map[string]int // by primitive: how often each stop, demotion and migration was ordered
	kept        map[string]bool           // by primitive
}

// afresh takes in a new cause: a command, a timer, a change of a node, or something that a monitor has found.
func (c *Core) afresh() { c.plans, c.calmTill, c.failures, c.cycle = 0, time.Time{}, nil, cycle{} }

// noteFailure takes in that an ordered operation has failed. Only its first failure skips the pause between plans, so that retries cannot spin.
func (c *Core) noteFailure(a *transition.Action) {
	c.cycle = cycle{}
	if key := a.Label(); !slices.Contains(c.failures, key) {
		c.failures, c.calmTill = append(c.failures, key), time.Time{}
	}
}

// isOwnEffect reports whether a change is one of attributes by the agent of an interrupted resource, as far as can be told: such a resource has an
// operation in flight on the node that made it.
func (c *Core) isOwnEffect(e Changed) bool {
	return e.Node != "" && e.Snapshot.ConfigRevision == c.snap.ConfigRevision && slices.ContainsFunc(c.flights(), func(f flight) bool {
		return f.Node == e.Node && c.cycle.interrupted[cib.BaseID(f.Resource)] != nil
	})
}

// interruption identifies an action that ends an instance or its role on a node; it is empty for any other.
func interruption(a *transition.Action) string {
	if a.Kind != transition.KindResource || !slices.Contains([]string{resources.Stop, resources.Demote, resources.MigrateTo}, a.Operation) {
		return ""
	}
	return a.Operation + " " + outcome.HistoryName(a) + " " + a.Node
}

// count notes that an action is ordered.
func (y *cycle) count(a *transition.Action) {
	key, id := interruption(a), cib.BaseID(a.Resource)
	if key == "" {
		return
	}
	if y.interrupted == nil {
		*y = cycle{map[string]map[string]int{}, map[string]bool{}}
	}
	if y.interrupted[id] == nil {
		y.interrupted[id] = map[string]int{}
	}
	y.interrupted[id][key]++
}

// planOutsideCycle plans for the newest state, and keeps the resources that the plan would interrupt once too often.
func (c *Core) planOutsideCycle(now time.Time) *scheduler.Result {
	for {
		plan, known := c.cfg.Plan(c.planInput(), now), len(c.cycle.kept)
		for _, a := range plan.Graph.Actions {
			if id := cib.BaseID(a.Resource); c.cycle.interrupted[id][interruption(a)] >= cycleAfter {
				c.cycle.kept[id] = true
			}
		}
		if len(c.cycle.kept) == known {
			return plan
		}
		c.say("warn", "scheduling loop detected; leaving resources as they are", "res", c.cycle.keptIDs())
	}
}

func (y *cycle) keptIDs() []string { return lists.SortedKeys(y.kept) }

// planInput returns the newest state, with the kept resources unmanaged.
func (c *Core) planInput() *cib.CIB {
	if len(c.cycle.kept) == 0 {
		return c.snap.CIB
	}
	input := *c.snap.CIB
	input.Configuration.Resources = c.cycle.unmanage(input.Configuration.Resources)
	return &input
}

func (y *cycle) unmanage(list []*cib.Resource) (out []*cib.Resource) {
	for _, configured := range list {
		r := *configured
		r.Children = y.unmanage(r.Children)
		isPart := func(id string) bool { return strings.HasPrefix(id, r.ID+"-") } // a container, address or connection
		if y.kept[r.ID] || r.Bundle != nil && slices.ContainsFunc(y.keptIDs(), isPart) {
			r.Meta = append([]cib.NVSet{{ID: r.ID + "-kept", Score: "INFINITY", Pairs: []cib.NVPair{{Name: "is-managed", Value: "false"}}}}, r.Meta...)
		}
		out = append(out, &r)
	}
	return out
}
