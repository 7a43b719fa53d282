package ocftools

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
)

// cmapTool prints the keys of Corosync's database that agents read: the cluster's name and the node list. It needs no quorum, because
// fence agents call it.
func cmapTool(c *call) error {
	var exact, quiet bool
	o := commonOptions(c)
	o.bool(&exact, "g")
	o.bool(&quiet, "q")
	o.accept(noValue, "b")
	o.refused("there is no Corosync, and only the cluster's name and node list can be read: see `paceline cluster status`", "s", "p", "d", "D", "t", "T", "m", "C")
	if err := o.parse(c); err != nil {
		return err
	}
	h, err := c.health()
	if err != nil {
		return err
	}
	if h.Cluster == "" {
		return api.ErrUnconfigured
	}
	r, err := newestCIB(c.ctx, c.daemon, h)
	if err != nil {
		return err
	}
	entries, keys := cmapEntries(h, &r.CIB.Configuration), o.rest
	if len(keys) == 0 && !exact {
		keys = []string{""}
	}
	for _, key := range keys {
		if exact && !slices.ContainsFunc(entries, func(e cmapEntry) bool { return e.key == key }) {
			return fail(exitError, "there is no key %s: only totem.cluster_name and nodelist exist", key)
		}
		for _, e := range entries {
			if e.key == key || !exact && strings.HasPrefix(e.key, key) {
				c.say(unless(quiet && exact, fmt.Sprintf("%s (%s) = ", e.key, e.kind)) + e.value + "\n")
			}
		}
	}
	return nil
}

// newestCIB prefers the coordinator's state. This node's copy may lag, and still have the number of a machine that was replaced under the same
// name: fence_scsi would register one key and later remove another.
func newestCIB(ctx context.Context, d daemon, h *api.Health) (*api.CIBReply, error) {
	if n, ok := d.(*withNumbers); ok {
		d = n.daemon
	}
	if h.Quorate && h.Coordinator != "" {
		ctx, cancel := context.WithTimeout(ctx, coordinatorWait)
		defer cancel()
		if r, err := d.CIB(ctx); err == nil && r.CIB != nil {
			return r, nil
		}
	}
	return localCIB(ctx, d)
}

type cmapEntry struct{ key, kind, value string }

func cmapEntries(h *api.Health, conf *cib.Configuration) []cmapEntry {
	entries := []cmapEntry{{"totem.cluster_name", "str", h.Cluster}}
	for _, node := range conf.Nodes {
		n, ok := conf.NodeNumber(node.ID)
		if !ok || node.Type == cib.NodeRemote {
			continue
		}
		prefix := fmt.Sprintf("nodelist.node.%d.", n.Position)
		entries = append(entries, cmapEntry{prefix + "name", "str", node.Uname}, cmapEntry{prefix + "nodeid", "u32", fmt.Sprint(n.Number)},
			cmapEntry{prefix + "ring0_addr", "str", node.Uname}) // agents look a node up by its name here
		if node.Uname == h.Node {
			entries = append(entries, cmapEntry{"nodelist.local_node_pos", "u32", fmt.Sprint(n.Position)})
		}
	}
	slices.SortFunc(entries, func(a, b cmapEntry) int { return strings.Compare(a.key, b.key) })
	return entries
}
