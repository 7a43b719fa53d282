package command

import (
	"maps"
	"path"
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/ctl/crm"
	"paceline/ctl/crm/draft"
)

// argSelection is what chooses objects.
var argSelection = arg{name: "SELECTOR", kind: argObject, optional: true, repeat: true}

const selectors = "SELECTOR is an ID, a pattern ('web*'), changed, type:KIND, tag:TAG or related:ID. Combine selectors with 'or' (the\n" +
	"default) or 'and'. Selecting a group, clone or bundle also selects its resources. If the first argument is 'xml', the\n" +
	"format is XML."

// selection is what words of 'configure show' choose: IDs, "changed", "type:T", "tag:T", "related:X" and patterns ("web*"), joined
// by "and" and "or" (or nothing, which is "or"). "obscure:PATTERN" chooses nothing: it hides the values of such names.
type selection struct {
	all     bool // no word chooses
	keys    map[string]bool
	obscure []string
}

// choose reads the words. base is what "changed" compares with.
func choose(c, base *cib.Configuration, words []string) (*selection, error) {
	objects := crm.Objects(c)
	s := &selection{all: true, keys: map[string]bool{}}
	and := false
	for _, w := range words {
		if w == "and" || w == "or" {
			and = w == "and"
			continue
		}
		if pattern, ok := strings.CutPrefix(w, "obscure:"); ok {
			if _, err := path.Match(pattern, ""); err != nil {
				return nil, usagef("paceline configure show: invalid pattern %q", w)
			}
			s.obscure = append(s.obscure, pattern)
			continue
		}
		found, err := matching(c, base, objects, w)
		if err != nil {
			return nil, err
		}
		if s.all || !and {
			maps.Copy(s.keys, found)
		} else {
			maps.DeleteFunc(s.keys, func(k string, _ bool) bool { return !found[k] })
		}
		s.all, and = false, false
	}
	return s, nil
}

// matching returns the keys of the objects that a word chooses.
func matching(c, base *cib.Configuration, objects []crm.Object, word string) (map[string]bool, error) {
	found := map[string]bool{}
	kind, name, isTerm := strings.Cut(word, ":")
	switch {
	case word == "changed":
		for _, o := range draft.Compare(base, c) {
			if o.New != "" {
				found[o.Key] = true
			}
		}
		return found, nil
	case isTerm && kind == "type":
		for _, o := range objects {
			if keyword(o.Text) == name || name == "ms" && keyword(o.Text) == "clone" {
				found[o.Key] = true
			}
		}
		return found, nil
	case isTerm && kind == "related":
		for _, o := range objects {
			if mentions(o.Text, name) {
				found[o.Key] = true
			}
		}
		return found, nil
	case isTerm && kind == "tag":
		for _, t := range c.Tags {
			if t.ID == name {
				return lists.Set(append([]string{t.ID}, t.Refs...)), nil
			}
		}
		return nil, notThere("show "+name, "tag", name, "run `paceline configure show type:tag` to list tags")
	}
	for _, o := range objects {
		id := o.Key[strings.LastIndexByte(o.Key, ' ')+1:]
		if ok, _ := path.Match(word, id); ok || id == word {
			found[o.Key] = true
		}
	}
	for _, l := range c.Topology {
		if l.ID == word || l.Target == word && c.NodeByName(word) == nil {
			found["fencing_topology"] = true
		}
	}
	if _, err := selectObjects(c, []string{word}); err == nil { // what has no text by itself: a member of an object that is XML
		found[word] = true
	}
	if len(found) == 0 && !strings.ContainsAny(word, "*?[") {
		return nil, notThere("show "+word, "object", word, "run `paceline configure show` to list all objects")
	}
	return found, nil
}

func notThere(what, kind, name, hint string) error {
	return notFoundf(what, "there is no %s %q", kind, name).WithHint("%s", hint)
}

// mentions tells whether a name is one of the words of an object, or a part of one that is parted by colons.
func mentions(text, name string) bool {
	for _, w := range strings.FieldsFunc(uncommented(text), func(r rune) bool { return strings.ContainsRune(" \t\n\\,=\"@{}()[]", r) }) {
		if w == name || slices.Contains(strings.Split(w, ":"), name) {
			return true
		}
	}
	return false
}

// keyword returns the first word of an object's text.
func keyword(text string) string {
	word, rest, _ := strings.Cut(uncommented(text), " ")
	if word == "xml" {
		word = strings.TrimPrefix(strings.FieldsFunc(rest+" ", func(r rune) bool { return r == ' ' || r == '>' || r == '/' })[0], "<")
	}
	return word
}

// uncommented leaves the lines of comment out.
func uncommented(text string) string {
	for strings.HasPrefix(text, "#") {
		_, text, _ = strings.Cut(text, "\n")
	}
	return text
}

// text writes the chosen objects; a collection brings its members.
func (s *selection) text(c *cib.Configuration) (string, error) {
	c, err := obscured(c, s.obscure)
	if err != nil {
		return "", err
	}
	if s.all {
		return crm.Print(c), nil
	}
	keys := withMembers(c, s.keys)
	var b strings.Builder
	for _, o := range crm.Objects(c) {
		if keys[o.Key] {
			b.WriteString(o.Text)
		}
	}
	return b.String(), nil
}

// part returns the configuration of the chosen objects alone.
func (s *selection) part(c *cib.Configuration) (*cib.Configuration, error) {
	c, err := obscured(c, s.obscure)
	if err != nil {
		return nil, err
	}
	if s.all {
		return c, nil
	}
	var ids []string
	for k := range s.keys {
		ids = append(ids, k[strings.LastIndexByte(k, ' ')+1:])
	}
	slices.Sort(ids)
	return selectObjects(c, ids)
}

func withMembers(c *cib.Configuration, keys map[string]bool) map[string]bool {
	out := maps.Clone(keys)
	for r, parent := range c.Walk() { // parents come first
		if parent != nil && out[parent.ID] {
			out[r.ID] = true
		}
	}
	return out
}

// obscured returns a copy in which the values of names that fit a pattern are hidden.
func obscured(c *cib.Configuration, patterns []string) (*cib.Configuration, error) {
	if len(patterns) == 0 {
		return c, nil
	}
	out, err := crm.Copy(c)
	if err != nil {
		return nil, err
	}
	for _, s := range cib.NewIndex(out).Pairs {
		for _, p := range patterns {
			if ok, _ := path.Match(p, s.Name); ok {
				s.Value = "******"
			}
		}
	}
	return out, nil
}

// selectObjects returns the configuration that holds only the objects of the IDs (nodes by name, fencing levels by target).
// A collection brings its members.
func selectObjects(c *cib.Configuration, ids []string) (*cib.Configuration, error) {
	out := &cib.Configuration{}
	found := map[string]bool{}
	want := func(id string) bool {
		found[id] = slices.Contains(ids, id)
		return found[id]
	}
	out.Options = withID(c.Options, want)
	out.RscDefaults = withID(c.RscDefaults, want)
	out.OpDefaults = withID(c.OpDefaults, want)
	out.Nodes = lists.Filter(c.Nodes, func(n *cib.Node) bool { return want(n.Uname) || want(n.ID) })
	taken := map[string]bool{}
	for r, parent := range c.Walk() {
		if wanted := want(r.ID); parent != nil && taken[parent.ID] {
			taken[r.ID] = true // it comes with its collection
		} else if wanted {
			taken[r.ID] = true
			out.Resources = append(out.Resources, r)
		}
	}
	out.Templates = withID(c.Templates, want)
	out.Constraints = withID(c.Constraints, want)
	topology := want("fencing_topology") && len(c.Topology) > 0
	out.Topology = lists.Filter(c.Topology, func(l cib.FencingLevel) bool { return want(l.ID) || want(l.Target) || topology })
	out.Tags = withID(c.Tags, want)
	out.ACLs.Roles = withID(c.ACLs.Roles, want)
	out.ACLs.Targets = withID(c.ACLs.Targets, want)
	out.ACLs.Groups = withID(c.ACLs.Groups, want)
	out.Alerts = withID(c.Alerts, want)
	for _, id := range ids {
		if !found[id] {
			return nil, notThere("show "+id, "object", id, "run `paceline configure show` to list all objects")
		}
	}
	return out, nil
}

func withID[T cib.Keyed](list []T, want func(id string) bool) []T {
	return lists.Filter(list, func(object T) bool { return want(object.Key()) })
}
