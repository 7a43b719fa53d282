package settings

import (
	"maps"
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/fencing"
	"regexp"
)

// addressing matches the parameters that say which machine a device switches, and whether that is checked.
var addressing = regexp.MustCompile(`^(ip|ipaddr|ipport|host|hostname|port|plug|switch|target|uuid|pcmk_host_argument|pcmk_identify)$|ur[il]$`)

// AddressDigest identifies what a device switches for a node.
func AddressDigest(d fencing.Device, node string) string {
	d.Agent, d.Params = d.Agent+" "+fencing.Plug(d, node), maps.Clone(d.Params)
	maps.DeleteFunc(d.Params, func(name, _ string) bool { return !addressing.MatchString(name) })
	return Digest(d)
}

// WrongDevices calls f for each device that is known to control another machine than the node. That holds until its AddressDigest
// changes, or `fence test` passes.
func WrongDevices(c *cib.CIB, devices []fencing.Device, f func(d *fencing.Device, node, why string)) {
	for wrong := range facts.WrongDevice.All(c) {
		for i := range devices {
			if AddressDigest(devices[i], wrong.Node.Uname) == wrong.Key {
				f(&devices[i], wrong.Node.Uname, wrong.Value)
			}
		}
	}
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
