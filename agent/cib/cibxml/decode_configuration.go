package cibxml

import (
	"cmp"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/cib"
)

func none(visit) {}

func onlyID(id *string) func(visit) { return func(v visit) { v("id", id) } }

func (d *decoder) configuration(e *etree.Element, c *cib.Configuration) {
	d.attrs(e, none, nil)
	for _, child := range e.ChildElements() {
		if !d.section(child, c) {
			d.unknown(child)
		}
	}
	c.Comment = commentBefore(e.Child)
}

// section reads one section of the configuration; it reports false for an element that is none.
func (d *decoder) section(e *etree.Element, c *cib.Configuration) bool {
	switch e.Tag {
	case "crm_config", "nodes", "resources", "constraints", "fencing-topology", "tags", "acls", "alerts":
		d.attrs(e, none, nil)
		for _, child := range e.ChildElements() {
			if !d.object(child, c) {
				d.unknown(child)
			}
		}
	case "rsc_defaults":
		d.defaults(e, &c.RscDefaults)
	case "op_defaults":
		d.defaults(e, &c.OpDefaults)
	default:
		return false
	}
	return true
}

func (d *decoder) defaults(e *etree.Element, sets *[]cib.NVSet) {
	d.attrs(e, none, nil)
	for child := range d.children(e, "meta_attributes") {
		*sets = append(*sets, d.clusterSet(child))
	}
}

// object reads one object into its section; it reports false for an element that is none.
func (d *decoder) object(e *etree.Element, c *cib.Configuration) bool {
	switch e.Tag {
	case "cluster_property_set":
		c.Options = append(c.Options, d.clusterSet(e))
	case "node":
		c.Nodes = append(c.Nodes, d.node(e))
	case "primitive", "group", "clone", "master", "bundle":
		c.Resources = append(c.Resources, d.resource(e))
	case "template":
		c.Templates = append(c.Templates, d.resource(e))
	case "rsc_location", "rsc_colocation", "rsc_order", "rsc_ticket":
		c.Constraints = append(c.Constraints, d.constraint(e))
	case "fencing-level":
		var l cib.FencingLevel
		d.attrs(e, l.XMLAttributes, nil, "devices")
		for device := range strings.SplitSeq(e.SelectAttrValue("devices", ""), ",") {
			if device = strings.TrimSpace(device); device != "" {
				l.Devices = append(l.Devices, device)
			}
		}
		d.leaf(e)
		l.Comment = commentOf(e)
		c.Topology = append(c.Topology, l)
	case "tag":
		t := cib.Tag{Comment: commentOf(e)}
		d.attrs(e, onlyID(&t.ID), nil)
		t.Refs = d.refs(e, "obj_ref")
		c.Tags = append(c.Tags, t)
	case "acl_user":
		d.aclUser(e, &c.ACLs)
	case "acl_target":
		c.ACLs.Targets = append(c.ACLs.Targets, d.aclTarget(e))
	case "acl_group":
		c.ACLs.Groups = append(c.ACLs.Groups, d.aclTarget(e))
	case "acl_role":
		c.ACLs.Roles = append(c.ACLs.Roles, d.aclRole(e))
	case "alert":
		c.Alerts = append(c.Alerts, d.alert(e))
	default:
		return false
	}
	return true
}

// clusterSet reads a set of cluster-wide values.
func (d *decoder) clusterSet(e *etree.Element) cib.NVSet {
	s := d.nvset(e)
	s.Comment = commentOf(e)
	return s
}

func (d *decoder) nvset(e *etree.Element) cib.NVSet {
	var s cib.NVSet
	d.attrs(e, s.XMLAttributes, nil)
	for _, child := range e.ChildElements() {
		switch {
		case child.Tag == "nvpair":
			s.Pairs = append(s.Pairs, d.nvpair(child))
		case child.Tag == "rule" && s.Rule == nil:
			s.Rule = d.rule(child)
		case child.Tag == "rule":
			d.warn(child, "a second rule in a set")
		default:
			d.unknown(child)
		}
	}
	return s
}

func (d *decoder) nvpair(e *etree.Element) cib.NVPair {
	var p cib.NVPair
	d.attrs(e, p.XMLAttributes, nil)
	p.NoValue = p.IDRef == "" && e.SelectAttr("value") == nil
	d.leaf(e)
	return p
}

func (d *decoder) rule(e *etree.Element) *cib.Rule {
	r := &cib.Rule{}
	d.attrs(e, r.XMLAttributes, nil)
	for _, child := range e.ChildElements() {
		var x cib.Expression
		switch child.Tag {
		case "rule":
			x.Rule = d.rule(child)
		case "expression":
			x.Attribute = &cib.AttributeExpr{}
			d.leafAttrs(child, x.Attribute.XMLAttributes, nil)
		case "date_expression":
			x.Date = d.dateExpr(child)
		case "rsc_expression":
			x.Resource = &cib.ResourceExpr{}
			d.leafAttrs(child, x.Resource.XMLAttributes, nil)
		case "op_expression":
			x.Operation = &cib.OperationExpr{}
			d.leafAttrs(child, x.Operation.XMLAttributes, nil)
		default:
			d.unknown(child)
			continue
		}
		r.Expressions = append(r.Expressions, x)
	}
	return r
}

func (d *decoder) dateExpr(e *etree.Element) *cib.DateExpr {
	x := &cib.DateExpr{}
	d.attrs(e, x.XMLAttributes, nil)
	for _, child := range e.ChildElements() {
		spec := &cib.DateSpec{ID: child.SelectAttrValue("id", "")}
		switch {
		case child.Tag == "duration" && x.Duration == nil:
			x.Duration = spec
		case child.Tag == "date_spec" && x.Spec == nil:
			x.Spec = spec
		default:
			d.unknown(child)
			continue
		}
		spec.Fields = d.free(child, "id")
		d.leaf(child)
	}
	return x
}

func (d *decoder) node(e *etree.Element) *cib.Node {
	n := &cib.Node{Comment: commentOf(e)}
	d.attrs(e, n.XMLAttributes, nil)
	d.nvsets(e, setsByTag{"instance_attributes": &n.Attributes, "utilization": &n.Utilization})
	return n
}

// nvsets reads what holds nothing but sets, each kind into its list.
func (d *decoder) nvsets(e *etree.Element, lists setsByTag) {
	for _, child := range e.ChildElements() {
		if list := lists[child.Tag]; list != nil {
			*list = append(*list, d.nvset(child))
		} else {
			d.unknown(child)
		}
	}
}

// resource reads a resource of any kind, or a template.
func (d *decoder) resource(e *etree.Element) *cib.Resource {
	r := &cib.Resource{Kind: cib.ResourceKind(e.Tag), Comment: commentOf(e)}
	if e.Tag == "master" {
		r.Kind, r.Legacy = cib.KindClone, true
	}
	d.attrs(e, r.XMLAttributes, nil)
	operations := false
	for _, child := range e.ChildElements() {
		switch tag := child.Tag; {
		case tag == "instance_attributes":
			r.Params = append(r.Params, d.nvset(child))
		case tag == "meta_attributes":
			r.Meta = append(r.Meta, d.nvset(child))
		case tag == "utilization" && isLeaf(r):
			r.Utilization = append(r.Utilization, d.nvset(child))
		case tag == "operations" && isLeaf(r) && !operations:
			operations = true
			d.operations(child, &r.Operations)
		case tag == "primitive" && !isLeaf(r), tag == "group" && r.Kind == cib.KindClone:
			r.Children = append(r.Children, d.resource(child))
		case r.Kind == cib.KindBundle:
			d.bundlePart(child, r)
		default:
			d.unknown(child)
		}
	}
	return r
}

// isLeaf tells whether the resource has an agent of its own.
func isLeaf(r *cib.Resource) bool { return r.Kind == cib.KindPrimitive || r.Kind == cib.KindTemplate }

func (d *decoder) operations(e *etree.Element, o *cib.Operations) {
	d.attrs(e, o.XMLAttributes, nil)
	for child := range d.children(e, "op") {
		op := &cib.Op{}
		d.attrs(child, op.XMLAttributes, &op.Extra)
		d.nvsets(child, setsByTag{"meta_attributes": &op.Meta, "instance_attributes": &op.Params})
		o.Ops = append(o.Ops, op)
	}
}

func (d *decoder) bundlePart(e *etree.Element, r *cib.Resource) {
	b := cmp.Or(r.Bundle, &cib.Bundle{})
	switch e.Tag {
	case "docker", "podman", "rkt":
		if b.Runtime != "" {
			d.warn(e, "a second container in a bundle")
			return
		}
		b.Runtime, b.Options = e.Tag, d.free(e)
		d.leaf(e)
	case "network":
		if b.Network != nil {
			d.warn(e, "a second network in a bundle")
			return
		}
		b.Network = &cib.BundleNet{Options: d.free(e)}
		for child := range d.children(e, "port-mapping") {
			var p cib.PortMap
			d.attrs(child, p.XMLAttributes, nil)
			b.Network.Ports = append(b.Network.Ports, p)
		}
	case "storage":
		d.attrs(e, none, nil)
		for child := range d.children(e, "storage-mapping") {
			var s cib.StorageMap
			d.attrs(child, s.XMLAttributes, nil)
			b.Storage = append(b.Storage, s)
		}
	default:
		d.unknown(e)
	}
	if b.Runtime != "" || b.Network != nil || len(b.Storage) > 0 {
		r.Bundle = b
	}
}

func (d *decoder) constraint(e *etree.Element) *cib.Constraint {
	c := &cib.Constraint{Comment: commentOf(e)}
	var sets *[]cib.ResourceSet
	var rules, lifetime *[]*cib.Rule
	switch e.Tag {
	case "rsc_location":
		c.Location = &cib.Location{}
		d.attrs(e, c.Location.XMLAttributes, nil)
		sets, rules, lifetime = &c.Location.Sets, &c.Location.Rules, &c.Location.Lifetime
	case "rsc_colocation":
		c.Colocation = &cib.Colocation{}
		d.attrs(e, c.Colocation.XMLAttributes, nil)
		sets, lifetime = &c.Colocation.Sets, &c.Colocation.Lifetime
	case "rsc_order":
		c.Order = &cib.Order{}
		d.attrs(e, c.Order.XMLAttributes, nil)
		sets, lifetime = &c.Order.Sets, &c.Order.Lifetime
	case "rsc_ticket":
		c.Ticket = &cib.RscTicket{}
		d.attrs(e, c.Ticket.XMLAttributes, nil)
		sets = &c.Ticket.Sets
	}
	for _, child := range e.ChildElements() {
		switch {
		case child.Tag == "resource_set":
			var s cib.ResourceSet
			d.attrs(child, s.XMLAttributes, nil)
			s.Resources = d.refs(child, "resource_ref")
			*sets = append(*sets, s)
		case child.Tag == "rule" && rules != nil:
			*rules = append(*rules, d.rule(child))
		case child.Tag == "lifetime" && lifetime != nil:
			d.attrs(child, none, nil)
			for rule := range d.children(child, "rule") {
				*lifetime = append(*lifetime, d.rule(rule))
			}
		default:
			d.unknown(child)
		}
	}
	return c
}

// refs reads children of that tag that carry nothing but an ID.
func (d *decoder) refs(e *etree.Element, tag string) []string {
	var ids []string
	for child := range d.children(e, tag) {
		var id string
		d.leafAttrs(child, onlyID(&id), nil)
		ids = append(ids, id)
	}
	return ids
}

func (d *decoder) aclTarget(e *etree.Element) cib.ACLTarget {
	t := cib.ACLTarget{Comment: commentOf(e)}
	d.attrs(e, t.XMLAttributes, nil)
	t.Roles = d.refs(e, "role")
	return t
}

func (d *decoder) aclRole(e *etree.Element) cib.ACLRole {
	r := cib.ACLRole{Comment: commentOf(e)}
	d.attrs(e, r.XMLAttributes, nil)
	for _, child := range e.ChildElements() {
		if p, ok := d.aclPermission(child); ok {
			r.Permissions = append(r.Permissions, p)
		} else {
			d.unknown(child)
		}
	}
	return r
}

// aclPermission reads a permission. Schema 1 has the kind as the element's name, and other words for what it is about.
func (d *decoder) aclPermission(e *etree.Element) (cib.ACLPermission, bool) {
	var p cib.ACLPermission
	switch e.Tag {
	case "acl_permission":
		d.attrs(e, p.XMLAttributes, nil)
	case "read", "write", "deny":
		p.Kind = e.Tag
		d.attrs(e, func(v visit) {
			v("id", &p.ID)
			v("xpath", &p.XPath)
			v("ref", &p.Reference)
			v("tag", &p.ObjectType)
			v("attribute", &p.Attribute)
		}, nil)
	default:
		return p, false
	}
	d.leaf(e)
	return p, true
}

// aclUser reads a user of schema 1, who has roles or permissions of his own. These become a role.
func (d *decoder) aclUser(e *etree.Element, acls *cib.ACLs) {
	t := cib.ACLTarget{Comment: commentOf(e)}
	d.attrs(e, onlyID(&t.ID), nil)
	own := cib.ACLRole{ID: cib.FitID("auto-" + t.ID)}
	for _, child := range e.ChildElements() {
		if p, ok := d.aclPermission(child); ok {
			own.Permissions = append(own.Permissions, p)
		} else if child.Tag == "role_ref" {
			t.Roles = append(t.Roles, child.SelectAttrValue("id", ""))
			d.leaf(child)
		} else {
			d.unknown(child)
		}
	}
	if len(own.Permissions) > 0 {
		t.Roles = append(t.Roles, own.ID)
		acls.Roles = append(acls.Roles, own)
	}
	acls.Targets = append(acls.Targets, t)
}

func (d *decoder) alert(e *etree.Element) cib.Alert {
	a := cib.Alert{Comment: commentOf(e)}
	d.attrs(e, a.XMLAttributes, nil)
	a.SetOrder(childTags(e))
	for _, child := range e.ChildElements() {
		switch child.Tag {
		case "meta_attributes":
			a.Meta = append(a.Meta, d.nvset(child))
		case "instance_attributes":
			a.Params = append(a.Params, d.nvset(child))
		case "recipient":
			a.Recipients = append(a.Recipients, d.recipient(child))
		case "select":
			if a.Select != nil {
				d.warn(child, "a second select element in an alert")
				continue
			}
			a.Select = &cib.AlertSelect{}
			d.alertSelect(child, a.Select)
		default:
			d.unknown(child)
		}
	}
	return a
}

func (d *decoder) recipient(e *etree.Element) cib.AlertRecipient {
	var r cib.AlertRecipient
	d.attrs(e, r.XMLAttributes, nil)
	d.nvsets(e, setsByTag{"meta_attributes": &r.Meta, "instance_attributes": &r.Params})
	return r
}

func (d *decoder) alertSelect(e *etree.Element, s *cib.AlertSelect) {
	d.attrs(e, none, nil)
	s.SetOrder(childTags(e))
	for _, child := range e.ChildElements() {
		d.attrs(child, none, nil)
		switch child.Tag {
		case "select_fencing":
			s.Fencing = true
		case "select_nodes":
			s.Nodes = true
		case "select_resources":
			s.Resources = true
		case "select_attributes":
			s.HasAttributes = true
			for attribute := range d.children(child, "attribute") {
				var a cib.Attr
				d.attrs(attribute, func(v visit) { v("id", &a.Name); v("name", &a.Value) }, nil)
				s.Attributes = append(s.Attributes, a)
			}
			continue
		default:
			d.unknown(child)
			continue
		}
		d.leaf(child)
	}
}

func childTags(e *etree.Element) []string {
	var tags []string
	for _, child := range e.ChildElements() {
		tags = append(tags, child.Tag)
	}
	return tags
}

// setsByTag tells where the sets below an element belong.
type setsByTag map[string]*[]cib.NVSet
