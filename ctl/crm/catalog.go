package crm

import (
	"slices"

	"paceline/agent/cib"
)

// keyed is a list of the configuration with an index. While it is in use, the list changes only through put.
type keyed[T any] struct {
	list *[]T
	key  func(T) string
	at   map[string]int // of several elements with one key, the first
}

func newKeyed[T any](list *[]T, key func(T) string) keyed[T] {
	at := make(map[string]int, len(*list))
	for i, v := range slices.Backward(*list) {
		at[key(v)] = i
	}
	return keyed[T]{list, key, at}
}

func (k keyed[T]) has(key string) bool {
	_, ok := k.at[key]
	return ok
}

// get returns the element with that key, or the zero value.
func (k keyed[T]) get(key string) (v T) {
	if i, ok := k.at[key]; ok {
		v = (*k.list)[i]
	}
	return v
}

// put replaces the element with the same key, or appends.
func (k keyed[T]) put(values ...T) {
	for _, v := range values {
		if i, ok := k.at[k.key(v)]; ok {
			(*k.list)[i] = v
		} else {
			k.at[k.key(v)] = len(*k.list)
			*k.list = append(*k.list, v)
		}
	}
}

// catalog indexes the objects of a configuration, other than resources, while object lines are added to it.
type catalog struct {
	templates     keyed[*cib.Resource]
	constraints   keyed[*cib.Constraint]
	nodes         keyed[*cib.Node]
	tags          keyed[cib.Tag]
	roles         keyed[cib.ACLRole]
	users, groups keyed[cib.ACLTarget]
	alerts        keyed[cib.Alert]
}

func newCatalog(c *cib.Configuration) *catalog {
	return &catalog{
		templates:   newKeyed(&c.Templates, (*cib.Resource).Key),
		constraints: newKeyed(&c.Constraints, (*cib.Constraint).ID),
		nodes:       newKeyed(&c.Nodes, func(n *cib.Node) string { return n.Uname }),
		tags:        newKeyed(&c.Tags, cib.Tag.Key),
		roles:       newKeyed(&c.ACLs.Roles, cib.ACLRole.Key),
		users:       newKeyed(&c.ACLs.Targets, cib.ACLTarget.Key),
		groups:      newKeyed(&c.ACLs.Groups, cib.ACLTarget.Key),
		alerts:      newKeyed(&c.Alerts, cib.Alert.Key),
	}
}

// forest indexes the resources of a configuration while they are added and nested.
type forest struct {
	c       *cib.Configuration
	byID    map[string]*cib.Resource
	parents map[*cib.Resource]*cib.Resource
}

func newForest(c *cib.Configuration) *forest {
	f := &forest{c: c, byID: map[string]*cib.Resource{}, parents: map[*cib.Resource]*cib.Resource{}}
	for r, parent := range c.Walk() {
		if f.byID[r.ID] == nil {
			f.byID[r.ID] = r
		}
		if parent != nil {
			f.parents[r] = parent
		}
	}
	return f
}

// add appends new resources, or the former members of a collection, to the top level.
func (f *forest) add(list ...*cib.Resource) {
	for _, r := range list {
		f.byID[r.ID] = r
		delete(f.parents, r)
	}
	f.c.Resources = append(f.c.Resources, list...)
}

// nest appends a top-level resource to a collection. It also stays at the top level until prune is called.
func (f *forest) nest(into, child *cib.Resource) {
	f.parents[child] = into
	into.Children = append(into.Children, child)
}

// prune removes the nested resources from the top level.
func (f *forest) prune() {
	f.c.Resources = slices.DeleteFunc(f.c.Resources, func(r *cib.Resource) bool { return f.parents[r] != nil })
}
