package outcome

import (
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/transition"
	"paceline/resources"
)

// shutdown-lock holds what a node has stopped since it began to shut down.
func TestAProbeDuringAShutdownKeepsTheStop(t *testing.T) {
	c := &cib.CIB{Status: cib.Status{Nodes: []*cib.NodeState{
		{ID: "1", Uname: "node1", Attributes: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "shutdown", Value: "1"}}}}},
	}}}
	for i, r := range []transition.Result{{Operation: resources.Stop}, {Operation: resources.Monitor, RC: 7, TargetRC: 7}} {
		r.Resource, r.CallID, r.Agent = "db", int64(i+1), cib.Agent{Class: "systemd", Type: "db"}
		var err error
		if c, err = cib.Apply(c, cib.Change{Batch: Changes(c, c.NodeState("1"), r, time.Unix(2, 0))}); err != nil {
			t.Fatal(err)
		}
	}
	if last := instance.On(c.NodeState("1"), "db").Last; last.Operation != resources.Stop {
		t.Errorf("the last record is of a %s", last.Operation)
	}
}
