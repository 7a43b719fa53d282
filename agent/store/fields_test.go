package store

import (
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// releases are the released commits, with the format that each announces. testdata/fields/COMMIT lists the JSON fields that it reads in
// entries and snapshots. These files never change; a new release adds one (FIELDS_FILE=testdata/fields/COMMIT go test -run TestFieldsOfReleases).
var releases = map[string]int{"218265a": baseFormat, "0a3b7da": baseFormat, "78d5bf06": 3, "852a561": 4}

// fields returns the JSON fields of entries and snapshots, as "PATH TYPE". A struct type is listed once, under the first path in the order
// of declaration that reaches it; its other uses refer to that path.
func fields() map[string]reflect.StructField {
	found, paths := map[string]reflect.StructField{}, map[reflect.Type]string{}
	var describe func(t reflect.Type, path string) string
	describe = func(t reflect.Type, path string) string {
		switch t.Kind() {
		case reflect.Pointer:
			return describe(t.Elem(), path)
		case reflect.Slice, reflect.Array:
			return "[]" + describe(t.Elem(), path)
		case reflect.Map:
			return "map:" + describe(t.Elem(), path)
		case reflect.Struct:
		default:
			return t.Kind().String()
		}
		if _, listed := paths[t]; !listed {
			paths[t] = path
			for i := range t.NumField() {
				f := t.Field(i)
				name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
				if name == "-" || !f.IsExported() && !f.Anonymous {
					continue
				}
				if name == "" {
					name = f.Name
				}
				found[path+"."+name+" "+describe(f.Type, path+"."+name)] = f
			}
		}
		return "{" + paths[t] + "}"
	}
	describe(reflect.TypeFor[entry](), "entry")
	describe(reflect.TypeFor[snapshotFile](), "snapshot")
	return found
}

// A release stops at a field that it does not know. Every field is therefore known to every release, or has a format tag that keeps it from
// those that do not know it. No field that a release wrote may disappear.
func TestFieldsOfReleases(t *testing.T) {
	now := fields()
	lines := slices.Sorted(maps.Keys(now))
	if file := os.Getenv("FIELDS_FILE"); file != "" {
		mustNot(t, os.WriteFile(file, fmt.Appendln(nil, strings.Join(lines, "\n")), 0o644))
	}
	for release, announced := range releases {
		data, err := os.ReadFile("testdata/fields/" + release)
		mustNot(t, err)
		known := strings.Split(strings.TrimSpace(string(data)), "\n")
		for _, line := range known {
			if _, ok := now[line]; !ok {
				t.Errorf("release %s writes %s, which this release cannot read", release, line)
			}
		}
		gated := "" // the path of a field with a newer format; the sorted lines have its parts right after it
		for _, line := range lines {
			path, _, _ := strings.Cut(line, " ")
			switch f := now[line]; {
			case fieldFormat(f) > Format:
				t.Errorf("%s has format %d, but Format is %d", line, fieldFormat(f), Format)
			case gated != "" && strings.HasPrefix(path, gated+"."):
			case fieldFormat(f) > announced:
				gated = path
				if !strings.Contains(f.Tag.Get("json"), ",omitempty") || f.Type.Kind() == reflect.Struct {
					t.Errorf("%s is written even when it is empty, which stops release %s", line, release)
				}
			case !slices.Contains(known, line):
				t.Errorf("release %s stops at %s: keep the data in a field that it knows, or add a format tag (see format.go)", release, line)
			}
		}
	}
}
