package draft

import (
	"slices"
	"strings"

	"paceline/agent/cib"
)

// Operator state is what commands such as standby, maintenance, stop, ban and patch store in the configuration. It describes the work in
// progress, and not the design of the cluster.
var (
	clusterState  = []string{"maintenance-mode", "network-maintenance", "stop-all-resources"}
	nodeState     = []string{"standby", "maintenance", patchRecord}
	resourceState = []string{"target-role", "is-managed", "maintenance", restartMark}
)

const restartMark = "paceline-restart"

const patchRecord = "paceline-patch" // api.PatchAttribute, which this package may not import

func isMove(k *cib.Constraint) bool {
	return k.Location != nil && (strings.HasPrefix(k.ID(), "cli-prefer-") || strings.HasPrefix(k.ID(), "cli-ban-"))
}

// restricts reports whether a pair of operator state differs from normal operation.
func restricts(p cib.NVPair) bool {
	if p.Name == "target-role" {
		return !slices.Contains([]string{"started", "promoted", "master"}, strings.ToLower(p.Value))
	}
	on, err := cib.ParseBool(p.Value)
	return p.Name != "" && (err != nil || on != (p.Name == "is-managed"))
}

// holder is an object that can have operator state.
type holder struct {
	label     string
	sets      *[]cib.NVSet
	names     []string
	inherited []cib.NVSet
}

// holders returns a copy of a configuration, and the objects in it whose sets may be replaced.
func holders(c *cib.Configuration) (*cib.Configuration, []holder) {
	out := *c
	list := []holder{{"the cluster", &out.Options, clusterState, nil}}
	out.Nodes = slices.Clone(c.Nodes)
	for i, n := range out.Nodes {
		out.Nodes[i] = new(*n)
		list = append(list, holder{"node " + n.Uname, &out.Nodes[i].Attributes, nodeState, nil})
	}
	var walk func(rs []*cib.Resource, inherited []cib.NVSet) []*cib.Resource
	walk = func(rs []*cib.Resource, inherited []cib.NVSet) []*cib.Resource {
		rs = slices.Clone(rs)
		for i, r := range rs {
			rs[i] = new(*r)
			list = append(list, holder{"resource " + r.ID, &rs[i].Meta, resourceState, inherited})
			rs[i].Children = walk(r.Children, slices.Concat(inherited, r.Meta))
		}
		return rs
	}
	defaults := c.RscDefaults
	for _, t := range c.Templates {
		defaults = slices.Concat(defaults, t.Meta)
	}
	out.Resources = walk(c.Resources, defaults)
	return &out, list
}

// get returns a pair and the ID of its set, or zero values. Sets with rules are design.
func (h holder) get(name string) (cib.NVPair, string) {
	for _, s := range cib.OrderSets(*h.sets) {
		if i := slices.IndexFunc(s.Pairs, func(p cib.NVPair) bool { return p.Name == name }); i >= 0 && s.Rule == nil {
			return s.Pairs[i], s.ID
		}
	}
	return cib.NVPair{}, ""
}

func (h holder) drop(name string) {
	var out []cib.NVSet
	for _, s := range *h.sets {
		had := len(s.Pairs)
		s.Pairs = slices.DeleteFunc(slices.Clone(s.Pairs), func(p cib.NVPair) bool { return p.Name == name && s.Rule == nil })
		if len(s.Pairs) > 0 || had == 0 {
			out = append(out, s)
		}
	}
	*h.sets = out
}

// orderAs sorts a set that WithPair has copied, because another order counts as a change.
func (h holder) orderAs(old holder, id string) {
	rank := map[string]int{}
	for _, s := range *old.sets {
		for i, p := range s.Pairs {
			rank[p.Name] = i - len(s.Pairs) // new pairs go last
		}
	}
	for _, s := range *h.sets {
		if s.ID == id && s.Rule == nil {
			slices.SortStableFunc(s.Pairs, func(a, b cib.NVPair) int { return rank[a.Name] - rank[b.Name] })
		}
	}
}

func (h holder) describe(p cib.NVPair) string { return p.Name + "=" + p.Value + " of " + h.label }

// WithPair returns a copy of the sets in which the one of that ID has another pair. If that set has a rule, the pair gets a new one.
func WithPair(sets []cib.NVSet, id string, p cib.NVPair) []cib.NVSet {
	sets = slices.Clone(sets)
	at := slices.IndexFunc(sets, func(s cib.NVSet) bool { return s.ID == id })
	if at < 0 {
		return append(sets, cib.NVSet{ID: id, Pairs: []cib.NVPair{p}})
	}
	if sets[at].Rule != nil {
		return WithPair(sets, id+"-kept", p)
	}
	sets[at].Pairs = append(slices.Clone(sets[at].Pairs), p)
	return sets
}

// KeepOperatorState returns next with the operator state of the objects that exist in current, and notes on the differences. A setting
// of next applies only if declared accepts its description. Otherwise it is a copy from the past, and obsolete.
func KeepOperatorState(current, next *cib.Configuration, declared func(string) bool) (_ *cib.Configuration, notes []string) {
	const kept, omitted = " is kept; --replace-state would end it", " is left out; --replace-state would apply it"
	_, list := holders(current)
	before := map[string]holder{}
	for _, h := range list {
		before[h.label] = h
	}
	out, list := holders(next)
	for _, h := range list {
		old := before[h.label]
		mark, _ := h.get(restartMark)
		for _, name := range old.names {
			now, set := old.get(name)
			wanted, _ := h.get(name)
			ofRestart := name == restartMark || mark.Name != "" && wanted.Value == "STOPPED" // settings.RestartRole
			if now.Value == wanted.Value || declared(h.describe(wanted)) && wanted.Name != "" && name != patchRecord && !ofRestart {
				continue
			}
			if h.drop(name); now.Name != "" {
				*h.sets = WithPair(*h.sets, set, now)
				h.orderAs(old, set)
			}
			if restricts(now) {
				notes = append(notes, h.describe(now)+kept)
			} else if restricts(wanted) && !ofRestart {
				notes = append(notes, h.describe(wanted)+omitted)
			}
		}
	}
	find := func(c *cib.Configuration, k *cib.Constraint) int {
		return slices.IndexFunc(c.Constraints, func(x *cib.Constraint) bool { return x.ID() == k.ID() })
	}
	out.Constraints = slices.DeleteFunc(slices.Clone(out.Constraints), func(k *cib.Constraint) bool {
		obsolete := isMove(k) && !declared("constraint "+k.ID()) && current.Resource(k.Location.Resource) != nil && find(current, k) < 0
		if obsolete {
			notes = append(notes, "constraint "+k.ID()+omitted)
		}
		return obsolete
	})
	for _, k := range current.Constraints {
		if !isMove(k) || out.Resource(k.Location.Resource) == nil {
			continue
		}
		if at := find(out, k); at < 0 {
			out.Constraints, notes = append(out.Constraints, k), append(notes, "constraint "+k.ID()+kept)
		} else if !declared("constraint " + k.ID()) {
			out.Constraints[at] = k
		}
	}
	return out, notes
}

// ForFile drops operator state without effect, such as standby=off, with which the file would end a later standby. It lists the rest.
func ForFile(c *cib.Configuration) (_ *cib.Configuration, state []string) {
	out, list := holders(c)
	for _, h := range list {
		for _, name := range h.names {
			if p, _ := h.get(name); p.Name == "" {
				continue
			} else if slices.ContainsFunc(slices.Concat(h.inherited, *h.sets), func(s cib.NVSet) bool {
				return s.IDRef != "" || slices.ContainsFunc(s.Pairs, func(p cib.NVPair) bool { return p.Name == name && restricts(p) })
			}) {
				state = append(state, h.describe(p))
			} else {
				h.drop(name)
			}
		}
	}
	for _, k := range c.Constraints {
		if isMove(k) {
			state = append(state, "constraint "+k.ID())
		}
	}
	return out, state
}

// ResourceStateChanges describes how the operator state of existing resources differs in next.
func ResourceStateChanges(current, next *cib.Configuration) (changes []string) {
	compare := func(verb string, has, lacks *cib.Configuration) {
		_, list := holders(&cib.Configuration{Resources: has.Resources})
		_, others := holders(lacks)
		for _, h := range list {
			at := slices.IndexFunc(others, func(o holder) bool { return o.label == h.label })
			for _, name := range h.names {
				if p, _ := h.get(name); at >= 0 && restricts(p) {
					if other, _ := others[at].get(name); other.Value != p.Value {
						changes = append(changes, verb+h.describe(p))
					}
				}
			}
		}
		for _, k := range has.Constraints {
			if isMove(k) && lacks.Resource(k.Location.Resource) != nil && !slices.ContainsFunc(lacks.Constraints, func(o *cib.Constraint) bool {
				return o.ID() == k.ID() && isMove(o) && o.Location.Node == k.Location.Node
			}) {
				changes = append(changes, verb+"constraint "+k.ID())
			}
		}
	}
	compare("this ends ", current, next)
	compare("this brings back ", next, current)
	return changes
}
