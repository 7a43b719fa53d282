package status

import (
	"fmt"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/resources"
)

// Readdressed describes the connected remote and guest nodes whose address the change replaces. A mistyped address looks like a failure of
// the node.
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
		connection, recovery := r.Name, "its resources move, or wait for an operator"
		if r.Guest != nil { // a bundle's container is not among the resources: it is re-created with its address
			connection, recovery = r.Guest.Container, r.Guest.Container+" is restarted"
		}
		if was, known := before[r.Name]; known && was != r.Address && configured[connection] != nil && active[connection] && wanted[connection] {
			out = append(out, fmt.Sprintf("%s would be reconnected at %s instead of %s: if it does not respond there, %s", r.Name, r.Address, was, recovery))
		}
	}
	return out
}
