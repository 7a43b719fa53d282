package cib

import (
	"errors"
	"fmt"
	"slices"
)

// whole refuses lists with nothing in a place, which JSON can say and no code expects.
func (c *Configuration) whole() error {
	if slices.Contains(c.Nodes, nil) {
		return errors.New("the configuration has a null entry in its nodes")
	}
	if slices.ContainsFunc(c.Constraints, func(k *Constraint) bool { return k == nil || k.Kind() == "" }) {
		return errors.New("the configuration has a null entry in its constraints")
	}
	for _, k := range c.Constraints {
		if slices.Contains(k.Rules(), nil) {
			return fmt.Errorf("constraint %q has a null entry in its rules", k.ID())
		}
	}
	if slices.Contains(c.Templates, nil) {
		return errors.New("the configuration has a null entry in its templates")
	}
	return wholeResources(slices.Concat(c.Resources, c.Templates), 0)
}

func wholeResources(list []*Resource, depth int) error {
	if depth > DepthMax {
		return fmt.Errorf("resources are nested deeper than %d", DepthMax)
	}
	for _, r := range list {
		if r == nil {
			return errors.New("the configuration has a null entry in its resources")
		}
		if slices.Contains(r.Operations.Ops, nil) {
			return fmt.Errorf("resource %q has a null entry in its operations", r.ID)
		}
		if err := wholeResources(r.Children, depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (c draft) setOption(ch *SetOption) error {
	if ch.Name == "" {
		return errors.New("set an option: it has no name")
	}
	if ch.Set == "" {
		return changePair(&c.Configuration.Options, ch.Value, BootstrapSet, c.Configuration.idSource(), namesFirst(ch.Name)...)
	}
	at := slices.IndexFunc(c.Configuration.Options, func(s NVSet) bool { return s.ID == ch.Set && s.IDRef == "" })
	one := []NVSet{{ID: ch.Set}}
	if at >= 0 {
		one[0] = c.Configuration.Options[at]
	}
	if err := changePair(&one, ch.Value, ch.Set, c.Configuration.idSource(), ch.Name); err != nil {
		return err
	}
	c.Configuration.Options = with(c.Configuration.Options, at, one[0])
	return nil
}

// namesFirst returns all names of an option, preceded by the given one.
func namesFirst(name string) []string {
	return append([]string{name}, OptionNames(name)...)
}

func (c draft) setMeta(ch *SetMeta) error {
	if ch.Name == "" {
		return fmt.Errorf("set a meta attribute of resource %q: it has no name", ch.Resource)
	}
	next, err := c.Configuration.changeResource(ch.Resource, func(r *Resource) error {
		return c.setAttribute(&r.Meta, r.ID+"-meta_attributes", ch.Name, ch.Value)
	})
	if err != nil {
		return fmt.Errorf("set meta attribute %q: %w", ch.Name, err)
	}
	c.Configuration = *next
	return nil
}

// setAttribute is changePair for a resource or a node, where a deletion also removes the unused empty sets.
func (c draft) setAttribute(sets *[]NVSet, newSet, name string, value *string) error {
	err := changePair(sets, value, newSet, c.Configuration.idSource(), name)
	if err == nil && value == nil && slices.ContainsFunc(*sets, isEmpty) {
		referred := NewIndex(&c.Configuration).Referred
		*sets = without(*sets, func(s NVSet) bool { return isEmpty(s) && !referred[s.ID] })
	}
	return err
}

// replaceResource returns the list with the resource of that ID changed, copying only the path to it.
func replaceResource(list []*Resource, id string, change func(*Resource) *Resource) ([]*Resource, bool) {
	for i, r := range list {
		if r.ID == id {
			return with(list, i, change(r)), true
		}
		if children, found := replaceResource(r.Children, id, change); found {
			next := *r
			next.Children = children
			return with(list, i, &next), true
		}
	}
	return list, false
}

// ResourceIDs returns the IDs of the resources at any depth.
func (c *Configuration) ResourceIDs() []string {
	var ids []string
	for r := range c.Walk() {
		ids = append(ids, r.ID)
	}
	return ids
}

// NodeNames returns the names of the configured nodes.
func (c *Configuration) NodeNames() []string {
	var names []string
	for _, n := range c.Nodes {
		names = append(names, n.Uname)
	}
	return names
}

func (c draft) setNodeAttr(ch *SetNodeAttr) error {
	if ch.Name == "" {
		return fmt.Errorf("set an attribute of node %q: it has no name", ch.Node)
	}
	at, err := c.Configuration.nodeIndex(ch.Node)
	if err != nil {
		return fmt.Errorf("set attribute %q: %w", ch.Name, err)
	}
	next := *c.Configuration.Nodes[at]
	if err := c.setAttribute(&next.Attributes, "nodes-"+next.ID, ch.Name, ch.Value); err != nil {
		return err
	}
	c.Configuration.Nodes = with(c.Configuration.Nodes, at, &next)
	return nil
}

func (c draft) putNode(ch *PutNode) error {
	if ch.ID == "" || ch.Uname == "" {
		return fmt.Errorf("add node %q with ID %q: both the name and the ID are required", ch.Uname, ch.ID)
	}
	at := slices.IndexFunc(c.Configuration.Nodes, func(n *Node) bool { return n.ID == ch.ID })
	if holder := c.Configuration.NodeByName(ch.Uname); holder != nil && holder.ID != ch.ID {
		if !ch.Replace || at >= 0 {
			return fmt.Errorf("add node %q with ID %q: the node with ID %q already has that name", ch.Uname, ch.ID, holder.ID)
		}
		// The machine has come back under its name with an empty disk.
		c.Status.Nodes = without(c.Status.Nodes, func(st *NodeState) bool { return st.ID == holder.ID })
		at = slices.Index(c.Configuration.Nodes, holder)
	}
	var next Node
	if at >= 0 {
		next = *c.Configuration.Nodes[at]
		if next.ID == ch.ID && next.Uname == ch.Uname && next.Type == ch.Type {
			return errUnchanged
		}
	}
	next.ID, next.Uname, next.Type = ch.ID, ch.Uname, ch.Type
	c.Configuration.Nodes = with(c.Configuration.Nodes, at, &next)
	return nil
}

func (c draft) dropNode(ch *DropNode) error {
	ids := map[string]bool{}
	for _, n := range c.Configuration.Nodes {
		if n.Uname == ch.Uname {
			ids[n.ID] = true
		}
	}
	gone := func(n *NodeState) bool { return ids[n.ID] || n.Uname == ch.Uname }
	if len(ids) == 0 && !slices.ContainsFunc(c.Status.Nodes, gone) {
		return fmt.Errorf("remove node %q: there is no such node%s", ch.Uname, didYouMean(ch.Uname, c.Configuration.NodeNames()))
	}
	c.Configuration.Nodes = without(c.Configuration.Nodes, func(n *Node) bool { return n.Uname == ch.Uname })
	c.Configuration.Constraints = without(c.Configuration.Constraints, func(k *Constraint) bool {
		return k.Location != nil && k.Location.Node == ch.Uname
	})
	c.Status.Nodes = without(c.Status.Nodes, gone)
	return nil
}

func (c draft) putConstraint(k *Constraint) error {
	if !exactlyOne(k.Location != nil, k.Colocation != nil, k.Order != nil, k.Ticket != nil) {
		return errors.New("put a constraint: it must be of exactly one kind")
	}
	id := k.ID()
	if id == "" {
		return fmt.Errorf("put a %s constraint: it has no ID", k.Kind())
	}
	at := slices.IndexFunc(c.Configuration.Constraints, func(other *Constraint) bool { return other.ID() == id })
	if at < 0 {
		for _, other := range c.Configuration.ids() {
			if other.id == id {
				return fmt.Errorf("put %s constraint %q: a %s already has that ID", k.Kind(), id, other.sort)
			}
		}
	}
	c.Configuration.Constraints = with(c.Configuration.Constraints, at, new(*k))
	return nil
}

func (c draft) dropConstraint(id string) error {
	gone := func(k *Constraint) bool { return k.ID() == id }
	if !slices.ContainsFunc(c.Configuration.Constraints, gone) {
		return errUnchanged
	}
	c.Configuration.Constraints = without(c.Configuration.Constraints, gone)
	return nil
}
