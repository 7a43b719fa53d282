package parameters

import "slices"

// markSharedDevices tells the mount agent which mounts may have their device mounted on another node at the same time: by another instance,
// or by another resource. That one may be read-only, since it would still replay the journal. Only a group is proof of safety:
// resources that are merely colocated move one by one.
func markSharedDevices(list []primitive) {
	users := map[string][]primitive{}
	for _, p := range list {
		for _, params := range p.variants {
			if p.agent.Type == "mount" {
				users[params["device"]] = append(users[params["device"]], p)
			}
		}
	}
	for _, mounts := range users {
		if slices.ContainsFunc(mounts, func(p primitive) bool { return p.cloned || p.unit != mounts[0].unit }) {
			for _, p := range mounts {
				p.meta["cloned"] = "true"
			}
		}
	}
}
