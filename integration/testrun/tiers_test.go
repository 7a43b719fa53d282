package main

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The real go test runs the named tests and subtests, and none whose name only resembles theirs.
func TestOnlyTheSkippedTestsRunAgain(t *testing.T) {
	dir := t.TempDir()
	files := map[string]string{"go.mod": "module paceline\ngo 1.27\n", "x/x_test.go": `package x
import "testing"
func TestA(t *testing.T) {}
func TestAB(t *testing.T) {}
func TestC(t *testing.T) {
	for _, name := range []string{"a (b|c)", "a b", "d/e", "d/f"} {
		t.Run(name, func(*testing.T) {})
	}
}
`}
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
	tests := []string{"x TestA", "x TestC/a_(b|c)", "x TestC/d/e", "x TestRenamed"}
	var out strings.Builder
	r := newRun(&out)
	for _, l := range lanesOf(tests) {
		for _, command := range l.commands {
			if err := r.goTest(t.Context(), append(command, "-vet=off")); err != nil {
				t.Fatal(err, out.String())
			}
		}
	}
	if got, want := slices.Sorted(maps.Keys(r.ended)), []string{"x ", "x TestA", "x TestC", "x TestC/a_(b|c)", "x TestC/d/e"}; !slices.Equal(got, want) {
		t.Errorf("ran %q, want %q", got, want)
	}
	r.failMissing(tests)
	if want := []string{"x TestRenamed (did not run)"}; !slices.Equal(r.failures, want) {
		t.Errorf("failures: %q, want %q", r.failures, want)
	}
}
