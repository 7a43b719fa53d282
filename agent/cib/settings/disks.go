package settings

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/resources/host/diskaccess"
)

// VMAgent is the native agent for virtual machines.
var VMAgent = cib.Agent{Class: "ocf", Provider: "paceline", Type: "vm"}

// DiskParameters names the parameter with the disks that an agent opens.
var DiskParameters = map[cib.Agent]string{VMAgent: "disk", {Class: "ocf", Provider: "paceline", Type: "mount"}: "device"}

// The parts of a VM's parameter options that add a disk.
var (
	qemuOption    = regexp.MustCompile(`(?:^|\s)--?`)
	qemuDisk      = regexp.MustCompile(`^(?:hd[a-d]\s+|(?:drive|blockdev)\s.*?\bfile(?:name)?"?[=:]\s*)["']?(/[^\s,"']+)`)
	qemuOnlyReads = regexp.MustCompile(`read-?only"?[=:]\s*(?:on|true|yes)|media=cdrom|snapshot=on`)
)

// Disks returns the disks that a VM or a mount opens with any variant of its parameters, sorted. Symbolic links are not resolved,
// because they depend on the node.
func Disks(agent cib.Agent, variants []map[string]string) (out []string) {
	for _, params := range variants {
		if name := DiskParameters[agent]; name != "" && accessOf(agent, params) != diskaccess.None {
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
	return lists.SortUnique(out)
}

// DiskDigests returns a digest of each disk that a VM or a mount has on any node, followed by its diskaccess.Mode, sorted.
func (s *Settings) DiskDigests(r *cib.Resource, agent cib.Agent) (out []string) {
	if DiskParameters[agent] == "" {
		return nil
	}
	for _, params := range s.ParamVariants(r) {
		for _, disk := range Disks(agent, []map[string]string{params}) {
			out = append(out, cib.ParametersDigest(map[string]string{"disk": disk})+string(accessOf(agent, params)))
		}
	}
	return lists.SortUnique(out)
}

// DisksConflict reports whether two results of DiskDigests have a disk that they must not open at the same time.
func DisksConflict(a, b []string) bool {
	return slices.ContainsFunc(a, func(x string) bool {
		disk, _, shared := strings.Cut(x, ":")
		return slices.ContainsFunc(b, func(y string) bool { return strings.HasPrefix(y, disk) && (x != y || !shared) })
	})
}

func accessOf(agent cib.Agent, params map[string]string) diskaccess.Mode {
	switch {
	case agent == VMAgent:
		return diskaccess.Exclusive
	case True(params["separate_disks"], false):
		return diskaccess.None
	}
	return diskaccess.OfMount(params)
}
