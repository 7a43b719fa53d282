package explorer

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// layout is what the oracles read in a configuration. It shares no code with the scheduler.
type layout struct {
	*settings.Settings
	list         []*leaf            // in the order of the configuration
	leaves       map[string]*leaf   // by ID
	under        map[string][]*leaf // by the ID of any resource, tag or template
	tagged       map[string]string  // the resource of each tag that has only one
	orders       []ordering         // the mandatory ones
	alternatives []ordering         // from the members of a set of which one is enough
	serialized   []ordering
	colocations  []colocation
	needs        map[*service][]*leaf // through any constraint or group

	fencesOnFailure bool // some operation has on-fail=fence
	ticketFences    bool // a ticket has loss-policy=fence
	notifies        bool
	limited         bool // by utilization
	rebalances      bool // there is no stickiness, so any plan may move a resource to an equal node
	freezes         bool // a ticket has loss-policy=freeze
	pathDependent   bool // what can run may depend on what ran before
}

// leaf is a primitive that manages a service.
type leaf struct {
	*cib.Resource
	service        *service
	ancestors      []*cib.Resource
	clone, bundle  *cib.Resource
	previous, next *leaf // in its group
}

func (l *leaf) single() bool { return l.clone == nil && l.bundle == nil }

// monitored is false for a promotable service outside a promotable clone, because its monitors are those of roles.
func (l *leaf) monitored() bool {
	return l.Agent.Type != promotableAgent || l.bundle != nil || l.clone != nil && l.clone.Promotable()
}

type ordering struct {
	id, first, then             string
	firstPromoted, thenPromoted bool
	symmetrical                 bool
	partial                     bool // some instances of first are enough, and their restart does not restart then
}

type colocation struct {
	id, score, attribute string
	resource, role       string
	with, withRole       string
}

func (w *world) layout(c *cib.CIB) *layout {
	if l := w.layouts[c.Header.Epoch]; l != nil {
		return l
	}
	l := &layout{Settings: settings.Of(&c.Configuration), leaves: map[string]*leaf{}, under: map[string][]*leaf{}, needs: map[*service][]*leaf{}}
	w.layouts[c.Header.Epoch] = l
	l.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		l.fencesOnFailure = l.fencesOnFailure || slices.ContainsFunc(r.Operations.Ops, func(op *cib.Op) bool { return op.OnFail == "fence" })
		if name := l.Params(r)["svc"]; name != "" {
			l.addLeaf(&leaf{Resource: r, service: w.service(name), ancestors: slices.Clone(ancestors)})
		}
	})
	l.tagged = map[string]string{}
	for _, tag := range c.Configuration.Tags {
		if len(tag.Refs) == 1 {
			l.tagged[tag.ID] = tag.Refs[0]
		}
		for _, id := range tag.Refs {
			l.under[tag.ID] = append(l.under[tag.ID], l.under[id]...)
		}
	}
	strategy, _ := l.Option("placement-strategy")
	l.limited, l.pathDependent = strategy != "", l.pathDependent || strategy != ""
	l.rebalances = l.Values(c.Configuration.RscDefaults)["resource-stickiness"] == ""
	seen := map[ordering]bool{}
	for _, k := range c.Configuration.Constraints {
		switch {
		case k.Order != nil:
			l.addOrder(k.Order, seen)
		case k.Colocation != nil:
			l.addColocation(k.Colocation)
		case k.Ticket != nil:
			l.freezes = l.freezes || k.Ticket.LossPolicy == "freeze"
			l.ticketFences = l.ticketFences || k.Ticket.LossPolicy == "fence"
		}
	}
	// Placement is greedy: two resources are brought together for a third only if both are single and may move.
	for _, a := range l.colocations {
		fixed := slices.ContainsFunc(l.under[a.with], func(x *leaf) bool {
			return !x.single() || l.number(x.Resource, "resource-stickiness", 0) >= cib.Infinity
		})
		second := func(b colocation) bool { return l.outermost(b.resource) == l.outermost(a.resource) && b.with != a.with }
		follows := slices.ContainsFunc(l.under[a.resource], func(x *leaf) bool { // its group is its second partner
			return x.ID == a.resource && x.previous != nil && l.number(x.previous.Resource, "resource-stickiness", 0) >= cib.Infinity
		})
		// Nor do instances change nodes for a dependent that cannot follow them.
		sparse := slices.ContainsFunc(l.under[a.with], l.isPartial)
		sparse = sparse || a.withRole == "Promoted" && slices.ContainsFunc(l.under[a.resource], func(x *leaf) bool { return !x.single() })
		rival := func(b colocation) bool { return b.with == a.with && b.resource != a.resource } // or so that their primary can follow, too
		sparse = sparse || a.role == "Promoted" && slices.ContainsFunc(l.under[a.resource], l.isPartial) && slices.ContainsFunc(l.colocations, rival)
		l.pathDependent = l.pathDependent || sparse || fixed && (follows || slices.ContainsFunc(l.colocations, second))
	}
	// An interleaved instance runs only beside its counterpart, which need not be everywhere, and is not placed for its sake.
	l.pathDependent = l.pathDependent || slices.ContainsFunc(l.orders, func(o ordering) bool {
		limited := func(x *leaf) bool {
			return l.isPartial(x) || x.clone != nil && o.firstPromoted
		}
		interleaved := func(x *leaf) bool { return x.clone != nil && l.MetaTrue(x.clone, nil, "interleave", false) }
		return slices.ContainsFunc(l.under[o.then], interleaved) && slices.ContainsFunc(slices.Concat(l.under[o.first], l.under[o.then]), limited)
	})
	// A constraint may name a role that its resource has lost with its clone.
	lacks := func(id string, hasRole bool) bool {
		return hasRole && slices.ContainsFunc(l.under[id], func(x *leaf) bool { return !x.monitored() })
	}
	l.orders = slices.DeleteFunc(l.orders, func(o ordering) bool { return lacks(o.first, o.firstPromoted) || lacks(o.then, o.thenPromoted) })
	l.colocations = slices.DeleteFunc(l.colocations, func(k colocation) bool { return lacks(k.resource, k.role != "") || lacks(k.with, k.withRole != "") })
	return l
}

func (l *layout) addLeaf(x *leaf) {
	for _, a := range x.ancestors {
		l.notifies = l.notifies || l.MetaTrue(a, nil, "notify", false)
		siblings := l.under[a.ID]
		l.under[a.ID] = append(siblings, x)
		switch {
		case a.Kind == cib.KindClone:
			x.clone = a
		case a.Kind == cib.KindBundle:
			x.bundle = a
		case len(siblings) > 0:
			x.previous = siblings[len(siblings)-1]
			x.previous.next = x
			l.needs[x.service] = append(l.needs[x.service], x.previous)
		}
	}
	l.pathDependent = l.pathDependent || !l.MetaTrue(x.Resource, x.ancestors, "critical", true)
	l.list, l.leaves[x.ID], l.under[x.ID] = append(l.list, x), x, []*leaf{x}
}

// tie records that one resource may be affected by what happens to another.
func (l *layout) tie(dependent, needed string) {
	for _, x := range l.constrained(dependent) {
		l.needs[x.service] = append(l.needs[x.service], l.constrained(needed)...)
	}
}

// constrained lists the primitives that a constraint on a resource is about. One on a part of a clone applies to the clone.
func (l *layout) constrained(id string) []*leaf {
	if list := l.under[id]; len(list) > 0 && list[0].clone != nil {
		return l.under[list[0].clone.ID]
	}
	return l.under[id]
}

// outermost returns the ID of the top-level resource that contains a primitive. It returns any other ID unchanged.
func (l *layout) outermost(id string) string {
	if x := l.leaves[id]; x != nil && len(x.ancestors) > 0 {
		return x.ancestors[0].ID
	}
	return id
}

// connectionNeeds reports whether the connection to the remote node is ordered after a primitive.
func (l *layout) connectionNeeds(x *leaf) bool {
	return slices.ContainsFunc(l.orders, func(o ordering) bool { return o.then == remoteNode && slices.Contains(l.under[o.first], x) })
}

// dependents lists the primitives that need one, directly or not.
func (l *layout) dependents(x *leaf) []*leaf {
	list := []*leaf{x}
	for i := 0; i < len(list); i++ {
		for _, k := range l.list {
			if slices.Contains(l.needs[k.service], list[i]) && !slices.Contains(list, k) {
				list = append(list, k)
			}
		}
	}
	return list[1:]
}

// isColocated reports whether a colocation places one primitive by another, which may be nil.
func (l *layout) isColocated(dependent, primary *leaf) bool {
	return slices.ContainsFunc(l.colocations, func(k colocation) bool {
		return slices.Contains(l.under[l.outermost(k.resource)], dependent) && slices.Contains(l.under[l.outermost(k.with)], primary)
	})
}

func (l *layout) tieSets(sets []cib.ResourceSet) {
	var earlier []string
	for _, set := range sets {
		for _, id := range set.Resources {
			for _, first := range earlier {
				l.tie(id, first)
			}
			earlier = append(earlier, id)
		}
	}
}

// isPartial reports whether a primitive is in a bundle or clone that may have no instance on some nodes.
func (l *layout) isPartial(x *leaf) bool {
	return x.bundle != nil || x.clone != nil && (l.number(x.clone, "clone-max", 0) > 0 || l.number(x.clone, "clone-node-max", 1) > 1)
}

// addOrder splits an order constraint into pairs. Of two orderings between the same actions, the first holds; seen has the earlier ones.
func (l *layout) addOrder(o *cib.Order, seen map[ordering]bool) {
	l.tie(o.Then, o.First)
	l.tieSets(o.Sets)
	isSeen := func(first, then string) bool {
		return seen[ordering{first: l.constraintTarget(first), then: l.constraintTarget(then)}]
	}
	add := func(first, firstAction, then, thenAction string) {
		first = cmp.Or(l.tagged[first], first)
		pair := ordering{first: first, then: then, firstPromoted: firstAction == "promote", thenPromoted: thenAction == "promote"}
		rising := []string{"", "start", "promote"}
		mandatory := (o.Kind == "" || o.Kind == "Mandatory") && o.Score != "0"
		key := pair
		key.first, key.then = l.constraintTarget(first), l.constraintTarget(then)
		if !seen[key] && slices.Contains(rising, firstAction) && slices.Contains(rising, thenAction) {
			seen[key] = true
			pair.partial = o.RequireAll == "false" || slices.ContainsFunc(l.under[first], func(x *leaf) bool { return x.clone != nil && l.number(x.clone, "clone-min", 0) > 0 })
			if pair.id, pair.symmetrical = o.ID, o.Symmetrical != "false"; mandatory {
				l.orders = append(l.orders, pair)
			}
		}
	}
	if o.First != "" && o.Kind == "Serialize" && !isSeen(o.First, o.Then) {
		l.serialized = append(l.serialized, ordering{id: o.ID, first: o.First, then: o.Then})
	}
	if o.First != "" {
		add(o.First, o.FirstAction, o.Then, cmp.Or(o.ThenAction, o.FirstAction))
	}
	broken := false // an earlier constraint replaces a link in a chain, or to it
	for _, chain := range o.Sets {
		if chain.Sequential == "false" || len(chain.Resources) < 2 {
			continue
		}
		for earlier := range seen {
			isLink := func(id string) bool {
				return l.constraintTarget(id) == earlier.first || l.constraintTarget(id) == earlier.then
			}
			links := 0
			for _, set := range o.Sets {
				links += len(lists.Filter(set.Resources, isLink))
			}
			broken = broken || links > 1 && slices.ContainsFunc(chain.Resources, isLink)
		}
	}
	for i, set := range o.Sets {
		for j, id := range set.Resources {
			for k, first := range set.Resources[:j] {
				if k == j-1 && set.Sequential != "false" || o.Kind == "Serialize" {
					add(first, set.Action, id, set.Action)
				}
			}
			if i > 0 && (o.Sets[i-1].RequireAll != "false" && !broken || o.Kind == "Serialize") {
				for _, first := range o.Sets[i-1].Resources {
					add(first, o.Sets[i-1].Action, id, set.Action)
				}
			} else if i > 0 && !broken {
				for _, first := range o.Sets[i-1].Resources {
					l.alternatives = append(l.alternatives, ordering{first: first, then: id, thenPromoted: set.Action == "promote"})
				}
			}
		}
	}
}

// constraintTarget returns the resource that a name means in a constraint: a part of a clone stands for the clone.
func (l *layout) constraintTarget(id string) string {
	if leaves := l.under[id]; len(leaves) > 0 && leaves[0].clone != nil {
		return leaves[0].clone.ID
	}
	return id
}

func (l *layout) addColocation(k *cib.Colocation) {
	l.tie(k.Resource, k.With)
	known := len(l.colocations)
	l.tieSets(k.Sets)
	backward := slices.Clone(k.Sets) // each set depends on the next one
	slices.Reverse(backward)
	l.tieSets(backward)
	l.pathDependent = l.pathDependent || strings.HasPrefix(k.Score, "-") || k.Influence == "false"
	if k.Resource != "" {
		l.colocations = append(l.colocations, colocation{k.ID, k.Score, k.NodeAttribute, k.Resource, k.Role, k.With, k.WithRole})
	}
	for j, set := range k.Sets {
		if j > 0 { // without a score: it only counts as a second primary
			for _, dependent := range k.Sets[j-1].Resources {
				l.colocations = append(l.colocations, colocation{id: k.ID, resource: dependent, with: set.Resources[0]})
			}
		}
		for i := 1; i < len(set.Resources) && set.Sequential != "false"; i++ {
			l.colocations = append(l.colocations, colocation{k.ID, k.Score, k.NodeAttribute, set.Resources[i], set.Role, set.Resources[i-1], set.Role})
		}
	}
	if strings.HasSuffix(k.Score, "INFINITY") {
		for _, pair := range l.colocations[known:] {
			l.tie(l.outermost(pair.resource), pair.with) // a member's mandatory colocation applies to its whole group
		}
	}
}

// number returns a numeric meta attribute.
func (l *layout) number(r *cib.Resource, name string, otherwise int) int {
	value, _ := l.Meta(r, nil, name)
	if n, err := cib.ParseScore(value); err == nil && value != "" {
		return int(n)
	}
	return otherwise
}

// cpu returns the capacity of a node, or the need of a resource.
func (l *layout) cpu(utilization []cib.NVSet) int {
	n, _ := strconv.Atoi(l.Values(utilization)["cpu"]) // 0 if it is not set
	return n
}

// leafOf returns the primitive that manages a service, or nil.
func (l *layout) leafOf(s *service) *leaf {
	if i := slices.IndexFunc(l.list, func(x *leaf) bool { return x.service == s }); i >= 0 {
		return l.list[i]
	}
	return nil
}

// simple reports whether a primitive's instances need no number, container or guest, so that an operator can start one.
func (l *layout) simple(x *leaf) bool {
	_, guest := l.Meta(x.Resource, nil, "remote-node")
	return x.monitored() && x.bundle == nil && !guest && (x.clone == nil || !l.MetaTrue(x.clone, nil, "globally-unique", false))
}

func (l *layout) migrates(x *leaf) bool {
	return l.MetaTrue(x.Resource, x.ancestors, "allow-migrate", false)
}

func unmanagedOn(c *cib.CIB, id, node string) bool {
	return slices.Contains(settings.Unmanaged(c, node), id)
}

func unmanagedAnywhere(c *cib.CIB, id string) bool {
	return slices.ContainsFunc(c.Configuration.Nodes, func(n *cib.Node) bool { return unmanagedOn(c, id, n.Uname) })
}
