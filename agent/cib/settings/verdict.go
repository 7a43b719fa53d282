package settings

import (
	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/fencing"
)

// WrongDevices calls f for each device that is known to control another machine than the node. That holds until the device's parameters
// change, the device reports the node correctly, or the node reboots.
func WrongDevices(c *cib.CIB, devices []fencing.Device, f func(d *fencing.Device, node, why string)) {
	for wrong := range facts.WrongDevice.All(c) {
		for i := range devices {
			if Digest(devices[i]) == wrong.Key {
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
