package server

import (
	"fmt"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// withoutOverrides extends a change to remove the transient attributes of remote nodes that would override the permanent ones it sets. A
// remote node may not set them afterwards, but may have done so before. The notes name what is removed.
func withoutOverrides(before *cib.CIB, change cib.Change) (cib.Change, []string) {
	if !change.Configures() {
		return change, nil
	}
	remotes := settings.RemoteNodes(before)
	if len(remotes) == 0 {
		return change, nil
	}
	after, err := cib.Apply(before, change)
	if err != nil {
		return change, nil // outcomeOf reports it
	}
	batch := []cib.Change{change}
	var notes []string
	for _, r := range remotes {
		state := after.NodeState(r.ID)
		if state == nil {
			continue
		}
		was, is := permanentAttributes(before, r.Name), permanentAttributes(after, r.Name)
		for _, name := range lists.SortedKeys(is) {
			old, existed := was[name]
			if existed && old == is[name] || isControlAttribute(name) && !strings.HasPrefix(name, "#health") {
				continue
			}
			// Also if there is none yet: the node may set it while this change is on its way.
			batch = append(batch, cib.TransientChange(state.ID, name, nil))
			if transientOf(state, name) != nil {
				notes = append(notes, fmt.Sprintf("the transient attribute %s of remote node %s is removed, because it would override the permanent one", name, r.Name))
			}
		}
	}
	if len(batch) == 1 {
		return change, nil
	}
	return cib.Change{Batch: batch}, notes
}

func permanentAttributes(c *cib.CIB, node string) map[string]string {
	n := c.NodeByName(node)
	if n == nil {
		return nil
	}
	return settings.Of(&c.Configuration).Values(n.Attributes)
}
