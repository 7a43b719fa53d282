package status

import (
	"fmt"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
)

// rejectedCalls lists the calls of agents that the tools have rejected.
func rejectedCalls(c *cib.CIB) []api.Problem {
	var out []api.Problem
	for _, st := range c.Status.Nodes {
		for _, set := range st.Attributes {
			for _, p := range set.Pairs {
				if id, ok := strings.CutPrefix(p.Name, api.RejectedCallPrefix); ok && c.Resource(id) != nil {
					out = append(out, api.Problem{
						Name: "agent-call-rejected", Severity: api.SeverityWarning, Object: id,
						What: fmt.Sprintf("%s may not work or fail over correctly, because a call from its agent on %s was rejected: %q", id, st.Uname, p.Value),
						Hint: "correct the agent, or report a bug if Pacemaker accepts the call; then run `paceline node status-attr " +
							cib.ShellWord(st.Uname) + " delete " + cib.ShellWord(p.Name) + "`",
					})
				}
			}
		}
	}
	return out
}
