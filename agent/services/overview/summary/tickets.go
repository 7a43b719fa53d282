package summary

import (
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/resources/cluster"
)

// ticketsOf lists the tickets that resources depend on, in constraint order. s must have its Resources set.
func ticketsOf(c *cib.CIB, s cluster.State) []cluster.Ticket {
	var out []cluster.Ticket
	add := func(ticket, resource, role string) {
		t := cluster.Ticket{Name: ticket, Held: settings.HoldsTicket(c, ticket), Resource: resource}
		if strings.EqualFold(role, "Promoted") || strings.EqualFold(role, "Master") {
			t.Role = "Promoted"
		}
		if i := slices.IndexFunc(out, func(t cluster.Ticket) bool { return t.Name == ticket }); i < 0 {
			out = append(out, t)
		} else if before, _ := s.Find(out[i].Resource); before.Address == "" {
			out[i] = t
		}
	}
	for _, k := range c.Configuration.Constraints {
		t := k.Ticket
		if t == nil {
			continue
		}
		if t.Resource != "" {
			add(t.Ticket, t.Resource, t.Role)
		}
		for _, set := range t.Sets {
			for _, id := range set.Resources {
				add(t.Ticket, id, set.Role)
			}
		}
	}
	return out
}
