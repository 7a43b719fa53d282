package coordinator

import (
	"slices"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
	"paceline/agent/scheduler"
	"paceline/agent/transition"
)

// cyclingWorld has a scheduler that stops web in every plan, unless web is unmanaged.
type cyclingWorld struct {
	*world
	answered int
}

func newCyclingWorld(t *testing.T) *cyclingWorld {
	w := &cyclingWorld{world: newWorld(t, "a", "b", "c")}
	state := *w.snap.CIB
	state.Configuration.Resources = []*cib.Resource{{ID: "g", Kind: cib.KindGroup, Children: []*cib.Resource{{
		ID: "web", Kind: cib.KindPrimitive, Meta: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "is-managed", Value: "true"}}}},
	}}}}
	w.snap.CIB = &state
	w.core.cfg.Plan = func(c *cib.CIB, _ time.Time) *scheduler.Result {
		if slices.Contains(settings.Unmanaged(c, "b"), "web") {
			return &scheduler.Result{Graph: &transition.Graph{}, Recheck: w.now.Add(time.Hour)}
		}
		return &scheduler.Result{Graph: &transition.Graph{Actions: []*transition.Action{op(1, "stop", "web", "b")}}}
	}
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
	return w
}

// run answers orders with rc until no more come, or at most limit, and returns their number. during is called while each is in flight.
func (w *cyclingWorld) run(limit, rc int, during func()) (count int) {
	for ; w.answered < len(w.sent) && count < limit; count++ {
		w.answered++
		during()
		w.answer("web", int64(w.answered), rc, cib.OpDone)
	}
	return count
}

func TestCycleIsRecognized(t *testing.T) {
	for name, c := range map[string]struct {
		change *Changed
		rc     int
		kept   bool
	}{
		"nothing else happens":                 {kept: true},
		"the agent sets an attribute":          {change: &Changed{Node: "b"}, kept: true},
		"an attribute changes on another node": {change: &Changed{Node: "c"}},
		"an operator gives commands":           {change: &Changed{}},
		"the operation fails":                  {rc: 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newCyclingWorld(t)
			count := w.run(3*cycleAfter, c.rc, func() {
				if c.change != nil {
					w.step(Changed{Snapshot: w.snap, Why: "a test", Node: c.change.Node})
				}
			})
			p := w.core.Progress()
			if c.kept && (count != cycleAfter || !slices.Equal(p.Kept, []string{"web"}) || !p.Idle) || !c.kept && (count != 3*cycleAfter || p.Kept != nil) {
				t.Errorf("%d stops, kept: %v, idle: %t", count, p.Kept, p.Idle)
			}
			if len(settings.Unmanaged(w.snap.CIB, "b")) > 0 {
				t.Error("the committed configuration has changed")
			}
		})
	}
}

func TestNewCauseEndsKeeping(t *testing.T) {
	for name, cause := range map[string]func(w *cyclingWorld){
		"a command":    func(w *cyclingWorld) { w.step(Changed{Snapshot: w.snap, Why: "a test"}) },
		"an attribute": func(w *cyclingWorld) { w.step(Changed{Snapshot: w.snap, Why: "a test", Node: "b"}) },
		"a lost node":  func(w *cyclingWorld) { w.status("c", membership.Failed) },
		"a timer":      func(w *cyclingWorld) { w.sleep(time.Hour + time.Second) },
		"a failed monitor": func(w *cyclingWorld) {
			w.step(Reported{Result: transition.Result{Node: "b", Resource: "web", Operation: "monitor", IntervalMS: 1000, CallID: 99, RC: 7, Unasked: true}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newCyclingWorld(t)
			w.run(cycleAfter, 0, func() {})
			if w.core.Progress().Kept == nil {
				t.Fatal("the cycle is not recognized")
			}
			cause(w)
			if kept := w.core.Progress().Kept; kept != nil || len(w.sent) != cycleAfter+1 {
				t.Errorf("%d stops, kept: %v", len(w.sent), kept)
			}
		})
	}
}

func TestOnlyRepeatedFailuresArePaced(t *testing.T) {
	w := newCyclingWorld(t)
	if count := w.run(2*calmAfter, 1, func() {}); count != calmAfter+1 {
		t.Fatalf("%d attempts without a pause", count)
	}
	w.core.cfg.Plan = w.plan
	w.graph = &transition.Graph{Actions: []*transition.Action{op(1, "stop", "db", "c")}}
	w.sleep(calmPace)
	w.plans = 0
	if w.answer("db", 1, 1, cib.OpDone); w.plans == 0 {
		t.Error("the plan after a new failure waits")
	}
}
