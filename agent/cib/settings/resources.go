package settings

import (
	"slices"
	"strings"

	"paceline/agent/cib"
)

// Agent returns the agent of a primitive, from its template if it names none itself.
func (s *Settings) Agent(r *cib.Resource) cib.Agent {
	if t := s.c.Template(r.Template); t != nil && r.Agent.Type == "" {
		return t.Agent
	}
	return r.Agent
}

// Params returns the parameters of a primitive: its own, then its template's.
func (s *Settings) Params(r *cib.Resource) map[string]string {
	if t := s.c.Template(r.Template); t != nil {
		return s.Values(r.Params, t.Params)
	}
	return s.Values(r.Params)
}

// Meta looks up a meta attribute in the resource, its template, its ancestors from the parent up, and rsc_defaults.
func (s *Settings) Meta(r *cib.Resource, ancestors []*cib.Resource, name string) (value string, ok bool) {
	if v, ok := s.Value(r.Meta, name); ok {
		return v, true
	}
	if t := s.c.Template(r.Template); t != nil && r.Kind == cib.KindPrimitive {
		if v, ok := s.Value(t.Meta, name); ok {
			return v, true
		}
	}
	for _, a := range ancestors {
		if v, ok := s.Value(a.Meta, name); ok {
			return v, true
		}
	}
	return s.Value(s.c.RscDefaults, name)
}

// MetaTrue reads a boolean meta attribute through all levels.
func (s *Settings) MetaTrue(r *cib.Resource, ancestors []*cib.Resource, name string, def bool) bool {
	v, _ := s.Meta(r, ancestors, name)
	return True(v, def)
}

// Stopped says whether target-role keeps a resource stopped, at whatever level.
func (s *Settings) Stopped(r *cib.Resource, ancestors []*cib.Resource) bool {
	v, _ := s.Meta(r, ancestors, "target-role")
	return strings.EqualFold(v, "stopped")
}

// Managed says whether the cluster starts and stops a resource, as far as its own levels decide: neither maintenance nor
// is-managed=false holds for it. Maintenance of the cluster and of nodes comes on top.
func (s *Settings) Managed(r *cib.Resource, ancestors []*cib.Resource) bool {
	return s.MetaTrue(r, ancestors, "is-managed", true) && !s.MetaTrue(r, ancestors, "maintenance", false)
}

// Maintenance says whether the whole cluster is in maintenance (maintenance-mode).
func (s *Settings) Maintenance() bool { return s.OptionTrue("maintenance-mode", false) }

// NodeAttribute returns a node attribute; a transient value overrides a permanent one. n and st may be nil.
func (s *Settings) NodeAttribute(n *cib.Node, st *cib.NodeState, name string) (value string, ok bool) {
	if st != nil {
		if v, ok := s.Value(st.Attributes, name); ok {
			return v, true
		}
	}
	if n != nil {
		return s.Value(n.Attributes, name)
	}
	return "", false
}

// NodeTrue reads a boolean attribute of a node, false by default.
func (s *Settings) NodeTrue(n *cib.Node, st *cib.NodeState, name string) bool {
	v, _ := s.NodeAttribute(n, st, name)
	return True(v, false)
}

// AnyInMaintenance reports whether one of the nodes has the attribute maintenance.
func (s *Settings) AnyInMaintenance(c *cib.CIB, nodes ...string) bool {
	return slices.ContainsFunc(nodes, func(name string) bool { return s.NodeTrue(c.NodeByName(name), c.NodeState(name), "maintenance") })
}

// Unmanaged returns the IDs of the primitives that must not be started or stopped on a node, in document order: the cluster, the node, the
// member that connects it, the resource or an ancestor is in maintenance or unmanaged. It is never nil. With an empty node, node maintenance
// is ignored. The containers and addresses of bundles follow, then the connections to the guests in any of these, and in
// cluster or node maintenance, the renamed or deleted resources in the node's history.
func Unmanaged(c *cib.CIB, node string) []string {
	ids, _ := unmanaged(c, node)
	return ids
}

// unmanaged also reports whether nothing is managed.
func unmanaged(c *cib.CIB, node string) (ids []string, complete bool) {
	s, out := Of(&c.Configuration), []string{}
	configured := map[string]bool{}
	all := s.Maintenance() || node != "" && s.AnyInMaintenance(c, node)
	if n := c.NodeByName(node); !all && node != "" && (n == nil || !n.IsMember()) {
		remote, _ := RemoteNodeByName(c, node)
		all = s.AnyInMaintenance(c, remote.Via...)
	}
	s.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		if configured[r.ID] = true; all || !s.Managed(r, ancestors) {
			out = append(out, r.ID)
		}
	})
	for _, r := range c.Configuration.Resources {
		for _, member := range ContainersAndAddresses(r) {
			if configured[member.ID] = true; all || !s.Managed(r, nil) {
				out = append(out, member.ID)
			}
		}
	}
	if complete = len(out) == len(configured); len(out) > 0 {
		for _, r := range RemoteNodes(c) {
			if r.Guest != nil && slices.Contains(out, r.Guest.Container) {
				out = append(out, r.Name)
			}
		}
	}
	if st := c.NodeState(node); all && st != nil {
		for _, h := range st.Resources {
			if id := cib.BaseID(h.ID); !configured[id] && h.Agent != RemoteAgent {
				out = append(out, id)
			}
		}
	}
	return out, complete
}

// Primitives calls f with every primitive and its ancestors (parent first), in document order. f must not retain the slice.
func (s *Settings) Primitives(f func(r *cib.Resource, ancestors []*cib.Resource)) {
	var walk func(list, ancestors []*cib.Resource)
	walk = func(list, ancestors []*cib.Resource) {
		for _, r := range list {
			if r.Kind == cib.KindPrimitive {
				f(r, ancestors)
				continue
			}
			walk(r.Children, append([]*cib.Resource{r}, ancestors...))
		}
	}
	walk(s.c.Resources, nil)
}
