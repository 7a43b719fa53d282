package status

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// Alone is the state of a node that runs the resources that are safe to duplicate without a coordinator.
type Alone struct {
	State    *cib.CIB // as this node sees it
	Declared []string
	Active   []string // those of Declared that are active on this node
	// Waiting says, by resource, why this node does not take it over. Conflicts says who else responds for one that it holds.
	Waiting, Conflicts map[string]string
}

// withAlone replaces the committed placements of the declared resources by what this node runs. What its peer runs is unknown.
func withAlone(active []Placement, live Live) []Placement {
	if live.Alone == nil {
		return active
	}
	active = lists.WithoutFunc(active, func(p Placement) bool { return slices.Contains(live.Alone.Declared, BaseID(p.Resource)) })
	for _, id := range live.Alone.Active {
		active = append(active, Placement{Resource: id, Node: live.Node, Role: "Started"})
	}
	return active
}

// pairFaults lists the declarations that are not allowed.
func pairFaults(c *cib.CIB) []api.Problem {
	var out []api.Problem
	for _, f := range settings.PairOf(c).Faults {
		out = append(out, api.Problem{
			Name: "unsafe-to-duplicate", Severity: api.SeverityError, Object: "primitive " + strconv.Quote(f.Resource), Attribute: settings.DuplicateMeta,
			What: f.Resource + " cannot be " + settings.DuplicateMeta + ": " + f.Why, Hint: f.Hint,
		})
	}
	return out
}

// pairProblems says what a pair guarantees, and what a node does while it is alone.
func pairProblems(p settings.Pair, live Live) []api.Problem {
	var out []api.Problem
	add := appendTo(&out)
	switch {
	case p.Active():
		add("fencing-off", api.SeverityWarning, "", fmt.Sprintf("fencing is disabled, and a node without quorum runs %s on its own (%s). "+
			"Not guaranteed: while the nodes cannot reach each other, both may hold an address. "+
			"Guaranteed: one holder remains when they reconnect, and the configuration never diverges. No other resource fails over without quorum",
			List(p.IDs()), settings.DuplicateMeta), "")
	case p.Ignored != "":
		add("duplicate-ignored", api.SeverityWarning, "", settings.DuplicateMeta+" has no effect, because "+p.Ignored+": resources fail over only with quorum", "")
	}
	a := live.Alone
	if a == nil {
		return out
	}
	runs := cmp.Or(List(a.Active), "nothing")
	add("running-alone", api.SeverityWarning, live.Node, fmt.Sprintf("%s has no coordinator and runs %s from the last committed configuration, "+
		"which is read-only; what its peer runs is unknown", live.Node, runs), "bring the peer back, or repair the network")
	for _, id := range lists.SortedKeys(a.Waiting) {
		add("running-alone", api.SeverityWarning, id, fmt.Sprintf("%s does not take over %s: %s", live.Node, id, a.Waiting[id]), "")
	}
	for _, id := range lists.SortedKeys(a.Conflicts) {
		add("running-alone", api.SeverityError, id, fmt.Sprintf("%s runs %s, but %s too", live.Node, id, a.Conflicts[id]),
			"check that pacelined runs on the peer, and that no other host has the address")
	}
	return out
}
