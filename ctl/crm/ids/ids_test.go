package ids

import (
	"testing"

	"paceline/agent/cib"
)

// An ID that is taken gets a number behind it, and one that is there stays.
func TestFill(t *testing.T) {
	web := &cib.Resource{ID: "web", Kind: cib.KindPrimitive, Params: []cib.NVSet{{Pairs: []cib.NVPair{{Name: "ip"}, {ID: "own", Name: "port"}}}}}
	c := &cib.Configuration{Resources: []*cib.Resource{web, {ID: "web-instance_attributes", Kind: cib.KindPrimitive}}}
	fill(c, nil)
	set := web.Params[0]
	if set.ID != "web-instance_attributes-0" || set.Pairs[0].ID != "web-instance_attributes-0-ip" || set.Pairs[1].ID != "own" {
		t.Errorf("made %+v", set)
	}
	if taken := Of(c); !taken["own"] || !taken["web"] || taken["ip"] {
		t.Errorf("IDs: %v", taken)
	}
}

func TestReferenced(t *testing.T) {
	c := &cib.Configuration{Resources: []*cib.Resource{{ID: "a", Meta: []cib.NVSet{{IDRef: "common"}}, Operations: cib.Operations{IDRef: "b"}}}}
	if used := Referenced(c); len(used) != 2 || !used["common"] || !used["b"] {
		t.Errorf("referred to: %v", used)
	}
}
