package explorer

import (
	"strings"
	"testing"
)

// No oracle forbids a restart after a join, because a member may return with services.
func TestAReturningMemberInterruptsNoRemoteNode(t *testing.T) {
	s := readScenario(t, "testdata/member-returns-with-an-old-connection-failure.txt")
	trace := strings.Join(Run(t, s, options(Trace)).Trace, "\n")
	if _, after, joined := strings.Cut(trace, "== join n2"); !joined || strings.Contains(after, "stop q") {
		t.Errorf("want a join, and no stop after it:\n%s", trace)
	}
}
