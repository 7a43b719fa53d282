package outcome

import (
	"reflect"
	"testing"
	"time"

	"pgregory.net/rapid"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/transition"
	_ "paceline/integration/drawn"
)

func drawAction(t *rapid.T) *transition.Action {
	a := &transition.Action{Kind: transition.KindResource, Node: rapid.SampledFrom([]string{"a", "b", "guest"}).Draw(t, "node")}
	a.Resource = rapid.SampledFrom([]string{"web:3", "db", "vm", "guest"}).Draw(t, "resource")
	a.Agent = map[string]cib.Agent{"vm": settings.VMAgent, "guest": settings.RemoteAgent}[a.Resource]
	a.Operation = rapid.SampledFrom([]string{"start", "stop", "monitor", "cancel", "delete", "notify", "reload-agent", "migrate_to", "migrate_from", "off"}).Draw(t, "operation")
	switch a.Operation {
	case "monitor", "cancel":
		a.IntervalMS = rapid.SampledFrom([]int64{0, 10000}).Draw(t, "interval")
	case "migrate_to":
		a.Meta = map[string]string{"migrate_source": a.Node, "migrate_target": "b"}
	case "migrate_from":
		a.Meta = map[string]string{"migrate_source": "a", "migrate_target": a.Node}
	case "off":
		a.Kind, a.Resource = transition.KindFence, ""
	}
	return a
}

func TestLedgerEqualsPlayingOnTheWholeState(t *testing.T) {
	first, now := read(t), time.Unix(1_900_000_000, 0)
	rapid.Check(t, func(t *rapid.T) {
		want, l := first, ledger{first, map[string]*histories{}}
		for _, a := range rapid.SliceOfN(rapid.Custom(drawAction), 1, 40).Draw(t, "actions") {
			v := Verdict{Failed: rapid.IntRange(0, 4).Draw(t, "fails") == 4}
			var err error
			if want, _, err = end(want, a, now, v, 0); err != nil {
				t.Fatal(err)
			}
			if _, err := l.play(a, now, v); err != nil {
				t.Fatal(err)
			}
		}
		if got := l.state(); !reflect.DeepEqual(got, want) {
			t.Fatalf("the states differ:\n got %+v\nwant %+v", got.Status, want.Status)
		}
	})
}
