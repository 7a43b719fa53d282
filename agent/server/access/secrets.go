package access

import (
	"slices"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/cib"
)

// secretPrefix begins a reference to a secret, which the daemon resolves as root (see package resources/host/secret).
const secretPrefix = "secret:"

// recipientTags are the objects whose parameters are handed to a program or sent to a server.
var recipientTags = []string{"primitive", "template", "bundle", "alert"}

// delivery is everything that decides what an object is given, and where that goes: its agent or path, parameters and recipients, with
// references followed.
type delivery struct {
	facts    []string
	secret   bool     // one of them refers to a secret
	borrowed []string // IDs of the pairs among them that the user may not read
}

// escalation returns an object through which a change would give the user more than their role does, and the reason; nil if there is none.
func escalation(before, after *etree.Element, old, new modes) (object *etree.Element, why string) {
	if old.writes(before) {
		return nil, ""
	}
	was, is := byID(before), byID(after)
	walkConfiguration(after, func(e *etree.Element) {
		if object != nil || !slices.Contains(recipientTags, e.Tag) {
			return
		}
		var then delivery
		if earlier := was[ownerKey(e)]; earlier != nil {
			then = deliveryOf(earlier, was, old)
		}
		now := deliveryOf(e, is, new)
		switch path := value(e, "path"); {
		case slices.Equal(then.facts, now.facts):
			return
		case now.secret:
			why = "it refers to a secret"
		case e.Tag == "alert" && path != cib.AlertMail && path != cib.AlertWebhook:
			why = "it runs a program with full access to the cluster"
		case slices.ContainsFunc(now.borrowed, func(id string) bool { return !slices.Contains(then.borrowed, id) }):
			why = "it would be given a value that the user may not read"
		default:
			return
		}
		object, why = e, why+", which requires write permission for /cib"
	})
	if object == nil {
		if e := newSecretUse(before, after); e != nil {
			return e, "it refers to a secret, which requires write permission for /cib"
		}
	}
	return object, why
}

// byID indexes the elements of a configuration by tag and ID.
func byID(root *etree.Element) map[string]*etree.Element {
	out := map[string]*etree.Element{}
	walkConfiguration(root, func(e *etree.Element) {
		if value(e, "id") != "" && !refers(e) {
			out[ownerKey(e)] = e
		}
	})
	return out
}

// setTags are the sets of pairs. A reference to one kind of set may name another.
var setTags = []string{"instance_attributes", "meta_attributes", "utilization", "cluster_property_set"}

func deliveryOf(object *etree.Element, index map[string]*etree.Element, m modes) (d delivery) {
	visited := map[*etree.Element]bool{}
	var visit func(e *etree.Element)
	visit = func(e *etree.Element) {
		if e == nil || visited[e] {
			return
		}
		visited[e] = true
		for _, a := range e.Attr {
			if e.Tag != "op" && e.Tag != "operations" && !slices.Contains([]string{"id", "comment", "description"}, a.Key) {
				d.facts = append(d.facts, e.Tag+" "+a.Key+"="+a.Value)
				d.secret = d.secret || strings.HasPrefix(a.Value, secretPrefix)
			}
		}
		if e.Tag == "nvpair" && !m.reads(e) {
			d.borrowed = append(d.borrowed, value(e, "id"))
		}
		visit(index["template "+value(e, "template")])
		if ref := value(e, "id-ref"); ref != "" {
			visit(index[e.Tag+" "+ref])
			for _, tag := range setTags {
				visit(index[tag+" "+ref])
			}
			for _, owner := range []string{"primitive ", "template "} { // operations may be named by their owner
				if o := index[owner+ref]; o != nil {
					visit(o.SelectElement("operations"))
				}
			}
		}
		for _, child := range e.ChildElements() {
			if child.Tag != "meta_attributes" && child.Tag != "utilization" && !slices.Contains(resourceTags, child.Tag) {
				visit(child)
			}
		}
	}
	visit(object)
	for p := object.Parent(); p != nil; p = p.Parent() { // parameters are inherited from groups and clones
		for _, set := range p.SelectElements("instance_attributes") {
			visit(set)
		}
	}
	return d
}
