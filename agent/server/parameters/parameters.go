// Package parameters reviews a configuration change with the built-in agents' own code, before it is committed.
//
// Guarantees: parameters that no node can work with are refused; parameters that the node running the resource cannot work with need a
// confirmation; an error that the configuration already has blocks no other change; a virtual machine keeps its PCI slots, MAC addresses
// and UUID. Stored secrets are resolved only on the node that runs the resource, and no external agent is run.
package parameters

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/nodeapi"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
	"paceline/resources"
	"paceline/resources/builtin/extensions"
	"paceline/resources/extension"
	"paceline/resources/host/output"
	"paceline/resources/host/secret"
)

// Review implements status.ParameterReview with the agents of one node.
type Review struct {
	// Secrets has the secrets that the cluster stores. It may be set before the first request.
	Secrets secret.Store

	registry *resources.Registry
	cluster  nodeapi.Cluster
}

// New returns a review, and registers at s the handler for the coordinator's checks of this node.
func New(registry *resources.Registry, cluster nodeapi.Cluster, s *nodeapi.Server) *Review {
	r := &Review{registry: registry, cluster: cluster}
	nodeCheck.Handle(s, r.checkHere)
	return r
}

// primitive is a configured resource with a built-in agent.
type primitive struct {
	id       string
	agent    resources.Agent
	checker  resources.Checker
	variants []map[string]string // see settings.ParamVariants
	meta     map[string]string   // the meta attributes that parameters can conflict with, named as agents get them
	shared   []place             // of the mounts that may have its device at the same time
	place
}

func (p primitive) params() map[string]string { return p.variants[0] }

func (p primitive) sameParams(o primitive) bool {
	return p.agent == o.agent && slices.EqualFunc(p.variants, o.variants, maps.Equal)
}

// primitives lists the primitives with built-in agents, in document order.
func (r *Review) primitives(c *cib.Configuration) []primitive {
	var out []primitive
	s := settings.Of(c)
	ruledDefaults := s.ParamVariants(&cib.Resource{Params: c.RscDefaults})[1:]
	s.Primitives(func(x *cib.Resource, ancestors []*cib.Resource) {
		p := primitive{id: x.ID, unit: x.ID, agent: resources.Agent(s.Agent(x))}
		if p.checker = r.checker(p.agent); p.checker == nil {
			return
		}
		node, _ := s.Meta(x, ancestors, "remote-node")
		p.variants = s.ParamVariants(x)
		p.meta = map[string]string{"allow_migrate": strconv.FormatBool(s.MetaTrue(x, ancestors, "allow-migrate", false)), "remote_node": node}
		for i, a := range ancestors {
			variants := append(s.ParamVariants(&cib.Resource{Params: a.Meta}), ruledDefaults...)
			always := func(name string, holds func(string) bool) bool { // under every rule
				usual, _ := s.Meta(a, ancestors[i+1:], name)
				return !slices.ContainsFunc(variants, func(meta map[string]string) bool { return !holds(cmp.Or(meta[name], usual)) })
			}
			enabled := func(value string) bool { return settings.True(value, true) }
			if a.Kind != cib.KindGroup {
				p.cloned = !always("clone-max", func(most string) bool { return most == "1" })
			} else if always("ordered", enabled) && always("collocated", enabled) {
				p.unit = a.ID
			}
		}
		out = append(out, p)
	})
	markSharedDevices(out)
	return out
}

// checker returns nil for an agent that is not built in.
func (r *Review) checker(a resources.Agent) resources.Checker {
	if a.Class != "ocf" {
		return nil
	}
	runner, _ := r.registry.Find(a) // a missing agent is reported by its probe
	checker, _ := runner.(resources.Checker)
	return checker
}

func byID(list []primitive) map[string]primitive {
	out := make(map[string]primitive, len(list))
	for _, p := range list {
		out[p.id] = p
	}
	return out
}

func (p primitive) request(params map[string]string) resources.Request {
	req := resources.Request{Agent: p.agent, Resource: p.id, Params: params, Meta: p.meta}
	for _, name := range lists.SortedKeys(params) {
		if secret.Is(params[name]) {
			req.Secret = append(req.Secret, name)
		}
	}
	return req
}

// hidePasswords removes the values of passwords from a message about parameters.
func hidePasswords(text string, params map[string]string) string {
	return output.Hider(cib.CredentialsIn(params))(text)
}

// faults returns what the agent refuses. Several rules can hold at once, so a variant is accepted if it works with what the others add.
// A cloned mount must be safe under any combination of rules, so each of its devices is also checked without the options that rules change.
func (p primitive) faults() []string {
	var out []string
	for _, params := range p.variants {
		err := p.checker.CheckParameters(p.request(params))
		if err != nil && len(p.variants) > 1 {
			completed := map[string]string{}
			for _, other := range p.variants {
				maps.Copy(completed, other)
			}
			maps.Copy(completed, params)
			params = completed
			err = p.checker.CheckParameters(p.request(params))
		}
		if err == nil && p.meta["cloned"] != "" {
			params = maps.Clone(params)
			maps.DeleteFunc(params, func(name, value string) bool {
				return name != "device" && name != "directory" && slices.ContainsFunc(p.variants, func(v map[string]string) bool { return v[name] != value })
			})
			err = p.checker.CheckParameters(p.request(params))
		}
		if err != nil {
			out = lists.AppendNew(out, hidePasswords(err.Error(), params))
		}
	}
	return out
}

func (p primitive) problem(what string) api.Problem {
	return api.Problem{
		Name: api.ProblemParameter, Severity: api.SeverityError, Object: "primitive " + strconv.Quote(p.id), What: what,
		Hint: "`paceline ra info " + p.agent.String() + "` describes the parameters",
	}
}

// Problems implements status.ParameterReview.
func (r *Review) Problems(c *cib.Configuration) []api.Problem {
	var out []api.Problem
	list := r.primitives(c)
	for _, p := range list {
		for _, why := range p.faults() {
			out = append(out, p.problem(p.id+" has an invalid "+invalid(why)))
		}
	}
	return append(out, jointFaults(list)...)
}

// jointFaults returns what extensions refuse about several primitives together. Those whose parameters depend on rules are left out.
func jointFaults(list []primitive) (out []api.Problem) {
	var all []extension.Primitive
	for _, p := range list {
		if len(p.variants) == 1 {
			all = append(all, extension.Primitive{ID: p.id, Agent: p.agent, Params: p.params()})
		}
	}
	for _, x := range extensions.All {
		if x.Faults != nil {
			out = append(out, x.Faults(all)...)
		}
	}
	return out
}

// invalid completes "has an invalid ..." with an agent's message, most of which name the parameter first.
func invalid(why string) string {
	if strings.HasPrefix(why, "parameter ") {
		return why
	}
	return "configuration: " + why
}

// NewProblems implements status.ParameterReview.
func (r *Review) NewProblems(old, next *cib.Configuration) []api.Problem {
	oldList, nextList := r.primitives(old), r.primitives(next)
	before, out := byID(oldList), status.Added(jointFaults(oldList), jointFaults(nextList))
	for _, p := range nextList {
		was, existed := before[p.id]
		// A known fault excuses no further clone or mount of the device.
		existed = existed && !slices.ContainsFunc(p.shared, func(other place) bool { return !slices.Contains(was.shared, other) })
		if existed && p.sameParams(was) && maps.Equal(p.meta, was.meta) {
			continue
		}
		var known []string
		faults := p.faults()
		if existed && p.agent == was.agent {
			known, faults = was.faults(), append(faults, p.misspelled(was)...)
		}
		for _, why := range faults {
			if !slices.Contains(known, why) {
				out = append(out, p.problem(why))
			}
		}
	}
	return out
}

// SecretProblems implements status.ParameterReview.
func (r *Review) SecretProblems(c *cib.Configuration, name, value string) []api.Problem {
	var out []api.Problem
	values := map[string]string{cib.SecretReference(name): value}
	for _, p := range r.primitives(c) {
		for _, params := range p.variants {
			asked := p.request(params)
			if err := secret.Rejected(p.checker, asked, secret.Recall(asked, values)); err != nil {
				out = append(out, p.problem(hidePasswords(err.Error(), params)))
				break
			}
		}
	}
	return out
}

// misspelled lists the new parameters that the agent would ignore, and that resemble one of its own. Adding one would restart the resource,
// and it would run without the intended setting.
func (p primitive) misspelled(was primitive) []string {
	meta := p.checker.Parameters()
	var out []string
	for _, params := range p.variants {
		for _, name := range lists.SortedKeys(params) {
			isOld := slices.ContainsFunc(was.variants, func(v map[string]string) bool { _, has := v[name]; return has })
			why := "parameter " + name + ": " + p.agent.String() + " has no such parameter; did you mean " + meta.Misspelled(name) + "?"
			if !isOld && meta.Misspelled(name) != "" {
				out = lists.AppendNew(out, why)
			}
		}
	}
	return out
}
