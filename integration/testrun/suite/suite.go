// Package suite lists the long test runs, which `make run SUITE=NAME` starts by name, and tells a test which one it is part of.
package suite

import (
	"os"
	"slices"
	"strconv"
	"testing"
)

// The environment of a suite's tests.
const (
	NameVariable  = "PACELINE_SUITE"
	CountVariable = "PACELINE_N"
	SeedVariable  = "PACELINE_SEED"
	InputVariable = "PACELINE_WITH"
)

// Tools is the directory into which `make test-all` unpacks what is not installed as a package. Lab nodes see it too.
const Tools = "/opt/paceline-tests"

// Find returns the suite with that name.
func Find(name string) (Suite, bool) {
	i := slices.IndexFunc(All, func(s Suite) bool { return s.Name == name })
	if i < 0 {
		return Suite{}, false
	}
	return All[i], true
}

// Is reports whether the named suite is running.
func Is(name string) bool {
	if _, ok := Find(name); !ok {
		panic("no suite is named " + name)
	}
	return os.Getenv(NameVariable) == name
}

// Need skips a test unless the named suite is running.
func Need(t testing.TB, name string) {
	t.Helper()
	if !Is(name) {
		t.Skipf("part of make nightly: make run SUITE=%s", name)
	}
}

// Count returns the number of rounds: N if the named suite is running, and otherwise short.
func Count(t testing.TB, name string, short int) int {
	t.Helper()
	if !Is(name) {
		return short
	}
	s, _ := Find(name)
	return int(number(t, CountVariable, uint64(s.Count)))
}

// Seed returns SEED, or fallback if none was given.
func Seed(t testing.TB, fallback uint64) uint64 {
	t.Helper()
	return number(t, SeedVariable, fallback)
}

// Input is Need, and returns the absolute path of the file or directory that the suite works with.
func Input(t testing.TB, name string) string {
	t.Helper()
	Need(t, name)
	path := os.Getenv(InputVariable)
	if path == "" {
		t.Fatalf("%s is not set: use make run SUITE=%s", InputVariable, name)
	}
	return path
}

func number(t testing.TB, variable string, fallback uint64) uint64 {
	t.Helper()
	text := os.Getenv(variable)
	if text == "" {
		return fallback
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("invalid %s: %v", variable, err)
	}
	return n
}
