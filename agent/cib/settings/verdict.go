package settings

import (
	"strings"

	"paceline/agent/cib"
	"paceline/fencing"
)

// WrongAttribute, followed by the Digest of a device, is the transient attribute of a node that says why that device controls another
// machine. It holds until the device's parameters change, the device reports the node correctly, or the node reboots.
const WrongAttribute = "#wrong-device:"

// WrongDevices calls f for each device that is known to control another machine than the node.
func WrongDevices(c *cib.CIB, devices []fencing.Device, f func(d *fencing.Device, node, why string)) {
	for _, st := range c.Status.Nodes {
		for _, set := range st.Attributes {
			for _, p := range set.Pairs {
				digest, is := strings.CutPrefix(p.Name, WrongAttribute)
				for i := 0; is && i < len(devices); i++ {
					if Digest(devices[i]) == digest {
						f(&devices[i], st.Uname, p.Value)
					}
				}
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
