package command

import (
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/ctl/crm/ids"
)

// confirmUngrouping asks before a group is deleted while its members stay. A script only gets a note, unless the group is from
// `service add` and has a file system that no colocation keeps with its unit, which would write to the wrong disk.
func (in *invocation) confirmUngrouping(base, next *cib.Configuration) (notes []string, err error) {
	loose, remain, ask := lists.Set(ids.Keys(next.Resources)), next.ResourcesByID(), in.Terminal
	for r := range base.Walk() {
		freed := lists.Filter(ids.Keys(r.Children), func(id string) bool { return loose[id] })
		if len(freed) > 1 && remain[r.ID] == nil {
			notes = append(notes, "without the group "+r.ID+", its members ("+strings.Join(freed, ", ")+") remain, and can run on different nodes")
			ask = ask || slices.Contains(freed, r.ID+"-service") && slices.Contains(freed, r.ID+"-fs") &&
				(!isColocated(next, r.ID+"-fs") || !isColocated(next, r.ID+"-service"))
		}
	}
	if notes == nil || !ask || in.isDryRun() {
		return notes, nil
	}
	return nil, in.confirmed(func(yes bool) error {
		if yes {
			return nil
		}
		return confirmf("ungroup", "%s", strings.Join(notes, "; ")).
			WithHint("to remove the members too, use `paceline service remove`; to ungroup them, add --yes")
	})
}

// isColocated reports whether a colocation names a resource.
func isColocated(c *cib.Configuration, id string) bool {
	return slices.ContainsFunc(c.Constraints, func(k *cib.Constraint) bool {
		return k.Colocation != nil && slices.ContainsFunc(ids.Members(k), func(member *string) bool { return *member == id })
	})
}
