package scheduler

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/transition"
)

// Parameters resolves the parameters of resources as a plan does, without making one: with rules, references, the template, and what is
// inherited from groups and clones. It is not safe for concurrent use.
type Parameters struct {
	w *world
}

// ReadParameters returns the parameters of a state at a time. With the zero time, no date expression holds.
func ReadParameters(c *cib.CIB, now time.Time) *Parameters {
	return &Parameters{w: &world{cib: c, now: now, timeless: now.IsZero(), seen: map[string]bool{}}}
}

// On returns the parameters that a resource gets on a node.
func (p *Parameters) On(r *cib.Resource, name string) map[string]string {
	return p.resolve(r, func() string { return name })
}

// Of returns the parameters that a resource has on the first node where it is active, or else on the first configured node.
func (p *Parameters) Of(r *cib.Resource) map[string]string {
	return p.resolve(r, func() string {
		if active := settings.ActiveOn(p.w.cib, r.ID); len(active) > 0 {
			return active[0]
		}
		if nodes := p.w.cib.Configuration.Nodes; len(nodes) > 0 {
			return nodes[0].Uname
		}
		return ""
	})
}

// Redefine gives an action the agent and the parameters of its resource. Those of the operation itself stay.
func (p *Parameters) Redefine(a *transition.Action) {
	r := p.w.cib.Configuration.Resource(cib.BaseID(a.Resource))
	if r == nil {
		return
	}
	params := p.On(r, a.Node)
	for _, name := range a.Own {
		params[name] = a.Params[name]
	}
	a.Agent, a.Params, a.Args, a.Digest = p.w.agentOf(r), params, nil, cib.ParametersDigest(params)
	a.RestartDigest = a.Digest
	splitArgs(a)
}

// resolve calls nodeName only if the result can depend on the node.
func (p *Parameters) resolve(conf *cib.Resource, nodeName func() string) map[string]string {
	w := p.w
	if w.index == nil {
		w.index = cib.NewIndex(&w.cib.Configuration)
	}
	r := &rsc{agent: w.agentOf(conf)}
	for ; conf != nil; conf = w.index.Parents[conf.ID] {
		r.params = append(r.params, w.ownParams(conf)...)
	}
	if !mayHaveRules(r.params) {
		return w.paramsOn(r, nil)
	}
	name := nodeName()
	n := &node{id: name, name: name, kind: kindMember, conf: w.cib.NodeByName(name), stat: w.cib.NodeState(name)}
	if n.conf != nil {
		if n.id = n.conf.ID; n.conf.Type == cib.NodeRemote {
			n.kind = kindRemote
		}
	}
	w.unpackAttributes(n)
	return w.paramsOn(r, n)
}

// ownParams returns the parameter sets of a resource and its template, in order of precedence.
func (w *world) ownParams(c *cib.Resource) []cib.NVSet {
	sets := cib.OrderSets(c.Params)
	if t := w.template(c); t != nil && c.Kind == cib.KindPrimitive {
		return slices.Concat(sets, cib.OrderSets(t.Params))
	}
	return sets
}
