package server

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/scheduler/outcome"
)

// keepMembers makes a change leave each node that has joined its ID and type, and a member or remote node its entry while it may run resources. Plans would
// otherwise overlook what runs there, or fence it. It returns a note for each node that it restores.
func (e *edit) keepMembers(c *cib.CIB) (notes []string) {
	next, err := cib.Apply(c, e.change)
	if err != nil { // outcomeOf reports it
		return nil
	}
	conf := next.Configuration
	conf.Nodes = slices.Clone(conf.Nodes)
	for _, old := range c.Configuration.Nodes {
		st, given := c.NodeState(old.ID), conf.NodeByName(old.Uname)
		switch {
		case st == nil, given == nil && (facts.Container.Has(st) || (!old.IsMember() || st.Expected != "member") && len(outcome.StillActive(st)) == 0):
			continue
		case given == nil:
			conf.Nodes = append(conf.Nodes, old)
		case given.ID == old.ID && (given.Type == old.Type || given.IsMember() && old.IsMember()):
			continue
		default:
			n := *given
			n.ID, n.Type = old.ID, old.Type
			conf.Nodes[slices.Index(conf.Nodes, given)] = &n
		}
		e.change = configureChange(&conf)
		notes = append(notes, old.Uname+" keeps its ID and type; to remove it, use `paceline cluster leave`")
	}
	return notes
}
