package adopt

import (
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// carried reports whether a transient attribute describes the node or its resources. The others are a manager's own records and orders.
func carried(name string) bool {
	if strings.HasPrefix(name, "#") {
		return strings.HasPrefix(name, "#health") || name == "#node-unfenced"
	}
	return !slices.Contains([]string{"shutdown", "terminate", "probe_complete"}, name) && !strings.HasPrefix(name, api.RejectedCallPrefix)
}

func transient(c *cib.CIB, node string) map[string]string {
	values := map[string]string{}
	if st := settings.StateOf(c, node); st != nil {
		for p := range cib.Pairs(st.Attributes) {
			if carried(p.Name) && p.Value != "" {
				values[p.Name] = p.Value
			}
		}
	}
	return values
}

// AttributeChanges returns what gives the nodes in to the transient attributes that they have in from, including fail counts.
func AttributeChanges(from, to *cib.CIB, nodes []string) []api.AttributeChange {
	var out []api.AttributeChange
	for _, node := range nodes {
		want, have := transient(from, node), transient(to, node)
		for _, name := range lists.SortedKeys(want) {
			if have[name] != want[name] {
				out = append(out, api.AttributeChange{Scope: api.ScopeTransient, Node: node, Name: name, Value: new(want[name])})
			}
		}
		for _, name := range lists.SortedKeys(have) {
			if want[name] == "" {
				out = append(out, api.AttributeChange{Scope: api.ScopeTransient, Node: node, Name: name})
			}
		}
	}
	return out
}

// TicketChange is one of the actions grant, revoke, standby and activate.
type TicketChange struct{ Ticket, Action string }

// TicketChanges returns what gives the tickets in to the state that they have in from. A ticket that no constraint names has no effect,
// and is left out.
func TicketChanges(from, to *cib.CIB) []TicketChange {
	ids := from.Configuration.Tickets()
	slices.Sort(ids)
	state := func(c *cib.CIB, id string) (granted, standby bool) {
		t := settings.Ticket(c, id)
		return settings.True(t.Granted, false), settings.True(t.Standby, false)
	}
	var out []TicketChange
	for _, id := range ids {
		granted, standby := state(from, id)
		wasGranted, wasStandby := state(to, id)
		if granted != wasGranted {
			out = append(out, TicketChange{id, map[bool]string{true: "grant", false: "revoke"}[granted]})
		}
		if standby != wasStandby {
			out = append(out, TicketChange{id, map[bool]string{true: "standby", false: "activate"}[standby]})
		}
	}
	return out
}

// FailCounts returns what restores the fail counts of the online nodes, with the times of the last failures.
func FailCounts(c *cib.CIB) []api.AttributeChange {
	var nodes []string
	for _, st := range c.Status.Nodes {
		if settings.Online(st) {
			nodes = append(nodes, st.Uname)
		}
	}
	return lists.Filter(AttributeChanges(c, &cib.CIB{}, nodes), recordsFailure)
}

func recordsFailure(a api.AttributeChange) bool {
	return strings.HasPrefix(a.Name, "fail-count-") || strings.HasPrefix(a.Name, "last-failure-")
}
