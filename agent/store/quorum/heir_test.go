package quorum

import (
	"slices"
	"testing"
)

// While a was off, d left the cluster, and e and f joined it.
func TestAbsentFollowsTheMostRecentMembers(t *testing.T) {
	copies := []Copy{
		{Name: "a", Revision: 5, Members: []string{"a", "b", "c", "d"}},
		{Name: "b", Revision: 9, Members: []string{"a", "b", "c", "e", "f"}},
	}
	if got := Absent(copies, []string{"e"}); !slices.Equal(got, []string{"c", "e", "f"}) {
		t.Errorf("the absent nodes are %v", got)
	}
}
