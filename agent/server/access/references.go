package access

import "github.com/beevik/etree"

// link is one use of id-ref, with the set and the object that hold it.
type link struct{ target, name, parent, owner string }

func linkOf(e *etree.Element) link {
	l := link{target: value(e, "id-ref"), name: value(e, "name"), parent: ownerKey(e.Parent())}
	if owner := e.Parent().Parent(); owner != nil && e.Tag == "nvpair" {
		l.owner = value(owner, "id")
	}
	return l
}

// newHiddenReference returns an element that a change adds and that refers to something the user may not read; nil if there is none.
// The status shows effective values, so a meta attribute or a node attribute would reveal it.
func newHiddenReference(before, after *etree.Element, m modes) (found *etree.Element) {
	existing := map[link]bool{}
	walkConfiguration(before, func(e *etree.Element) {
		if value(e, "id-ref") != "" {
			existing[linkOf(e)] = true
		}
	})
	targets := referenceTargets(after)
	followed := map[string]bool{}
	var hidden func(id string) bool
	hidden = func(id string) (is bool) {
		if followed[id] {
			return false
		}
		followed[id] = true
		for _, target := range targets[id] {
			walk(target, func(e *etree.Element) { is = is || !m.reads(e) || hidden(value(e, "id-ref")) })
		}
		return is
	}
	walkConfiguration(after, func(e *etree.Element) {
		if id := value(e, "id-ref"); found == nil && id != "" && !existing[linkOf(e)] && hidden(id) {
			found = e
		}
	})
	return found
}

// referenceTargets returns the elements that an id-ref can name, by ID.
func referenceTargets(root *etree.Element) map[string][]*etree.Element {
	targets := map[string][]*etree.Element{}
	for _, e := range byID(root) {
		id := value(e, "id")
		targets[id] = append(targets[id], e)
	}
	return targets
}
