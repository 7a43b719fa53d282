// Package summary converts a cluster state to the types of resources/cluster for native agents: nodes, active instances and configured
// resources. It has nothing that only one node knows, such as the reachability and addresses of its peers.
package summary

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler"
	"paceline/agent/services/purges"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/resources/builtin/extensions"
	"paceline/resources/cluster"
	"paceline/resources/extension"
)

// Of converts a CIB and its plan. It does not set the nodes' Heard and Address.
func Of(c *cib.CIB, plan *scheduler.Result, now time.Time) cluster.State {
	conf, config := settings.Of(&c.Configuration), extension.NewConfig(c, now)
	s := cluster.State{Nodes: []cluster.Node{}, Instances: []cluster.Instance{}, Resources: resourcesOf(c, conf, config.Params)}
	s.Tickets = ticketsOf(c, s)
	maintained := map[string]bool{}
	for _, n := range plan.Nodes {
		attribute := func(name string) string {
			value, _ := conf.NodeAttribute(c.NodeByName(n.Name), c.NodeState(n.Name), name)
			return value
		}
		maintained[n.Name] = settings.True(attribute("maintenance"), false)
		s.Nodes = append(s.Nodes, cluster.Node{
			Name: n.Name, State: n.State, Public: attribute("dns-address"), Weight: attribute("dns-weight"), Site: attribute("site"),
			Load: cmp.Or(attribute("site-weight"), attribute("#health-load")),
		})
	}
	ending, failed := endings(plan), failures(config.Outermost(), plan)
	unmanaged := lists.Set(settings.Unmanaged(c, ""))
	for _, p := range plan.Initial {
		s.Instances = append(s.Instances, cluster.Instance{
			Resource: p.Resource, Node: p.Node, Role: p.Role, Ending: ending[p], Failed: ending[p] && failed(p),
			Unmanaged: unmanaged[cluster.Base(p.Resource)] || maintained[p.Node],
		})
	}
	slices.SortFunc(s.Nodes, func(a, b cluster.Node) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(s.Instances, func(a, b cluster.Instance) int {
		return cmp.Or(cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Node, b.Node))
	})
	for _, x := range extensions.All {
		if x.Describe != nil {
			x.Describe(config, &s)
		}
	}
	return s
}

// endings returns the placements that the plan stops or demotes.
func endings(plan *scheduler.Result) map[scheduler.Placement]bool {
	out := map[scheduler.Placement]bool{}
	for _, a := range plan.Graph.Actions {
		switch a.Operation {
		case "stop":
			for _, role := range []string{"Started", "Unpromoted", "Promoted"} {
				out[scheduler.Placement{Resource: a.Resource, Node: a.Node, Role: role}] = true
			}
		case "demote":
			out[scheduler.Placement{Resource: a.Resource, Node: a.Node, Role: "Promoted"}] = true
		}
	}
	return out
}

// failures returns a predicate: has anything in the instance's outermost group or clone failed on its node?
func failures(whole map[string]string, plan *scheduler.Result) func(scheduler.Placement) bool {
	type place struct{ whole, node string }
	failed := map[place]bool{}
	for _, a := range plan.Graph.Actions {
		if a.ReasonCode == transition.ReasonFailure {
			failed[place{whole[cluster.Base(a.Resource)], a.Node}] = true
		}
	}
	return func(p scheduler.Placement) bool { return failed[place{whole[cluster.Base(p.Resource)], p.Node}] }
}

func resourcesOf(c *cib.CIB, conf *settings.Settings, params *scheduler.Parameters) []cluster.Resource {
	var out []cluster.Resource
	var add func(r *cib.Resource) (last string, addresses []netip.Addr)
	add = func(r *cib.Resource) (last string, addresses []netip.Addr) {
		own := cluster.Resource{Name: r.ID}
		switch r.Kind {
		case cib.KindPrimitive:
			last, addresses = r.ID, addressOf(conf, params, r)
			if purges.IsCache(conf.Agent(r)) {
				orders := purges.Of(c, r.ID)
				own.Purges = &orders
			}
		case cib.KindGroup, cib.KindClone:
			for _, child := range r.Children {
				l, more := add(child)
				last, addresses = l, append(addresses, more...)
			}
			own.Last = last
		default:
			return "", nil
		}
		own.Address, own.OtherFamily = firstOfEachFamily(addresses)
		out = append(out, own)
		return last, addresses
	}
	for _, r := range c.Configuration.Resources {
		add(r)
	}
	slices.SortFunc(out, func(a, b cluster.Resource) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// firstOfEachFamily returns the first address, and the first of the other family. Further ones are often in networks that clients do not use.
func firstOfEachFamily(all []netip.Addr) (first, other string) {
	if len(all) == 0 {
		return "", ""
	}
	if i := slices.IndexFunc(all, func(a netip.Addr) bool { return a.Is4() != all[0].Is4() }); i >= 0 {
		other = all[i].String()
	}
	return all[0].String(), other
}

// addressOf returns the virtual IP that a primitive manages, if any.
func addressOf(conf *settings.Settings, params *scheduler.Parameters, r *cib.Resource) []netip.Addr {
	switch a := conf.Agent(r); a.Provider + ":" + a.Type {
	case "paceline:vip", "paceline:balancer", "heartbeat:IPaddr2", "heartbeat:IPaddr":
		if ip, err := netip.ParseAddr(params.Of(r)["ip"]); err == nil {
			return []netip.Addr{ip}
		}
	}
	return nil
}
