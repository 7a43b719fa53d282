package vm

import (
	"cmp"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"

	"paceline/resources/cluster"
)

func identityOf(d cluster.Definition) string { return cmp.Or(d.Params["identity"], d.Name) }

func devicesOf(d cluster.Definition) layout {
	return defaultLayout(len(strings.Fields(d.Params["disk"])), len(strings.Fields(d.Params["bridge"])), hasSeed(d.Params), d.GuestNode)
}

// diskPaths returns a VM's disks in a form that can be compared. Symbolic links are not resolved, because they depend on the node.
func diskPaths(params map[string]string) []string {
	disks := strings.Fields(params["disk"])
	for i, d := range disks {
		disks[i] = path.Clean(d)
	}
	return disks
}

func bootDiskOf(d cluster.Definition) string {
	if disks := diskPaths(d.Params); len(disks) > 0 {
		return disks[0]
	}
	return ""
}

// Pins returns what a change of the machines' definitions must add to keep their PCI slots, MAC addresses and UUIDs. A new name with the boot
// disk of a name that is removed in the same change is a renamed machine.
func (*Runner) Pins(old, next []cluster.Definition) []cluster.Pin {
	before, gone := map[string]cluster.Definition{}, map[string]cluster.Definition{}
	remains := map[string]bool{}
	for _, d := range next {
		remains[d.Name] = true
	}
	for _, d := range old {
		if before[d.Name] = d; !remains[d.Name] {
			gone[bootDiskOf(d)] = d
		}
	}
	var pins []cluster.Pin
	var added []cluster.Definition
	taken := map[string]bool{}
	for _, d := range next {
		was, existed := before[d.Name]
		if !existed {
			was, existed = gone[bootDiskOf(d)]
			delete(gone, bootDiskOf(d))
		}
		switch {
		case d.Params["identity"] != "":
			taken[identityOf(d)] = true
		case existed:
			if taken[identityOf(was)] = true; identityOf(was) != d.Name {
				pins = append(pins, cluster.Pin{Machine: d.Name, Parameter: "identity", Value: identityOf(was), Why: "it keeps its UUID and MAC addresses"})
			}
		default:
			added = append(added, d)
		}
		if existed {
			pins = append(pins, slotsPin(was, d)...)
		}
	}
	for _, d := range added {
		free := d.Name
		for n := 2; taken[free]; n++ {
			free = d.Name + "#" + strconv.Itoa(n)
		}
		if taken[free] = true; free != d.Name {
			pins = append(pins, cluster.Pin{Machine: d.Name, Parameter: "identity", Value: free,
				Why: "it does not share the UUID and MAC addresses of the VM that had this name"})
		}
	}
	return pins
}

func slotsPin(was, d cluster.Definition) []cluster.Pin {
	given := d.Params["slots"]
	if given != "" && given != was.Params["slots"] { // the operator's choice
		return nil
	}
	if given == was.Params["slots"] && slices.Equal(devicesOf(was), devicesOf(d)) {
		return nil
	}
	recorded, err := parseLayout(was.Params["slots"])
	if err != nil {
		return nil
	}
	want := recorded.fit(devicesOf(was)).fit(devicesOf(d))
	current, _ := parseLayout(given) // empty, or the text that was just parsed
	if given == want.String() || len(current) == 0 && slices.Equal(want, devicesOf(d)) {
		return nil
	}
	return []cluster.Pin{{Machine: d.Name, Parameter: "slots", Value: want.String(), Why: "its devices keep their PCI slots"}}
}

// hasSeed reports whether a VM has a cloud-init disk.
func hasSeed(params map[string]string) bool { return params["seed"] != "" || params["address"] != "" }

// Conflicts describes the VMs to which a change gives the same identity, UEFI variables or address, as copying a VM's definition does.
func (*Runner) Conflicts(old, next []cluster.Definition) []string {
	before := map[string]string{}
	for _, d := range old {
		before[d.Name] = identityOf(d)
	}
	var out []string
	first := map[string]string{}
	for _, d := range next {
		id := identityOf(d)
		if other, taken := first[id]; !taken {
			first[id] = d.Name
		} else if before[other] != id || before[d.Name] != id {
			out = append(out, other+" and "+d.Name+" would have the same UUID and MAC addresses, because both have the identity "+strconv.Quote(id))
		}
	}
	return slices.Concat(out, claimConflicts(old, next), cloneConflicts(old, next))
}

// cloneConflicts describes the VMs that a change puts into a clone, as adding one to a cloned storage group does.
func cloneConflicts(old, next []cluster.Definition) []string {
	var out []string
	for _, d := range next {
		if d.Cloned && !slices.ContainsFunc(old, func(was cluster.Definition) bool { return was.Cloned && was.Name == d.Name }) {
			out = append(out, d.Name+" would be cloned, and every instance would write to the disk "+bootDiskOf(d)+
				", which corrupts it unless each node has its own")
		}
	}
	return out
}

// claims returns what a VM cannot share with another, each as the consequence of sharing it.
func claims(d cluster.Definition) []string {
	var out []string
	if nvram := d.Params["nvram"]; nvram != "" {
		out = append(out, "keep their UEFI variables in "+path.Clean(nvram))
	}
	macs, addresses := strings.Fields(strings.ToLower(d.Params["mac"])), strings.Fields(d.Params["address"])
	for i, bridge := range strings.Fields(d.Params["bridge"]) {
		if i < len(macs) {
			out = append(out, "use the MAC address "+macs[i]+" on "+bridge)
		}
		if i >= len(addresses) {
			continue
		}
		for text := range strings.SplitSeq(addresses[i], ",") {
			if p, err := netip.ParsePrefix(text); err == nil {
				out = append(out, "use the address "+p.Addr().String()+" on "+bridge)
			}
		}
	}
	return out
}

// claimConflicts describes the files and addresses that a change gives to a second VM.
func claimConflicts(old, next []cluster.Definition) []string {
	type use struct{ machine, claim string }
	before := map[use]bool{}
	for _, d := range old {
		for _, claim := range claims(d) {
			before[use{d.Name, claim}] = true
		}
	}
	var out []string
	users := map[string][]string{}
	for _, d := range next {
		for _, claim := range claims(d) {
			if i := slices.IndexFunc(users[claim], func(other string) bool { return !before[use{other, claim}] || !before[use{d.Name, claim}] }); i >= 0 {
				out = append(out, users[claim][i]+" and "+d.Name+" would both "+claim)
			}
			users[claim] = append(users[claim], d.Name)
		}
	}
	return out
}

// Risks implements extension.ChangeReviewer.
func (*Runner) Risks(c cluster.Change) []string {
	if c.Restarts {
		return []string{c.Resource + " would be rebooted"}
	}
	return nil
}
