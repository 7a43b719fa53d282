package transition

import (
	"slices"
	"testing"
)

func TestSequenceFollowsTheOrder(t *testing.T) {
	g := Graph{Actions: []*Action{res(1, "a", 2), {ID: 2, Kind: KindPseudo, After: []int{4}}, res(3, "a", 1), res(4, "a")}}
	var got []int
	for _, a := range g.Sequence() {
		got = append(got, a.ID)
	}
	if !slices.Equal(got, []int{4, 1, 3}) {
		t.Errorf("got %v", got)
	}
}
