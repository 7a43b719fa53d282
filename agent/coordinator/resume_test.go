package coordinator

import (
	"testing"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
)

// The coordinator that saw the maintenance is gone, and only the committed policy of the node tells of it.
func TestMaintenanceThatEndsAtAnElectionIsProbed(t *testing.T) {
	for _, alone := range []string{"*", "web", "other"} {
		w := newWorld(t, "a", "b")
		w.put(record("a", "web", cib.OpRecord{Operation: "stop", RC: "0"}), record("b", "web", cib.OpRecord{Operation: "start", RC: "0"}))
		var err error
		if w.snap.CIB, err = cib.Apply(w.snap.CIB, cib.Change{SetTransient: &cib.SetTransient{NodeID: "id-b", Name: cib.LeftAloneAttribute, Value: &alone}}); err != nil {
			t.Fatal(err)
		}
		w.electedAgain([]string{"id-a"}, nil)
		w.up("a", "boot1", "inc1")
		w.up("b", "boot1", "inc1")
		for _, node := range []string{"a", "b"} {
			if f := instance.On(w.state(node), "web"); f.Stale != (alone != "other") {
				t.Errorf("after %q was left alone, web on %s has the facts %+v", alone, node, f)
			}
		}
	}
}
