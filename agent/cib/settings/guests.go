package settings

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
)

// Guest is the committed state of the resource that contains a guest node.
type Guest struct {
	Container string // the resource
	Port      string // of the daemon inside
	Host      string // a node on which the container is active; empty: none is known
	// HostAttributes says that agents inside keep their attributes on Host (container-attribute-target=host).
	HostAttributes bool
	// Failing says that the container has failed, or that its host is lost.
	Failing bool
	// Ended says that the container is recorded as stopped everywhere. An operator may have moved it since.
	Ended bool
}

// guests lists the guest nodes of a primitive: the one that it contains, or the replicas of its bundle.
func (s *Settings) guests(r *cib.Resource, ancestors []*cib.Resource) []RemoteNode {
	if len(ancestors) > 0 && ancestors[0].Bundle != nil {
		target, _ := s.Meta(r, ancestors, "container-attribute-target")
		return replicas(ancestors[0], target == "host")
	}
	name, _ := s.Value(r.Meta, "remote-node")
	if name == "" || name == r.ID || len(ancestors) > 0 && ancestors[0].Kind != cib.KindGroup {
		return nil
	}
	host, _ := s.Meta(r, ancestors, "remote-addr")
	port, _ := s.Meta(r, ancestors, "remote-port")
	port = cmp.Or(port, remotePort)
	return []RemoteNode{{Name: name, Address: hostPort(cmp.Or(host, name), port), Guest: &Guest{Container: r.ID, Port: port}}}
}

// InFormerContainer reports whether a guest node still runs inside another resource than its configured container, as after a rename. It
// then counts as no longer configured, so that its resources are stopped, and not taken for lost with a container that has yet to start.
func InFormerContainer(c *cib.CIB, guest, container string) bool {
	st := c.NodeState(guest)
	former := facts.Container.Of(st)
	if former == "" || former == container {
		return false
	}
	if !InMembership(st) && !slices.ContainsFunc(st.Resources, func(h *cib.ResourceHistory) bool { return !Inactive(h) }) {
		return false
	}
	return slices.ContainsFunc(c.Status.Nodes, func(host *cib.NodeState) bool {
		return slices.ContainsFunc(host.Resources, func(h *cib.ResourceHistory) bool { return h.ID == former && !Inactive(h) })
	})
}

// replicas lists the guest nodes of a bundle. Those without an address of their own are reached at their host, and have none yet.
func replicas(bundle *cib.Resource, hostAttributes bool) []RemoteNode {
	b, network := bundle.Bundle, map[string]string{}
	if b.Network != nil {
		network = ByName(b.Network.Options)
	}
	port := cmp.Or(network["control-port"], remotePort)
	address, _ := netip.ParseAddr(network["ip-range-start"]) // not valid where there is none
	count, _, _ := BundleSize(b)
	out := make([]RemoteNode, count)
	for i := range out {
		out[i].Name = fmt.Sprintf("%s-%d", bundle.ID, i)
		out[i].Guest = &Guest{Container: fmt.Sprintf("%s-%s-%d", bundle.ID, b.Runtime, i), Port: port, HostAttributes: hostAttributes}
		if address.IsValid() {
			out[i].Address, address = hostPort(address.String(), port), address.Next()
		}
	}
	return out
}

// replicasMax bounds the replicas of a bundle.
const replicasMax = 10000

// BundleSize returns how many replicas a bundle has, how many of them are promoted, and how many a node may have.
func BundleSize(b *cib.Bundle) (replicas, promoted, perHost int) {
	options := ByName(b.Options)
	number := func(text string) int {
		n, _ := strconv.Atoi(text) // an invalid number counts as unset
		return n
	}
	promoted = number(cmp.Or(options["promoted-max"], options["masters"]))
	if replicas = number(options["replicas"]); replicas < 1 {
		replicas = max(1, promoted)
	}
	return min(replicas, replicasMax), promoted, max(1, number(options["replicas-per-host"]))
}

// ByName returns attributes as a map.
func ByName(list []cib.Attr) map[string]string {
	out := map[string]string{}
	for _, a := range list {
		out[a.Name] = a.Value
	}
	return out
}

// fillContainerStates sets the state of each guest from the history of its container.
func fillContainerStates(c *cib.CIB, nodes []RemoteNode) {
	guests, remote := map[string]*Guest{}, map[string]bool{}
	for _, n := range nodes {
		if remote[n.Name] = true; n.Guest != nil {
			n.Guest.Ended, guests[n.Guest.Container] = true, n.Guest
		}
	}
	if len(guests) == 0 {
		return
	}
	members, told := 0, map[*Guest]int{} // members that may run resources, and how many have a history of the container
	for _, st := range c.Status.Nodes {
		there := InMembership(st)
		member := !remote[st.Uname] && (there || st.Expected == "member")
		if member {
			members++
		}
		for _, h := range st.Resources {
			if g := guests[h.ID]; g != nil {
				if active, failed := connected(h); active && !isObsolete(c, st, h) {
					g.Host, g.Failing = st.Uname, g.Failing || failed || !there
				}
				if g.Ended = g.Ended && (Inactive(h) || isObsolete(c, st, h)); member {
					told[g]++
				}
			}
		}
	}
	for i, n := range nodes {
		if g := n.Guest; g != nil {
			// It may be running where it has no history, unless it has ended before, or was removed: then its history is deleted after its stop.
			st := c.NodeState(n.ID)
			ended := st != nil && st.InCCM == "false" && len(st.Resources) == 0
			g.Ended = g.Ended && (ended || told[g] == members || isNeverProbed(c, g.Container) || n.Former && c.Configuration.Resource(g.Container) == nil)
			if n.Address == "" && g.Host != "" {
				nodes[i].Address = hostPort(g.Host, g.Port)
			}
		}
	}
}

// isNeverProbed reports whether the configuration may explain every missing history of a resource, because none was deleted.
func isNeverProbed(c *cib.CIB, id string) bool {
	limited := slices.ContainsFunc(c.Configuration.Constraints, func(k *cib.Constraint) bool {
		return k.Location != nil && cmp.Or(k.Location.Discovery, "always") != "always"
	})
	return (limited || !Of(&c.Configuration).OptionTrue("enable-startup-probes", true)) &&
		!slices.ContainsFunc(c.Status.Nodes, func(st *cib.NodeState) bool {
			return facts.KnownCall.For(id).Has(st) && instance.History(st, id) == nil
		})
}

// Inactive reports whether a history ends with a clean stop or with a probe that found nothing, or has only monitors that found nothing.
func Inactive(h *cib.ResourceHistory) bool {
	other := func(op *cib.OpRecord) bool {
		return (op.Operation != "monitor" || op.RC != "7") && !instance.IsStaleMark(op)
	}
	return len(h.Ops) > 0 && !slices.ContainsFunc(h.Ops, other) || slices.ContainsFunc(h.Ops, func(op *cib.OpRecord) bool {
		return op.ID == h.ID+"_last_0" && (op.Operation == "stop" && op.RC == "0" || op.Operation == "monitor" && instance.StateAfter(op) == instance.Stopped)
	})
}
