package cib_test

import (
	"slices"
	"strings"
	"testing"

	"paceline/agent/cib"
)

func TestLevelTargetsIgnoreCase(t *testing.T) {
	for target, unknown := range map[string]bool{"node1": false, "NODE1": false, "node2": true} {
		c := &cib.CIB{Configuration: cib.Configuration{
			Nodes:    []*cib.Node{{ID: "1", Uname: "node1"}},
			Topology: []cib.FencingLevel{{ID: "level", Target: target, Index: "1", Devices: []string{"watchdog"}}},
		}}
		problems := cib.Validate(c)
		if slices.ContainsFunc(problems, func(p cib.Problem) bool { return strings.Contains(p.Message, "unknown node") }) != unknown {
			t.Errorf("target %s: want unknown=%v, got %v", target, unknown, problems)
		}
	}
}
