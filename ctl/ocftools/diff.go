package ocftools

import (
	"maps"
	"slices"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/sys/lists"
)

// versionAttributes are those of <cib> that order its versions.
var versionAttributes = []string{"admin_epoch", "epoch", "num_updates"}

// crmDiff prints the difference between two documents as a patch of format 2, or applies one. It exits with 1 if they differ.
func crmDiff(c *call) error {
	var original, originalText, next, nextText, patch string
	var noVersion, asCIB bool
	o := commonOptions(c)
	o.text(&original, "original", "o")
	o.text(&originalText, "original-string", "O")
	o.text(&next, "new", "n")
	o.text(&nextText, "new-string", "N")
	o.text(&patch, "patch", "p")
	o.bool(&noVersion, "no-version", "u")
	o.bool(&asCIB, "cib", "c")
	o.refused("give - as one of the two files", "stdin", "s")
	if err := o.parse(c); err != nil {
		return err
	}
	if original+originalText == "" || count(next+nextText != "", patch != "") != 1 {
		return fail(exitUsage, "--original is required, with either --new or --patch")
	}
	a, err := c.diffInput(original, originalText)
	if err != nil {
		return err
	}
	b, err := c.diffInput(next+patch, nextText)
	if err != nil {
		return err
	}
	if patch != "" {
		if err := applyPatch(c.ctx, a, b, asCIB); err != nil {
			return err
		}
		return writeXML(c.stdout, a)
	}
	return c.printDifference(a, b, !noVersion)
}

// diffInput reads a file, standard input for "-", or else the text. It never fails with status 1, which means "different".
func (c *call) diffInput(path, text string) (root *etree.Element, err error) {
	switch path {
	case "":
		root, err = parseDocument("the argument", strings.NewReader(text))
	case "-":
		root, err = parseDocument("standard input", c.stdin)
	default:
		root, err = readDocument(path)
	}
	if err != nil {
		return nil, fail(exitData, "%v", err)
	}
	return root, nil
}

func (c *call) printDifference(a, b *etree.Element, versioned bool) error {
	patch := element("diff", "format", "2")
	if versioned {
		v := patch.CreateElement("version")
		source, target := v.CreateElement("source"), v.CreateElement("target")
		for _, name := range versionAttributes {
			source.CreateAttr(name, a.SelectAttrValue(name, "0"))
			target.CreateAttr(name, b.SelectAttrValue(name, "0"))
		}
	} else {
		for _, name := range versionAttributes {
			a.RemoveAttr(name)
			b.RemoveAttr(name)
		}
	}
	if childKey(a) != childKey(b) || !addressable(a, b) {
		return fail(exitData, "the documents cannot be compared: their root elements differ, or have children without unique IDs")
	}
	if compareElements(patch, a, b); patch.SelectElement("change") == nil {
		return nil
	}
	if err := writeXML(c.stdout, patch); err != nil {
		return fail(exitCannotCreate, "%v", err)
	}
	return failure{code: exitError}
}

// positioned lists the children that positions in a patch count: elements and comments.
func positioned(e *etree.Element) []etree.Token {
	return lists.WithoutFunc(e.Child, func(t etree.Token) bool { return childKey(t) == "" })
}

// childKey identifies an element or a comment among its siblings.
func childKey(t etree.Token) string {
	switch t := t.(type) {
	case *etree.Element:
		return t.Tag + " " + get(t, "id")
	case *etree.Comment:
		return "<!--" + t.Data
	}
	return ""
}

// addressable reports whether the changes between two elements can be given child by child: a path must name a single child.
func addressable(a, b *etree.Element) bool {
	for _, e := range []*etree.Element{a, b} {
		seen := map[string]bool{}
		for _, k := range e.ChildElements() {
			if seen[childKey(k)] || strings.Contains(get(k, "id"), "'") {
				return xmlText(a) == xmlText(b)
			}
			seen[childKey(k)] = true
		}
	}
	return true
}

// compareElements adds the changes that turn a into b.
func compareElements(patch, a, b *etree.Element) {
	path := pathOf(a)
	change := func(operation, path string, position int) *etree.Element {
		return addElement(patch, "change", "operation", operation, "path", path, unless(position < 0, "position"), position)
	}
	if list := attributeChanges(a, b); len(list.Child) > 0 {
		e, result := change("modify", path, -1), etree.NewElement(b.Tag)
		for _, attr := range b.Attr {
			result.CreateAttr(attr.FullKey(), attr.Value)
		}
		e.AddChild(list)
		e.CreateElement("change-result").AddChild(result)
	}
	old, next := positioned(a), positioned(b)
	origin, reordered := matchChildren(old, next)
	kept := lists.Set(slices.Collect(maps.Values(origin)))
	for i, t := range old {
		if kept[i] {
			continue
		}
		if e, ok := t.(*etree.Element); ok {
			change("delete", pathOf(e), -1)
		} else {
			change("delete", path+"/comment", i)
		}
	}
	for j, t := range next {
		i, existed := origin[j]
		switch t := t.(type) {
		case *etree.Comment:
			if !existed {
				change("create", path, j).CreateComment(t.Data)
			}
		case *etree.Element:
			if !existed {
				change("create", path, j).AddChild(t.Copy())
			} else if was, ok := old[i].(*etree.Element); ok {
				if reordered {
					change("move", pathOf(was), j)
				}
				compareElements(patch, was, t)
			}
		}
	}
}

// matchChildren maps the positions of the new children that existed before to their old positions, and reports whether their order changed.
func matchChildren(old, next []etree.Token) (origin map[int]int, reordered bool) {
	free := map[string][]int{}
	for i, t := range old {
		free[childKey(t)] = append(free[childKey(t)], i)
	}
	origin, last := map[int]int{}, -1
	for j, t := range next {
		key := childKey(t)
		if len(free[key]) == 0 {
			continue
		}
		i := free[key][0]
		free[key] = free[key][1:]
		was, _ := old[i].(*etree.Element)
		if e, ok := t.(*etree.Element); ok && !addressable(was, e) {
			continue // it is replaced as a whole
		}
		origin[j], reordered, last = i, reordered || i < last, i
	}
	for j, t := range next {
		if _, comment := t.(*etree.Comment); comment && reordered { // no path names a comment, so it cannot move
			delete(origin, j)
		}
	}
	return origin, reordered
}

func attributeChanges(a, b *etree.Element) *etree.Element {
	list := element("change-list")
	for _, attr := range b.Attr {
		if was := a.SelectAttr(attr.FullKey()); was == nil || was.Value != attr.Value {
			addElement(list, "change-attr", "name", attr.FullKey(), "operation", "set", "value", attr.Value)
		}
	}
	for _, attr := range a.Attr {
		if b.SelectAttr(attr.FullKey()) == nil {
			addElement(list, "change-attr", "name", attr.FullKey(), "operation", "unset")
		}
	}
	return list
}
