package outcome

import (
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// SelfStopped returns the changes for a remote node that has stopped its own resources: only the histories of those in leftAlone (a value
// of cib.LeftAloneAttribute) remain valid.
func SelfStopped(c *cib.CIB, st *cib.NodeState, leftAlone string) []cib.Change {
	var out []cib.Change
	kept := false
	for _, h := range st.Resources {
		if base := cib.BaseID(h.ID); settings.IsLeftAlone(leftAlone, base) {
			kept = true
		} else {
			out = append(out, Forget(st, h.ID)...)
		}
	}
	if !kept {
		return Cleared(c, st)
	}
	return out
}
