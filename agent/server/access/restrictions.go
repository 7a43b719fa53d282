package access

import (
	"slices"

	"github.com/beevik/etree"

	"paceline/agent/sys/lists"
)

// liftedRestriction returns an element whose rename would take it out of a deny or read permission that the user may not change; nil if
// there is none. Such a user cannot update the permission, and may not even see it, so the holders of that role would silently gain access.
// A rename is not recorded as such: it is the removal of an element together with the addition of one that differs only in its ID.
func (r Rights) liftedRestriction(before, after *etree.Element, old modes) *etree.Element {
	removed, added := missingFrom(after, before), missingFrom(before, after)
	if len(removed) == 0 || len(added) == 0 {
		return nil
	}
	index, was, is := byID(before), &tree{root: before}, &tree{root: after}
	for _, role := range r.catalog {
		for _, p := range role.Permissions {
			compiled, err := compile(p)
			if err != nil || compiled.mode == write || old.writes(index["acl_permission "+p.ID]) {
				continue
			}
			stillChosen := compiled.choose(is)
			for _, e := range compiled.choose(was) {
				if !slices.Contains(removed, e) {
					continue
				}
				successors := lists.WithoutFunc(added, func(a *etree.Element) bool { return !sameExceptID(e, a) })
				if len(successors) > 0 && !lists.Overlap(successors, stillChosen) {
					return e
				}
			}
		}
	}
	return nil
}

// missingFrom lists the elements of a configuration that another one does not have under the same ID and owner.
func missingFrom(other, root *etree.Element) (missing []*etree.Element) {
	present := map[kind]bool{}
	walkConfiguration(other, func(e *etree.Element) { present[kindOf(e)] = true })
	walkConfiguration(root, func(e *etree.Element) {
		if !present[kindOf(e)] {
			missing = append(missing, e)
		}
	})
	return missing
}

func sameExceptID(a, b *etree.Element) bool {
	withoutID := func(e *etree.Element) []etree.Attr {
		return lists.WithoutFunc(e.Attr, func(x etree.Attr) bool { return x.Key == "id" })
	}
	return signature(a) == signature(b) && sameAttributes(withoutID(a), withoutID(b))
}
