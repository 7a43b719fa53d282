package access

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
)

// Refusal is the error of a change that a user may not make. Its text is a sentence part for people.
type Refusal struct {
	User   string
	Object string   // what may not be changed: `primitive web`, `nvpair standby of node n1`
	Act    string   // add, change, remove
	Roles  []string // each of these alone would allow the whole change
	Why    string   // the reason, where the object alone does not explain it
}

func (r *Refusal) Error() string {
	text := fmt.Sprintf("user %s may not %s %s", r.User, r.Act, r.Object)
	if r.Why != "" {
		text += ": " + r.Why
	}
	switch len(r.Roles) {
	case 0:
		return text + "; no role in the configuration would allow it"
	case 1:
		return text + "; role " + r.Roles[0] + " would allow it"
	}
	return text + "; one of the roles " + strings.Join(r.Roles, ", ") + " would allow it"
}

// Write returns nil if the user may make the one CIB into the other, else a *Refusal. The counters and the other attributes
// of the outermost element are not looked at: they follow from the rest.
func (r Rights) Write(before, after *cib.CIB) error {
	if r.super {
		return nil
	}
	a, b := cibxml.Tree(before), cibxml.Tree(after)
	act, object, why, needed := r.first(before, after, a, b)
	if object == "" {
		if f, found := uncheckedField(&before.Configuration, &after.Configuration); found && !r.WritesAll(before) {
			return &Refusal{
				User: r.user, Act: "configure", Object: cmp.Or(f.object, "this change"),
				Why: "its field " + f.path[1:] + " has no XML form, so permissions cannot be checked",
			}
		}
		return nil
	}
	out := &Refusal{User: r.user, Object: object, Act: act, Why: cmp.Or(r.None(), why)}
	roles := r.catalog
	if needed != nil {
		roles = r.candidates(needed, a, b)
	}
	for _, role := range roles {
		if slices.Contains(r.roles, role.ID) {
			continue
		}
		if _, still, _, _ := r.with(role.ID).first(before, after, cibxml.Tree(before), cibxml.Tree(after)); still == "" {
			out.Roles = append(out.Roles, role.ID)
		}
	}
	return out
}

// first names the first thing that may not be changed; object is empty if there is none. a and b are the trees of the two states,
// which it may change. If the user lacks a write permission, needed are the elements for one of which it is required.
func (r Rights) first(before, after *cib.CIB, a, b *etree.Element) (act, object, why string, needed []*etree.Element) {
	j := judgement{old: r.judge(a), new: r.pinIDs(a, b).judge(b), mine: map[string]bool{}}
	walkConfiguration(b, func(e *etree.Element) {
		if j.new.writes(e) && slices.Contains(resourceTags, e.Tag) {
			j.mine[value(e, "id")] = true
		}
	})
	for _, section := range []string{"configuration", "status"} {
		j.status = section == "status"
		j.compare(a.SelectElement(section), b.SelectElement(section))
	}
	if before.Configuration.Comment != after.Configuration.Comment && !j.new.writes(b.SelectElement("configuration")) {
		j.refuse("change", b.SelectElement("configuration"))
	}
	if j.object == "" {
		if e, why := escalation(a, b, j.old, j.new); e != nil {
			return "configure", describe(e), why, nil
		}
		if e := newHiddenReference(a, b, r.judge(b)); e != nil {
			return "configure", describe(e), "it refers to something that the user may not read", nil
		}
		if e := r.liftedRestriction(a, b, j.old); e != nil {
			return "rename", describe(e), "a role restricts access to it by its ID, and the user may not update that role", nil
		}
		if object := r.overridden(a, b); object != "" {
			return "override", object, "that value is excluded from the user's write permission", nil
		}
	}
	if j.refused != nil {
		t, id := &tree{root: b}, subjectOf(j.refused)
		needed = slices.Concat([]*etree.Element{j.refused}, t.withID(id), t.withID(cib.BaseID(id)))
	}
	return j.act, j.object, "", needed
}

// MayWrite says whether the user may change the element of a kind with an attribute: node, uname, n1. It returns a *Refusal
// if not, also if there is no such element, except to who may change everything.
func (r Rights) MayWrite(c *cib.CIB, tag, attribute, is string) error {
	if r.super {
		return nil
	}
	root := cibxml.Tree(c)
	elements := where(func(e *etree.Element) bool {
		return e.Tag == tag && (attribute == "" || value(e, attribute) == is)
	})(&tree{root: root})
	allowed := func(r Rights) bool { return slices.ContainsFunc(elements, r.judge(root).writes) }
	if allowed(r) {
		return nil
	}
	out := &Refusal{User: r.user, Object: strings.TrimSpace(tag + " " + is), Act: "change", Why: r.None()}
	for _, role := range r.candidates(elements, root) {
		if allowed(r.with(role.ID)) {
			out.Roles = append(out.Roles, role.ID)
		}
	}
	return out
}

// judgement compares two trees and keeps the first refusal.
type judgement struct {
	old, new    modes
	mine        map[string]bool // resources that the user may change
	status      bool            // it is the status that is compared
	act, object string
	refused     *etree.Element
}

func (j *judgement) refuse(act string, e *etree.Element) {
	if j.object == "" {
		j.act, j.object, j.refused = act, describe(e), e
		if id := subjectOf(e); j.status && id != "" && strings.HasPrefix(value(e, "name"), "#") { // an internal attribute
			j.act, j.object = "change", "the recorded state of resource "+id
		}
	}
}

func (j *judgement) compare(a, b *etree.Element) {
	if j.object != "" {
		return
	}
	if !sameAttributes(a.Attr, b.Attr) && !j.known(b) && !(j.old.writes(a) && j.new.writes(b)) {
		j.refuse("change", b)
		return
	}
	was, is := children(a), children(b)
	at := map[string]*etree.Element{}
	for _, c := range is {
		at[c.key] = c.element
	}
	had := map[string]bool{}
	var order []string
	for _, c := range was {
		had[c.key] = true
		if at[c.key] == nil {
			j.whole("remove", c.element, j.old)
			continue
		}
		order = append(order, c.key)
		j.compare(c.element, at[c.key])
	}
	next := 0
	for _, c := range is {
		if !had[c.key] {
			j.whole("add", c.element, j.new)
			continue
		}
		if order[next] != c.key && !j.new.writes(b) { // what stays has changed its place
			j.refuse("change the order in", b)
		}
		next++
	}
}

// whole judges an element that comes or goes with all in it. An enclosing element of nothing but an ID comes and goes with
// what it was made for.
func (j *judgement) whole(act string, e *etree.Element, m modes) {
	inner := children(e)
	if j.known(e) {
		return
	}
	if !m.writes(e) && (len(inner) == 0 || len(e.Attr) > len(onlyID(e.Attr))) {
		j.refuse(act, e)
		return
	}
	for _, c := range inner {
		j.whole(act, c.element, m)
	}
}

var resourceTags = []string{"primitive", "group", "clone", "master", "bundle"}

// known says whether an element is what is known of a resource that the user may change: its history and its fail counts may
// be forgotten by whoever may configure it.
func (j *judgement) known(e *etree.Element) bool {
	id := subjectOf(e)
	return j.status && id != "" && (j.mine[id] || j.mine[cib.BaseID(id)])
}

// subjectOf returns the resource that an element of the status is about, or "".
func subjectOf(e *etree.Element) (id string) {
	switch e.Tag {
	case "lrm_resource":
		id = value(e, "id")
	case "lrm_rsc_op":
		if p := e.Parent(); p != nil && p.Tag == "lrm_resource" {
			id = value(p, "id")
		}
	case "ticket_state": // the runs of a job, the purges of a cache
		if own, ok := strings.CutPrefix(value(e, "id"), cib.JobTicket); ok {
			id = own
		}
	case "nvpair":
		for _, prefix := range failPrefixes {
			if rest, ok := strings.CutPrefix(value(e, "name"), prefix); ok {
				id, _, _ = strings.Cut(rest, "#")
			}
		}
	}
	return id
}

type child struct {
	key     string
	element *etree.Element
}

// children lists the elements in an element, each with a key that tells which of another tree it is the same as.
func children(e *etree.Element) []child {
	var out []child
	seen := map[string]int{}
	for c := range e.ChildElementsSeq() {
		key := ownerKey(c)
		seen[key]++
		out = append(out, child{key + " " + strconv.Itoa(seen[key]), c})
	}
	return out
}

func sameAttributes(a, b []etree.Attr) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(x etree.Attr) bool {
		return !slices.ContainsFunc(b, func(y etree.Attr) bool { return x.Space == y.Space && x.Key == y.Key && x.Value == y.Value })
	})
}

// describe names an element as people know it: with the object that it is a part of.
func describe(e *etree.Element) string {
	own := e.Tag
	for _, key := range []string{"name", "uname", "id"} {
		if v := value(e, key); v != "" {
			own += " " + v
			break
		}
	}
	for p := e.Parent(); p != nil; p = p.Parent() {
		switch p.Tag {
		case "primitive", "group", "clone", "master", "bundle", "template", "node", "node_state", "rsc_location", "rsc_colocation",
			"rsc_order", "rsc_ticket", "alert", "acl_role", "acl_target", "acl_group", "tag", "lrm_resource":
			return own + " of " + p.Tag + " " + cmp.Or(value(p, "uname"), value(p, "id"))
		case "crm_config":
			return own + " of the cluster options"
		}
	}
	return own
}

// Writes says whether the user may change anything of a configuration.
func (r Rights) Writes(c *cib.CIB) bool {
	root := cibxml.Tree(c)
	found, m := false, r.judge(root)
	walkConfiguration(root, func(e *etree.Element) { found = found || m.writes(e) })
	return found
}

// WritesAll reports whether the user may change everything, with no exception by a deny or by a nested read.
func (r Rights) WritesAll(c *cib.CIB) bool {
	if r.super {
		return true
	}
	for _, m := range r.judge(cibxml.Tree(c)) {
		if m != write {
			return false
		}
	}
	return !r.hasDeny()
}
