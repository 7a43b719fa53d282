package settings

import (
	"maps"
	"slices"
	"testing"

	"paceline/agent/cib"
)

func TestFenceSBDNeedsAReportOfTheWatcher(t *testing.T) {
	c := &cib.CIB{Configuration: cib.Configuration{
		Nodes:     []*cib.Node{{ID: "1", Uname: "running"}, {ID: "2", Uname: "absent"}, {ID: "3", Uname: "unreported"}, {ID: "4", Uname: "never-joined"}},
		Resources: []*cib.Resource{{ID: "disk", Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "stonith", Type: cib.SBDAgent}}},
	}}
	report := func(value string) []cib.NVSet {
		return []cib.NVSet{{Pairs: []cib.NVPair{{Name: cib.SoftwareAttribute, Value: value}}}}
	}
	c.Status.Nodes = []*cib.NodeState{
		{ID: "1", Uname: "running", Attributes: report("sbd=running")}, {ID: "2", Uname: "absent", Attributes: report("sbd=absent")},
		{ID: "3", Uname: "unreported"}, {ID: "remote", Uname: "remote"},
	}
	got, want := slices.Sorted(maps.Keys(Devices(c)[0].Unsafe)), []string{"absent", "never-joined", "remote", "unreported"}
	if !slices.Equal(got, want) {
		t.Errorf("the device is not used for %v, want %v", got, want)
	}
}
