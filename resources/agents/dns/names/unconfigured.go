package names

import (
	"fmt"
	"slices"

	"paceline/agent/sys/lists"
)

// Unconfigured lists the local names whose resource is not in known. A multi-site name's resource may be at another site.
func Unconfigured(list []Name, known []string) []Name {
	return lists.WithoutFunc(list, func(n Name) bool { return n.Service() != "" || slices.Contains(known, n.Resource) })
}

// DescribeUnconfigured is the message for a name whose resource is not configured.
func DescribeUnconfigured(n Name) string {
	return fmt.Sprintf("the name %s has no address: no primitive, group or clone is named %s", n.Label, n.Resource)
}
