package summary

import (
	"slices"
	"testing"
	"time"

	"paceline/agent/cib"
	"paceline/resources/agents/balancer/pool"
	"paceline/resources/extension"
)

// A node is lost when gossip says so, or the commit; not while its daemon restarts as announced, nor when it left gracefully.
func TestLostNodes(t *testing.T) {
	up := cib.NodeState{InCCM: "true", CRMD: "online", Join: "member", Expected: "member"}
	gone := cib.NodeState{InCCM: "false", CRMD: "offline", Join: "down", Expected: "member"}
	left := cib.NodeState{InCCM: "false", CRMD: "offline", Join: "down", Expected: "down"}
	for _, c := range []struct {
		name    string
		state   cib.NodeState
		restart string // announced for that boot and incarnation
		silent  bool   // gossip calls it failed
		lost    bool
	}{
		{"healthy", up, "", false, false},
		{"silent, and nothing is committed yet", up, "", true, true},
		{"starts anew, as announced", up, "boot now", true, false},
		{"announced it in an earlier life", up, "boot before", true, true},
		{"announced it, and was given up", gone, "boot now", true, true},
		{"lost by the commit alone", gone, "", false, true},
		{"left in good order", left, "", false, false},
	} {
		st := c.state
		st.ID, st.Uname, st.Boot, st.Incarnation = "id", "node1", "boot", "now"
		pairs := []cib.NVPair{{Name: "balancer-front", Value: "weight=1 address=10.0.0.1"}}
		if c.restart != "" {
			pairs = append(pairs, cib.NVPair{Name: cib.RestartAttribute, Value: c.restart})
		}
		st.Attributes = []cib.NVSet{{Pairs: pairs}}
		x := &cib.CIB{Status: cib.Status{Nodes: []*cib.NodeState{&st}}}
		x.Configuration.Nodes = []*cib.Node{{ID: "id", Uname: "node1"}}
		var silent []string
		if c.silent {
			silent = []string{"node1"}
		}
		f := pool.FactsOf(SharedOf(extension.NewConfig(x, time.Now())).WithFailed(silent), "front")
		if got := slices.Contains(f.Lost, "node1"); got != c.lost {
			t.Errorf("%s: lost is %v, want %v", c.name, got, c.lost)
		}
		if f.Attributes["node1"] == "" || !slices.Equal(f.Nodes, []string{"node1"}) || f.Balancer != nil {
			t.Errorf("%s: the facts are %+v", c.name, f)
		}
	}
}

// Balancers and members are found in groups and clones, by the agent alone.
func TestWhatIsConfigured(t *testing.T) {
	primitive := func(id, agent, name, value string) *cib.Resource {
		return &cib.Resource{ID: id, Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "ocf", Provider: "paceline", Type: agent},
			Params: []cib.NVSet{{Pairs: []cib.NVPair{{Name: name, Value: value}}}}}
	}
	x := &cib.CIB{}
	x.Configuration.Resources = []*cib.Resource{
		primitive("front", "balancer", "ports", "80"), primitive("ip", "vip", "ip", "10.0.0.9"),
		{ID: "web", Kind: cib.KindClone, Children: []*cib.Resource{{ID: "farm", Kind: cib.KindGroup, Children: []*cib.Resource{primitive("member", "member", "balancer", "front")}}}},
	}
	config := extension.NewConfig(x, time.Now())
	s, members := SharedOf(config), config.Primitives(extension.Builtin("member"))
	if b := s.Params["balancer"]; len(b) != 1 || b["front"]["ports"] != "80" || len(members) != 1 || members[0].Params["balancer"] != "front" {
		t.Errorf("got %+v and %+v", s, members)
	}
}

func TestAUnitWithoutDiscoveryIsNotWatched(t *testing.T) {
	for discovery, exempt := range map[string]bool{"": false, "always": false, "never": true, "exclusive": true} {
		c := &cib.CIB{}
		for _, id := range []string{"a", "b"} {
			c.Configuration.Resources = append(c.Configuration.Resources, &cib.Resource{ID: id, Kind: cib.KindPrimitive, Agent: cib.Agent{Class: "systemd", Type: id}})
		}
		c.Configuration.Constraints = []*cib.Constraint{{Location: &cib.Location{ID: "l", Resource: "a", Node: "node1", Discovery: discovery}}}
		want := []UnitOwner{{Resource: "a", Unit: "a", Exempt: exempt}, {Resource: "b", Unit: "b"}}
		if got := SharedOf(extension.NewConfig(c, time.Now())).Owners; !slices.Equal(got, want) {
			t.Errorf("resource-discovery=%s: %+v", discovery, got)
		}
	}
}
