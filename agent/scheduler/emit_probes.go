package scheduler

import (
	"maps"
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
)

// A plan probes each new resource on every node. Those probes usually differ only in the node, so the first one serves as a template for the
// others, and they share its maps.

// probeTemplate is a resource's first probe. Its metaKey is equal for probes whose meta attributes differ only in the node.
type probeTemplate struct {
	action  *transition.Action
	metaKey string
}

type nodeMeta struct {
	node *node
	key  string
}

// probeTemplates fills in the probes of one graph.
type probeTemplates struct {
	w          *world
	byResource map[*rsc]probeTemplate // a nil action: the parameters may depend on the node
	metas      map[nodeMeta]map[string]string
}

func newProbeTemplates(w *world) *probeTemplates {
	return &probeTemplates{w: w, byResource: map[*rsc]probeTemplate{}, metas: map[nodeMeta]map[string]string{}}
}

// fill has the same result as fillOperation.
func (p *probeTemplates) fill(t *transition.Action, a *action) {
	if !a.isProbe() || a.cancelOf != "" || a.notify != "" || a.extraMeta != nil || a.cloneLists != nil || a.node.bundle || a.rsc.withheldFrom.has(a.node) {
		p.w.fillOperation(t, a)
		return
	}
	template, seen := p.byResource[a.rsc]
	from := template.action
	if from == nil {
		p.w.fillOperation(t, a)
		if !seen {
			p.remember(t, a.rsc)
		}
		return
	}
	t.Agent, t.Params, t.Args, t.Own = from.Agent, from.Params, from.Args, from.Own
	t.Digest, t.RestartDigest, t.Priority, t.Definition = from.Digest, from.RestartDigest, from.Priority, from.Definition
	t.TimeoutMS, t.StartDelayMS, t.StopTimeoutMS, t.DemoteTimeoutMS = from.TimeoutMS, from.StartDelayMS, from.StopTimeoutMS, from.DemoteTimeoutMS
	t.Meta, t.KnownAs, t.Router = p.metaOn(a.node, template), p.w.knownAs(a), p.w.routerOf(a)
}

func (p *probeTemplates) remember(t *transition.Action, r *rsc) {
	if op := r.op(taskMonitor, 0); mayHaveRules(r.params) || op != nil && mayHaveRules(op.Params) {
		p.byResource[r] = probeTemplate{}
		return
	}
	var key strings.Builder
	for _, name := range lists.SortedKeys(t.Meta) {
		if name != metaOnNode {
			key.WriteString(name + "\x00" + t.Meta[name] + "\x00")
		}
	}
	p.byResource[r] = probeTemplate{t, key.String()}
}

func (p *probeTemplates) metaOn(n *node, template probeTemplate) map[string]string {
	key := nodeMeta{n, template.metaKey}
	meta := p.metas[key]
	if meta == nil {
		meta = maps.Clone(template.action.Meta)
		meta[metaOnNode] = n.name
		p.metas[key] = meta
	}
	return meta
}

func mayHaveRules(sets []cib.NVSet) bool {
	return slices.ContainsFunc(sets, func(s cib.NVSet) bool { return s.Rule != nil || s.IDRef != "" })
}
