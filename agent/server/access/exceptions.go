package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/cib"
)

// A role may write a section except for some of its values. The effective value also depends on the rule and score of its set, other pairs
// of the same name, an option's aliases, and references. So none of these may change.

// setting is one name among the sets of one kind that an object has.
type setting struct{ owner, tag, name string }

// definitions are the pairs that give a setting a value.
type definitions struct {
	owner    *etree.Element
	facts    []string
	excepted bool // the user may not write one of them, although they may write what is around it
}

// overridden returns a value that a change affects although it is excepted from the user's write permission, or "". It adds elements to
// both trees.
func (r Rights) overridden(before, after *etree.Element) (object string) {
	if !slices.ContainsFunc(r.granted, func(p permission) bool { return p.mode != write }) {
		return ""
	}
	remains := map[string]bool{}
	walkConfiguration(after, func(e *etree.Element) { remains[ownerKey(e)] = true })
	was, is := r.settingsOf(before), r.settingsOf(after)
	var affected []string
	for _, all := range []map[setting]definitions{was, is} {
		for s, d := range all {
			if d.excepted && remains[s.owner] && !slices.Equal(was[s].facts, is[s].facts) {
				affected = append(affected, s.name+" of "+describe(d.owner))
			}
		}
	}
	if len(affected) == 0 {
		return ""
	}
	return slices.Min(affected)
}

func ownerKey(e *etree.Element) string { return e.Tag + " " + value(e, "id") }

// settingsOf lists the definitions in a tree. Permissions select pairs by the name that is written, so a pair is also judged by stand-ins
// that are added to its set: one for each other name of an option, and one for a name that a reference brings.
func (r Rights) settingsOf(root *etree.Element) map[setting]definitions {
	type definition struct {
		set, pair *etree.Element
		name      string
		own       bool // the pair is in the set itself
		standIns  []*etree.Element
	}
	index := byID(root)
	var list []definition
	walkConfiguration(root, func(set *etree.Element) {
		if !slices.Contains(setTags, set.Tag) {
			return
		}
		source := set
		for _, tag := range setTags {
			if target := index[tag+" "+value(set, "id-ref")]; target != nil {
				source = target
			}
		}
		for _, pair := range source.SelectElements("nvpair") {
			name := value(pair, "name")
			if target := index["nvpair "+value(pair, "id-ref")]; name == "" && target != nil {
				name = value(target, "name")
			}
			list = append(list, definition{set: set, pair: pair, name: name, own: source == set})
		}
	})
	for i := range list {
		d := &list[i]
		names := []string{d.name}
		if d.set.Tag == "cluster_property_set" {
			names = cib.OptionNames(d.name)
		}
		d.name = names[0]
		for _, name := range names {
			if d.own && name == value(d.pair, "name") {
				continue
			}
			standIn := d.pair.Copy()
			standIn.CreateAttr("name", name)
			if !d.own {
				standIn.RemoveAttr("id")
			}
			d.set.AddChild(standIn)
			d.standIns = append(d.standIns, standIn)
		}
	}
	m, out := r.judge(root), map[setting]definitions{}
	for _, d := range list {
		excepted := d.own && m.excepts(d.pair) ||
			m.writes(d.set) && slices.ContainsFunc(d.standIns, func(e *etree.Element) bool { return !m.writes(e) })
		fact := []string{value(d.set, "id"), value(d.set, "id-ref"), value(d.set, "score"), value(d.pair, "id"), value(d.pair, "id-ref")}
		if excepted {
			fact = append(fact, value(d.pair, "value"))
		}
		if rule := d.set.SelectElement("rule"); rule != nil {
			fact = append(fact, outline(rule))
		}
		s := setting{ownerKey(d.set.Parent()), d.set.Tag, d.name}
		out[s] = definitions{d.set.Parent(), append(out[s].facts, fmt.Sprintf("%q", fact)), out[s].excepted || excepted}
	}
	return out
}

// excepts reports whether an element may not be written although something that encloses it may.
func (m modes) excepts(e *etree.Element) bool {
	for p := e.Parent(); p != nil && !m.writes(e); p = p.Parent() {
		if m.writes(p) {
			return true
		}
	}
	return false
}

// outline serializes an element for comparison.
func outline(root *etree.Element) string {
	var b strings.Builder
	walk(root, func(e *etree.Element) {
		fmt.Fprintf(&b, "<%s %d", e.Tag, len(e.ChildElements()))
		for _, a := range e.Attr {
			fmt.Fprintf(&b, " %s=%q", a.Key, a.Value)
		}
	})
	return b.String()
}
