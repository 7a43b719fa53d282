package ocftools

import (
	"bytes"
	"slices"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
)

// edit changes the configuration as a document and commits it. After a concurrent change, it starts again.
func (c *call) edit(change func(root *etree.Element) error) error {
	if f := c.file(); f != nil {
		return f.edit(change)
	}
	for try := 1; ; try++ {
		r, err := c.state()
		if err != nil {
			return err
		}
		root, err := cibxml.Document(r.CIB)
		if err != nil {
			return err
		}
		before := root.Copy()
		if err := change(root); err != nil {
			return err
		}
		if err := refuseMasked(before, root); err != nil {
			return err
		}
		next, err := decodeEdited(root)
		if err != nil {
			return err
		}
		_, err = c.daemon.Change(c.ctx, api.ChangeRequest{
			Configuration: &next.Configuration, BaseRevision: r.ConfigRevision, Message: "changed by " + c.name, Yes: true,
		})
		if exitOf(err) != exitOld || try == editTries {
			return err
		}
	}
}

// retryConflicts repeats the change of one value while other changes overtake it, as when agents start on several nodes at once.
func retryConflicts(change func() (*api.ChangeReply, error)) error {
	for try := 1; ; try++ {
		if _, err := change(); exitOf(err) != exitOld || try == editTries {
			return err
		}
	}
}

// refuseMasked rejects an edit that overwrites a credential with its mask. Copies from a remote node or a report contain masks.
func refuseMasked(before, after *etree.Element) error {
	unmasked := map[string]bool{}
	for _, e := range before.FindElements("./configuration//*[@value]") {
		unmasked[get(e, "id")] = !strings.Contains(get(e, "value"), cib.Mask)
	}
	for _, e := range after.FindElements("./configuration//*[@value]") {
		if id := get(e, "id"); unmasked[id] && strings.Contains(get(e, "value"), cib.Mask) {
			return fail(exitConfig, "%s has a masked value (%s) that would overwrite the real one, so nothing was changed: "+
				"save the CIB as root on a cluster node and repeat the edit", id, cib.Mask)
		}
	}
	return nil
}

// decodeEdited decodes an edited document. It rejects content that the model cannot hold, which would otherwise be lost unnoticed.
func decodeEdited(root *etree.Element) (*cib.CIB, error) {
	var b bytes.Buffer
	if _, err := etree.NewDocumentWithRoot(root).WriteTo(&b); err != nil {
		return nil, err
	}
	next, warnings, err := cibxml.Decode(&b)
	switch {
	case err != nil:
		return nil, fail(exitConfig, "%v", err)
	case len(warnings) > 0:
		return nil, fail(exitConfig, "%s: %s", warnings[0].Path, warnings[0].Message)
	}
	return next, nil
}

// parentFor returns the parent of a new object, as --xpath or --scope selects it. It creates a missing section.
func (a *cibCall) parentFor(root *etree.Element) (*etree.Element, error) {
	found, err := a.find(root)
	if err != nil {
		return nil, err
	}
	if len(found) > 0 {
		return found[0], nil
	}
	conf := root.SelectElement("configuration")
	if a.xpath != "" || conf == nil {
		return nil, fail(exitNoSuch, "nothing matches %s", a.xpath)
	}
	return conf.CreateElement(a.scope), nil
}

// add inserts a new object, or the children of a section.
func (a *cibCall) add(root, given *etree.Element) error {
	if a.scope == "" && a.xpath == "" && !slices.Contains(scopes, given.Tag) && given.Tag != "cib" {
		return fail(exitNoSuch, "--scope is required to determine where <%s> belongs", given.Tag)
	}
	if given.Tag == "status" {
		return nil // the status of a complete document is ignored
	}
	if whole := given.Tag == "cib" || given.Tag == "configuration"; whole || a.xpath == "" && slices.Contains(scopes, given.Tag) {
		part := cibCall{scope: unless(whole, given.Tag)}
		for _, e := range given.ChildElements() {
			if err := part.add(root, e); err != nil {
				return err
			}
		}
		return nil
	}
	parent, err := a.parentFor(root)
	if err != nil {
		return err
	}
	if matchingChild(parent, given) != nil {
		return fail(exitExists, "<%s> %s already exists", given.Tag, given.SelectAttrValue("id", "without an ID"))
	}
	parent.AddChild(given.Copy())
	return nil
}

// matchingChild returns the child with the same tag and ID as e.
func matchingChild(parent, e *etree.Element) *etree.Element {
	for _, k := range parent.SelectElements(e.Tag) {
		if sameObject(k, e) {
			return k
		}
	}
	return nil
}

// objects returns the elements that match the given one, within the selected scope or the whole configuration.
func (a *cibCall) objects(root, given *etree.Element, fits func(there, given *etree.Element) bool) ([]*etree.Element, error) {
	top, err := a.find(root)
	if err != nil {
		return nil, err
	}
	if a.scope == "" && a.xpath == "" {
		top = root.SelectElements("configuration")
	}
	var out []*etree.Element
	var visit func(e *etree.Element)
	visit = func(e *etree.Element) {
		if given == nil || e.Tag == given.Tag && fits(e, given) {
			out = append(out, e)
			return
		}
		for _, k := range e.ChildElements() {
			visit(k)
		}
	}
	for _, e := range top {
		visit(e)
	}
	return out, nil
}

func sameObject(there, given *etree.Element) bool {
	return get(there, "id") == get(given, "id")
}

// modify merges the given element into the existing object.
func (a *cibCall) modify(root, given *etree.Element) error {
	if given.Tag == "cib" { // its attributes are version numbers, which the cluster assigns
		for _, e := range given.ChildElements() {
			if err := a.modify(root, e); err != nil {
				return err
			}
		}
		return nil
	}
	found, err := a.objects(root, given, sameObject)
	switch {
	case err != nil:
		return err
	case len(found) > 0:
		merge(found[0], given)
		return nil
	case a.create:
		return a.add(root, given)
	}
	return fail(exitNoSuch, "<%s> %s does not exist; use --allow-create to create it", given.Tag, get(given, "id"))
}

func merge(there, given *etree.Element) {
	for _, attr := range given.Attr {
		there.CreateAttr(attr.Key, attr.Value)
	}
	for _, k := range given.ChildElements() {
		if old := matchingChild(there, k); old != nil {
			merge(old, k)
			continue
		}
		there.AddChild(k.Copy())
	}
}

// replace replaces an object with the given element, or the whole configuration with that of a document.
func (a *cibCall) replace(root, given *etree.Element) error {
	if given.Tag == "cib" {
		if err := outdated(given, root); err != nil && a.scope == "" { // --scope configuration is the way to restore an old one
			return err
		}
		if given = given.SelectElement("configuration"); given == nil {
			return fail(exitData, "the document has no <configuration>")
		}
	}
	found, err := a.objects(root, given, sameObject)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return fail(exitNoSuch, "<%s> %s does not exist", given.Tag, get(given, "id"))
	}
	parent, at := found[0].Parent(), found[0].Index()
	parent.RemoveChildAt(at)
	parent.InsertChildAt(at, given.Copy())
	return nil
}

// remove deletes the first or all objects with the tag and attributes of the given element. Finding none is not an error.
func (a *cibCall) remove(root, given *etree.Element, all bool) error {
	found, err := a.objects(root, given, func(there, given *etree.Element) bool {
		return !slices.ContainsFunc(given.Attr, func(w etree.Attr) bool {
			has := there.SelectAttr(w.Key)
			return has == nil || has.Value != w.Value
		})
	})
	if err != nil {
		return err
	}
	for _, e := range found {
		if parent := e.Parent(); parent == nil || parent.Tag == "" || parent == root || parent.Tag == "configuration" {
			for len(e.Child) > 0 {
				e.RemoveChildAt(0) // a section stays, empty
			}
		} else {
			parent.RemoveChild(e)
		}
		if !all {
			break
		}
	}
	return nil
}
