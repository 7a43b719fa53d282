package main

import (
	"strings"
	"testing"
)

func TestASuccessorThatCannotTakeOverIsRefused(t *testing.T) {
	for script, want := range map[string]string{
		`echo "flag provided but not defined: -check"; exit 2`: "one release at a time",
		`echo "error: the key is unreadable"; exit 1`:          "could not start: the key is unreadable",
		`echo hello`: "unexpected output",
	} {
		s := successor{path: "/bin/sh", args: []string{"sh", "-c", script}}
		if _, err := s.verify(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", script, err, want)
		}
	}
}
