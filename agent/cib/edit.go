package cib

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"paceline/agent/sys/lists"
)

// Section says which pairs of an object are meant.
type Section string

// The sections of a resource; a node has SectionUtilization beside its attributes.
const (
	SectionParams      Section = "params"
	SectionMeta        Section = "meta"
	SectionUtilization Section = "utilization"
)

// WithValue returns the configuration with one pair of a resource or template set, or (with a nil value) deleted. Deleting
// what is not there changes nothing. The receiver is not changed.
func (c *Configuration) WithValue(resource string, s Section, name string, value *string) (*Configuration, error) {
	return c.changeResource(resource, func(r *Resource) error {
		switch s {
		case SectionParams:
			return c.editPair(&r.Params, r.ID+"-instance_attributes", name, value)
		case SectionMeta:
			return c.editPair(&r.Meta, r.ID+"-meta_attributes", name, value)
		case SectionUtilization:
			return c.editPair(&r.Utilization, r.ID+"-utilization", name, value)
		}
		return fmt.Errorf("a resource has no section %q", s)
	})
}

// WithOperationValue returns the configuration with one parameter of an operation of a primitive set, or (with a nil value)
// deleted. Without an interval the first operation of that name is meant. An operation that is not configured is added when
// a value is set; interval "" then means 0.
func (c *Configuration) WithOperationValue(resource, operation, interval, name string, value *string) (*Configuration, error) {
	return c.changeResource(resource, func(r *Resource) error {
		at := slices.IndexFunc(r.Operations.Ops, func(o *Op) bool {
			have, _ := ParseMilliseconds(cmp.Or(o.Interval, "0"))
			want, err := ParseMilliseconds(interval)
			return o.Name == operation && (interval == "" || err == nil && have == want)
		})
		op := &Op{Name: operation, Interval: cmp.Or(interval, "0")}
		switch {
		case at >= 0:
			*op = *r.Operations.Ops[at]
		case value == nil:
			return nil
		default:
			op.ID = FitID(r.ID + "-" + operation + "-" + op.Interval)
		}
		if err := c.editPair(&op.Params, op.ID+"-instance_attributes", name, value); err != nil {
			return err
		}
		r.Operations.Ops = with(r.Operations.Ops, at, op)
		return nil
	})
}

// WithNodeUtilization returns the configuration with one capacity of a node set, or (with a nil value) deleted.
func (c *Configuration) WithNodeUtilization(node, name string, value *string) (*Configuration, error) {
	at, err := c.nodeIndex(node)
	if err != nil {
		return nil, err
	}
	next := *c.Nodes[at]
	if err := c.editPair(&next.Utilization, "nodes-"+next.ID+"-utilization", name, value); err != nil {
		return nil, err
	}
	out := *c
	out.Nodes = with(c.Nodes, at, &next)
	return &out, nil
}

func (c *Configuration) nodeIndex(name string) (int, error) {
	if at := slices.Index(c.NodeNames(), name); at >= 0 {
		return at, nil
	}
	return 0, fmt.Errorf("there is no node %q%s", name, didYouMean(name, c.NodeNames()))
}

// editPair replaces the sets by a copy with a pair set, or deleted together with all empty sets.
func (c *Configuration) editPair(sets *[]NVSet, newSet, name string, value *string) error {
	switch {
	case name == "":
		return errors.New("a value needs a name")
	case value == nil:
		dropPair(sets, name)
		*sets = lists.WithoutFunc(*sets, isEmpty)
	default:
		*sets = setPair(*sets, []string{name}, *value, newSet, c.idSource())
	}
	return nil
}

// changeResource copies the path to a resource or template and changes the copy.
func (c *Configuration) changeResource(id string, change func(*Resource) error) (*Configuration, error) {
	var failed error
	copied := func(r *Resource) *Resource {
		next := *r
		failed = change(&next)
		return &next
	}
	out := *c
	var found bool
	if out.Resources, found = replaceResource(c.Resources, id, copied); !found {
		out.Templates, found = replaceResource(c.Templates, id, copied)
	}
	if !found {
		return nil, fmt.Errorf("there is no resource %q%s", id, didYouMean(id, c.ResourceIDs()))
	}
	return &out, failed
}

// TransientChange sets a transient attribute of a node, or deletes it if value is nil.
func TransientChange(nodeID, name string, value *string) Change {
	return Change{SetTransient: &SetTransient{NodeID: nodeID, Name: name, Value: value}}
}
