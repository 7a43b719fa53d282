package outcome

import (
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// SelfStopped returns the changes for a remote node that has stopped its own resources: only the histories of those in leftAlone (a value
// of cib.LeftAloneAttribute) remain valid.
func SelfStopped(c *cib.CIB, st *cib.NodeState, leftAlone string) []cib.Change {
	if leftAlone == "" {
		return Cleared(c, st)
	}
	var out []cib.Change
	for _, h := range st.Resources {
		if !settings.IsLeftAlone(leftAlone, cib.BaseID(h.ID)) {
			out = append(out, Forget(st, h.ID)...)
		}
	}
	return out
}
