package crm

import (
	"cmp"
	"slices"
	"strconv"

	"paceline/agent/cib"
	"paceline/ctl/crm/ids"
)

// document is the configuration that statements are carried out on. It owns all of it.
type document struct {
	c       *cib.Configuration
	update  bool
	before  []*cib.Node     // the nodes that were known before the load
	known   map[string]bool // the IDs that were known before the load
	targets map[target]place
	notes   []Note
	// oldLevels is the number of fencing levels that precede those of the statements.
	oldLevels int
	// earlier is the configuration whose elements pass their IDs on.
	earlier *cib.Configuration
	// objects and tree are indexes for the statement or the object lines being run; see index.
	objects *catalog
	tree    *forest
}

// index renews the indexes. Commands and XML resources change the configuration without them.
func (d *document) index() { d.objects, d.tree = newCatalog(d.c), newForest(d.c) }

// run carries out statements: object lines between two commands together, commands one by one. It stops at the first load or
// command that fails.
func (d *document) run(statements []*statement) Errors {
	for len(statements) > 0 {
		n := slices.IndexFunc(statements, func(s *statement) bool { return s.add == nil })
		if n < 0 {
			n = len(statements)
		}
		d.index()
		if n > 0 {
			if errs := d.load(statements[:n]); len(errs) > 0 {
				return errs
			}
			statements = statements[n:]
			continue
		}
		if err := statements[0].apply(d); err != nil {
			return Errors{err}
		}
		statements = statements[1:]
	}
	return nil
}

// load adds what the lines say. Members come before the collections that they are put into.
func (d *document) load(statements []*statement) Errors {
	d.before = slices.Clone(d.c.Nodes)
	d.known = ids.Of(d.c)
	var errs Errors
	each := func(of func(*addition) bool, add func(*statement, *addition) *Error) {
		for _, s := range statements {
			if of(s.add) {
				if err := add(s, s.add); err != nil {
					errs = append(errs, err)
				}
			}
		}
	}
	kind := func(kinds ...cib.ResourceKind) func(*addition) bool {
		return func(a *addition) bool { return a.resource != nil && slices.Contains(kinds, a.resource.Kind) }
	}
	if errs = d.distinct(statements); len(errs) > 0 {
		return errs
	}
	had := CommentsOf(d.c)
	each(func(a *addition) bool { return a.xml != nil }, d.addXMLResources)
	d.index()
	each(kind(cib.KindPrimitive, cib.KindTemplate), d.addResource)
	each(kind(cib.KindGroup), d.addResource)
	each(kind(cib.KindClone, cib.KindBundle), d.addResource)
	d.tree.prune()
	each(func(a *addition) bool { return a.resource == nil }, d.addOther)
	each(func(a *addition) bool { return a.constraint != nil }, d.checkRefs)
	each(func(a *addition) bool { return a.target != nil }, d.checkRoles)
	each(kind(cib.KindPrimitive), d.checkTemplate)
	for _, s := range statements {
		if s.apply != nil {
			if err := s.apply(d); err != nil {
				errs = append(errs, err)
			}
		}
	}
	if len(errs) > 0 {
		return errs
	}
	comment(d.c, statements)
	KeepComments(d.c, had)
	d.order(statements)
	ids.Inherit(d.c, d.earlier)
	return d.resolve()
}

// order puts new resources and constraints into the order of the lines, behind those that were known: order decides ties.
func (d *document) order(statements []*statement) {
	lines := map[string]int{}
	for i, s := range statements {
		a := s.add
		switch {
		case a.resource != nil || a.constraint != nil:
			lines[a.id.text] = i + 1
		case a.xml != nil:
			for _, id := range slices.Concat(ids.Keys(a.xml.Resources), ids.Keys(a.xml.Constraints)) {
				lines[id] = i + 1
			}
		}
	}
	at := func(id string) int {
		if d.known[id] {
			return 0
		}
		return lines[id]
	}
	slices.SortStableFunc(d.c.Resources, func(a, b *cib.Resource) int { return at(a.ID) - at(b.ID) })
	slices.SortStableFunc(d.c.Constraints, func(a, b *cib.Constraint) int { return at(a.ID()) - at(b.ID()) })
}

// resource returns the resource or template with that ID, or nil.
func (d *document) resource(id string) *cib.Resource {
	return cmp.Or(d.tree.byID[id], d.objects.templates.get(id))
}

// parent returns the collection that holds the resource, or nil.
func (d *document) parent(id string) *cib.Resource {
	for r, parent := range d.c.Walk() {
		if r.ID == id {
			return parent
		}
	}
	return nil
}

func (d *document) addResource(_ *statement, a *addition) *Error {
	r := a.resource
	if r.Kind == cib.KindTemplate {
		d.objects.templates.put(r)
		return nil
	}
	if old := d.resource(r.ID); old != nil { // an update: the new one stands where the old one stood
		members := old.Children
		*old, r = *r, old
		a.resource = old
		d.tree.add(members...)
	} else {
		d.tree.add(r)
	}
	for _, w := range a.children {
		if err := d.nest(r, w); err != nil {
			return err
		}
	}
	return nil
}

// nest moves a resource from the top level into a collection. The caller prunes the tree afterwards.
func (d *document) nest(into *cib.Resource, w word) *Error {
	child := d.resource(w.text)
	if child == nil || child.Kind == cib.KindTemplate {
		d.tree.prune()
		known := without(d.c.ResourceIDs(), into.ID)
		return w.unknown(w.text, known, "there is no resource %q to add to %s %q", w.text, into.Kind, into.ID)
	}
	if parent := d.tree.parents[child]; parent != nil {
		return w.errorf("%q is already in %s %q", child.ID, parent.Kind, parent.ID)
	}
	if child == into {
		return w.errorf("%s %q cannot contain itself", into.Kind, into.ID)
	}
	if child.Kind != cib.KindPrimitive && !(into.Kind == cib.KindClone && child.Kind == cib.KindGroup) {
		return w.errorf("a %s cannot contain a %s (%q)", into.Kind, child.Kind, child.ID)
	}
	d.tree.nest(into, child)
	return nil
}

func (d *document) addOther(s *statement, a *addition) *Error {
	o := d.objects
	switch {
	case a.xml != nil:
		return d.addXML(s, a.xml)
	case a.constraint != nil:
		o.constraints.put(a.constraint)
	case a.node != nil:
		if old := o.nodes.get(a.node.Uname); old != nil {
			mergeNode(old, a.node)
		} else {
			o.nodes.put(a.node)
		}
	case a.set != nil:
		d.addSet(a.section, a.set)
	case a.tag != nil:
		o.tags.put(*a.tag)
	case a.role != nil:
		o.roles.put(*a.role)
	case a.target != nil && a.group:
		o.groups.put(*a.target)
	case a.target != nil:
		o.users.put(*a.target)
	case a.alert != nil:
		o.alerts.put(*a.alert)
	default:
		d.addLevels(s, a)
	}
	return nil
}

// mergeNode adds to a node what a line says of it. Unlike other objects a node is not replaced: its attributes include what
// commands have set (standby, maintenance), and a line about its rack must not end that.
func mergeNode(into, line *cib.Node) {
	into.ID, into.Type = cmp.Or(line.ID, into.ID), cmp.Or(line.Type, into.Type)
	into.Description = cmp.Or(line.Description, into.Description)
	into.Attributes = mergeSets(into.Attributes, line.Attributes)
	into.Utilization = mergeSets(into.Utilization, line.Utilization)
}

func mergeSets(into, lines []cib.NVSet) []cib.NVSet {
	for _, s := range lines {
		at := slices.IndexFunc(into, func(o cib.NVSet) bool {
			if s.ID != "" {
				return o.ID == s.ID
			}
			return o.IDRef == "" && o.Rule == nil && s.IDRef == "" && s.Rule == nil && o.Score == s.Score
		})
		if at < 0 {
			into = append(into, s)
			continue
		}
		if s.Rule != nil {
			into[at].Rule = s.Rule
		}
		for _, p := range s.Pairs {
			into[at].Pairs = ids.Put(into[at].Pairs, p, func(o cib.NVPair) bool { return p.Name != "" && o.Name == p.Name })
		}
	}
	return into
}

// addLevels adds fencing levels. In an update, those of all lines together replace the old ones.
func (d *document) addLevels(s *statement, a *addition) {
	if d.update {
		d.c.Topology, d.oldLevels = d.c.Topology[min(d.oldLevels, len(d.c.Topology)):], 0
	}
	d.c.Topology = append(d.c.Topology, a.levels...)
	for _, n := range d.before {
		for i, devices := range a.everywhere {
			d.c.Topology = append(d.c.Topology, cib.FencingLevel{Target: n.Uname, Index: strconv.Itoa(i + 1), Devices: devices})
		}
	}
	if len(a.everywhere) > 0 && len(d.before) == 0 {
		d.notes = append(d.notes, Note{s.line,
			"a fencing topology without targets applies to all known nodes, and there are none yet: no level was created"})
	}
}

// defaultSets are the IDs of sets of cluster-wide values that have none.
var defaultSets = map[string]string{"property": cib.BootstrapSet, "rsc_defaults": "rsc-options", "op_defaults": "op-options"}

// addSet merges a set of cluster-wide values into the one of the same ID; one with a rule stands by itself.
func (d *document) addSet(section string, s *cib.NVSet) {
	list := sectionOf(d.c, section)
	id := cmp.Or(s.ID, defaultSets[section])
	at := slices.IndexFunc(*list, func(o cib.NVSet) bool { return o.ID == id })
	switch {
	case s.IDRef != "":
		*list = append(*list, *s)
		return
	case at < 0:
		s.ID = id
		at = len(*list)
		*list = append(*list, cib.NVSet{ID: id})
	case s.ID == "" && (s.Rule != nil || (*list)[at].Rule != nil):
		s.ID = d.freshID(id)
		*list = append(*list, *s)
		return
	}
	s.ID = id // for the comment of the line
	into := &(*list)[at]
	if s.Rule != nil {
		into.Rule = s.Rule
	}
	if s.Score != "" {
		into.Score = s.Score
	}
	for _, p := range s.Pairs {
		names := []string{p.Name}
		if section == "property" {
			names = cib.OptionNames(p.Name)
		}
		same := func(o cib.NVPair) bool { return p.Name != "" && slices.Contains(names, o.Name) }
		into.Pairs = ids.Put(into.Pairs, p, same)
	}
}

// sectionsOf returns the sets of cluster-wide values by their keyword.
func sectionsOf(c *cib.Configuration) map[string][]cib.NVSet {
	return map[string][]cib.NVSet{"property": c.Options, "rsc_defaults": c.RscDefaults, "op_defaults": c.OpDefaults}
}

// checkRefs refuses a constraint about what is not there.
func (d *document) checkRefs(_ *statement, a *addition) *Error {
	for _, w := range a.refs {
		if d.resource(w.text) != nil || d.objects.tags.has(w.text) {
			continue
		}
		known := append(d.c.ResourceIDs(), ids.Keys(d.c.Tags)...)
		return w.unknown(w.text, known, "there is no resource or tag %q", w.text)
	}
	return nil
}

func (d *document) checkRoles(_ *statement, a *addition) *Error {
	for _, w := range a.roles {
		if !d.objects.roles.has(w.text) {
			return w.unknown(w.text, ids.Keys(d.c.ACLs.Roles), "there is no role %q", w.text)
		}
	}
	return nil
}

func (d *document) checkTemplate(_ *statement, a *addition) *Error {
	id := a.resource.Template
	if id == "" || d.objects.templates.has(id) {
		return nil
	}
	return a.id.unknown(id, ids.Keys(d.c.Templates), "there is no template %q for primitive %q", id, a.id.text)
}

// sectionOf returns the list of sets that the lines with a keyword add to.
func sectionOf(c *cib.Configuration, section string) *[]cib.NVSet {
	return map[string]*[]cib.NVSet{"property": &c.Options, "rsc_defaults": &c.RscDefaults, "op_defaults": &c.OpDefaults}[section]
}

// setAlone returns a configuration that has only one cluster-wide set.
func setAlone(section string, s cib.NVSet) *cib.Configuration {
	c := &cib.Configuration{}
	*sectionOf(c, section) = []cib.NVSet{s}
	return c
}
