package coordinator

import (
	"testing"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
)

func TestARemoteNodeReportsOnlyConfiguredMigrations(t *testing.T) {
	for name, change := range map[string]func(*transition.Action){
		"as configured": func(*transition.Action) {},
		"agent":         func(a *transition.Action) { a.Agent.Type = "process" },
		"parameter":     func(a *transition.Action) { a.Params["disk"] = "b" },
		"own parameter": func(a *transition.Action) { a.Params["command"], a.Own = "b", []string{"command"} },
		"argument":      func(a *transition.Action) { a.Params["disk"], a.Args = "b", map[string]string{"disk": "a"} },
		"node":          func(a *transition.Action) { a.Node = "node1" },
	} {
		c := NewCore(Config{})
		c.snap.CIB = &cib.CIB{Configuration: cib.Configuration{Resources: []*cib.Resource{
			{ID: "vm", Kind: cib.KindPrimitive, Agent: settings.VMAgent, Params: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "disk", Value: "a"}}}}},
		}}}
		c.sessions["far"] = &session{remote: true}
		a := &transition.Action{Node: "far", Resource: "vm", Agent: settings.VMAgent, Params: map[string]string{"disk": "a"}}
		change(a)
		c.inheritMigrations(SessionUp{Node: "far", Inventory: &outcome.Inventory{Active: []outcome.Held{{Resource: "vm", Migration: a}}}})
		if accepted := len(c.definitions.migrating) > 0; accepted != (name == "as configured") {
			t.Errorf("%s: accepted is %v", name, accepted)
		}
	}
}
