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
func (c *CIB) Masked() *CIB { return c.rewritten(MaskValue, MaskRecipient) }

// rewritten returns a copy in which every value that may hold a credential has passed through one of the functions.
func (c *CIB) rewritten(value valueRewriter, recipient func(address string) string) *CIB {
	out := c.clone()
	conf := &out.Configuration
	value.sets(&conf.Options, &conf.RscDefaults, &conf.OpDefaults)
	changeTargets(&conf.Resources, value.resource)
	changeTargets(&conf.Templates, value.resource)
	changeTargets(&conf.Nodes, func(n *Node) { value.sets(&n.Attributes, &n.Utilization) })
	changeEach(&conf.Alerts, func(a *Alert) {
		value.sets(&a.Params, &a.Meta)
		changeEach(&a.Recipients, func(r *AlertRecipient) {
			r.Value = recipient(r.Value)
			value.sets(&r.Params, &r.Meta)
		})
	})
	changeTargets(&out.Status.Nodes, func(st *NodeState) { value.sets(&st.Attributes) })
	return out
}

// valueRewriter returns the new value of a pair.
type valueRewriter func(name, value string) string

func (f valueRewriter) resource(r *Resource) {
	f.sets(&r.Params, &r.Meta)
	changeTargets(&r.Children, f.resource)
	changeTargets(&r.Operations.Ops, func(op *Op) { f.sets(&op.Params, &op.Meta) })
	if r.Bundle != nil {
		r.Bundle = new(*r.Bundle)
		changeEach(&r.Bundle.Options, func(o *Attr) { o.Value = f(o.Name, o.Value) })
	}
}

func (f valueRewriter) sets(lists ...*[]NVSet) {
	for _, sets := range lists {
		changeEach(sets, func(s *NVSet) {
			changeEach(&s.Pairs, func(p *NVPair) { p.Value = f(p.Name, p.Value) })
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
	c.rewritten(func(name, value string) string {
		out = append(out, Credentials(name, value)...)
		return value
	}, func(address string) string {
		// A short path such as /alert is masked in its URL alone: elsewhere it is an ordinary word.
		long := slices.DeleteFunc(recipientCredentials(address), func(s span) bool { return s.to-s.from < secretPathMin })
		for _, s := range append(long, embeddedCredentials(address)...) {
			out = append(out, address[s.from:s.to])
		}
		return address
	})
	slices.SortFunc(out, func(a, b string) int {
		return cmp.Or(len(b)-len(a), strings.Compare(a, b))
	})
	return slices.Compact(out)
}
