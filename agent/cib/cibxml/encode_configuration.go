package cibxml

import (
	"slices"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/cib"
)

func (x *encoder) configuration(c *cib.Configuration) *etree.Element {
	root := etree.NewElement("configuration")
	x.nvsets(root.CreateElement("crm_config"), "cluster_property_set", c.Options)
	nodes := root.CreateElement("nodes")
	for _, n := range c.Nodes {
		e := x.child(nodes, "node", n.XMLAttributes, nil)
		x.comment(e, n.Comment)
		x.nvsets(e, "instance_attributes", n.Attributes)
		x.nvsets(e, "utilization", n.Utilization)
	}
	resources := root.CreateElement("resources")
	for _, r := range slices.Concat(c.Templates, c.Resources) { // templates before their users, as people write them
		x.resource(resources, r)
	}
	constraints := root.CreateElement("constraints")
	for _, k := range c.Constraints {
		x.constraint(constraints, k)
	}
	if len(c.RscDefaults) > 0 {
		x.nvsets(root.CreateElement("rsc_defaults"), "meta_attributes", c.RscDefaults)
	}
	if len(c.OpDefaults) > 0 {
		x.nvsets(root.CreateElement("op_defaults"), "meta_attributes", c.OpDefaults)
	}
	for _, l := range c.Topology {
		e := x.child(container(root, "fencing-topology"), "fencing-level", l.XMLAttributes, nil)
		x.comment(e, l.Comment)
		x.force(e, "devices", strings.Join(l.Devices, ","))
	}
	for _, t := range c.Tags {
		e := x.child(container(root, "tags"), "tag", onlyID(&t.ID), nil)
		x.comment(e, t.Comment)
		x.refs(e, "obj_ref", t.Refs)
	}
	x.acls(root, &c.ACLs)
	for _, a := range c.Alerts {
		x.alert(container(root, "alerts"), &a)
	}
	x.closing(root, c.Comment)
	return root
}

func (x *encoder) nvsets(parent *etree.Element, tag string, sets []cib.NVSet) {
	for i := range sets {
		s := &sets[i]
		e := x.child(parent, tag, s.XMLAttributes, nil)
		x.comment(e, s.Comment)
		if s.Rule != nil {
			x.rule(e, s.Rule)
		}
		for _, p := range s.Pairs {
			pair := e.CreateElement("nvpair")
			x.attr(pair, "id", p.ID)
			x.attr(pair, "id-ref", p.IDRef)
			x.attr(pair, "name", p.Name)
			if p.Value != "" || !p.NoValue && p.IDRef == "" {
				x.force(pair, "value", p.Value)
			}
		}
	}
}

func (x *encoder) rule(parent *etree.Element, r *cib.Rule) {
	e := x.child(parent, "rule", r.XMLAttributes, nil)
	for _, expr := range r.Expressions {
		switch {
		case expr.Rule != nil:
			x.rule(e, expr.Rule)
		case expr.Attribute != nil:
			x.child(e, "expression", expr.Attribute.XMLAttributes, nil)
		case expr.Date != nil:
			date := x.child(e, "date_expression", expr.Date.XMLAttributes, nil)
			x.dateSpec(date, "duration", expr.Date.Duration)
			x.dateSpec(date, "date_spec", expr.Date.Spec)
		case expr.Resource != nil:
			x.child(e, "rsc_expression", expr.Resource.XMLAttributes, nil)
		case expr.Operation != nil:
			x.child(e, "op_expression", expr.Operation.XMLAttributes, nil)
		}
	}
}

func (x *encoder) dateSpec(parent *etree.Element, tag string, s *cib.DateSpec) {
	if s != nil {
		x.child(parent, tag, onlyID(&s.ID), s.Fields)
	}
}

func (x *encoder) resource(parent *etree.Element, r *cib.Resource) {
	tag := string(r.Kind)
	if r.Legacy && r.Kind == cib.KindClone {
		tag = "master"
	}
	if !validName(tag) && !x.lenient {
		x.fail(parent, "resource %q has no valid kind", r.ID)
		return
	}
	e := x.child(parent, tag, r.XMLAttributes, nil)
	x.comment(e, r.Comment)
	x.nvsets(e, "meta_attributes", r.Meta)
	x.bundle(e, r.Bundle)
	x.nvsets(e, "instance_attributes", r.Params)
	x.nvsets(e, "utilization", r.Utilization)
	for _, child := range r.Children {
		x.resource(e, child)
	}
	o := &r.Operations
	if o.ID == "" && o.IDRef == "" && len(o.Ops) == 0 {
		return
	}
	list := x.child(e, "operations", o.XMLAttributes, nil)
	for _, op := range o.Ops {
		element := x.child(list, "op", op.XMLAttributes, op.Extra)
		x.nvsets(element, "meta_attributes", op.Meta)
		x.nvsets(element, "instance_attributes", op.Params)
	}
}

func (x *encoder) bundle(e *etree.Element, b *cib.Bundle) {
	if b == nil {
		return
	}
	if b.Runtime != "" {
		if !validName(b.Runtime) && !x.lenient {
			x.fail(e, "invalid container runtime name %q", b.Runtime)
			return
		}
		x.child(e, b.Runtime, none, b.Options)
	}
	if b.Network != nil {
		network := x.child(e, "network", none, b.Network.Options)
		for _, p := range b.Network.Ports {
			x.child(network, "port-mapping", p.XMLAttributes, nil)
		}
	}
	for _, s := range b.Storage {
		x.child(container(e, "storage"), "storage-mapping", s.XMLAttributes, nil)
	}
}

func (x *encoder) constraint(parent *etree.Element, k *cib.Constraint) {
	switch {
	case k.Location != nil:
		e := x.child(parent, "rsc_location", k.Location.XMLAttributes, nil)
		x.resourceSets(e, k.Location.Sets)
		for _, r := range k.Location.Rules {
			x.rule(e, r)
		}
		x.lifetime(e, k.Location.Lifetime)
	case k.Colocation != nil:
		e := x.child(parent, "rsc_colocation", k.Colocation.XMLAttributes, nil)
		x.lifetime(e, k.Colocation.Lifetime)
		x.resourceSets(e, k.Colocation.Sets)
	case k.Order != nil:
		e := x.child(parent, "rsc_order", k.Order.XMLAttributes, nil)
		x.lifetime(e, k.Order.Lifetime)
		x.resourceSets(e, k.Order.Sets)
	case k.Ticket != nil:
		e := x.child(parent, "rsc_ticket", k.Ticket.XMLAttributes, nil)
		x.resourceSets(e, k.Ticket.Sets)
	}
	if n := len(parent.Child); n > 0 {
		if last, ok := parent.Child[n-1].(*etree.Element); ok { // comments stand before their elements
			x.comment(last, k.Comment)
		}
	}
}

func (x *encoder) lifetime(e *etree.Element, rules []*cib.Rule) {
	for _, r := range rules {
		x.rule(container(e, "lifetime"), r)
	}
}

func (x *encoder) resourceSets(e *etree.Element, sets []cib.ResourceSet) {
	for _, s := range sets {
		x.refs(x.child(e, "resource_set", s.XMLAttributes, nil), "resource_ref", s.Resources)
	}
}

func (x *encoder) refs(e *etree.Element, tag string, ids []string) {
	for _, id := range ids {
		x.force(e.CreateElement(tag), "id", id)
	}
}

func (x *encoder) acls(root *etree.Element, a *cib.ACLs) {
	targets := func(tag string, targets []cib.ACLTarget) {
		for _, t := range targets {
			e := x.child(container(root, "acls"), tag, t.XMLAttributes, nil)
			x.comment(e, t.Comment)
			x.refs(e, "role", t.Roles)
		}
	}
	targets("acl_target", a.Targets)
	targets("acl_group", a.Groups)
	for _, r := range a.Roles {
		e := x.child(container(root, "acls"), "acl_role", r.XMLAttributes, nil)
		x.comment(e, r.Comment)
		for _, p := range r.Permissions {
			x.child(e, "acl_permission", p.XMLAttributes, nil)
		}
	}
}

func (x *encoder) alert(parent *etree.Element, a *cib.Alert) {
	e := x.child(parent, "alert", a.XMLAttributes, nil)
	x.comment(e, a.Comment)
	x.nvsets(e, "meta_attributes", a.Meta)
	x.nvsets(e, "instance_attributes", a.Params)
	if a.Select != nil {
		x.alertSelect(e, a.Select)
	}
	for _, r := range a.Recipients {
		recipient := x.child(e, "recipient", r.XMLAttributes, nil)
		x.nvsets(recipient, "meta_attributes", r.Meta)
		x.nvsets(recipient, "instance_attributes", r.Params)
	}
	reorder(e, a.Order)
}

func (x *encoder) alertSelect(parent *etree.Element, s *cib.AlertSelect) {
	list := parent.CreateElement("select")
	if s.HasAttributes || len(s.Attributes) > 0 {
		attributes := list.CreateElement("select_attributes")
		for _, attr := range s.Attributes {
			attribute := attributes.CreateElement("attribute")
			x.attr(attribute, "id", attr.Name)
			x.attr(attribute, "name", attr.Value)
		}
	}
	if s.Fencing {
		list.CreateElement("select_fencing")
	}
	if s.Nodes {
		list.CreateElement("select_nodes")
	}
	if s.Resources {
		list.CreateElement("select_resources")
	}
	reorder(list, s.Order)
}

// reorder puts the children into the order of the tags; those that it does not name come last.
func reorder(e *etree.Element, order []string) {
	rest := e.ChildElements()
	var sorted []*etree.Element
	for _, tag := range order {
		if at := slices.IndexFunc(rest, func(child *etree.Element) bool { return child.Tag == tag }); at >= 0 {
			sorted = append(sorted, rest[at])
			rest = slices.Delete(rest, at, at+1)
		}
	}
	if len(sorted) == 0 {
		return
	}
	for _, child := range append(sorted, rest...) { // each to the end, in turn
		e.AddChild(child)
	}
}
