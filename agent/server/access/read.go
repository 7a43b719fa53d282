package access

import (
	"maps"
	"slices"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/cib/facts"
	"paceline/agent/sys/lists"
)

// ReadsAll says whether the user may read everything, past and present. A deny rules that out even while it matches nothing: it may have
// matched an object that was deleted.
func (r Rights) ReadsAll(c *cib.CIB) bool {
	if r.super || r.scope == ScopeRead {
		return true
	}
	if r.hasDeny() {
		return false
	}
	root := cibxml.Tree(c)
	return r.judge(root).reads(root)
}

// Read returns what the user may read of a CIB. The CIB is not changed.
func (r Rights) Read(c *cib.CIB) (*cib.CIB, error) {
	if r.ReadsAll(c) {
		return c, nil
	}
	full := c
	if r.scope == ScopeRemote {
		c = c.Masked()
	}
	withoutTokens := *c
	withoutTokens.Status.Access = nil
	c = &withoutTokens
	root, err := cibxml.Document(c)
	if err != nil {
		return nil, err
	}
	m := r.judge(root)
	if !m.keep(root) {
		root = etree.NewElement("cib")
	}
	defined := names(cibxml.Tree(c))
	prune(root, defined)
	seen, err := cibxml.FromTree(root)
	if err != nil {
		return nil, err
	}
	maskReasons(full, seen)
	return seen, nil
}

// keep takes out of an element what may not be read, and says whether something is left. Comments go with the element that
// they stand before.
func (m modes) keep(e *etree.Element) bool {
	open := m.reads(e)
	var kept, comments []etree.Token
	children := false
	for _, t := range e.Child {
		switch t := t.(type) {
		case *etree.Element:
			if m.keep(t) {
				if m.reads(t) {
					kept = append(kept, comments...)
				}
				kept = append(kept, t)
				children = true
			}
			comments = nil
		case *etree.Comment:
			comments = append(comments, t)
		default:
			if open {
				kept = append(kept, t)
			}
		}
	}
	if open {
		kept = append(kept, comments...)
	} else {
		e.Attr = onlyID(e.Attr)
	}
	e.Child = nil
	for _, t := range kept {
		e.AddChild(t)
	}
	return open || children
}

func onlyID(list []etree.Attr) []etree.Attr {
	return lists.Filter(list, func(a etree.Attr) bool { return a.Key == "id" && a.Space == "" })
}

// Hidden lists the names by which people know the objects of a CIB that are not in what a user may read of it: resources,
// nodes, constraints, tickets, roles and so on. Each occurs once, in no order.
func Hidden(full, seen *cib.CIB) []string {
	visible := names(cibxml.Tree(seen))
	return lists.Filter(Visible(full), func(name string) bool { return !visible[name] })
}

// Visible lists the names of the objects in what a user may read, in no order.
func Visible(seen *cib.CIB) []string { return slices.Collect(maps.Keys(names(cibxml.Tree(seen)))) }

// refers are the elements whose ID is that of another element.
func refers(e *etree.Element) bool {
	return e.Tag == "resource_ref" || e.Tag == "obj_ref" || e.Tag == "role"
}

// names are the identifiers of the objects in a tree.
func names(root *etree.Element) map[string]bool {
	out := map[string]bool{}
	walk(root, func(e *etree.Element) {
		if e.Tag == "nvpair" || e.Tag == "cib" || refers(e) {
			return
		}
		for _, key := range []string{"id", "uname"} {
			if v := value(e, key); v != "" {
				out[v] = true
			}
		}
	})
	return out
}

// references are the attributes that name another object.
var references = []string{"rsc", "with-rsc", "first", "then", "node", "template", "reference", "id-ref", "target", "on_node"}

// prune takes out what may be read itself, and names what may not: a constraint of a hidden resource, its fail count, a
// member of a tag. What is taken out may be named elsewhere, so it goes on until nothing is found.
func prune(root *etree.Element, defined map[string]bool) {
	for {
		visible := names(root)
		hidden := func(name string) bool { return defined[name] && !visible[name] }
		gone := map[etree.Token]bool{}
		walk(root, func(e *etree.Element) {
			if e != root && tells(e, hidden) {
				gone[e] = true
			}
		})
		if len(gone) == 0 {
			return
		}
		walk(root, func(e *etree.Element) {
			if kept := slices.DeleteFunc(e.Child, func(t etree.Token) bool { return gone[t] }); len(kept) < len(e.Child) {
				e.Child = kept
				e.ReindexChildren()
			}
		})
	}
}

// failPrefixes begin the names of the attributes that a cleanup of a resource changes.
var failPrefixes = []string{"fail-count-", "last-failure-", cib.KnownCallAttribute, cib.UnprobedAttribute}

func tells(e *etree.Element, hidden func(string) bool) bool {
	if e.Tag == "nvpair" {
		for _, prefix := range append([]string{"master-", facts.Check.Name}, failPrefixes...) {
			if rest, ok := strings.CutPrefix(value(e, "name"), prefix); ok {
				id, _, _ := strings.Cut(rest, "#")
				return hidden(id) || hidden(cib.BaseID(id))
			}
		}
		return false
	}
	if id, ok := strings.CutPrefix(value(e, "id"), cib.JobTicket); ok && e.Tag == "ticket_state" {
		return hidden(id)
	}
	if refers(e) && hidden(value(e, "id")) {
		return true
	}
	for _, key := range references {
		if v := value(e, key); v != "" && hidden(v) {
			return true
		}
	}
	return false
}

// Values lists the parameters' values of a CIB that are not in what a user may read of it, each once. Short ones are left out:
// they say nothing by themselves, and stand in too many words.
func Values(full, seen *cib.CIB) []string {
	visible := parameters(seen)
	var out []string
	for v := range parameters(full) {
		if !visible[v] && len(v) >= valueLeast {
			out = append(out, v)
		}
	}
	return out
}

// valueLeast is the length of a value that is looked for in texts.
const valueLeast = 5

func parameters(c *cib.CIB) map[string]bool {
	out := map[string]bool{}
	walk(cibxml.Tree(c), func(e *etree.Element) {
		if p := e.Parent(); e.Tag == "nvpair" && p != nil && p.Tag == "instance_attributes" {
			out[value(e, "value")] = true
		}
	})
	for _, secret := range c.Secrets() {
		out[secret] = true
	}
	return out
}
