package ocftools

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/beevik/etree"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/resources/extension"
)

// resources lists the configured and orphaned resources in order.
func (m *monCall) resources(s *api.Status, c *cib.CIB) *etree.Element {
	list := element("resources")
	unique := numbered(&c.Configuration)
	m.hosts = nil
	for _, n := range s.Nodes {
		if n.Role != api.RoleWitness {
			m.hosts = append(m.hosts, n.Name)
		}
	}
	for _, r := range s.Resources {
		asked := func(k api.Resource) bool { return k.ID == m.resource || tagged(c, m.resource, k.ID) }
		if m.resource != "" && !asked(r) && !slices.ContainsFunc(extension.Primitives(r.Children...), asked) {
			continue
		}
		addAll(list, m.member(r, s, c, unique, 1))
	}
	return list
}

// tagged reports whether a tag includes an object.
func tagged(c *cib.CIB, tag, id string) bool {
	return slices.ContainsFunc(c.Configuration.Tags, func(t cib.Tag) bool { return t.ID == tag && slices.Contains(t.Refs, id) })
}

// member describes a resource. A primitive has one element per instance, including stopped ones up to wanted.
func (m *monCall) member(r api.Resource, s *api.Status, c *cib.CIB, unique map[string]bool, wanted int) []*etree.Element {
	var e *etree.Element
	switch r.Kind {
	case "primitive":
		return m.instances(r, s, unique[r.ID], wanted)
	case "clone":
		if wanted = len(m.hosts); c.Resource(r.ID) != nil {
			if v, ok := valueIn("clone-max", c.Resource(r.ID).Meta); ok {
				if n, err := strconv.Atoi(v); err == nil {
					wanted = n
				}
			}
		}
		e = element("clone", "id", r.ID, "multi_state", r.Promotable, "unique", uniqueIn(r, unique), "managed", r.Managed,
			"disabled", r.Disabled, "failed", r.Failed, "failure_ignored", "false", unless(r.TargetRole == "", "target_role"), r.TargetRole)
		if len(r.Children) == 1 && r.Children[0].Kind == "group" {
			r.Children, wanted = groupInstances(r.Children[0], uniqueIn(r, unique), wanted), 1
		}
	case "group":
		e = element("group", "id", r.ID, "number_resources", len(r.Children), "managed", r.Managed,
			"disabled", r.Disabled)
	default:
		runtime, image := "unknown", ""
		if b := c.Resource(r.ID); b != nil && b.Bundle != nil {
			runtime, image = b.Bundle.Runtime, settings.ByName(b.Bundle.Options)["image"]
		}
		e = element("bundle", "id", r.ID, "type", runtime, "image", image, "unique", "false", "managed", r.Managed, "failed", r.Failed)
		for i, k := range r.Children {
			replica := addElement(e, "replica", "id", i)
			addAll(replica, m.member(k, s, c, unique, 1))
		}
		return []*etree.Element{e}
	}
	for _, k := range r.Children {
		addAll(e, m.member(k, s, c, unique, wanted))
	}
	return []*etree.Element{e}
}

// groupInstances divides a cloned group into one group for each instance of the clone, including stopped ones up to wanted.
func groupInstances(group api.Resource, unique bool, wanted int) []api.Resource {
	nodes := activeNodes(group, false)
	out := make([]api.Resource, max(wanted, len(nodes)))
	for i := range out {
		suffix := ":" + strconv.Itoa(i)
		out[i] = group
		out[i].ID, out[i].Children = group.ID+suffix, nil
		for _, k := range group.Children {
			k.ID += unless(!unique, suffix)
			k.Instances = lists.WithoutFunc(k.Instances, func(in api.Instance) bool {
				return unique && in.Name != k.ID || !unique && slices.Index(nodes, in.Node) != i
			})
			out[i].Children = append(out[i].Children, k)
		}
	}
	return out
}

func uniqueIn(r api.Resource, unique map[string]bool) bool {
	return slices.ContainsFunc(extension.Primitives(r.Children...), func(k api.Resource) bool { return unique[k.ID] })
}

// instances describes the instances of a primitive. Only those of unique clones have numbers.
func (m *monCall) instances(r api.Resource, s *api.Status, unique bool, wanted int) []*etree.Element {
	var out []*etree.Element
	taken := map[string]bool{}
	for _, in := range r.Instances {
		id := r.ID
		if unique {
			id = in.Name
		}
		taken[id] = true
		if m.node == "" || in.Node == m.node {
			out = append(out, m.instance(r, &in, id, s))
		}
	}
	for i := 0; len(r.Instances) < wanted && i < wanted && len(taken) < wanted; i++ {
		id := r.ID
		if unique {
			if id = fmt.Sprintf("%s:%d", r.ID, i); taken[id] {
				continue
			}
		} else if i >= wanted-len(r.Instances) {
			break
		}
		if m.node == "" {
			out = append(out, m.instance(r, nil, id, s))
		}
	}
	return out
}

// instance describes an instance, or a stopped one for nil. Agents match these lines with patterns that depend on the order of the
// attributes.
func (m *monCall) instance(r api.Resource, in *api.Instance, id string, s *api.Status) *etree.Element {
	role, active, failed := "Stopped", false, false
	if in != nil {
		role, active, failed = in.State(), in.Role != "Stopped", in.Failed
	}
	e := element("resource", "id", id, "resource_agent", r.Agent, "role", role, unless(r.TargetRole == "", "target_role"), r.TargetRole,
		"active", active, "orphaned", r.Orphan, "blocked", r.Blocked != "",
		"managed", r.Managed, "failed", failed, "failure_ignored", "false", "nodes_running_on", count(active))
	if in != nil {
		node := cmp.Or(extension.FindNode(s.Nodes, in.Node), &api.Node{})
		addElement(e, "node", "name", in.Node, "id", node.ID, "cached", "true")
	}
	return e
}

// numbered lists the primitives of unique clones, whose instances have numbers.
func numbered(c *cib.Configuration) map[string]bool {
	out := map[string]bool{}
	for r, parent := range c.Walk() { // parents come first
		v, _ := valueIn("globally-unique", r.Meta)
		if parent != nil && out[parent.ID] || r.Kind == cib.KindClone && settings.True(v, false) {
			out[r.ID] = true
		}
	}
	return out
}

// attributes lists node attributes, except internal ones. Transient values override permanent ones.
func (m *monCall) attributes(c *cib.CIB) *etree.Element {
	list := element("node_attributes")
	for _, n := range c.Configuration.Nodes {
		values := map[string]string{}
		for _, s := range slices.Concat(n.Attributes, stateOf(c, n.ID).Attributes) {
			for _, p := range s.Pairs {
				own := strings.HasPrefix(p.Name, "fail-count-") || strings.HasPrefix(p.Name, "last-failure-") || strings.HasPrefix(p.Name, "#")
				if !own && s.Rule == nil {
					values[p.Name] = p.Value
				}
			}
		}
		if len(values) == 0 || filteredOut(m.node, n.Uname) {
			continue
		}
		e := addElement(list, "node", "name", n.Uname)
		for _, name := range lists.SortedKeys(values) {
			addElement(e, "attribute", "name", name, "value", values[name])
		}
	}
	return list
}

// stateOf returns the state of a node, which is empty if the node never joined.
func stateOf(c *cib.CIB, id string) *cib.NodeState {
	return cmp.Or(c.NodeState(id), &cib.NodeState{})
}
