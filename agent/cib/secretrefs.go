package cib

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"paceline/agent/sys/lists"
)

// clusterSecretPrefix begins a reference to a secret that the cluster stores (see package resources/host/secret).
const clusterSecretPrefix = "secret:cluster:"

var secretName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// SecretReference returns the parameter value that refers to a secret of the cluster.
func SecretReference(name string) string { return clusterSecretPrefix + name }

// CheckSecretName returns why a secret cannot have that name.
func CheckSecretName(name string) error {
	if !secretName.MatchString(name) {
		return fmt.Errorf("invalid secret name %q: use at most 64 letters, digits, dots, dashes and underscores, beginning with a letter or digit", name)
	}
	return nil
}

// SecretUsers returns, by the name of each cluster secret that the configuration refers to, the sorted IDs of the objects that get it.
func (c *Configuration) SecretUsers() map[string][]string {
	out := map[string][]string{}
	c.EachValue(func(owner, _, value string) {
		if name, ok := strings.CutPrefix(value, clusterSecretPrefix); ok {
			out[name] = append(out[name], owner)
		}
	})
	for name, users := range out {
		out[name] = lists.SortUnique(users)
	}
	return out
}

// EachValue visits every name-value pair and alert recipient, with the ID of the object that has it. A resource also has the values of its
// template, the parameters of its parents, and what it names by id-ref. Rules are not evaluated.
// Node attributes are left out: a reference there is never resolved, and a remote node can set its own.
func (c *Configuration) EachValue(visit func(owner, name, value string)) {
	w := valueWalk{NewIndex(c), visit}
	for _, r := range c.Templates {
		w.resource(r.ID, r)
	}
	for r := range c.Walk() {
		w.resource(r.ID, r)
		if t := w.index.Templates[r.Template]; t != nil {
			w.resource(r.ID, t)
		}
	}
	var inherit func(list []*Resource, params []NVSet)
	inherit = func(list []*Resource, params []NVSet) {
		for _, r := range list {
			w.sets(r.ID, params)
			inherit(r.Children, slices.Concat(params, r.Params))
		}
	}
	inherit(c.Resources, nil)
	for _, a := range c.Alerts {
		w.sets(a.ID, a.Params, a.Meta)
		for _, r := range a.Recipients {
			visit(a.ID, "to", r.Value)
			w.sets(a.ID, r.Params, r.Meta)
		}
	}
	w.sets("property", c.Options)
	w.sets("rsc_defaults", c.RscDefaults)
	w.sets("op_defaults", c.OpDefaults)
}

type valueWalk struct {
	index *Index
	visit func(owner, name, value string)
}

func (w valueWalk) resource(owner string, r *Resource) {
	w.sets(owner, r.Params, r.Meta)
	for _, op := range cmp.Or(w.index.Operations[r.Operations.IDRef], &r.Operations).Ops {
		op = cmp.Or(w.index.Ops[op.IDRef], op)
		w.sets(owner, op.Params, op.Meta)
	}
	if r.Bundle != nil {
		for _, o := range r.Bundle.Options {
			w.visit(owner, o.Name, o.Value)
		}
	}
}

func (w valueWalk) sets(owner string, lists ...[]NVSet) {
	for _, set := range slices.Concat(lists...) {
		for _, p := range cmp.Or(w.index.Sets[set.IDRef], &set).Pairs {
			to := cmp.Or(w.index.Pairs[p.IDRef], &p)
			w.visit(owner, cmp.Or(p.Name, to.Name), to.Value)
		}
	}
}
