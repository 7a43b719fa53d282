package access

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
)

// field is one value of a configuration.
type field struct {
	object string // ID of the innermost object that has one
	path   string // the names of the fields that lead to it
	value  string
}

// layoutFields hold how a document is written, not what it configures. XML need not preserve them exactly.
var layoutFields = []string{"Alert.Order", "AlertSelect.Order"}

// uncheckedField returns a field that a change adds and that the XML form does not preserve, such as a second kind of one constraint, or a
// primitive among the templates. Permissions select XML elements, so none of them can have allowed it.
func uncheckedField(before, after *cib.Configuration) (field, bool) {
	lost := lostInXML(after)
	if len(lost) == 0 {
		return field{}, false
	}
	stored := lostInXML(before)
	var added []field
	for f, n := range lost {
		if n > max(stored[f], 0) || n < min(stored[f], 0) {
			added = append(added, f)
		}
	}
	if len(added) == 0 {
		return field{}, false
	}
	return slices.MinFunc(added, func(a, b field) int {
		return slices.Compare([]string{a.path, a.object}, []string{b.path, b.object})
	}), true
}

// lostInXML counts the fields that are missing after a configuration is written as XML and read back. A negative count is a field that
// only the XML form has: it says more than what takes effect.
func lostInXML(c *cib.Configuration) map[field]int {
	lost := map[field]int{}
	countFields(lost, 1, field{}, reflect.ValueOf(*c))
	root, err := cibxml.Document(&cib.CIB{Configuration: *c})
	if err != nil {
		return lost
	}
	back, err := cibxml.FromTree(root)
	if err != nil {
		return lost
	}
	countFields(lost, -1, field{}, reflect.ValueOf(back.Configuration))
	maps.DeleteFunc(lost, func(_ field, n int) bool { return n == 0 })
	return lost
}

// countFields adds step to the count of every field in v, which is at the given place.
func countFields(counts map[field]int, step int, at field, v reflect.Value) {
	switch {
	case v.IsZero():
	case v.Kind() == reflect.Pointer:
		at.value = "present"
		counts[at] += step
		countFields(counts, step, at, v.Elem())
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			countFields(counts, step, at, v.Index(i))
		}
	case v.Kind() == reflect.Struct:
		if id := v.FieldByName("ID"); id.IsValid() {
			at.object = id.String()
		}
		for f, value := range v.Fields() {
			if name := f.Name; name != "Comment" && !slices.Contains(layoutFields, v.Type().Name()+"."+name) {
				countFields(counts, step, field{object: at.object, path: at.path + "." + name}, value)
			}
		}
	default:
		at.value = fmt.Sprint(v)
		counts[at] += step
	}
}
