package cib

import (
	"cmp"
	"slices"
	"strings"
)

// Mask stands where a secret was.
const Mask = "******"

// secretPathMin is the length from which the path of a webhook is looked for in other texts.
const secretPathMin = 12

// SecretName says whether a parameter's name is that of a secret; a parameter that names the file or program that holds one
// is not.
func SecretName(name string) bool {
	n := strings.ToLower(name)
	if strings.HasSuffix(n, "_script") || strings.HasSuffix(n, "file") {
		return false
	}
	for _, word := range []string{"passw", "passphrase", "secret", "token", "credential", "private_key", "privatekey", "api_key", "apikey", "access_key", "routing_key"} {
		if strings.Contains(n, word) {
			return true
		}
	}
	return n == "pass" || n == "pwd" || strings.HasSuffix(n, "_pass") || strings.HasSuffix(n, "_pwd") || n == "sshpass" || n == "auth_key" || n == "community" // of SNMP: who knows it switches the power
}

// Masked returns the state with all credentials replaced by Mask: see MaskValue and MaskRecipient. The receiver is not changed.
func (c *CIB) Masked() *CIB {
	out := c.clone()
	conf := &out.Configuration
	maskSets(&conf.Options, &conf.RscDefaults, &conf.OpDefaults)
	changeTargets(&conf.Resources, maskResource)
	changeTargets(&conf.Templates, maskResource)
	changeTargets(&conf.Nodes, func(n *Node) { maskSets(&n.Attributes, &n.Utilization) })
	changeEach(&conf.Alerts, func(a *Alert) {
		maskSets(&a.Params, &a.Meta)
		changeEach(&a.Recipients, func(r *AlertRecipient) {
			r.Value = MaskRecipient(r.Value)
			maskSets(&r.Params, &r.Meta)
		})
	})
	changeTargets(&out.Status.Nodes, func(st *NodeState) { maskSets(&st.Attributes) })
	return out
}

func maskResource(r *Resource) {
	maskSets(&r.Params, &r.Meta)
	changeTargets(&r.Children, maskResource)
	changeTargets(&r.Operations.Ops, func(op *Op) { maskSets(&op.Params, &op.Meta) })
	if r.Bundle != nil {
		r.Bundle = new(*r.Bundle)
		changeEach(&r.Bundle.Options, func(o *Attr) { o.Value = MaskValue(o.Name, o.Value) })
	}
}

func maskSets(lists ...*[]NVSet) {
	for _, sets := range lists {
		changeEach(sets, func(s *NVSet) {
			changeEach(&s.Pairs, func(p *NVPair) { p.Value = MaskValue(p.Name, p.Value) })
		})
	}
}

// changeEach replaces a list by a copy, and changes each element of that.
func changeEach[T any](list *[]T, change func(*T)) {
	*list = slices.Clone(*list)
	for i := range *list {
		change(&(*list)[i])
	}
}

// changeTargets is changeEach for pointers: what they point at is copied too.
func changeTargets[T any](list *[]*T, change func(*T)) {
	changeEach(list, func(p **T) {
		*p = new(**p)
		change(*p)
	})
}

// Secrets lists the credentials that Masked hides, each once, the longest first.
func (c *CIB) Secrets() []string {
	var out []string
	note := func(text string, spans []span) {
		for _, s := range spans {
			out = append(out, text[s.from:s.to])
		}
	}
	add := func(s NVSet) {
		for _, p := range s.Pairs {
			out = append(out, Credentials(p.Name, p.Value)...)
		}
	}
	for _, a := range c.Configuration.Alerts {
		for _, r := range a.Recipients {
			// A short path such as /alert is masked in its URL alone: elsewhere it is an ordinary word.
			note(r.Value, slices.DeleteFunc(recipientCredentials(r.Value), func(s span) bool { return s.to-s.from < secretPathMin }))
			note(r.Value, embeddedCredentials(r.Value))
		}
	}
	for r := range c.Configuration.Walk() {
		if r.Bundle != nil {
			for _, o := range r.Bundle.Options {
				out = append(out, Credentials(o.Name, o.Value)...)
			}
		}
	}
	for _, s := range NewIndex(&c.Configuration).Sets {
		add(*s)
	}
	for _, ns := range c.Status.Nodes {
		for _, s := range ns.Attributes {
			add(s)
		}
	}
	slices.SortFunc(out, func(a, b string) int {
		return cmp.Or(len(b)-len(a), strings.Compare(a, b))
	})
	return slices.Compact(out)
}
