package coordinator

import (
	"fmt"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/network/membership"
)

func crowd(t testing.TB, n int) (*world, []string) {
	var names []string
	for i := range n {
		names = append(names, fmt.Sprintf("n%04d", i))
	}
	return newWorld(t, names...), names
}

// Gossip calls a node dead that has been silent for a second. That is believed at once, unless many others of a large cluster are as late.
func TestOverloadIsNotNodeFailure(t *testing.T) {
	for _, c := range []struct {
		nodes, late int
		waited      bool
	}{{12, 1, false}, {12, 3, false}, {12, 4, true}, {9, 8, false}, {100, 1, false}} {
		w, names := crowd(t, c.nodes)
		heard := map[string]time.Time{}
		for i, name := range names {
			if heard[name] = w.now; i >= c.nodes-c.late {
				heard[name] = w.now.Add(-time.Second)
			}
		}
		w.core.Hear(heard)
		last := names[c.nodes-1]
		if w.status(last, membership.Failed); w.isOnline(last) != c.waited {
			t.Errorf("%d of %d are late: waited for: %v", c.late, c.nodes, !c.waited)
		}
		if w.sleep(2*w.core.cfg.Timing.Patience - time.Second); w.isOnline(last) {
			t.Errorf("%d of %d are late: it is waited for beyond the patience", c.late, c.nodes)
		}
	}
}

// The nodes behind a member fall silent with it. They have to be reached in another way before their leases end, so it is not waited for.
func TestADeadRelayIsNotOverload(t *testing.T) {
	w, names := crowd(t, 12)
	router, heard := names[6], map[string]time.Time{}
	for i, name := range names {
		if heard[name] = w.now; i >= 6 {
			heard[name] = w.now.Add(-time.Second)
		}
		if i > 6 {
			w.core.sessions[name].Via = router
		}
	}
	w.core.Hear(heard)
	if w.status(router, membership.Failed); w.isOnline(router) {
		t.Error("it is waited for")
	}
}

func TestLeadersArePatientOnlyWhereThereIsTimeToSpare(t *testing.T) {
	small, _ := crowd(t, large-1)
	w, _ := crowd(t, large)
	unfenced, err := cib.Apply(w.snap.CIB, cib.Change{SetOption: &cib.SetOption{Name: "stonith-enabled", Value: new("false")}})
	if err != nil {
		t.Fatal(err)
	}
	of := w.core.cfg.Timing.LeaderPatience
	got := [...]time.Duration{of(w.snap.CIB, 3), of(w.snap.CIB, 2), of(unfenced, 7), of(small.snap.CIB, 7), of(nil, 0)}
	if want := [5]time.Duration{2 * time.Second, w.core.cfg.Timing.Suspected * 5 / 4}; got != want {
		t.Errorf("%v, want %v", got, want)
	}
}

// BenchmarkGrowth reports what the coordinator's own decisions cost among many nodes: a step, and a node that is lost and joins again.
func BenchmarkGrowth(b *testing.B) {
	for _, n := range []int{100, 300, 1000} {
		w, names := crowd(b, n)
		b.Run(fmt.Sprint("step/", n), func(b *testing.B) {
			for b.Loop() {
				w.step(Tick{})
			}
		})
		b.Run(fmt.Sprint("lost and back/", n), func(b *testing.B) {
			for last := names[n-1]; b.Loop(); {
				w.status(last, membership.Failed)
				w.status(last, membership.Alive)
				w.up(last, "boot1", "inc1")
			}
		})
	}
}
