package server

import (
	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/server/status"
)

// patchedBeside objects to taking a node down while a rolling maintenance has another one out of service.
func patchedBeside(c *cib.Configuration, node string) []string {
	for _, n := range c.Nodes {
		if step := status.PatchStep(n); n.Uname != node && step != "" && step != api.PatchQueued {
			return []string{n.Uname + " is being patched, so two nodes would be out of service"}
		}
	}
	return nil
}
