package scheduler

import (
	"slices"
	"strings"
	"testing"

	"paceline/agent/cib"
	"paceline/agent/transition"
)

func planOfStory(t *testing.T, commands string) *Result {
	t.Helper()
	s := &story{c: &cib.CIB{Header: cib.Header{HaveQuorum: "1"}}, now: propertyTime, parts: map[string]*cib.Resource{}}
	for line := range strings.SplitSeq(commands, ";") {
		if err := s.command(line); err != nil {
			t.Fatal(line, err)
		}
	}
	return Plan(s.c, s.now)
}

const webMoves = "node a b; primitive web; primitive ip; order web ip; locate web a 1; locate ip b 1; run; locate web b 9; primitive other"

func TestActionWithoutItsOrderingIsHeldBack(t *testing.T) {
	w := planOfStory(t, webMoves).world
	for _, e := range w.existing(w.byRsc["web"], taskStart, w.byName["b"]).in {
		e.cut = true
	}
	g, unsafe := w.verified(w.emit())
	if want := []string{"start web on b: web may still be active on a"}; !slices.Equal(unsafe, want) {
		t.Errorf("unsafe: %q, want %q", unsafe, want)
	}
	var rest []string
	for _, a := range inOrder(g) {
		rest = append(rest, a.Label())
	}
	want := []string{"probe other on a", "probe other on b", "start other on a", "stop ip on b", "stop web on a"}
	if slices.Sort(rest); !slices.Equal(rest, want) {
		t.Errorf("left to run: %q, want %q", rest, want)
	}
}

func TestUnsafeWaiverIsWithdrawn(t *testing.T) {
	p := planOfStory(t, webMoves)
	w, out := p.world, Overlap{Graph: p.Graph}
	o, start := newOverlap(w, &out), w.existing(w.byRsc["web"], taskStart, w.byName["b"])
	for _, e := range start.in {
		o.waive(e)
	}
	o.verifyWaivers(p.Graph)
	if !slices.ContainsFunc(out.Graph.RealBefore(out.Graph.Actions[start.id-1]), func(a *transition.Action) bool { return a.Label() == "stop web on a" }) {
		t.Error("the start does not wait for the stop")
	}
}
