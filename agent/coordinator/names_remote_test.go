package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib/settings"
	"paceline/agent/network/membership"
)

func TestGossipDoesNotActOnARemoteNodeOfTheSameName(t *testing.T) {
	for _, status := range []membership.Status{membership.Alive, membership.Failed, membership.Left} {
		w := newWorldWithRemote(t, "a", "b", "c")
		w.view.Members = append(w.view.Members, member("far", "boot1", "inc1"))
		w.status("far", status)
		if w.sleep(time.Minute); !w.core.isUpAs("far", "inc7") || !settings.InMembership(w.snap.CIB.NodeState("far")) || w.snap.CIB.NodeByID("id-far") != nil {
			t.Errorf("beside a member that is %s, the remote node is %+v", status, w.snap.CIB.NodeState("far"))
		}
		if KeptOut(w.snap.CIB, w.view, "id-far") == "" {
			t.Error("the member is not told why it cannot join")
		}
	}
}

// Fence devices ignore case, so the fencing of B would power off b.
func TestANameThatDiffersOnlyInCaseIsKeptOut(t *testing.T) {
	w := newWorld(t, "a", "b", "c")
	w.view.Members = append(w.view.Members, member("B", "boot7", "inc7"))
	w.status("B", membership.Alive)
	w.up("B", "boot7", "inc7")
	if w.sleep(time.Minute); w.snap.CIB.NodeByID("id-B") != nil || KeptOut(w.snap.CIB, w.view, "id-B") == "" {
		t.Errorf("the nodes are %v", w.snap.CIB.Configuration.NodeNames())
	}
	if why := NameTaken(w.snap.CIB, "id-b", "B"); why != "" {
		t.Errorf("b cannot change its own case: %s", why)
	}
}
