package attributes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
)

// Quotas, in bytes, up to which agents and remote nodes may add attributes. An attribute counts with its name, its value and PairOverhead.
const (
	// PermanentQuota is per node. Every kept revision of the configuration has a copy, so it is small.
	PermanentQuota = 64 << 10
	// TransientQuota is per node.
	TransientQuota = 1 << 20
	// OptionQuota is for the cluster's options.
	OptionQuota  = 256 << 10
	PairOverhead = 64
)

// A remote node may make RemoteCommitsMax commits of the configuration in remoteCommitsWindow. Each one pushes an old revision out of
// the history.
const (
	RemoteCommitsMax    = 60
	remoteCommitsWindow = time.Hour
)

// usage counts the bytes of attributes by scope and node while changes are planned.
type usage map[key]int

func sizeOf(name string, value *string) int {
	if value == nil {
		return 0
	}
	return len(name) + len(*value) + PairOverhead
}

// charge accounts for a change, or says why it is refused. A change that adds nothing is always allowed.
func (u usage) charge(c *cib.CIB, ch api.AttributeChange, old, value *string) (refusal string) {
	at := key{scope: ch.Scope, node: ch.Node}
	if _, counted := u[at]; !counted {
		u[at] = 0
		for _, a := range inCIB(c, api.Attribute{Scope: ch.Scope, Node: ch.Node}) {
			u[at] += sizeOf(a.Name, &a.Value)
		}
	}
	quota, whose := TransientQuota, "the transient attributes of "+ch.Node
	switch ch.Scope {
	case api.ScopePermanent:
		quota, whose = PermanentQuota, "the permanent attributes of "+ch.Node
	case api.ScopeOption:
		quota, whose = OptionQuota, "the cluster options"
	}
	growth := sizeOf(ch.Name, value) - sizeOf(ch.Name, old)
	if growth > 0 && u[at]+growth > quota {
		return fmt.Sprintf("%s would exceed their quota of %d KiB; delete some, or use shorter values", whose, quota>>10)
	}
	u[at] += growth
	return ""
}

// reservedForOperators says why a remote node may not change an attribute; empty if it may. It may not change or shadow (with a transient
// attribute) what an operator has set, and it may not set a permanent attribute that decides placement or fencing.
func reservedForOperators(c *cib.CIB, ch api.AttributeChange) string {
	var anywhere, byOperator bool
	for _, n := range c.Configuration.Nodes {
		has := slices.ContainsFunc(n.Attributes, func(s cib.NVSet) bool {
			return slices.ContainsFunc(s.Pairs, func(p cib.NVPair) bool {
				return p.Name == ch.Name || n.Uname == ch.Node && borrows(c, p.IDRef, ch.Name)
			}) ||
				n.Uname == ch.Node && borrows(c, s.IDRef, ch.Name)
		})
		anywhere = anywhere || has
		if has && n.Uname == ch.Node {
			byOperator = !slices.ContainsFunc(inCIB(c, api.Attribute{Scope: api.ScopePermanent, Node: ch.Node, Name: cib.KeptName}),
				func(mark api.Attribute) bool { return slices.Contains(strings.Fields(mark.Value), ch.Name) })
		}
	}
	switch {
	case byOperator:
		return "an operator has set it for " + ch.Node + ", so a remote node may not change it"
	case (anywhere || ch.Scope == api.ScopePermanent) && affectsPlacement(&c.Configuration, ch.Name):
		return "the configuration uses this permanent attribute for placement or fencing, so a remote node may not change it"
	}
	return ""
}

// borrows reports whether the pair or set with that ID provides an attribute.
func borrows(c *cib.CIB, id, name string) bool {
	if id == "" {
		return false
	}
	x := cib.NewIndex(&c.Configuration)
	if s := x.Sets[id]; s != nil {
		_, has := s.Get(name)
		return has
	}
	return x.Pairs[id] != nil && x.Pairs[id].Name == name
}

// affectsPlacement reports whether a rule, a colocation or a fencing level reads a node attribute.
func affectsPlacement(c *cib.Configuration, name string) bool {
	var reads func(r *cib.Rule) bool
	reads = func(r *cib.Rule) bool {
		return r != nil && (r.ScoreAttribute == name || slices.ContainsFunc(r.Expressions, func(x cib.Expression) bool {
			return x.Attribute != nil && x.Attribute.Attribute == name || reads(x.Rule)
		}))
	}
	for _, s := range cib.NewIndex(c).Sets {
		if reads(s.Rule) {
			return true
		}
	}
	return slices.ContainsFunc(c.Constraints, func(k *cib.Constraint) bool {
		return k.Colocation != nil && k.Colocation.NodeAttribute == name || slices.ContainsFunc(k.Rules(), reads)
	}) || slices.ContainsFunc(c.Topology, func(l cib.FencingLevel) bool { return l.TargetAttribute == name })
}

// commitLimiter has the times of each remote node's recent configuration commits.
type commitLimiter map[string][]time.Time

// allows counts a node's commit if it is within the limit.
func (p commitLimiter) allows(node string, now time.Time) bool {
	for name, times := range p {
		if p[name] = slices.DeleteFunc(times, func(t time.Time) bool { return now.Sub(t) >= remoteCommitsWindow }); len(p[name]) == 0 {
			delete(p, name)
		}
	}
	if len(p[node]) >= RemoteCommitsMax {
		return false
	}
	p[node] = append(p[node], now)
	return true
}
