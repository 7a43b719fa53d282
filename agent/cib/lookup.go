package cib

import (
	"iter"
	"slices"

	"paceline/agent/sys/lists"
)

// Resource returns the resource or template of that ID at any depth, or nil.
func (c *CIB) Resource(id string) *Resource { return c.Configuration.Resource(id) }

// Primitives returns every primitive at any depth, in document order.
func (c *CIB) Primitives() []*Resource { return c.Configuration.Primitives() }

// NodeByName returns the configured node of that uname, or nil.
func (c *CIB) NodeByName(uname string) *Node { return c.Configuration.NodeByName(uname) }

// NodeByID returns the configured node of that ID, or nil.
func (c *CIB) NodeByID(id string) *Node { return c.Configuration.NodeByID(id) }

// NodeState returns the state of the node of that ID or, failing that, uname; nil if nothing is known of it.
func (c *CIB) NodeState(name string) *NodeState {
	var byName *NodeState
	for _, n := range c.Status.Nodes {
		if n.ID == name {
			return n
		}
		if byName == nil && n.Uname == name {
			byName = n
		}
	}
	return byName
}

// Option returns the value of a cluster option, asked for under any of its names (see OptionNames).
func (c *CIB) Option(name string) (value string, ok bool) { return c.Configuration.Option(name) }

// Resource returns the resource or template of that ID at any depth, or nil.
func (c *Configuration) Resource(id string) *Resource {
	for r := range c.Walk() {
		if r.ID == id {
			return r
		}
	}
	return c.Template(id)
}

// Template returns the template of that ID, or nil.
func (c *Configuration) Template(id string) *Resource {
	for _, t := range c.Templates {
		if id != "" && t.ID == id {
			return t
		}
	}
	return nil
}

// ResourcesByID returns the answers of Resource for all IDs. Resource searches the whole configuration, so use this in a loop.
func (c *Configuration) ResourcesByID() map[string]*Resource {
	all := make(map[string]*Resource, len(c.Resources)+len(c.Templates))
	for r := range c.Walk() {
		first(all, r.ID, r)
	}
	for _, t := range c.Templates {
		first(all, t.ID, t)
	}
	return all
}

// Walk yields every resource and, when it is not at top level, the collection that holds it: parents before children, in
// document order. Templates are not resources.
func (c *Configuration) Walk() iter.Seq2[*Resource, *Resource] {
	return func(yield func(r, parent *Resource) bool) {
		walkResources(c.Resources, nil, yield)
	}
}

func walkResources(list []*Resource, parent *Resource, yield func(r, parent *Resource) bool) bool {
	for _, r := range list {
		if !yield(r, parent) || !walkResources(r.Children, r, yield) {
			return false
		}
	}
	return true
}

// Primitives returns every primitive at any depth, in document order.
func (c *Configuration) Primitives() []*Resource {
	var list []*Resource
	for r := range c.Walk() {
		if r.Kind == KindPrimitive {
			list = append(list, r)
		}
	}
	return list
}

// NodeByName returns the configured node of that uname, or nil.
func (c *Configuration) NodeByName(uname string) *Node {
	for _, n := range c.Nodes {
		if n.Uname == uname {
			return n
		}
	}
	return nil
}

// NodeByID returns the configured node of that ID, or nil.
func (c *Configuration) NodeByID(id string) *Node {
	for _, n := range c.Nodes {
		if n.ID == id {
			return n
		}
	}
	return nil
}

// Option returns the value of a cluster option, asked for under any of its names. Where a document gives it under
// several, the newest name counts; where several sets give it, the first in the order of OrderSets. Sets with a
// rule are left out, because a rule needs a time and a place: the scheduler applies those.
func (c *Configuration) Option(name string) (value string, ok bool) {
	sets := OrderSets(c.Options)
	for _, known := range OptionNames(name) {
		for _, set := range sets {
			if set.Rule != nil {
				continue
			}
			if value, ok := set.Get(known); ok {
				return value, true
			}
		}
	}
	return "", false
}

// BootstrapSet is the ID of the set of cluster options that goes before all others, whatever their scores.
const BootstrapSet = "cib-bootstrap-options"

// OrderSets returns the sets in the order in which they count, the first that gives a name deciding its value: the
// bootstrap options, then by descending score, and for equal scores the last of the document first: what is said later, and
// more specially, wins, as in Pacemaker.
func OrderSets(sets []NVSet) []NVSet {
	ordered := make([]NVSet, 0, len(sets))
	for _, i := range setOrder(sets) {
		ordered = append(ordered, sets[i])
	}
	return ordered
}

// setOrder returns the indices of the sets in the order of OrderSets.
func setOrder(sets []NVSet) []int {
	order, rank := make([]int, len(sets)), make([]int, len(sets))
	for i := range sets {
		order[i] = len(sets) - 1 - i
		if sets[i].ID == BootstrapSet {
			rank[i] = Infinity + 1
		} else {
			rank[i], _ = ParseScore(sets[i].Score) // a bad score counts as 0; Validate reports it
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return rank[b] - rank[a] })
	return order
}

// Get returns the value of the first pair of that name in the set itself. References are not followed.
func (s *NVSet) Get(name string) (value string, ok bool) {
	for i := range s.Pairs {
		if p := &s.Pairs[i]; p.Name == name && p.IDRef == "" && !p.NoValue {
			return p.Value, true
		}
	}
	return "", false
}

// Promotable tells whether the resource is a clone whose instances have a promoted role.
func (r *Resource) Promotable() bool {
	if r.Kind != KindClone {
		return false
	}
	if r.Legacy {
		return true
	}
	for _, set := range OrderSets(r.Meta) {
		if value, ok := set.Get("promotable"); ok {
			yes, _ := ParseBool(value)
			return yes
		}
	}
	return false
}

// ID returns the constraint's ID.
func (c *Constraint) ID() string {
	switch {
	case c.Location != nil:
		return c.Location.ID
	case c.Colocation != nil:
		return c.Colocation.ID
	case c.Order != nil:
		return c.Order.ID
	case c.Ticket != nil:
		return c.Ticket.ID
	}
	return ""
}

// Kind returns the constraint's kind; it is empty when no field is set.
func (c *Constraint) Kind() ConstraintKind {
	switch {
	case c.Location != nil:
		return ConstraintLocation
	case c.Colocation != nil:
		return ConstraintColocation
	case c.Order != nil:
		return ConstraintOrder
	case c.Ticket != nil:
		return ConstraintTicket
	}
	return ""
}

// Keyed is an object that has an ID in one of the lists of a configuration.
type Keyed interface{ Key() string }

// Key implements Keyed.
func (s NVSet) Key() string { return s.ID }

// Key implements Keyed.
func (n *Node) Key() string { return n.ID }

// Key implements Keyed.
func (r *Resource) Key() string { return r.ID }

// Key implements Keyed.
func (c *Constraint) Key() string { return c.ID() }

// Key implements Keyed.
func (l FencingLevel) Key() string { return l.ID }

// Key implements Keyed.
func (t Tag) Key() string { return t.ID }

// Key implements Keyed.
func (t ACLTarget) Key() string { return t.ID }

// Key implements Keyed.
func (r ACLRole) Key() string { return r.ID }

// Key implements Keyed.
func (a Alert) Key() string { return a.ID }

// Tickets lists the tickets that constraints name, each once, in the order of the constraints.
func (c *Configuration) Tickets() (names []string) {
	for _, k := range c.Constraints {
		if k.Ticket != nil {
			names = lists.AppendNew(names, k.Ticket.Ticket)
		}
	}
	return names
}

func sortedKeys[T any](m map[string]T) []string { return lists.SortedKeys(m) }

// Transient returns the first value of a transient attribute. The state may be nil.
func (st *NodeState) Transient(name string) (value string, ok bool) {
	if st != nil {
		for i := range st.Attributes {
			if value, ok := st.Attributes[i].Get(name); ok {
				return value, true
			}
		}
	}
	return "", false
}

// Members returns the configured nodes that take part in gossip, as opposed to remote nodes.
func (c *Configuration) Members() []*Node {
	return lists.WithoutFunc(c.Nodes, func(n *Node) bool { return !n.IsMember() })
}

// IsMember reports whether a node takes part in gossip.
func (n *Node) IsMember() bool { return n.Type == "" || n.Type == NodeMember }

// MemberNames returns the names of Members.
func (c *Configuration) MemberNames() []string {
	return (&Configuration{Nodes: c.Members()}).NodeNames()
}

// Pairs yields the pairs of the sets as they are stored, without evaluating rules, scores or references.
func Pairs(sets []NVSet) iter.Seq[NVPair] {
	return func(yield func(NVPair) bool) {
		for _, set := range sets {
			for _, p := range set.Pairs {
				if !yield(p) {
					return
				}
			}
		}
	}
}

// Histories yields the history of each resource on each node.
func (s *Status) Histories() iter.Seq2[*NodeState, *ResourceHistory] {
	return func(yield func(*NodeState, *ResourceHistory) bool) {
		for _, st := range s.Nodes {
			for _, h := range st.Resources {
				if !yield(st, h) {
					return
				}
			}
		}
	}
}
