package status

import (
	"fmt"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/resources"
)

// Readdressed describes the remote and guest nodes whose new address is a risk. The resources of a connected node keep running while the
// cluster reconnects, so a mistyped address looks like a failure of the node. Unmanaged resources may stay behind on another machine.
func (p Preview) Readdressed() []string {
	before := map[string]string{}
	for _, r := range settings.RemoteNodes(&cib.CIB{Configuration: *p.Old}) {
		before[r.Name] = r.Address
	}
	if len(before) == 0 {
		return nil
	}
	var out []string
	active, wanted, configured := bases(p.Before.Active), bases(p.After.Wanted), p.Next.ResourcesByID()
	for _, a := range p.Before.Actions {
		if a.Operation == resources.Start || a.Operation == resources.Stop { // a connection that keeps failing is being corrected
			delete(active, a.Resource)
		}
	}
	for _, r := range settings.RemoteNodes(&cib.CIB{Configuration: *p.Next}) {
		connection, recovery := r.Name, "it is fenced"
		switch {
		case r.Guest != nil: // a bundle's container is not among the resources: it is re-created with its address
			connection, recovery = r.Guest.Container, r.Guest.Container+" is restarted"
		case !canFence(p.Next):
			recovery = "its resources stop"
		}
		was, known := before[r.Name]
		if !known || was == r.Address || configured[connection] == nil {
			continue
		}
		if left := p.unmanagedOn(r.Name); len(left) > 0 && r.Guest == nil {
			out = append(out, fmt.Sprintf("%s may still run on %s at %s, and is not managed: if %s is another machine, first have it stopped or fence %[2]s, "+
				"and only then change the address and the fence device, or it can run twice", List(left), r.Name, was, r.Address))
		} else if active[connection] && wanted[connection] {
			out = append(out, fmt.Sprintf("%s would be reconnected at %s instead of %s: if it does not respond there, %s", r.Name, r.Address, was, recovery))
		}
	}
	return out
}

// unmanagedOn lists the primitives that are active on a node, and that the cluster does not stop.
func (p Preview) unmanagedOn(node string) []string {
	active := bases(lists.WithoutFunc(p.Before.Active, func(at Placement) bool { return at.Node != node }))
	return lists.WithoutFunc(settings.Unmanaged(&cib.CIB{Configuration: *p.Next}, node), func(id string) bool { return !active[id] })
}
