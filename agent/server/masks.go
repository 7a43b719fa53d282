package server

import (
	"strings"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// checkMasks refuses a change that brings a mask in place of a credential. Masks that are stored already do not count.
func checkMasks(q *request, before, after *cib.Configuration) error {
	stored, next := maskedCredentials(before), maskedCredentials(after)
	for _, name := range lists.SortedKeys(next) {
		if next[name] > stored[name] {
			return q.invalid("%s contains a masked credential (%s), as in a report or a remote node's copy of the configuration", name, cib.Mask).
				WithHint("nothing was changed; replace the mask with the real value, or export the configuration as root on a cluster node")
		}
	}
	return nil
}

// maskedCredentials counts, by name, the values that have a mask where cib.CIB.Masked would put one.
func maskedCredentials(c *cib.Configuration) map[string]int {
	out := map[string]int{}
	pair := func(name, value string) {
		if cib.IsMasked(name, value) {
			out["the value of "+name]++
		}
	}
	for _, set := range cib.NewIndex(c).Sets {
		for _, p := range set.Pairs {
			pair(p.Name, p.Value)
		}
	}
	for r := range c.Walk() {
		if r.Bundle != nil {
			for _, o := range r.Bundle.Options {
				pair(o.Name, o.Value)
			}
		}
	}
	for _, a := range c.Alerts {
		for _, r := range a.Recipients {
			if strings.Contains(r.Value, cib.Mask) && cib.MaskRecipient(strings.ReplaceAll(r.Value, cib.Mask, "x")) == r.Value {
				out["a recipient of alert "+a.ID]++
			}
		}
	}
	return out
}
