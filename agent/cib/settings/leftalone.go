package settings

import (
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
)

// Everything stands for all primitives in cib.LeftAloneAttribute.
const Everything = "*"

// LeftAlone returns Unmanaged as a value of cib.LeftAloneAttribute.
func LeftAlone(c *cib.CIB, node string) string {
	list, complete := unmanaged(c, node)
	if len(list) > 0 && complete {
		return Everything
	}
	return strings.Join(lists.SortUnique(list), " ")
}

// BothLeftAlone returns the union of two values of cib.LeftAloneAttribute.
func BothLeftAlone(a, b string) string {
	if a == Everything || b == Everything {
		return Everything
	}
	return strings.Join(lists.SortUnique(strings.Fields(a+" "+b)), " ")
}

// IsLeftAlone says whether a value of cib.LeftAloneAttribute names a primitive.
func IsLeftAlone(value, primitive string) bool {
	return value == Everything || value != "" && slices.Contains(strings.Fields(value), primitive)
}
