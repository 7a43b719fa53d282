package cib

import (
	"slices"
	"strings"

	"paceline/agent/sys/lists"
)

// KeptName is the attribute that lists, separated by spaces, the pairs that resource agents own in a set of node attributes or cluster
// options. These pairs are agent state (which node has the latest data, which was promoted last), not operator intent, so loading or
// rolling back a configuration preserves them.
const KeptName = "kept-by-agents"

// AgentRecords is the set of cluster options that holds the shared records of native agents.
const AgentRecords = "kept-by-agents-of-paceline"

// keptConstraints is the ID prefix of constraints that agents' handlers create while data is out of sync, and later remove.
const keptConstraints = "drbd-fence-by-handler-"

// MarkKept returns the value of KeptName after a pair was set (there) or deleted.
func MarkKept(mark, name string, there bool) string {
	names := lists.Without(strings.Fields(mark), name)
	if there {
		names = append(names, name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// nodeModes are the node attributes that operators set.
var nodeModes = []string{"standby", "maintenance", "terminate"}

// Keepable reports whether a permanent node attribute or cluster option can hold agent state: the cluster itself does not read it.
func Keepable(name string, option bool) bool {
	if option {
		_, known := Find(clusterOptions, name)
		return !known && name != KeptName
	}
	return !slices.Contains(nodeModes, name) && name != KeptName && name != ""
}

// KeepNotes returns next with the agent state of c. It modifies neither.
func (c *Configuration) KeepNotes(next *Configuration) *Configuration {
	out := *next
	out.Options = keepPairs(c.Options, next.Options)
	out.Nodes = slices.Clone(next.Nodes)
	for i, n := range out.Nodes {
		if was := c.NodeByName(n.Uname); was != nil {
			with := *n
			with.Attributes = keepPairs(was.Attributes, n.Attributes)
			out.Nodes[i] = &with
		}
	}
	out.Constraints = c.keepConstraints(&out)
	return &out
}

// keepConstraints returns the constraints of next, with the handlers' constraints taken from c.
func (c *Configuration) keepConstraints(next *Configuration) []*Constraint {
	have := map[string]*Constraint{}
	for _, k := range c.Constraints {
		if strings.HasPrefix(k.ID(), keptConstraints) && next.hasResources(k) {
			have[k.ID()] = k
		}
	}
	var out []*Constraint
	for _, k := range next.Constraints {
		if strings.HasPrefix(k.ID(), keptConstraints) {
			if k = have[k.ID()]; k == nil {
				continue // its handler has removed it
			}
			delete(have, k.ID())
		}
		out = append(out, k)
	}
	for _, k := range c.Constraints {
		if have[k.ID()] != nil {
			out = append(out, k)
		}
	}
	return out
}

// hasResources reports whether the resource of a location constraint exists.
func (c *Configuration) hasResources(k *Constraint) bool {
	return k.Location == nil || k.Location.Resource == "" || c.Resource(k.Location.Resource) != nil
}

// keepPairs replaces the agent state in next with that of was, matching sets by ID.
func keepPairs(was, next []NVSet) []NVSet {
	out := make([]NVSet, 0, len(next))
	names := markedNames(next)
	for _, s := range next {
		_, rest := partitionPairs(s, names)
		if len(rest) == 0 && len(s.Pairs) > 0 && s.Rule == nil {
			continue // the set had nothing else
		}
		s.Pairs = rest
		out = append(out, s)
	}
	names = markedNames(was)
	for i := range out {
		_, out[i].Pairs = partitionPairs(out[i], names)
	}
	for _, s := range was {
		kept, _ := partitionPairs(s, names)
		if len(kept) == 0 {
			continue
		}
		at := slices.IndexFunc(out, func(o NVSet) bool { return o.ID == s.ID && o.Rule == nil })
		if at < 0 {
			s.Pairs = kept
			out = append(out, s)
			continue
		}
		out[at].Pairs = slices.Concat(out[at].Pairs, kept)
	}
	return out
}

// markedNames returns KeptName and the names that it lists.
func markedNames(sets []NVSet) []string {
	var names []string
	for p := range Pairs(sets) {
		if p.Name == KeptName {
			names = append(append(names, KeptName), strings.Fields(p.Value)...)
		}
	}
	return names
}

// partitionPairs splits the pairs of a set into those with one of the names, and the rest.
func partitionPairs(s NVSet, names []string) (kept, rest []NVPair) {
	if len(names) == 0 || s.Rule != nil {
		return nil, s.Pairs
	}
	for _, p := range s.Pairs {
		if slices.Contains(names, p.Name) {
			kept = append(kept, p)
		} else {
			rest = append(rest, p)
		}
	}
	return kept, rest
}
