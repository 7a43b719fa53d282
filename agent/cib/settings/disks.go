package settings

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"paceline/agent/cib"
)

// VMAgent is the native agent for virtual machines.
var VMAgent = cib.Agent{Class: "ocf", Provider: "paceline", Type: "vm"}

// DiskParameters names the parameter with the disks that an agent opens exclusively.
var DiskParameters = map[cib.Agent]string{VMAgent: "disk", {Class: "ocf", Provider: "paceline", Type: "mount"}: "device"}

// The parts of a VM's parameter options that add a disk.
var (
	qemuOption    = regexp.MustCompile(`(?:^|\s)--?`)
	qemuDisk      = regexp.MustCompile(`^(?:hd[a-d]\s+|(?:drive|blockdev)\s.*?\bfile(?:name)?"?[=:]\s*)["']?(/[^\s,"']+)`)
	qemuOnlyReads = regexp.MustCompile(`read-?only"?[=:]\s*(?:on|true|yes)|media=cdrom|snapshot=on`)
)

// Disks returns the disks that a VM or a mount opens exclusively with any variant of its parameters, sorted. Symbolic links are not resolved,
// because they depend on the node.
func Disks(agent cib.Agent, variants []map[string]string) (out []string) {
	for _, params := range variants {
		if name := DiskParameters[agent]; name != "" && (agent == VMAgent || !mayShare(params)) {
			out = append(out, strings.Fields(params[name])...)
		}
		for _, option := range qemuOption.Split(params["options"], -1) {
			if m := qemuDisk.FindStringSubmatch(option); m != nil && agent == VMAgent && !qemuOnlyReads.MatchString(option) {
				out = append(out, m[1])
			}
		}
	}
	for i, disk := range out {
		out[i] = path.Clean(disk)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// DiskDigests returns a digest of each disk that a VM or a mount has on any node, sorted.
func (s *Settings) DiskDigests(r *cib.Resource, agent cib.Agent) (out []string) {
	if DiskParameters[agent] == "" {
		return nil
	}
	for _, disk := range Disks(agent, s.ParamVariants(r)) {
		out = append(out, cib.ParametersDigest(map[string]string{"disk": disk}))
	}
	slices.Sort(out)
	return out
}

// mayShare reports whether a mount's parameters say that other nodes can use its source at the same time. In doubt it says no: a
// read-only mount replays a writer's journal, and a cluster file system may be mounted without locks.
func mayShare(params map[string]string) bool {
	device := params["device"]
	return device == "none" || device == "tmpfs" || strings.Contains(device, ":/") || True(params["separate_disks"], false) ||
		slices.Contains(strings.Split(params["options"], ","), "bind")
}
