package cib

import (
	"slices"

	"paceline/agent/sys/lists"
)

// The usual orders of the children of an alert and of its selection.
var (
	alertOrder  = []string{"meta_attributes", "instance_attributes", "select", "recipient"}
	selectOrder = []string{"select_attributes", "select_fencing", "select_nodes", "select_resources"}
)

// SetOrder records the order of the child elements if it is not the default.
func (a *Alert) SetOrder(tags []string) {
	selected := false
	a.Order = customOrder(lists.WithoutFunc(tags, func(tag string) bool {
		again := selected && tag == "select"
		selected = selected || tag == "select"
		return again
	}), alertOrder)
}

// SetOrder records the order of the child elements if it is not the default.
func (s *AlertSelect) SetOrder(tags []string) {
	var once []string
	for _, tag := range tags {
		once = lists.AppendNew(once, tag)
	}
	s.Order = customOrder(once, selectOrder)
}

// customOrder returns the known tags, or nil if they are in the default order.
func customOrder(tags, usual []string) []string {
	tags = slices.DeleteFunc(tags, func(tag string) bool { return !slices.Contains(usual, tag) })
	if slices.IsSortedFunc(tags, func(a, b string) int { return slices.Index(usual, a) - slices.Index(usual, b) }) {
		return nil
	}
	return tags
}
