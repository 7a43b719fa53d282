package cibxml

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/cib"
	"paceline/agent/cib/xpath"
	"paceline/agent/sys/lists"
)

// Kinds of differences.
const (
	Added   = "added"
	Removed = "removed"
	Changed = "changed"
)

// Difference is one difference between two configurations, for people: of an object as a whole (Attribute is empty), or of
// one of its attributes. The values of attributes that look like secrets are masked.
type Difference struct {
	Kind      string `json:"kind"`
	Object    string `json:"object"`              // sort and ID: primitive "web"
	Attribute string `json:"attribute,omitempty"` // op monitor interval=10s timeout
	Old       string `json:"old,omitempty"`
	New       string `json:"new,omitempty"`
}

// String returns the difference as one line that begins with +, - or ~.
func (d Difference) String() string {
	text := d.Object
	if d.Attribute != "" {
		text += ": " + d.Attribute
	}
	switch {
	case d.Attribute == commentName: // it may be of several lines
		return fmt.Sprintf("~ %s: %q -> %q", text, d.Old, d.New)
	case d.Kind == Added:
		return strings.TrimSpace("+ " + text + " " + d.New)
	case d.Kind == Removed:
		return strings.TrimSpace("- " + text + " " + d.Old)
	}
	return fmt.Sprintf("~ %s: %s -> %s", text, cmp.Or(d.Old, `""`), cmp.Or(d.New, `""`))
}

// Diff lists the differences between two configurations in document order; it is empty exactly if they are equal (an empty
// list and a missing one being the same). A resource that moves into or out of a collection is a change of the collection's members.
func Diff(old, new *cib.Configuration) []Difference {
	a, b := objectsOf(old), objectsOf(new)
	d := &differ{}
	for _, o := range a.list {
		if b.at[o.key] == nil {
			d.whole(Removed, o)
		}
	}
	for _, o := range b.list {
		was := a.at[o.key]
		if was == nil {
			d.whole(Added, o)
			continue
		}
		d.object = o.name
		if was.members != o.members {
			d.changed("members", was.members, o.members)
		}
		d.compare("", was.element, o.element)
	}
	for _, section := range sections {
		d.object = section
		d.order("order", a.tops[section], b.tops[section])
	}
	if old.Comment != new.Comment {
		d.object = "configuration"
		d.changed(commentName, old.Comment, new.Comment)
	}
	return d.list
}

// sections are the lists of objects whose order is kept.
var sections = []string{"crm_config", "nodes", "resources", "constraints", "rsc_defaults", "op_defaults", "fencing-topology", "tags", "acls", "alerts"}

// object is one object of a configuration, without the objects in it.
type object struct {
	key     string // tells it from all others, also from one that has the same ID by mistake
	name    string
	element *etree.Element
	members string // IDs of the resources in it
}

type objects struct {
	list []*object
	at   map[string]*object
	tops map[string][]string // keys in the order of each section
}

func objectsOf(c *cib.Configuration) *objects {
	x := &encoder{lenient: true}
	root := x.configuration(c)
	o := &objects{at: map[string]*object{}, tops: map[string][]string{}}
	for _, section := range root.ChildElements() {
		for _, e := range section.ChildElements() {
			o.tops[section.Tag] = append(o.tops[section.Tag], o.add(section.Tag, e))
		}
	}
	return o
}

var resourceTags = []string{"primitive", "group", "clone", "master", "bundle", "template"}

// add takes an element and the resources in it out of each other, and returns the key of the outer one.
func (o *objects) add(section string, e *etree.Element) string {
	name := e.Tag
	switch section {
	case "crm_config":
		name = "property"
	case "rsc_defaults", "op_defaults":
		name = section
	case "constraints":
		name = strings.TrimPrefix(e.Tag, "rsc_")
	}
	name += " " + strconv.Quote(attr(e, "id"))
	key := name
	for n := 2; o.at[key] != nil; n++ {
		key = name + " " + strconv.Itoa(n)
	}
	if uname := attr(e, "uname"); e.Tag == "node" && uname != "" {
		name = "node " + strconv.Quote(uname) // people know a node by its name
	}
	it := &object{key: key, name: name, element: e}
	o.at[key] = it
	o.list = append(o.list, it)
	if section != "resources" {
		return key
	}
	var members []string
	for _, child := range e.ChildElements() {
		if !slices.Contains(resourceTags, child.Tag) {
			continue
		}
		e.RemoveChild(child)
		member := o.add(section, child)
		if id := attr(child, "id"); cib.ValidID(id) && strings.HasSuffix(member, strconv.Quote(id)) {
			member = id
		}
		members = append(members, member)
	}
	it.members = strings.Join(members, " ")
	return key
}

type differ struct {
	object string
	list   []Difference
}

func (d *differ) add(kind, attribute, old, new string) {
	d.list = append(d.list, Difference{kind, d.object, attribute, old, new})
}

func (d *differ) changed(attribute, old, new string) { d.add(Changed, attribute, old, new) }

// whole tells of an object that one side lacks, with what it is made of as its value.
func (d *differ) whole(kind string, o *object) {
	d.object = o.name
	text := make([]string, 0, 8)
	if o.members != "" {
		text = append(text, o.members)
	}
	words := strings.Join(append(text, parts(o.element)...), " ")
	if short := []rune(words); len(short) > summaryMax {
		words = string(short[:summaryMax]) + "..."
	}
	if kind == Added {
		d.add(kind, "", "", words)
	} else {
		d.add(kind, "", words, "")
	}
}

// order reports keys on both sides that stand in another order.
func (d *differ) order(attribute string, a, b []string) {
	common := func(list, other []string) []string {
		known := lists.Set(other)
		return lists.Filter(list, func(key string) bool { return known[key] })
	}
	if was, is := common(a, b), common(b, a); !slices.Equal(was, is) {
		d.changed(attribute, strings.Join(was, ", "), strings.Join(is, ", "))
	}
}

// compare tells the differences of two elements, each of which may be nil.
func (d *differ) compare(path string, a, b *etree.Element) {
	before := len(d.list)
	whole := a == nil || b == nil
	for _, name := range attrNames(a, b) {
		old, hadOld := xpath.Attribute(a, name)
		new, hadNew := xpath.Attribute(b, name)
		if old == new && hadOld == hadNew || whole && (name == "id" || name == "name" || name == "interval") { // these are in the label, or implied
			continue
		}
		where := strings.TrimSpace(path + " " + name)
		if name == "value" && path != "" {
			where = path
		}
		old, new = masked(cmp.Or(a, b), name, old), masked(cmp.Or(b, a), name, new)
		d.add(kindOf(hadOld, hadNew), where, old, new)
	}
	d.children(path, a, b)
	if whole && len(d.list) == before { // nothing in the element has shown that one side lacks it
		d.add(kindOf(a != nil, b != nil), path, "", "")
	}
}

func kindOf(inOld, inNew bool) string {
	switch {
	case !inOld:
		return Added
	case !inNew:
		return Removed
	}
	return Changed
}

func (d *differ) children(path string, a, b *etree.Element) {
	was, wasAt := keyed(a)
	is, isAt := keyed(b)
	for _, key := range was {
		if isAt[key] == nil {
			d.compare(below(path, wasAt[key]), wasAt[key], nil)
		}
	}
	for _, key := range is {
		d.compare(below(path, isAt[key]), wasAt[key], isAt[key])
	}
	d.order(strings.TrimSpace(path+" order"), was, is)
}

// keyed returns the keys of an element's children in their order, and the children by key.
func keyed(e *etree.Element) ([]string, map[string]*etree.Element) {
	at := map[string]*etree.Element{}
	if e == nil {
		return nil, at
	}
	var list []string
	for _, child := range e.ChildElements() {
		name := below("", child)
		key := name
		for n := 2; at[key] != nil; n++ {
			key = name + " " + strconv.Itoa(n)
		}
		at[key] = child
		list = append(list, key)
	}
	return list, at
}

// below extends a path by what people call the child.
func below(path string, child *etree.Element) string {
	return strings.TrimSpace(strings.TrimSuffix(path, "operations") + " " + label(child))
}

// label is what people call an element.
func label(e *etree.Element) string {
	switch e.Tag {
	case "nvpair":
		return cmp.Or(attr(e, "name"), "@"+attr(e, "id-ref"))
	case "meta_attributes":
		return "meta"
	case "instance_attributes":
		return "params"
	case "operations":
		return "operations"
	case "resource_ref", "obj_ref", "role":
		return attr(e, "id")
	case "op":
		if interval := attr(e, "interval"); interval != "" && interval != "0" {
			return "op " + attr(e, "name") + " interval=" + interval
		}
		return "op " + attr(e, "name")
	}
	return strings.TrimSpace(e.Tag + " " + attr(e, "id"))
}

func attrNames(elements ...*etree.Element) []string {
	var names []string
	for _, e := range elements {
		if e == nil {
			continue
		}
		for _, a := range e.Attr {
			names = lists.AppendNew(names, a.Key)
		}
	}
	return names
}

// parts puts what an element is made of into words, IDs of bookkeeping aside.
func parts(e *etree.Element) []string {
	var words []string
	agent := cib.Agent{Class: attr(e, "class"), Provider: attr(e, "provider"), Type: attr(e, "type")}
	isAgent := agent.Class != "" && slices.Contains(resourceTags, e.Tag)
	switch {
	case isAgent:
		words = append(words, agent.String())
	case attr(e, "template") != "":
		words = append(words, "@"+attr(e, "template"))
	}
	for _, a := range e.Attr {
		skip := a.Key == "id" || a.Key == commentName || a.Key == "template" || isAgent && slices.Contains([]string{"class", "provider", "type"}, a.Key)
		if !skip && (e.Tag != "op" || a.Key != "name") {
			words = append(words, a.Key+"="+quoted(masked(e, a.Key, a.Value)))
		}
	}
	for _, child := range e.ChildElements() {
		switch child.Tag {
		case "nvpair":
			word := label(child)
			if value, has := xpath.Attribute(child, "value"); has {
				word += "=" + quoted(masked(child, "value", value))
			}
			words = append(words, word)
			continue
		case "resource_ref", "obj_ref", "role", "meta_attributes", "instance_attributes":
			words = append(words, label(child))
		case "operations":
		case "op":
			words = append(words, "op "+attr(child, "name"))
		default:
			words = append(words, child.Tag)
		}
		words = append(words, parts(child)...)
	}
	return words
}

// quoted puts a value that has blanks, or nothing, in quotes: else nobody sees where it ends.
func quoted(value string) string {
	if value == "" || strings.ContainsAny(value, " \t\n\"") {
		return strconv.Quote(value)
	}
	return value
}

// masked hides the credentials in the value of an element's attribute.
func masked(e *etree.Element, attribute, value string) string {
	switch {
	case attribute == "value" && e.Tag == "nvpair":
		return cib.MaskValue(attr(e, "name"), value)
	case attribute == "value" && e.Tag == "recipient":
		return cib.MaskRecipient(value)
	case attribute == "options" || attribute == "run-command":
		return cib.MaskText(value)
	}
	return value
}
