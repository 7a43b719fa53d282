package scheduler

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"paceline/agent/cib"
)

// unpackConstraints turns constraints into locations, colocations, orderings and tickets between resources.
func (w *world) unpackConstraints() {
	w.tags = map[string][]string{}
	for _, t := range w.cib.Configuration.Tags {
		w.tags[t.ID] = append(w.tags[t.ID], t.Refs...)
	}
	for _, t := range w.cib.Configuration.Templates {
		var refs []string
		for c := range w.cib.Configuration.Walk() {
			if c.Template == t.ID {
				refs = append(refs, c.ID)
			}
		}
		w.tags[t.ID] = append(w.tags[t.ID], refs...)
	}
	for _, c := range w.cib.Configuration.Constraints {
		switch {
		case c.Location != nil:
			if w.lifetime(c.Location.Lifetime) {
				w.unpackLocation(c.Location)
			}
		case c.Colocation != nil:
			if w.lifetime(c.Colocation.Lifetime) {
				w.unpackColocation(c.Colocation)
			}
		case c.Order != nil:
			if w.lifetime(c.Order.Lifetime) {
				w.unpackOrder(c.Order)
			}
		case c.Ticket != nil:
			w.unpackTicket(c.Ticket)
		}
	}
}

// lifetime tells whether a constraint is in force now.
func (w *world) lifetime(rules []*cib.Rule) bool {
	return len(rules) == 0 || slices.ContainsFunc(rules, func(r *cib.Rule) bool { return w.satisfied(r, scope{}) })
}

// lookup finds the resources that a constraint names: one, or those that a tag or template stands for.
func (w *world) lookup(id, where string) []*rsc {
	if r := w.constrained(id); r != nil {
		return []*rsc{r}
	}
	if refs, ok := w.tags[id]; ok {
		var out []*rsc
		for _, ref := range refs {
			if r := w.constrained(ref); r != nil {
				out = append(out, r)
			}
		}
		return out
	}
	w.problemf("constraint %s: there is no resource %q; the constraint is ignored", where, id)
	return nil
}

// constrained returns the resource of an ID as constraints mean it: what is inside of a clone stands for the clone.
func (w *world) constrained(id string) *rsc {
	base, _ := splitInstance(id)
	r := cmp.Or(w.byRsc[id], w.byRsc[id+":0"], w.byRsc[base+":0"], w.byRsc[base])
	if r == nil {
		return nil
	}
	if c := r.inClone(); c != nil && c != r {
		if c.parent != nil { // the clone that a bundle makes of its primitive
			return c.parent
		}
		if r.id == id {
			return r
		}
		return c
	}
	if r.parent.isBundle() {
		return r.parent
	}
	return r
}

func (w *world) unpackLocation(l *cib.Location) {
	if l.Pattern != "" {
		w.locationPattern(l)
		return
	}
	if len(l.Sets) > 0 {
		for i := range l.Sets {
			s := w.set(&l.Sets[i])
			for _, id := range s.Resources {
				for _, r := range w.lookup(id, l.ID) {
					w.locate(l, r, s.Role, nil)
				}
			}
		}
		return
	}
	for _, r := range w.lookup(l.Resource, l.ID) {
		w.locate(l, r, "", nil)
	}
}

// set follows a reference to another set.
func (w *world) set(s *cib.ResourceSet) *cib.ResourceSet {
	if s.IDRef == "" {
		return s
	}
	for _, c := range w.cib.Configuration.Constraints {
		sets, _ := c.Parts()
		for i := range sets {
			if sets[i].ID == s.IDRef && sets[i].IDRef == "" {
				return &sets[i]
			}
		}
	}
	w.problem("no resource set has the ID " + s.IDRef)
	return s
}

func (w *world) locationPattern(l *cib.Location) {
	text, invert := strings.CutPrefix(l.Pattern, "!")
	re, err := regexp.CompilePOSIX(text)
	if err != nil {
		w.problemf("constraint %s: pattern %q: %v; the constraint is ignored", l.ID, l.Pattern, err)
		return
	}
	for _, r := range w.top {
		m := re.FindStringSubmatch(r.id)
		if (m != nil) == invert {
			continue
		}
		w.locate(l, r, "", m)
	}
}

// locate makes the location of one resource.
func (w *world) locate(l *cib.Location, r *rsc, setRole string, match []string) {
	ro := parseRole(cmp.Or(setRole, l.Role))
	if ro == roleStarted || ro == roleUnpromoted {
		ro = roleUnknown // what is started on a node is there in either role
	}
	if l.Score != "" && l.Node != "" {
		score, err := cib.ParseScore(l.Score)
		if err != nil {
			w.problemf("constraint %s: %v; using 0", l.ID, err)
		}
		n := w.byName[l.Node]
		if n == nil {
			w.problemf("constraint %s: there is no node %q; the constraint is ignored", l.ID, l.Node)
			return
		}
		if n.bundle && !inside(n.conn, r) { // as with a rule
			return
		}
		loc := &location{id: l.ID, rsc: r, role: ro, discover: l.Discovery, scores: map[*node]int{n: score}}
		w.locations = append(w.locations, loc)
		return
	}
	for _, rule := range l.Rules {
		w.locateRule(l, rule, r, ro, match)
	}
}

func (w *world) locateRule(l *cib.Location, rule *cib.Rule, r *rsc, ro role, match []string) {
	if rule.IDRef != "" {
		to := w.index.Rules[rule.IDRef]
		if to == nil {
			w.problem("no rule has the ID " + rule.IDRef)
			return
		}
		rule = to
	}
	if parseRole(rule.Role) == rolePromoted {
		ro = rolePromoted
	}
	fixed, err := cib.ParseScore(rule.Score)
	if err != nil && rule.ScoreAttribute == "" {
		w.problemf("constraint %s: rule %s: %v; using 0", l.ID, rule.ID, err)
	}
	loc := &location{id: l.ID, rsc: r, role: ro, discover: l.Discovery, scores: map[*node]int{}}
	for _, n := range w.nodes {
		if n.bundle {
			continue // it is for what is in its container alone
		}
		at := scope{node: n, agent: &r.agent, params: w.paramsOn(r, n), meta: r.meta, match: match}
		if !w.satisfied(rule, at) {
			continue
		}
		score := fixed
		if rule.ScoreAttribute != "" {
			v, ok := n.attrs[expand(rule.ScoreAttribute, match)]
			if !ok {
				continue
			}
			score, err = cib.ParseScore(v)
			if err != nil {
				w.problemf("node %s: attribute %s is used as a score: %v", n.name, rule.ScoreAttribute, err)
				continue
			}
		}
		loc.scores[n] = score
	}
	if len(loc.scores) > 0 {
		w.locations = append(w.locations, loc)
	}
}

// applyLocations adds the scores of locations to the resources. Those for the promoted role wait for promotion.
func (w *world) applyLocations() {
	w.promotedAt = map[*rsc][]int{}
	for i, l := range w.locations {
		if l.role == rolePromoted {
			w.promotedAt[l.rsc] = append(w.promotedAt[l.rsc], i)
		}
		if l.role != rolePromoted && l.role != roleStopped {
			w.applyLocation(l.rsc, l)
		}
	}
	for _, r := range w.all {
		for _, n := range w.nodes {
			if (r.primitive() || r.isClone()) && r.exclusive && r.discover[n] != "exclusive" && r.scores[n.idx] != absent {
				r.scores[n.idx] = banned
				r.banWhy(n, "constraints limit its resource discovery and placement to other nodes")
			}
		}
	}
}

func (w *world) applyLocation(r *rsc, l *location) {
	for n, s := range l.scores {
		if r.scores[n.idx] == absent {
			if n.kind == kindPing {
				continue
			}
			r.scores[n.idx] = s
		} else {
			r.addAt(n, s)
		}
		if s <= banned {
			r.banWhy(n, "constraint "+l.id)
		}
		w.applyDiscovery(r, n, l.discover)
	}
	if r.isBundle() {
		for _, p := range r.bundle.replicas {
			w.applyLocation(p.container, l)
		}
		return
	}
	for i, k := range r.kids {
		// Members of a group that stay together follow the first: it speaks for all.
		if r.isGroup() && r.colocated && i > 0 {
			w.discoverOnly(k, l)
			continue
		}
		w.applyLocation(k, l)
	}
}

func (w *world) discoverOnly(r *rsc, l *location) {
	for n := range l.scores {
		if r.scores[n.idx] == absent && n.kind != kindPing {
			r.scores[n.idx] = 0
		}
		w.applyDiscovery(r, n, l.discover)
	}
}

func (w *world) applyDiscovery(r *rsc, n *node, mode string) {
	if mode == "" || mode == "always" {
		return
	}
	if r.discover == nil {
		r.discover = map[*node]string{}
	}
	r.discover[n] = mode
	if mode == "exclusive" {
		r.exclusive = true
	}
}
