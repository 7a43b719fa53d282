package settings

import (
	"testing"

	"paceline/agent/cib"
)

func TestAFencedRemoteNodeIsNotConnectedThroughALostMember(t *testing.T) {
	started := &cib.OpRecord{ID: "far_last_0", Operation: "start", CallID: "2", RC: "0"}
	for _, x := range []struct {
		memberUp, fenced string
		connections      int
	}{{"true", "", 1}, {"true", "reboot", 1}, {"false", "", 1}, {"false", "reboot", 0}} {
		var c cib.CIB
		c.Configuration.Resources = []*cib.Resource{{ID: "far", Kind: cib.KindPrimitive, Agent: RemoteAgent}}
		c.Status.Nodes = []*cib.NodeState{
			{ID: "a", Uname: "a", InCCM: x.memberUp, Resources: []*cib.ResourceHistory{{ID: "far", Agent: RemoteAgent, Ops: []*cib.OpRecord{started}}}},
			{ID: "far", Uname: "far", Fenced: x.fenced},
		}
		if via := RemoteNodes(&c)[0].Via; len(via) != x.connections {
			t.Errorf("%+v: connected through %v", x, via)
		}
	}
}
