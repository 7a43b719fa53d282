package cib

import (
	"errors"
	"fmt"
	"slices"
)

func (c *CIB) configure(configuration *Configuration) (*CIB, error) {
	if err := configuration.whole(); err != nil {
		return nil, err
	}
	out := c.clone()
	out.Configuration = *configuration
	return out, nil
}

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

func (c *CIB) setOption(ch *SetOption) (*CIB, error) {
	if ch.Name == "" {
		return nil, errors.New("set an option: it has no name")
	}
	if ch.Set != "" {
		return c.setOptionIn(ch)
	}
	sets, changed := changePair(c.Configuration.Options, namesFirst(ch.Name), ch.Value, BootstrapSet, c.Configuration.idSource())
	if !changed {
		return c, nil
	}
	out := c.clone()
	out.Configuration.Options = sets
	return out, nil
}

// setOptionIn sets an option in a set of its own.
func (c *CIB) setOptionIn(ch *SetOption) (*CIB, error) {
	at := slices.IndexFunc(c.Configuration.Options, func(s NVSet) bool { return s.ID == ch.Set && s.IDRef == "" })
	set := NVSet{ID: ch.Set}
	if at >= 0 {
		set = c.Configuration.Options[at]
	}
	one, changed := changePair([]NVSet{set}, []string{ch.Name}, ch.Value, ch.Set, c.Configuration.idSource())
	if !changed {
		return c, nil
	}
	out := c.clone()
	out.Configuration.Options = with(c.Configuration.Options, at, one[0])
	return out, nil
}

// namesFirst returns all names of an option, preceded by the given one.
func namesFirst(name string) []string {
	return append([]string{name}, OptionNames(name)...)
}

func (c *CIB) setMeta(ch *SetMeta) (*CIB, error) {
	if ch.Name == "" {
		return nil, fmt.Errorf("set a meta attribute of resource %q: it has no name", ch.Resource)
	}
	var changed bool
	next, err := c.Configuration.changeResource(ch.Resource, func(r *Resource) error {
		r.Meta, changed = changePair(r.Meta, []string{ch.Name}, ch.Value, r.ID+"-meta_attributes", c.Configuration.idSource())
		if ch.Value == nil {
			r.Meta = c.Configuration.withoutEmpty(r.Meta)
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, fmt.Errorf("set meta attribute %q: %w", ch.Name, err)
	case !changed:
		return c, nil
	}
	out := c.clone()
	out.Configuration = *next
	return out, nil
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

func (c *CIB) setNodeAttr(ch *SetNodeAttr) (*CIB, error) {
	if ch.Name == "" {
		return nil, fmt.Errorf("set an attribute of node %q: it has no name", ch.Node)
	}
	at, err := c.Configuration.nodeIndex(ch.Node)
	if err != nil {
		return nil, fmt.Errorf("set attribute %q: %w", ch.Name, err)
	}
	next := *c.Configuration.Nodes[at]
	var changed bool
	next.Attributes, changed = changePair(next.Attributes, []string{ch.Name}, ch.Value, "nodes-"+next.ID, c.Configuration.idSource())
	if !changed {
		return c, nil
	}
	if ch.Value == nil {
		next.Attributes = c.Configuration.withoutEmpty(next.Attributes)
	}
	return c.withNode(at, &next), nil
}

func (c *CIB) putNode(ch *PutNode) (*CIB, error) {
	if ch.ID == "" || ch.Uname == "" {
		return nil, fmt.Errorf("add node %q with ID %q: both the name and the ID are required", ch.Uname, ch.ID)
	}
	at := -1
	for i, n := range c.Configuration.Nodes {
		if n.ID == ch.ID {
			at = i
		} else if n.Uname == ch.Uname {
			if !ch.Replace {
				return nil, fmt.Errorf("add node %q with ID %q: the node with ID %q already has that name", ch.Uname, ch.ID, n.ID)
			}
			return c.replaceNode(i, ch)
		}
	}
	next := Node{ID: ch.ID}
	if at >= 0 {
		next = *c.Configuration.Nodes[at]
		if next.Uname == ch.Uname && next.Type == ch.Type {
			return c, nil
		}
	}
	next.Uname, next.Type = ch.Uname, ch.Type
	return c.withNode(at, &next), nil
}

// replaceNode gives the node at that place another ID, and forgets the state of the old one: a machine came back under
// its name with an empty disk.
func (c *CIB) replaceNode(at int, ch *PutNode) (*CIB, error) {
	next := *c.Configuration.Nodes[at]
	old := next.ID
	next.ID, next.Type = ch.ID, ch.Type
	out := c.withNode(at, &next)
	out.Status.Nodes = without(c.Status.Nodes, func(n *NodeState) bool { return n.ID == old })
	return out, nil
}

func (c *CIB) dropNode(ch *DropNode) (*CIB, error) {
	ids := map[string]bool{}
	for _, n := range c.Configuration.Nodes {
		if n.Uname == ch.Uname {
			ids[n.ID] = true
		}
	}
	gone := func(n *NodeState) bool { return ids[n.ID] || n.Uname == ch.Uname }
	if len(ids) == 0 && !slices.ContainsFunc(c.Status.Nodes, gone) {
		return nil, fmt.Errorf("remove node %q: there is no such node%s", ch.Uname, didYouMean(ch.Uname, c.Configuration.NodeNames()))
	}
	out := c.clone()
	out.Configuration.Nodes = without(out.Configuration.Nodes, func(n *Node) bool { return n.Uname == ch.Uname })
	out.Configuration.Constraints = without(out.Configuration.Constraints, func(k *Constraint) bool {
		return k.Location != nil && k.Location.Node == ch.Uname
	})
	out.Status.Nodes = without(out.Status.Nodes, gone)
	return out, nil
}

func (c *CIB) putConstraint(k *Constraint) (*CIB, error) {
	if !exactlyOne(k.Location != nil, k.Colocation != nil, k.Order != nil, k.Ticket != nil) {
		return nil, errors.New("put a constraint: it must be of exactly one kind")
	}
	id := k.ID()
	if id == "" {
		return nil, fmt.Errorf("put a %s constraint: it has no ID", k.Kind())
	}
	at := slices.IndexFunc(c.Configuration.Constraints, func(other *Constraint) bool { return other.ID() == id })
	if at < 0 {
		for _, other := range c.Configuration.ids() {
			if other.id == id {
				return nil, fmt.Errorf("put %s constraint %q: a %s already has that ID", k.Kind(), id, other.sort)
			}
		}
	}
	out := c.clone()
	out.Configuration.Constraints = with(c.Configuration.Constraints, at, new(*k))
	return out, nil
}

func (c *CIB) dropConstraint(id string) (*CIB, error) {
	gone := func(k *Constraint) bool { return k.ID() == id }
	if !slices.ContainsFunc(c.Configuration.Constraints, gone) {
		return c, nil
	}
	out := c.clone()
	out.Configuration.Constraints = without(c.Configuration.Constraints, gone)
	return out, nil
}

// withNode returns a copy that has the node at an index, or at the end if that is negative.
func (c *CIB) withNode(at int, n *Node) *CIB {
	out := c.clone()
	out.Configuration.Nodes = with(c.Configuration.Nodes, at, n)
	return out
}
