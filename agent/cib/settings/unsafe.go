package settings

import (
	"fmt"
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/fencing"
)

// Conflict is one machine that fencing devices would act on for several nodes. For all but one of them it is the wrong machine, and the
// configuration does not say for which: the devices are used for none.
type Conflict struct {
	Devices, Nodes []string
	Text, Hint     string

	uses []use
}

// use is a device, by its index, as the way to fence one node.
type use struct {
	device int
	node   string
}

// Conflicts returns the conflicts among the configured devices. scopes has the fencing.Scope of each agent of which it is known.
func Conflicts(c *cib.CIB, scopes map[string]string) []Conflict {
	return conflicts(c, configuredDevices(c, scopes))
}

// AgentScope returns the scope of a fence agent that has these parameters.
func AgentScope(agent string, parameters []string) string {
	return string(fencing.ScopeOf(agent, parameters))
}

func conflicts(c *cib.CIB, devices []fencing.Device) []Conflict {
	levels, _ := topologies(c)
	var keys []string
	uses, names := map[string][]use{}, map[string]string{}
	for i, d := range devices {
		if d.Scope == "" || d.Scope == fencing.Plugs && d.Params["plug"]+d.Params["port"]+d.Params["pcmk_host_map"] == "" {
			continue // each node is its own plug
		}
		for _, node := range usedFor(c, d, levels) {
			key, name := fencing.Controlled(d, node)
			if key == "" {
				continue
			}
			if uses[key] == nil {
				keys, names[key] = append(keys, key), name
			}
			uses[key] = append(uses[key], use{i, node})
		}
	}
	var out []Conflict
	for _, key := range keys {
		k := Conflict{uses: uses[key]}
		for _, u := range k.uses {
			k.Devices, k.Nodes = append(k.Devices, devices[u.device].ID), append(k.Nodes, u.node)
		}
		if k.Devices, k.Nodes = slices.Compact(k.Devices), lists.SortUnique(k.Nodes); len(k.Nodes) > 1 {
			k.describe(devices[k.uses[0].device], names[key])
			out = append(out, k)
		}
	}
	return out
}

func (k *Conflict) describe(first fencing.Device, machine string) {
	k.Text = fmt.Sprintf("%s would fence %s through %s, which controls only one machine", strings.Join(k.Devices, " and "), strings.Join(k.Nodes, " and "), machine)
	k.Hint = "give each node its own address or plug: `paceline configure edit " + strings.Join(k.Devices, " ") + "`"
	if len(k.Devices) == 1 && fencing.Fixed(first) {
		k.Hint = "configure one device per node, and list only that node in its pcmk_host_list: `paceline configure edit " + first.ID + "`"
	}
}

// usedFor lists the nodes for which a fencing would use the device: it lists them, their topology names it if they have one, and another
// node may run it.
func usedFor(c *cib.CIB, d fencing.Device, levels map[string][][]string) []string {
	static := fencing.HostCheck(d) == fencing.StaticList
	listed := listedNodes(d)
	var out []string
	for _, n := range c.Configuration.Nodes {
		if static && !containsNode(listed, n.Uname) {
			continue
		}
		named := levels[n.Uname] == nil || slices.Contains(slices.Concat(levels[n.Uname]...), d.ID)
		if named && slices.ContainsFunc(c.Configuration.Nodes, func(by *cib.Node) bool {
			return by != n && by.Type != cib.NodeRemote && !slices.Contains(d.Banned, by.Uname)
		}) {
			out = append(out, n.Uname)
		}
	}
	return out
}

// NeedsSBD reports whether a fence device relies on the sbd daemon.
func NeedsSBD(c *cib.CIB) bool {
	s := Of(&c.Configuration)
	return slices.ContainsFunc(c.Primitives(), func(r *cib.Resource) bool { return s.Agent(r).Type == cib.SBDAgent })
}

// markWithoutWatcher keeps fence_sbd from the nodes that report that they have no sbd watcher. The agent only writes a message to a disk,
// and confirms the fencing whether anything reads it or not. A node without a report, such as one of an older release, is fenced by it.
func markWithoutWatcher(c *cib.CIB, devices []fencing.Device) {
	for i, d := range devices {
		if d.Agent != cib.SBDAgent {
			continue
		}
		for _, st := range c.Status.Nodes {
			if st.Software().SBDWatcher == cib.SoftwareAbsent {
				markUnsafe(&devices[i], st.Uname, d.ID+" ("+cib.SBDAgent+") needs the sbd daemon on the node to be fenced, and none is reported there")
			}
		}
	}
}

func markUnsafe(d *fencing.Device, node, why string) {
	if d.Unsafe == nil {
		d.Unsafe = map[string]string{}
	}
	d.Unsafe[node] = why
}
