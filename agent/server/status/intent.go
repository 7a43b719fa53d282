package status

import (
	"maps"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
	"paceline/agent/sys/lists"
)

// hold is how an operator keeps a primitive from being started.
type hold int

const (
	notHeld    hold = iota
	heldNoNode      // no node is in service
	heldPaused      // maintenance, is-managed=false or stop-all-resources
	heldOff         // not configured, disabled, without its ticket, or outside its hours
)

// intent tells what a configuration means to run. Its maps are keyed by the IDs of primitives.
type intent struct {
	c                    *cib.CIB
	s                    *settings.Settings
	plan                 Plan
	primitives           map[string]nested
	wanted, active       map[string]bool
	activeOn             map[[2]string]bool // by primitive and node
	noStart, noPromotion map[string]bool    // for lack of a ticket
	noNode               bool
	blockers             map[string][]string // the resources whose own start or promotion is blocked, and blocks this one
	holds                map[string]hold
}

type nested struct {
	resource  *cib.Resource
	ancestors []*cib.Resource
}

func newIntent(c *cib.CIB, p Plan) *intent {
	i := &intent{
		c: c, s: settings.Of(&c.Configuration), plan: p, primitives: map[string]nested{},
		wanted: bases(p.Wanted), active: bases(p.Active), activeOn: map[[2]string]bool{},
		noStart: map[string]bool{}, noPromotion: map[string]bool{}, blockers: map[string][]string{}, holds: map[string]hold{},
		noNode: len(p.Nodes) > 0 && !slices.Contains(slices.Collect(maps.Values(p.Nodes)), string(api.NodeOnline)),
	}
	i.s.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		i.primitives[r.ID] = nested{r, slices.Clone(ancestors)}
	})
	for _, x := range p.Active {
		if x.Role != "Stopped" {
			i.activeOn[[2]string{BaseID(x.Resource), x.Node}] = true
		}
	}
	for instance, text := range p.Blocked {
		if words := strings.SplitN(text, " ", 3); len(words) == 3 && strings.HasPrefix(words[2], "is blocked") {
			i.blockers[BaseID(instance)] = append(i.blockers[BaseID(instance)], BaseID(words[0]))
		}
	}
	for _, d := range settings.Covered(c) {
		if !settings.HoldsTicket(c, d.Ticket) {
			i.noPromotion[d.Resource], i.noStart[d.Resource] = true, i.noStart[d.Resource] || !d.Promoted
		}
	}
	return i
}

func promotedIn(list []Placement) map[string]bool {
	return bases(lists.WithoutFunc(list, func(p Placement) bool { return modernRole(p.Role) != "Promoted" }))
}

func (i *intent) meta(p nested, name string) string {
	value, _ := i.s.Meta(p.resource, p.ancestors, name)
	return value
}

// promotable reports whether the configuration lets a primitive be promoted.
func (i *intent) promotable(id string) bool {
	p, ok := i.primitives[id]
	return ok && slices.ContainsFunc(p.ancestors, (*cib.Resource).Promotable) && !i.noPromotion[id] &&
		modernRole(i.meta(p, "target-role")) != "Unpromoted" && i.meta(p, "promoted-max") != "0" && i.meta(p, "master-max") != "0"
}

func (i *intent) hold(id string) hold {
	if h, known := i.holds[id]; known {
		return h
	}
	i.holds[id] = notHeld // ends a cycle of dependencies
	switch p, ok := i.primitives[id]; {
	case !ok, i.s.Stopped(p.resource, p.ancestors), i.noStart[id], i.meta(p, "clone-max") == "0":
		i.holds[id] = heldOff
	case i.s.Maintenance(), !i.s.Managed(p.resource, p.ancestors), i.s.OptionTrue("stop-all-resources", false):
		i.holds[id] = heldPaused
	case i.noNode:
		i.holds[id] = heldNoNode
	case !i.wanted[id] && i.plan.Why != nil:
		i.holds[id] = i.holdOfConstraints(id)
	}
	return i.holds[id]
}

// failed reports whether a primitive's start or probe has failed, or another failure keeps it off a node.
func (i *intent) failed(id string) bool {
	return slices.ContainsFunc(Failures(i.c), func(f api.Failure) bool { return BaseID(f.Resource) == id && f.IntervalMS == 0 }) ||
		i.plan.Why != nil && slices.ContainsFunc(i.plan.Why(id), func(why scheduler.Why) bool { return why.Kind == scheduler.WhyFailure })
}

// holdOfRemotes finds what a primitive inherits from the remote and guest nodes that it could run on if they were up.
func (i *intent) holdOfRemotes(whys []scheduler.Why) hold {
	h := notHeld
	for _, why := range whys {
		if why.Kind != scheduler.WhyNode || why.Node == "" ||
			slices.ContainsFunc(whys, func(other scheduler.Why) bool { return other.Node == why.Node && other.Kind != scheduler.WhyNode }) {
			continue
		}
		remote, ok := settings.RemoteNodeByName(i.c, why.Node)
		switch {
		case ok && remote.Guest == nil:
			h = max(h, i.hold(remote.Name))
		case ok && i.primitives[remote.Guest.Container].resource != nil: // not a container of a bundle
			h = max(h, i.hold(remote.Guest.Container))
		}
	}
	return h
}

// holdOfConstraints finds what a primitive inherits from the resources that it needs, or gets from a date rule.
func (i *intent) holdOfConstraints(id string) hold {
	whys := i.plan.Why(id)
	h := i.holdOfRemotes(whys)
	for _, blocker := range i.blockers[id] { // the reasons name only a predecessor that has no node, not the rest of a chain
		if r := i.c.Resource(blocker); r != nil {
			for _, other := range Primitives(r) {
				h = max(h, i.hold(other))
			}
		}
	}
	for _, why := range whys {
		switch {
		case why.Kind == scheduler.WhyLocation && i.hasTimedLocation(func(l *cib.Location) bool { return l.ID == why.Object }),
			why.Kind == scheduler.WhyAsymmetric && i.hasTimedLocation(func(l *cib.Location) bool { return i.within(id, l.Resource) }),
			why.Kind == scheduler.WhyTargetRole && why.Needed == "" && i.hasRuledRole(id):
			return heldOff
		case why.Kind == scheduler.WhyUnmanaged:
			h = max(h, heldPaused)
		}
		partner := i.c.Resource(BaseID(why.Partner))
		if partner == nil || why.Node != "" || why.Kind != scheduler.WhyOrder && why.Kind != scheduler.WhyColocation {
			continue
		}
		for _, other := range Primitives(partner) {
			if h = max(h, i.hold(other)); why.Needed == "Promoted" && !i.promotable(other) {
				return heldOff
			}
		}
	}
	return h
}

// hasRuledRole reports whether a rule may set a primitive's target-role. Otherwise, a role that the plan alone has is due to on-fail=stop.
func (i *intent) hasRuledRole(id string) bool {
	p := i.primitives[id]
	sets := slices.Concat(p.resource.Meta, i.c.Configuration.RscDefaults)
	for _, a := range p.ancestors {
		sets = append(sets, a.Meta...)
	}
	return slices.ContainsFunc(sets, func(set cib.NVSet) bool {
		_, ok := set.Get("target-role")
		return ok && set.Rule != nil
	})
}

// within reports whether a primitive is the resource, or a part of it.
func (i *intent) within(id, resource string) bool {
	return id == resource || slices.ContainsFunc(i.primitives[id].ancestors, func(r *cib.Resource) bool { return r.ID == resource })
}

// hasTimedLocation reports whether a matching location constraint has a date rule.
func (i *intent) hasTimedLocation(match func(*cib.Location) bool) bool {
	return slices.ContainsFunc(i.c.Configuration.Constraints, func(k *cib.Constraint) bool {
		return k.Location != nil && match(k.Location) && anyExpression(k.Location.Rules, func(e cib.Expression) bool { return e.Date != nil })
	})
}
