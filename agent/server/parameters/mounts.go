package parameters

import "slices"

// markSharedDevices tells the mount agent which mounts may have their device mounted on another node at the same time: by another instance,
// or by another resource. That one may be read-only, since it would still replay the journal. Only a group is proof of safety:
// resources that are merely colocated move one by one.
func markSharedDevices(list []primitive) {
	users := map[string][]*primitive{}
	for i, p := range list {
		for _, params := range p.variants {
			if p.agent.Type == "mount" {
				users[params["device"]] = append(users[params["device"]], &list[i])
			}
		}
	}
	for _, mounts := range users {
		var places []place
		for _, p := range mounts {
			places = append(places, p.place, place{unit: p.unit}) // a clone covers its single instance
		}
		for _, p := range mounts {
			if slices.ContainsFunc(places, func(other place) bool { return other.cloned || other != p.place }) {
				p.meta["cloned"], p.shared = "true", append(p.shared, places...)
			}
		}
	}
}

// place describes with what a primitive moves, and whether it runs on several nodes.
type place struct {
	unit   string // the ID of its group if that stops as a whole before it starts on another node, or else its own
	cloned bool   // see cluster.Definition
}
