package coordinator

import (
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/transition"
	"paceline/resources"
)

// newWorldWithRemote has members, of which a connects to the remote node far.
func newWorldWithRemote(t *testing.T, members ...string) *world {
	w := newWorld(t, members...)
	c := *w.snap.CIB
	c.Configuration.Resources = []*cib.Resource{{ID: "far", Kind: cib.KindPrimitive, Agent: settings.RemoteAgent}}
	start := cib.OpRecord{ID: "far_last_0", Operation: "start", IntervalMS: "0", CallID: "1", RC: "0", OpStatus: "0"}
	var err error
	if w.snap.CIB, err = cib.Apply(&c, cib.Change{RecordOp: &cib.RecordOp{NodeID: "id-a", Resource: "far", Agent: settings.RemoteAgent, Record: start}}); err != nil {
		t.Fatal(err)
	}
	w.step(Changed{Snapshot: w.snap, Why: "a test"})
	w.up("far", "boot7", "inc7")
	return w
}

func TestARemoteNodeWithoutASessionIsReportedWithItsDeadline(t *testing.T) {
	w := newWorldWithRemote(t, "a", "b", "c")
	w.setOption("node-timeout", "40s")
	w.step(SessionDown{Node: "far", Why: "a test"})
	if got := w.core.Progress().Awaited; len(got) != 1 || got[0].Node != "far" || got[0].Deadline.Sub(got[0].Since) != 40*time.Second {
		t.Errorf("without a session: %+v", got)
	}
	if w.up("far", "boot7", "inc7"); w.core.Progress().Awaited != nil {
		t.Errorf("with a new session: %+v", w.core.Progress().Awaited)
	}
}

func TestARemoteNodeOutlastsATakeoverUnlessItsStorageIsFenced(t *testing.T) {
	for hosts, want := range map[string]time.Duration{"a b": takeoverGrace, "a b far": 0} {
		w := newWorldWithRemote(t, "a", "b")
		c := *w.snap.CIB
		scsi := device(&cib.CIB{}).Configuration.Resources[0]
		scsi.Params = []cib.NVSet{{Pairs: []cib.NVPair{{Name: "pcmk_host_list", Value: hosts}}}}
		scsi.Meta = []cib.NVSet{{Pairs: []cib.NVPair{{Name: "provides", Value: "unfencing"}}}}
		c.Configuration.Resources = append(c.Configuration.Resources, scsi)
		w.snap.CIB, w.core.voters = &c, map[string]bool{"id-a": true, "id-b": true}
		w.step(SessionUp{Node: "far", ID: "far", Boot: "boot7", Incarnation: "inc7"})
		w.step(Changed{Snapshot: w.snap, Why: "a test"})
		if got := settings.GraceOf(w.snap.CIB.NodeState("far")).Granted; got != want {
			t.Errorf("with reservations for %s, its grace period is %v, want %v", hosts, got, want)
		}
	}
}

// Without fencing, the node may be stopping its resources itself, so no plan can rely on them.
func TestPlansGoAroundASilentRemoteNodeOnlyWithFencing(t *testing.T) {
	for fencing, want := range map[string]bool{"true": true, "false": false} {
		w := newWorldWithRemote(t, "a", "b", "c")
		w.setOption("node-timeout", "40s")
		w.setOption("stonith-enabled", fencing)
		w.step(SessionDown{Node: "far", Why: "a test"})
		before := w.plans
		if w.next(); w.plans > before {
			t.Errorf("fencing %s: it was given no time to reopen its session", fencing)
		}
		if w.sleep(3 * time.Second); w.plans > before != want || w.core.isUnreachable(w.snap.CIB.NodeState("far")) != want {
			t.Errorf("fencing %s: %d plans, with the unreachable nodes %v", fencing, w.plans-before, w.core.unreachable())
		}
	}
}

// The session may use another member, so its loss cannot be what ends the attempts.
func TestFailedReconnectionsAreRecordedAfterNodeTimeout(t *testing.T) {
	w := newWorldWithRemote(t, "a", "b", "c")
	w.setOption("node-timeout", "40s")
	for i, recorded := range []bool{false, false, false, true} {
		w.step(Reported{Result: transition.Result{
			Node: "a", Resource: "far", Agent: settings.RemoteAgent, Operation: resources.Monitor, IntervalMS: 10000, CallID: int64(i + 2), Unasked: true,
			RC: int(resources.GenericError), ExitReason: settings.NotReconnected + ": a test",
		}})
		if got := instance.On(w.state("a"), "far").Failure != nil; got != recorded {
			t.Errorf("after %d s, the failure is recorded: %v", 15*i, got)
		}
		w.sleep(15 * time.Second)
	}
}
