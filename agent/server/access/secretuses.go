package access

import (
	"slices"
	"strings"

	"github.com/beevik/etree"
)

// secretUse is a reference to a secret at one place of a configuration. It has no IDs of sets or pairs, which an edit may renew.
type secretUse struct {
	place     string // the tags of the enclosing elements, up to the object that owns them
	name      string // of the pair at that place
	attribute string // which holds the reference, in that element or in one that it names by id-ref
	reference string
}

// newSecretUse returns an element that a change makes refer to a secret; nil if there is none. Every value counts, because the cluster
// derives parameters from other values, such as the address of a guest node's connection from a meta attribute.
func newSecretUse(before, after *etree.Element) (found *etree.Element) {
	existing := map[secretUse]bool{}
	secretUses(before, func(_ *etree.Element, u secretUse) { existing[u] = true })
	secretUses(after, func(e *etree.Element, u secretUse) {
		if found == nil && !existing[u] {
			found = e
		}
	})
	return found
}

// secretUses reports every element of a configuration that refers to a secret, directly or by id-ref.
func secretUses(root *etree.Element, see func(*etree.Element, secretUse)) {
	targets := referenceTargets(root)
	walkConfiguration(root, func(user *etree.Element) {
		var followed []string
		var visit func(e *etree.Element)
		visit = func(e *etree.Element) {
			for _, a := range e.Attr {
				if a.Key != "description" && a.Key != "comment" && strings.HasPrefix(a.Value, secretPrefix) {
					see(user, secretUse{placeOf(user), value(user, "name"), value(e, "name") + " " + a.Key, a.Value})
				}
			}
			if id := value(e, "id-ref"); id != "" && !slices.Contains(followed, id) {
				followed = append(followed, id)
				for _, target := range targets[id] {
					if e.Tag == "operations" && target.Tag != e.Tag { // they may be named by their owner
						target = target.SelectElement(e.Tag)
					}
					if target != nil {
						walk(target, visit)
					}
				}
			}
		}
		visit(user)
	})
}

func placeOf(e *etree.Element) (place string) {
	for ; e != nil; e = e.Parent() {
		place += e.Tag + " "
		if slices.Contains(recipientTags, e.Tag) || slices.Contains(resourceTags, e.Tag) {
			return place + value(e, "id")
		}
	}
	return place
}
