package cib

import (
	"encoding/json"
	"fmt"
	"reflect"
	"testing"

	"pgregory.net/rapid"
)

var stoppedAgent = Agent{Class: "ocf", Provider: "test", Type: "Service"}

func stoppedOn(node string, replace bool, resources ...string) Change {
	record := &RecordStopped{NodeID: node, Replace: replace}
	for _, r := range resources {
		record.Add(r, stoppedAgent, 0, 0)
	}
	return Change{RecordStopped: record}
}

func fullRecord(node, resource, operation, rc string) Change {
	return Change{RecordOp: &RecordOp{NodeID: node, Resource: resource, Agent: stoppedAgent, Record: OpRecord{
		ID: resource + "_last_0", Operation: operation, IntervalMS: "0", CallID: "9", RC: rc, OpStatus: "0", OnNode: node,
	}}}
}

func twoNodesAfter(t rapid.TB, changes ...Change) *CIB {
	t.Helper()
	c, err := Apply(&CIB{}, Change{Batch: append([]Change{{NodeStatus: &NodeStatus{ID: "a"}}, {NodeStatus: &NodeStatus{ID: "b"}}}, changes...)})
	if err != nil {
		t.Fatalf("%v", err)
	}
	return c
}

func TestCompactRecordsAreSharedAndChangeSeparately(t *testing.T) {
	c := twoNodesAfter(t, stoppedOn("a", false, "x", "y"), stoppedOn("b", false, "y", "x", "x"))
	a, b := c.Status.Nodes[0].Resources, c.Status.Nodes[1].Resources
	if len(b) != 2 || a[0] != b[1] || a[1] != b[0] {
		t.Fatalf("the nodes do not share their records: %v and %v", a, b)
	}
	c, err := Apply(c, fullRecord("a", "x", "start", "0"))
	if err != nil {
		t.Fatal(err)
	}
	if c.Status.Nodes[0].Resources[0].IsCompact() || !c.Status.Nodes[1].Resources[1].IsCompact() {
		t.Error("a start must replace the record of its own node, and only that")
	}
}

func TestCompactRecordsOfOtherDefinitionsAreNotShared(t *testing.T) {
	other := &RecordStopped{NodeID: "b"}
	other.Add("x", Agent{Class: "systemd", Type: "x"}, 0, 0)
	other.Add("y", stoppedAgent, 90_000, 0)
	b := twoNodesAfter(t, stoppedOn("a", false, "x", "y"), Change{RecordStopped: other}).Status.Nodes[1].Resources
	if stop, _ := b[1].Ops[0].EndTimeouts(); b[0].Agent.Class != "systemd" || stop != 90_000 {
		t.Errorf("agent %v, stop timeout %d", b[0].Agent, stop)
	}
}

// The coordinator decides on a state that may be outdated when its change is applied.
func TestACompactRecordHidesNothing(t *testing.T) {
	before := twoNodesAfter(t, fullRecord("a", "started", "start", "0"), fullRecord("a", "found", "monitor", "0"), fullRecord("a", "probed", "monitor", "7"))
	for _, change := range []Change{stoppedOn("a", false, "started", "found", "probed"), stoppedOn("a", true, "started", "found", "cleaned-up")} {
		if after, err := Apply(before, change); err != nil || after != before {
			t.Errorf("%+v changed the status (error: %v)", change.RecordStopped, err)
		}
	}
	after, err := Apply(before, stoppedOn("a", true, "probed"))
	if err != nil || !after.Status.Nodes[0].Resources[2].IsCompact() {
		t.Errorf("the full record of a probe was not converted (error: %v)", err)
	}
}

func TestPackingLosesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.Map(rapid.IntRange(0, 7), func(i int) string { return fmt.Sprint("r", i) })
		c := twoNodesAfter(t, rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Change {
			node := rapid.SampledFrom([]string{"a", "b"}).Draw(t, "node")
			switch rapid.IntRange(0, 3).Draw(t, "kind") {
			case 0:
				return fullRecord(node, name.Draw(t, "started"), "start", "0")
			case 1:
				return Change{ForgetOps: &ForgetOps{NodeID: node, Resource: name.Draw(t, "forgotten")}}
			}
			record := &RecordStopped{NodeID: node}
			for _, r := range rapid.SliceOf(name).Draw(t, "stopped") {
				record.Add(r, stoppedAgent, rapid.Int64Range(0, 1).Draw(t, "timeout"), 0)
			}
			return Change{RecordStopped: record}
		}), 0, 20).Draw(t, "changes")...)
		got, err := UnpackStopped(PackStopped(c))
		if err != nil || !reflect.DeepEqual(got, c) {
			text, _ := json.Marshal(got)
			t.Fatalf("got %s (error: %v)", text, err)
		}
	})
}

func TestADamagedTableIsRefused(t *testing.T) {
	rest, table := PackStopped(twoNodesAfter(t, stoppedOn("a", false, "x", "y")))
	for _, nodes := range [][][][3]int{{{{0, 0, 2}}}, {{{1, 0, 2}}, nil}, {{{0, 1, 2}}, nil}, {{{0, -1, 1}}, nil}, {{{0, 0, -1}}, nil}, {{{-1, 0, 1}}, nil}} {
		if _, err := UnpackStopped(rest, &StoppedTable{Groups: table.Groups, Nodes: nodes}); err == nil {
			t.Errorf("ranges %v were accepted", nodes)
		}
	}
}

// Shared with other nodes, its call number would make their next results look like repetitions.
func TestAnUnaskedProbeIsNotCompact(t *testing.T) {
	h := stoppedKind{}.history("db")
	if !h.IsCompact() {
		t.Fatal("a compact record is not recognized")
	}
	if h.Ops[0].CallID, h.Ops[0].LastRun = "8", "1767323045"; h.IsCompact() {
		t.Error("a full record counts as compact")
	}
}
