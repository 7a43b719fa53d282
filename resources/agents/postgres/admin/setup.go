package admin

import (
	"fmt"
	"maps"
	"slices"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/resources/cluster"
	"paceline/resources/extension"
)

// setup is what the instance of a replicated service on one node reports about its configuration.
type setup struct {
	cluster.Setup
	node string
}

// reportedSetup reads the attribute that an instance set.
func reportedSetup(ns *cib.NodeState, resource string) (cluster.Setup, bool) {
	return cluster.ParseSetup(extension.Transient(ns, cluster.SetupOf+resource))
}

// forEachSetup calls do for each primitive of a promotable clone, with the reports of the online nodes.
func forEachSetup(c *cib.CIB, st *api.Status, do func(clone, primitive string, all []setup)) {
	for _, d := range st.Data {
		for _, p := range c.Configuration.Resource(d.Resource).Children {
			var all []setup
			for _, n := range st.Nodes {
				if s, ok := reportedSetup(c.NodeState(n.ID), p.ID); ok && n.Online {
					all = append(all, setup{s, n.Name})
				}
			}
			do(d.Resource, p.ID, all)
		}
	}
}

// byText calls do for each distinct text in the reports, with the nodes that report it.
func byText(all []setup, texts func(setup) []string, do func(text, nodes string)) {
	nodes := map[string][]string{}
	for _, s := range all {
		for _, text := range texts(s) {
			nodes[text] = append(nodes[text], s.node)
		}
	}
	for _, text := range slices.Sorted(maps.Keys(nodes)) {
		do(text, extension.List(nodes[text]))
	}
}

// problems lists the settings of replicated services that void the guarantee or are invalid, and incomplete archives.
func problems(in extension.Input) (out []api.Problem) {
	forEachSetup(in.CIB, in.Status, func(clone, primitive string, all []setup) {
		out = append(out, archiveProblems(in, clone, primitive)...)
		byText(all, func(s setup) []string { return s.Unsafe }, func(text, nodes string) {
			out = append(out, api.Problem{Name: "data-unsafe", Severity: api.SeverityWarning, Object: clone,
				What: fmt.Sprintf("%s can lose acknowledged writes: %s on %s", clone, text, nodes),
				Hint: "remove the setting and reload the server; a session that can afford the loss may set it for itself"})
		})
		byText(all, func(s setup) []string { return s.Rejected }, func(text, nodes string) {
			out = append(out, api.Problem{Name: "data-setting-invalid", Severity: api.SeverityError, Object: clone,
				What: fmt.Sprintf("part of the configuration of %s is not in effect on %s: %s", clone, nodes, text),
				Hint: "correct it before the next restart; `paceline configure show " + primitive + "` shows the parameters"})
		})
	})
	return out
}
