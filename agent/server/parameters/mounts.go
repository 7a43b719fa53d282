package parameters

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// markSharedDevices tells the mount agent which mounts may have their device mounted on another node at the same time: by another instance,
// or by another resource. That one may be read-only, since it would still replay the journal.
func markSharedDevices(c *cib.Configuration, list []primitive) {
	users := map[string][]primitive{}
	for _, p := range list {
		for _, params := range p.variants {
			if p.agent.Type == "mount" {
				users[params["device"]] = append(users[params["device"]], p)
			}
		}
	}
	companions := settings.Companions(c)
	for _, mounts := range users {
		if slices.ContainsFunc(mounts, func(p primitive) bool { return p.cloned || companions(p.id) != companions(mounts[0].id) }) {
			for _, p := range mounts {
				p.meta["cloned"] = "true"
			}
		}
	}
}
