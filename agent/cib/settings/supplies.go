package settings

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/fencing"
)

// Only the topology shows that a device may switch one of several power supplies: it shares a level with others. Such a device is joined.
// It proves nothing by itself, and a change that makes the cluster forget that needs confirmation.

// ConfirmsAlone reports whether the levels of a node let a device confirm its fencing without another one.
func ConfirmsAlone(levels [][]string, device string) bool {
	return levels == nil || hasLevel(levels, device)
}

func hasLevel(levels [][]string, devices ...string) bool {
	return slices.ContainsFunc(levels, func(l []string) bool { return slices.Equal(l, devices) })
}

// topologies returns the levels of each node and of each target as written, which may match no node yet, and the joined devices.
func topologies(c *cib.CIB) (all map[string][][]string, joined []string) {
	all = map[string][][]string{}
	for _, l := range c.Configuration.Topology {
		target := l.Target + l.TargetPattern + l.TargetAttribute + "=" + l.TargetValue
		all[target] = append(all[target], l.Devices)
	}
	for _, n := range c.Configuration.Nodes {
		all[n.Uname] = Levels(c, n.Uname)
	}
	for _, levels := range all {
		for i, l := range levels { // as the fencer uses it, each device once
			levels[i] = lists.SortUnique(slices.Clone(l))
		}
		joined = union(joined, slices.DeleteFunc(slices.Concat(levels...), func(id string) bool { return hasLevel(levels, id) }))
	}
	return all, joined
}

// markWithoutLevel keeps joined devices from a node that several of them list, and that has no level: either would confirm alone. A disabled
// device counts as listing every node.
func markWithoutLevel(c *cib.CIB, devices []fencing.Device) {
	levels, joined := topologies(c)
	for _, n := range c.Configuration.Nodes {
		related := len(joined) - lists.Count(devices, func(d fencing.Device) bool { return slices.Contains(joined, d.ID) && !Lists(d, n.Uname) })
		for i, d := range devices {
			if related > 1 && slices.Contains(joined, d.ID) && levels[n.Uname] == nil {
				markUnsafe(&devices[i], n.Uname, d.ID+" may control only one power supply, because it shares a fencing level: add "+n.Uname+" to fencing_topology")
			}
		}
	}
}

// Separated returns the devices of the shared levels that a change shrinks or takes from a node, and those that are joined only before it.
func Separated(old, next *cib.Configuration) []string {
	before, ids := topologies(&cib.CIB{Configuration: *old})
	after, joined := topologies(&cib.CIB{Configuration: *next})
	ids = lists.Without(ids, joined...)
	for target, levels := range after {
		for _, was := range before[target] {
			shrunk := func(l []string) bool {
				return len(l) < len(was) && lists.Overlap(was, l) && !hasLevel(before[target], l...)
			}
			if len(was) > 1 && !lists.Overlap(was, slices.Concat(levels...)) || slices.ContainsFunc(levels, shrunk) {
				ids = append(ids, was...)
			}
		}
	}
	return lists.Filter(DeviceIDs(next), func(id string) bool { return slices.Contains(ids, id) })
}
