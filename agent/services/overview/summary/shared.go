package summary

import (
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/resources/builtin/extensions"
	"paceline/resources/cluster"
	"paceline/resources/extension"
)

// Shared is what every node needs of a state without waiting for a plan. Its Lost has only the nodes whose loss is committed.
type Shared struct {
	cluster.Committed
	Restarting []string    `json:"restarting,omitempty"` // nodes whose daemons announced a restart
	Units      []string    `json:"units,omitempty"`      // systemd units that the configuration names, sorted
	Disabled   []string    `json:"disabled,omitempty"`   // those of Units that every node keeps disabled
	Owners     []UnitOwner `json:"owners,omitempty"`
}

// UnitOwner is a primitive that runs a systemd unit.
type UnitOwner struct {
	Resource string `json:"resource"`
	Unit     string `json:"unit"`
	Refuse   bool   `json:"refuse,omitempty"` // cib.MetaClusterStartOnly
	// Exempt is set if an operator may move it off a node in maintenance. Without Refuse, it is also set if a monitor of the role Stopped
	// watches it, or if some nodes may run the unit for their own purposes.
	Exempt bool `json:"exempt,omitempty"`
}

// limitsDiscovery reports whether a constraint may tell the cluster to ignore a primitive on some nodes. Patterns, sets and tags are not resolved.
func limitsDiscovery(c *cib.CIB, r *cib.Resource, ancestors []*cib.Resource) bool {
	return slices.ContainsFunc(c.Configuration.Constraints, func(k *cib.Constraint) bool {
		if k.Location == nil || k.Location.Discovery == "" || k.Location.Discovery == "always" {
			return false
		}
		named := c.Resource(k.Location.Resource)
		return named == nil || named == r || slices.Contains(ancestors, named)
	})
}

// SharedOf selects what the extensions share.
func SharedOf(config extension.Config) Shared {
	c := config.CIB
	of := settings.Of(&c.Configuration)
	var s Shared
	s.Params, s.Attributes = map[string]map[string]map[string]string{}, map[string]map[string]string{}
	var prefixes, named []string
	for _, x := range extensions.All {
		if x.Share.Agent.Type == "" {
			continue
		}
		for _, p := range config.Primitives(x.Share.Agent) {
			put(s.Params, p.Agent.Type, p.ID, p.Params)
		}
		if x.Share.Attributes != "" {
			prefixes = append(prefixes, x.Share.Attributes)
		}
		if x.Share.Named != nil {
			named = append(named, x.Share.Named(config)...)
		}
	}
	for _, name := range named {
		s.Attributes[name] = map[string]string{} // even without a value, so that nodes without a vote keep asking
		for _, n := range c.Configuration.Nodes {
			if value, ok := of.Value(n.Attributes, name); ok {
				put(s.Attributes, name, n.Uname, value)
			}
		}
	}
	paused := map[string]bool{}
	for _, st := range c.Status.Nodes {
		if of.NodeTrue(c.NodeByID(st.ID), st, "maintenance") {
			for _, h := range st.Resources {
				paused[h.ID] = paused[h.ID] || instance.Of(h).MayBeActive()
			}
		}
	}
	of.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		a := of.Agent(r)
		if a.Class != "systemd" && a.Class != "service" {
			return
		}
		refuse := of.MetaTrue(r, ancestors, cib.MetaClusterStartOnly, false)
		monitored := slices.ContainsFunc(r.Operations.Ops, func(op *cib.Op) bool { return op.Role == "Stopped" })
		s.Units = append(s.Units, a.Type)
		s.Owners = append(s.Owners, UnitOwner{r.ID, a.Type, refuse, paused[r.ID] || !refuse && (monitored || limitsDiscovery(c, r, ancestors))})
		if a.Class == "systemd" && of.MetaTrue(r, ancestors, cib.MetaDisableAtBoot, false) && of.Managed(r, ancestors) {
			s.Disabled = append(s.Disabled, a.Type)
		}
	})
	s.Units = lists.SortUnique(s.Units)
	s.Nodes = c.Configuration.NodeNames()
	slices.Sort(s.Nodes)
	for _, st := range c.Status.Nodes {
		if !settings.Online(st) && st.Expected != "down" {
			s.Lost = append(s.Lost, st.Uname)
		}
		if facts.Restarting(st) {
			s.Restarting = append(s.Restarting, st.Uname)
		}
		for p := range cib.Pairs(st.Attributes) {
			if slices.Contains(named, p.Name) || slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(p.Name, prefix) }) {
				put(s.Attributes, p.Name, st.Uname, p.Value)
			}
		}
	}
	return s
}

func put[V any](m map[string]map[string]V, outer, inner string, value V) {
	if m[outer] == nil {
		m[outer] = map[string]V{}
	}
	m[outer][inner] = value
}

// WithFailed counts the nodes that gossip reports as failed as lost, before anything is committed or fenced, unless they announced a
// restart.
func (s Shared) WithFailed(failed []string) cluster.Committed {
	s.Lost = slices.Clone(s.Lost)
	for _, n := range failed {
		if !slices.Contains(s.Restarting, n) {
			s.Lost = lists.AppendNew(s.Lost, n)
		}
	}
	return s.Committed
}
