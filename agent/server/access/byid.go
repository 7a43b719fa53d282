package access

import (
	"slices"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// pinIDs returns the rights that authorize the result of a change. A permission that selects by ID would match whatever is given that ID,
// such as a role assignment or a value of another resource. So it holds only for the kind of element that had the ID before, or, if the ID
// was free, for what commands create and delete under predictable IDs. A permission that also names a type allows creating objects of that
// type, but not sets and pairs, whose meaning depends on their location.
func (r Rights) pinIDs(before, after *etree.Element) Rights {
	kinds, taken := map[kind]bool{}, map[string]bool{}
	walkConfiguration(before, func(e *etree.Element) {
		kinds[kindOf(e)] = true
		if !refers(e) {
			taken[value(e, "id")] = true
		}
	})
	chosen := map[*etree.Element]bool{} // elements whose ID the user has chosen
	var values []*etree.Attr            // the IDs of the sets and pairs among them
	walkConfiguration(after, func(e *etree.Element) {
		id := value(e, "id")
		if id == "" || kinds[kindOf(e)] || !taken[id] && predictable(e) && (e.Tag != "nvpair" || !chosen[e.Parent()]) {
			return
		}
		chosen[e] = true
		if e.Tag == "nvpair" || slices.Contains(setTags, e.Tag) {
			values = append(values, e.SelectAttr("id"))
		}
	})
	if len(chosen) == 0 {
		return r
	}
	r.granted = slices.Clone(r.granted)
	withoutIDs(values, func() {
		anonymous := &tree{root: after}
		for i, p := range r.granted {
			if p.mode != write {
				continue
			}
			regardless := lists.Set(p.choose(anonymous))
			r.granted[i].choose = func(t *tree) []*etree.Element {
				return slices.DeleteFunc(p.choose(t), func(e *etree.Element) bool {
					return !regardless[e] || chosen[e] && p.matchesAnywhere(value(e, "id"))
				})
			}
		}
	})
	return r
}

// withoutIDs calls f while some IDs in a tree are replaced by one that no element can have.
func withoutIDs(ids []*etree.Attr, f func()) {
	saved := make([]string, len(ids))
	for i, id := range ids {
		saved[i], id.Value = id.Value, " "
	}
	f()
	for i, id := range ids {
		id.Value = saved[i]
	}
}

// kind is what an ID stands for. Resources may change their parent; nothing else may.
type kind struct {
	id, tag, pairName string
	place             string // the enclosing elements, up to the nearest resource
}

func kindOf(e *etree.Element) kind {
	k := kind{id: value(e, "id"), tag: e.Tag}
	for at := e; at.Parent() != nil && !slices.Contains(resourceTags, at.Tag); at = at.Parent() {
		k.place += ownerKey(at.Parent()) + "/"
	}
	if e.Tag == "nvpair" {
		k.pairName = value(e, "name")
	}
	return k
}

// predictable reports whether an element is part of a constraint, or a set or pair whose ID is derived from its parent.
func predictable(e *etree.Element) bool {
	id, parent := value(e, "id"), e.Parent()
	switch {
	case e.Tag == "nvpair":
		return id == value(parent, "id")+"-"+value(e, "name")
	case slices.Contains(setTags, e.Tag):
		return slices.Contains(defaultSetIDs(parent, e.Tag), id)
	}
	return within(e, "constraints")
}

// defaultSetIDs lists the IDs that commands give to a new set of an owner.
func defaultSetIDs(owner *etree.Element, tag string) []string {
	id := value(owner, "id")
	switch owner.Tag {
	case "crm_config":
		return []string{cib.BootstrapSet}
	case "rsc_defaults":
		return []string{"rsc-options"}
	case "op_defaults":
		return []string{"op-options"}
	case "node":
		return []string{id + "-" + tag, value(owner, "uname") + "-" + tag, "nodes-" + id + strings.TrimSuffix("-"+tag, "-instance_attributes")}
	}
	return []string{id + "-" + tag}
}

func within(e *etree.Element, tag string) bool {
	for p := e.Parent(); p != nil; p = p.Parent() {
		if p.Tag == tag {
			return true
		}
	}
	return false
}

// matchesAnywhere reports whether a permission selects an element for its ID, whatever its type and section.
func (p permission) matchesAnywhere(id string) bool {
	root := etree.NewElement("cib")
	section := root.CreateElement("configuration").CreateElement("any-section")
	named, other := section.CreateElement("any-type"), section.CreateElement("any-type")
	named.CreateAttr("id", id)
	other.CreateAttr("id", " ")
	chosen := p.choose(&tree{root: root})
	return slices.Contains(chosen, named) && !slices.Contains(chosen, other)
}
