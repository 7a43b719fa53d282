package settings

import (
	"path"
	"slices"
	"strings"

	"paceline/agent/cib"
)

// VMAgent is the native agent for virtual machines.
var VMAgent = cib.Agent{Class: "ocf", Provider: "paceline", Type: "vm"}

// DiskDigests returns a digest of each disk path that a VM has on any node, sorted.
func (s *Settings) DiskDigests(vm *cib.Resource) []string {
	var out []string
	for _, params := range s.ParamVariants(vm) {
		for disk := range strings.FieldsSeq(params["disk"]) {
			out = append(out, cib.ParametersDigest(map[string]string{"disk": path.Clean(disk)}))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
