package access

import (
	"slices"

	"github.com/beevik/etree"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// candidates returns the roles that might let the user write one of some elements: those with a write permission for such an element, or
// for one that encloses it, in any of the trees. Judging a whole change takes too long to try every role of a large configuration.
func (r Rights) candidates(elements []*etree.Element, roots ...*etree.Element) []cib.ACLRole {
	enclosing := map[string]bool{}
	for _, e := range elements {
		for ; e != nil; e = e.Parent() {
			enclosing[ownerKey(e)] = true
		}
	}
	var trees []*tree
	for _, root := range roots {
		trees = append(trees, &tree{root: root})
	}
	helps := func(p cib.ACLPermission) bool {
		compiled, err := compile(p)
		return err == nil && compiled.mode == write && slices.ContainsFunc(trees, func(t *tree) bool {
			return slices.ContainsFunc(compiled.choose(t), func(e *etree.Element) bool { return enclosing[ownerKey(e)] })
		})
	}
	return lists.Filter(r.catalog, func(role cib.ACLRole) bool { return slices.ContainsFunc(role.Permissions, helps) })
}

// with returns the rights that the user would have with one more role.
func (r Rights) with(role string) Rights {
	more := Rights{user: r.user, catalog: r.catalog, broken: r.broken, roles: slices.Clone(r.roles), granted: slices.Clone(r.granted)}
	more.grant([]string{role})
	return more
}
