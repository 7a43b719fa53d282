package coordinator

import (
	"slices"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler"
	"paceline/agent/transition"
)

// A migration whose result never comes may have reached its target, so the resource is stopped there before it starts anywhere.
func TestAMigrationWithoutAResultIsStoppedOnItsTarget(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	conf := &w.snap.CIB.Configuration
	conf.Options = []cib.NVSet{{ID: "o", Pairs: []cib.NVPair{{ID: "p", Name: "stonith-enabled", Value: "false"}}}}
	conf.Resources = []*cib.Resource{{ID: "web", Kind: cib.KindPrimitive}}
	for _, node := range []string{"a", "c"} {
		probe := op(1, "monitor", "web", node)
		probe.TargetRC = 7
		w.next(probe)
		w.answer("web", 1, 7, cib.OpDone)
	}
	w.next(op(1, "start", "web", "b"))
	w.answer("web", 1, 0, cib.OpDone)
	migration := op(1, "migrate_to", "web", "b")
	migration.Meta = map[string]string{"migrate_source": "b", "migrate_target": "c"}
	w.next(migration)
	w.sleep(31 * time.Second)

	var plan []string
	for _, a := range scheduler.Plan(w.snap.CIB, w.now).Graph.Sequence() {
		if a.Kind == transition.KindResource {
			plan = append(plan, a.Label())
		}
	}
	if len(plan) != 3 || !slices.Contains(plan[:2], "stop web on b") || !slices.Contains(plan[:2], "stop web on c") {
		t.Errorf("the plan is %q; want a stop on the source and on the target, and then a start", plan)
	}
}
