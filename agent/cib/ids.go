package cib

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// idSource makes IDs that the document does not have yet.
type idSource func(want string) string

func (c *Configuration) idSource() idSource {
	var taken map[string]bool
	return func(want string) string {
		if taken == nil {
			taken = c.idSet()
		}
		want = FitID(want)
		id := want
		for n := 0; taken[id]; n++ {
			id = want + "-" + strconv.Itoa(n)
		}
		taken[id] = true
		return id
	}
}

func (c *Configuration) idSet() map[string]bool {
	set := map[string]bool{}
	for _, named := range c.ids() {
		set[named.id] = true
	}
	return set
}

// FitID replaces what an XML ID may not hold: it starts with a letter or '_' and holds letters, digits, '.', '-' and '_'.
func FitID(text string) string {
	if ValidID(text) {
		return text
	}
	var b strings.Builder
	for i, r := range text {
		switch {
		case idRune(r, b.Len() == 0):
			b.WriteRune(r)
		case i == 0 && idRune(r, false):
			b.WriteByte('_')
			b.WriteRune(r)
		default:
			b.WriteByte('_')
		}
	}
	return cmp.Or(b.String(), "_")
}

// ValidID tells whether the text can be an ID of a document.
func ValidID(text string) bool {
	for i, r := range text {
		if !idRune(r, i == 0) {
			return false
		}
	}
	return text != ""
}

func idRune(r rune, first bool) bool {
	switch {
	case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r == '_', r >= 0x80 && r != 0xFFFD:
		return true
	case first:
		return false
	}
	return r >= '0' && r <= '9' || r == '-' || r == '.'
}

// namedID is an ID with the sort of object that has it.
type namedID struct {
	sort string // "primitive", "nvpair", "rule", ...
	id   string
	at   string // the object around it, as people call it; empty for objects themselves
}

// ids lists every ID that the configuration gives, in document order.
func (c *Configuration) ids() []namedID {
	var l idLister
	l.sets("cluster_property_set", c.Options)
	l.sets("rsc_defaults", c.RscDefaults)
	l.sets("op_defaults", c.OpDefaults)
	for _, n := range c.Nodes {
		l.owner("node", n.ID)
		l.sets("instance_attributes", n.Attributes)
		l.sets("utilization", n.Utilization)
	}
	for _, r := range slices.Concat(c.Templates, c.Resources) {
		l.resource(r)
	}
	for _, k := range c.Constraints {
		l.constraint(k)
	}
	l.at = ""
	for _, level := range c.Topology {
		l.add("fencing-level", level.ID)
	}
	for _, t := range c.Tags {
		l.add("tag", t.ID)
	}
	for _, t := range c.ACLs.Groups {
		l.add("acl_group", t.ID)
	}
	for _, t := range c.ACLs.Targets {
		l.add("acl_target", t.ID)
	}
	for _, r := range c.ACLs.Roles {
		l.owner("acl_role", r.ID)
		for _, p := range r.Permissions {
			l.add("acl_permission", p.ID)
		}
	}
	for i := range c.Alerts {
		l.alert(&c.Alerts[i])
	}
	return l.list
}

type idLister struct {
	list []namedID
	at   string
}

func (l *idLister) add(sort, id string) {
	if id != "" {
		l.list = append(l.list, namedID{sort, id, l.at})
	}
}

// owner adds an object that the following IDs belong to.
func (l *idLister) owner(sort, id string) {
	l.at = ""
	l.add(sort, id)
	l.at = sort + " " + strconv.Quote(id)
}

func (l *idLister) sets(sort string, sets []NVSet) {
	for _, s := range sets {
		l.add(sort, s.ID)
		l.rule(s.Rule)
		for _, p := range s.Pairs {
			l.add("nvpair", p.ID)
		}
	}
}

func (l *idLister) rule(r *Rule) {
	if r == nil {
		return
	}
	l.add("rule", r.ID)
	for _, x := range r.Expressions {
		switch {
		case x.Rule != nil:
			l.rule(x.Rule)
		case x.Attribute != nil:
			l.add("expression", x.Attribute.ID)
		case x.Date != nil:
			l.add("date_expression", x.Date.ID)
			for _, spec := range []*DateSpec{x.Date.Duration, x.Date.Spec} {
				if spec != nil {
					l.add("date_spec", spec.ID)
				}
			}
		case x.Resource != nil:
			l.add("rsc_expression", x.Resource.ID)
		case x.Operation != nil:
			l.add("op_expression", x.Operation.ID)
		}
	}
}

func (l *idLister) resource(r *Resource) {
	l.owner(string(r.Kind), r.ID)
	l.attributes(r.Meta, r.Params)
	l.sets("utilization", r.Utilization)
	l.add("operations", r.Operations.ID)
	for _, op := range r.Operations.Ops {
		l.add("op", op.ID)
		l.attributes(op.Meta, op.Params)
	}
	if b := r.Bundle; b != nil {
		if b.Network != nil {
			for _, p := range b.Network.Ports {
				l.add("port-mapping", p.ID)
			}
		}
		for _, s := range b.Storage {
			l.add("storage-mapping", s.ID)
		}
	}
	for _, child := range r.Children {
		l.resource(child)
	}
}

func (l *idLister) constraint(k *Constraint) {
	l.owner(string(k.Kind())+" constraint", k.ID())
	sets, rules := k.Parts()
	for i := range sets {
		l.add("resource_set", sets[i].ID)
	}
	for _, r := range rules {
		l.rule(r)
	}
}

// Parts returns a constraint's resource sets, and its rules and lifetime.
func (c *Constraint) Parts() ([]ResourceSet, []*Rule) {
	if sets := c.ResourceSets(); sets != nil {
		return *sets, c.Rules()
	}
	return nil, nil
}

// ResourceSets returns the place of the constraint's resource sets; nil for a constraint of no kind.
func (c *Constraint) ResourceSets() *[]ResourceSet {
	switch {
	case c.Location != nil:
		return &c.Location.Sets
	case c.Colocation != nil:
		return &c.Colocation.Sets
	case c.Order != nil:
		return &c.Order.Sets
	case c.Ticket != nil:
		return &c.Ticket.Sets
	}
	return nil
}

// Rules returns the constraint's rules, those of its lifetime last.
func (c *Constraint) Rules() []*Rule {
	switch {
	case c.Location != nil:
		return slices.Concat(c.Location.Rules, c.Location.Lifetime)
	case c.Colocation != nil:
		return c.Colocation.Lifetime
	case c.Order != nil:
		return c.Order.Lifetime
	}
	return nil
}

func (l *idLister) alert(a *Alert) {
	l.owner("alert", a.ID)
	l.attributes(a.Meta, a.Params)
	if a.Select != nil {
		for _, attribute := range a.Select.Attributes {
			l.add("attribute", attribute.Name)
		}
	}
	for _, r := range a.Recipients {
		l.add("recipient", r.ID)
		l.attributes(r.Meta, r.Params)
	}
}

// BaseID returns the ID of the resource that an instance belongs to: "ip" for "ip:1", and for "ip" itself.
func BaseID(instance string) string {
	id, _, _ := strings.Cut(instance, ":")
	return id
}

func (l *idLister) attributes(meta, params []NVSet) {
	l.sets("meta_attributes", meta)
	l.sets("instance_attributes", params)
}
