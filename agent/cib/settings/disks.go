package settings

import (
	"path"
	"slices"
	"strings"

	"paceline/agent/cib"
)

// VMAgent is the native agent for virtual machines.
var VMAgent = cib.Agent{Class: "ocf", Provider: "paceline", Type: "vm"}

// DiskParameters names the parameter with the disks that an agent opens exclusively.
var DiskParameters = map[cib.Agent]string{VMAgent: "disk", {Class: "ocf", Provider: "paceline", Type: "mount"}: "device"}

// DiskDigests returns a digest of each disk that a VM or a mount has on any node, sorted.
func (s *Settings) DiskDigests(r *cib.Resource, agent cib.Agent) (out []string) {
	name := DiskParameters[agent]
	if name == "" {
		return nil
	}
	for _, params := range s.ParamVariants(r) {
		for disk := range strings.FieldsSeq(params[name]) {
			if name == "disk" || !mayShare(params) {
				out = append(out, cib.ParametersDigest(map[string]string{"disk": path.Clean(disk)}))
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// mayShare reports whether a mount's parameters say that other nodes can use its source at the same time. In doubt it says no: a
// read-only mount replays a writer's journal, and a cluster file system may be mounted without locks.
func mayShare(params map[string]string) bool {
	device := params["device"]
	return device == "none" || device == "tmpfs" || strings.Contains(device, ":/") || True(params["separate_disks"], false) ||
		slices.Contains(strings.Split(params["options"], ","), "bind")
}
