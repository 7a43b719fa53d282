package settings

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/fencing"
)

// addressing matches the parameters besides the address and the plug that say which machine a device switches.
var addressing = regexp.MustCompile(`^(ipport|switch|target|uuid|pcmk_host_argument)$|ur[il]$`)

// defaults matches the settings of those parameters that select the same machine as no setting does.
var defaults = regexp.MustCompile(`(?i)^(ipport=(22|23|80|161|443|623)|redfish.uri=/redfish/v1/?|pcmk_host_argument=(plug|port|ip|ipaddr)|[^=]*=)$`)

// AddressDigest identifies what a device switches for a node, whichever parameters say so. It resolves no host names.
func AddressDigest(d fencing.Device, node string) string {
	p, plug := d.Params, fencing.Plug(d, node)
	if fencing.Fixed(d) { // the node's name selects nothing, and may change
		plug = ""
	}
	d.Agent += " " + cmp.Or(p["plug"], p["port"], plug) + " " + p["ip"] + p["ipaddr"] + p["host"] + p["hostname"]
	d.Params = maps.Clone(p)
	maps.DeleteFunc(d.Params, func(name, value string) bool {
		return !addressing.MatchString(name) || defaults.MatchString(name+"="+value)
	})
	return Digest(d)
}

// WrongDevices calls f for each device that is known to control another machine than the node. That holds until its AddressDigest
// changes, or `fence test` passes.
func WrongDevices(c *cib.CIB, devices []fencing.Device, f func(d *fencing.Device, node, why string)) {
	for wrong := range facts.WrongDevice.All(c) {
		for i, bmc := range devices {
			bmc.Scope = cmp.Or(bmc.Scope, fencing.SingleMachine) // after a cold start, the agent's metadata has yet to be read
			if AddressDigest(devices[i], wrong.Node.Uname) == wrong.Key || AddressDigest(bmc, wrong.Node.Uname) == wrong.Key {
				f(&devices[i], wrong.Node.Uname, bmc.ID+" is not used for "+wrong.Node.Uname+": "+wrong.Value)
			}
		}
	}
}

// Removal returns the changes that drop a node, and keep the facts.Lasting in its record. Another node holds them as "KEY@NAME".
func Removal(c *cib.CIB, name, holderID string) (changes []cib.Change) {
	for _, v := range facts.Lasting(c) {
		if key, target, _ := strings.Cut(v.Key, "@"); v.Node.Uname == name {
			changes = append(changes, facts.Text(key+"@"+cmp.Or(target, name)).Set(holderID, v.Value))
		}
	}
	return append(changes, cib.Change{DropNode: &cib.DropNode{Uname: name}})
}

// InheritVerdicts returns the changes that give a joining node the facts.Lasting of the removed or replaced node of its name.
func InheritVerdicts(c *cib.CIB, name, id string) (changes []cib.Change) {
	for _, v := range facts.Lasting(c) {
		key, parked := strings.CutSuffix(v.Key, "@"+name)
		if parked {
			changes = append(changes, facts.Text(v.Key).Clear(v.Node.ID))
		}
		if parked || v.Node.Uname == name {
			changes = append(changes, facts.Text(key).Set(id, v.Value))
		}
	}
	return changes
}

// ToVerify makes the wrong devices usable again, for the queries that may clear them. It changes its argument.
func ToVerify(c *cib.CIB, devices []fencing.Device) []fencing.Device {
	WrongDevices(c, devices, func(d *fencing.Device, node, why string) {
		if d.Unsafe[node] == why {
			delete(d.Unsafe, node)
		}
	})
	return devices
}

// LastFenceTest returns the newest proof that a node can be fenced, or the failed test that followed it; nil if there is neither. A fencing
// that an operator requested counts as a test. A manual confirmation proves nothing, and an automatic fencing may fail only because of the
// outage that caused it.
func LastFenceTest(c *cib.CIB, node string) *cib.FenceEvent {
	for _, e := range slices.Backward(c.Status.Fencing) {
		if e.Target != node || e.State == fencing.StatePending || e.Device == "manual" || e.Action == fencing.On {
			continue
		}
		if e.State == fencing.StateOK || (e.Action == fencing.Test || strings.HasPrefix(e.Origin, "user ")) && !failedDevicesDeleted(c, e.Detail) {
			return e
		}
	}
	return nil
}

// failedDevice finds the devices that the detail of a failed test blames. The event has no field for them, and older releases accept no new one.
// Stored events may have the wording of an older release.
var failedDevice = regexp.MustCompile(`(?:^|; |cannot be used: )(?:([\w.-]+) (?:(?:\w+ )?on [^:;]+: |\(fence_sbd\) needs )|no (?:online node other than|live node but) the target may run ([\w.-]+))`)

// failedDevicesDeleted reports whether a test failed only because of devices that are no longer configured.
func failedDevicesDeleted(c *cib.CIB, detail string) bool {
	blamed := failedDevice.FindAllStringSubmatch(detail, -1)
	return len(blamed) > 0 && !slices.ContainsFunc(blamed, func(m []string) bool { return c.Resource(m[1]+m[2]) != nil })
}
