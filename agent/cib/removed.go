package cib

import (
	"slices"
	"strings"

	"paceline/agent/sys/lists"
)

// The IDs of removed nodes are a cluster option in a set of its own, which every release can read. It is marked as kept (see KeptName), so
// that neither a rollback nor the loading of a configuration lets a removed node back in.
const (
	removedSet    = "paceline-membership"
	removedOption = "removed-node-ids"
	// removedMax bounds the list; the oldest IDs are forgotten.
	removedMax = 100
)

func (c *CIB) removedIDs() []string {
	return strings.Fields(c.Configuration.ownOption(removedSet, removedOption))
}

// MarkRemoved returns the changes that keep the node with an ID out of the cluster.
func (c *CIB) MarkRemoved(id string) []Change {
	ids := append(lists.Without(c.removedIDs(), id), id)
	return []Change{
		{SetOption: &SetOption{Set: removedSet, Name: removedOption, Value: new(strings.Join(ids[max(0, len(ids)-removedMax):], " "))}},
		{SetOption: &SetOption{Set: removedSet, Name: KeptName, Value: new(removedOption)}},
	}
}

// Removed reports whether the node with an ID was removed from the cluster. A node whose membership is recorded never counts as removed, so
// an edit of the option cannot expel a member. c may be nil.
func (c *CIB) Removed(id string) bool {
	if c == nil || !slices.Contains(c.removedIDs(), id) {
		return false
	}
	st := c.NodeState(id)
	return st == nil || st.Incarnation == ""
}
