package stonith

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"paceline/agent/services/config"
)

// InHypervisor reports whether this is a virtual machine; root is "/" except in tests.
func InHypervisor(root string) bool {
	if cpus, err := os.ReadFile(filepath.Join(root, "proc/cpuinfo")); err == nil {
		for line := range strings.Lines(string(cpus)) {
			if strings.HasPrefix(line, "flags") { // x86 says so itself, and its bare-metal cloud instances have a hypervisor's vendor name
				return slices.Contains(strings.Fields(line), "hypervisor")
			}
		}
	}
	return lookAtMachine(root, config.File{}).hypervisor() != nil
}
