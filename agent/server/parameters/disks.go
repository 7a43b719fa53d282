package parameters

import (
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// diskUse says that a primitive opens a disk.
type diskUse struct {
	id, disk string
	vm       bool
}

func diskUses(list []primitive) (uses []diskUse) {
	for _, p := range list {
		agent := cib.Agent(p.agent)
		for _, disk := range settings.Disks(agent, p.variants) {
			uses = append(uses, diskUse{p.id, disk, agent == settings.VMAgent})
		}
	}
	return uses
}

// diskConflicts describes the disks that a change gives to a VM and to another VM or a mount. Nothing else keeps them apart on a SAN: a lease
// is for one VM. Mounts may share a device, as markSharedDevices decides.
func diskConflicts(old, next []primitive) (out []string) {
	known, users := lists.Set(diskUses(old)), map[string][]diskUse{}
	for _, use := range diskUses(next) {
		others := users[use.disk]
		if i := slices.IndexFunc(others, func(other diskUse) bool { return (use.vm || other.vm) && (!known[use] || !known[other]) }); i >= 0 {
			out = append(out, others[i].id+" and "+use.id+" would both write to the disk "+use.disk+", which corrupts it")
		}
		users[use.disk] = append(others, use)
	}
	return out
}
