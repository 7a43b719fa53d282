package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestEveryPackageIsInOneLane(t *testing.T) {
	const plain, lab = "paceline/agent/cib", "paceline/integration/e2e/vm"
	unit, e2e := divide(slices.Concat([]string{plain, lab}, slowest))
	if want := append(slices.Clone(slowest), plain); !slices.Equal(unit, want) || !slices.Equal(e2e, []string{lab}) {
		t.Errorf("got %q and %q, want %q and %q", unit, e2e, want, lab)
	}
	for _, p := range slowest {
		if _, err := os.Stat(filepath.Join("../..", strings.TrimPrefix(p, "paceline/"))); err != nil {
			t.Errorf("the schedule names a package that does not exist: %v", err)
		}
	}
}
