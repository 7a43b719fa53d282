package settings

import "paceline/agent/cib"

// StateOf returns the state of the node with that name, or nil.
func StateOf(c *cib.CIB, name string) *cib.NodeState {
	for _, st := range c.Status.Nodes {
		if st.Uname == name {
			return st
		}
	}
	return nil
}

// InMembership reports whether a node is recorded as reachable or waited for; st may be nil.
func InMembership(st *cib.NodeState) bool {
	return st != nil && (st.InCCM == "true" || True(st.InCCM, false))
}
