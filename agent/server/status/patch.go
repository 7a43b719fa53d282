package status

import (
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
)

// PatchStep returns the step of a node in a rolling patch; empty if it is in none, or is done.
func PatchStep(n *cib.Node) string {
	if n == nil {
		return ""
	}
	record, _ := MetaOf(n.Attributes, api.PatchAttribute)
	step, _, _ := strings.Cut(record, " ")
	return step
}

// unfinishedPatch reports a rolling patch. The cluster cannot know whether its command is still running.
func unfinishedPatch(c *cib.CIB) []api.Problem {
	var left []string
	for _, n := range c.Configuration.Nodes {
		if step := PatchStep(n); step != "" {
			left = append(left, n.Uname+" ("+step+")")
		}
	}
	if left == nil {
		return nil
	}
	return []api.Problem{{
		Name: "patch-unfinished", Severity: api.SeverityWarning, What: "a rolling patch has not finished " + List(left),
		Hint: "if it is no longer running, continue with `paceline cluster patch --resume` and the same --exec, or end it with --abort",
	}}
}
