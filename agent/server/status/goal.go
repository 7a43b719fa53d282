package status

import (
	"maps"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
	"paceline/agent/scheduler/whatif"
	"paceline/agent/sys/lists"
)

// How long an idle cluster may take to start a resource that has not failed.
const (
	startPatience     = time.Second      // a remote node joins after its connection has started
	attributePatience = 15 * time.Second // a location rule reads an attribute that an agent sets, perhaps with dampening
)

// Commit is a change, with the states and plans on both sides of it.
type Commit struct {
	Old, Next     *cib.CIB
	Before, After Plan
	Named         []string // primitives that the request asks to run, even if it changes nothing
	Drained       string   // node that it takes everything off
	Confirmed     bool     // the operator accepts the loss of a promoted role
	Whole         bool     // it is a whole configuration: a first promotion may take the whole wait
}

// Expectations lists what the commit must lead to: what it adds, enables, redefines or moves has to run. It expects nothing of a resource
// that the configuration keeps stopped, that the commit takes down as previewed, or that was down before for another reason.
func (c Commit) Expectations(plan func(*cib.CIB) Plan) []api.Expectation {
	old, next := newIntent(c.Old, c.Before), newIntent(c.Next, c.After)
	for _, id := range c.NotOptedIn() {
		next.holds[id] = heldOff
	}
	starts, promotes := c.newActions("start"), c.newActions("promote")
	first, unled := c.firstPromotions(old, next, plan), c.unled(plan)
	patience := startPatience
	if readsAttributes(&c.Next.Configuration) {
		patience = attributePatience
	}
	devices := settings.DeviceIDs(&c.Next.Configuration)
	var out []api.Expectation
	for _, r := range c.Next.Configuration.Primitives() {
		id := r.ID
		if slices.Contains(devices, id) {
			continue
		}
		if c.Drained != "" && c.After.Nodes[c.Drained] != string(api.NodeMaintenance) && old.activeOn[[2]string{id, c.Drained}] {
			out = append(out, api.Expectation{Resource: id, Node: c.Drained})
		}
		if next.hold(id) != notHeld {
			continue
		}
		promoted := first[id] || promotes[id] || unled[id]
		lost := old.wanted[id] && !next.wanted[id]
		// A new definition restarts what runs, and may repair what has failed. It does not undo a standby or a ban.
		renewed := old.hold(id) == heldOff || redefined(old.primitives[id].resource, r) && (old.wanted[id] || old.failed(id))
		if !promoted && !starts[id] && !slices.Contains(c.Named, id) && (lost || !renewed) {
			continue
		}
		e := api.Expectation{Resource: id, Promoted: promoted, Writable: first[id], Patience: api.Duration(patience)}
		if first[id] && c.Whole {
			e.Patience = api.Duration(api.WaitMax)
		}
		out = append(out, e)
	}
	return out
}

// NotOptedIn lists the primitives that the commit adds to an opt-in cluster without a location constraint, which a later commit may add.
func (c Commit) NotOptedIn() (ids []string) {
	if c.After.Why == nil || settings.Of(&c.Next.Configuration).OptionTrue("symmetric-cluster", true) {
		return nil
	}
	known := c.Old.Configuration.ResourcesByID()
	located := func(r *cib.Resource) bool {
		return slices.ContainsFunc(c.Next.Configuration.Constraints, func(k *cib.Constraint) bool { return k.Location != nil && k.Location.Resource == r.ID })
	}
	settings.Of(&c.Next.Configuration).Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		if known[r.ID] != nil || located(r) || slices.ContainsFunc(ancestors, located) {
			return
		}
		excluded := map[string]bool{}
		for _, why := range c.After.Why(r.ID) {
			if why.Kind == scheduler.WhyAsymmetric {
				excluded[why.Node] = true
			}
		}
		if len(excluded) == len(c.After.Nodes) {
			ids = append(ids, r.ID)
		}
	})
	return ids
}

// newActions returns the primitives for which the commit adds an operation to the plan.
func (c Commit) newActions(operation string) map[string]bool {
	known, out := map[[2]string]bool{}, map[string]bool{}
	for _, a := range c.Before.Actions {
		if a.Operation == operation {
			known[[2]string{BaseID(a.Resource), a.Node}] = true
		}
	}
	for _, a := range c.After.Actions {
		if id := BaseID(a.Resource); a.Operation == operation && !known[[2]string{id, a.Node}] {
			out[id] = true
		}
	}
	return out
}

// unled returns the primitives that a drain leaves without a promoted instance, unless the operator has accepted that or the constraints
// allow none elsewhere.
func (c Commit) unled(plan func(*cib.CIB) Plan) map[string]bool {
	if c.Drained == "" || c.Confirmed {
		return nil
	}
	return c.promotedWithScores(Preview{Before: c.Before, After: c.After}.Demoted(), plan)
}

// firstPromotions returns the primitives that the commit lets be promoted.
func (c Commit) firstPromotions(old, next *intent, plan func(*cib.CIB) Plan) map[string]bool {
	var ids []string
	for _, id := range lists.SortedKeys(next.primitives) {
		if !next.promotable(id) || next.hold(id) != notHeld {
			continue
		}
		was := old.hold(id)
		if was == heldOff || was == heldPaused && !old.active[id] || !old.promotable(id) || slices.Contains(c.Named, id) {
			ids = append(ids, id)
		}
	}
	return c.promotedWithScores(ids, plan)
}

// promotedWithScores returns those of the primitives that will be promoted once their agent has set a promotion score. A plan shows that
// only afterwards, so this plans with assumed scores.
func (c Commit) promotedWithScores(ids []string, plan func(*cib.CIB) Plan) map[string]bool {
	if len(ids) == 0 {
		return nil
	}
	scored := c.Next
	for _, id := range ids {
		scored = whatif.WithPromotionScores(scored, func(node string) bool { return basesOn(c.After.Wanted, node)[id] }, id)
	}
	promoted := promotedIn(plan(scored).Wanted)
	maps.DeleteFunc(promoted, func(id string, _ bool) bool { return !slices.Contains(ids, id) })
	return promoted
}

func redefined(old, next *cib.Resource) bool {
	values := func(r *cib.Resource) map[string]string {
		out := map[string]string{}
		for p := range cib.Pairs(r.Params) {
			out[p.Name] = p.Value
		}
		return out
	}
	return old.Agent != next.Agent || !maps.Equal(values(old), values(next))
}

// readsAttributes reports whether a location rule depends on a node attribute that is not built in.
func readsAttributes(c *cib.Configuration) bool {
	return slices.ContainsFunc(c.Constraints, func(k *cib.Constraint) bool {
		return k.Location != nil && anyExpression(k.Location.Rules, func(e cib.Expression) bool {
			return e.Attribute != nil && !strings.HasPrefix(e.Attribute.Attribute, "#")
		})
	})
}

func anyExpression(rules []*cib.Rule, match func(cib.Expression) bool) bool {
	return slices.ContainsFunc(rules, func(r *cib.Rule) bool {
		return slices.ContainsFunc(r.Expressions, func(e cib.Expression) bool {
			return match(e) || e.Rule != nil && anyExpression([]*cib.Rule{e.Rule}, match)
		})
	})
}

// Recoveries lists what must run elsewhere after a node is fenced. after is the plan for the state without the node.
func Recoveries(c *cib.CIB, after Plan, node string) []api.Expectation {
	i, promoted, devices := newIntent(c, after), promotedIn(after.Wanted), settings.DeviceIDs(&c.Configuration)
	var out []api.Expectation
	for _, r := range c.Configuration.Primitives() {
		if i.activeOn[[2]string{r.ID, node}] && i.wanted[r.ID] && i.hold(r.ID) == notHeld && !slices.Contains(devices, r.ID) {
			out = append(out, api.Expectation{Resource: r.ID, Promoted: promoted[r.ID], Patience: api.Duration(attributePatience)})
		}
	}
	return out
}
