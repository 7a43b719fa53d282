package server

import (
	"strings"
	"testing"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/server/status"
	"paceline/ctl/crm"
)

// withPDUs returns two nodes, the devices a and b, and more statements. The device a lists both nodes.
func withPDUs(t *testing.T, b, more string) *cib.Configuration {
	t.Helper()
	c, err := crm.Parse("node 1: n1\nnode 2: N2\nprimitive a stonith:fence_x params pcmk_host_list=\"n1 n2\"\nprimitive b stonith:fence_x " + b + "\n" + more)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

const listsBoth = `params pcmk_host_list="n1 n2"`

func TestOnePowerSupplyFencesNoNodeWithoutALevel(t *testing.T) {
	for _, c := range []struct {
		name, b, topology string
		levels            int
		usable            bool
	}{
		{"no topology", listsBoth, "", 0, true},
		{"no level", listsBoth, "fencing_topology n1: a,b", 0, false},
		{"the other device is disabled", listsBoth + " meta target-role=Stopped", "fencing_topology n1: a,b", 0, false},
		{"only one device lists the node", "params pcmk_host_list=n1", "fencing_topology n1: a,b", 0, true},
		{"the device also has a level to itself", listsBoth, "fencing_topology n1: a,b a", 0, true},
		{"another kind of node has one supply", listsBoth, "fencing_topology pattern:n1 a,b pattern:other a", 0, false},
		{"a level in another case", listsBoth, "fencing_topology n1: a,b n2: a,b", 1, true},
	} {
		state := &cib.CIB{Configuration: *withPDUs(t, c.b, c.topology)}
		a, levels := settings.Devices(state)[0], settings.Levels(state, "N2")
		if settings.MayReach(a, "N2") != c.usable || len(levels) != c.levels || !settings.MayReach(a, "n1") {
			t.Errorf("%s: N2 has the levels %v, and the device is unsafe for %v", c.name, levels, a.Unsafe)
		}
	}
}

func TestLettingOnePowerSupplyConfirmNeedsConfirmation(t *testing.T) {
	old := withPDUs(t, listsBoth, "fencing_topology n1: a,b N2: a,b")
	for topology, asks := range map[string]bool{
		"": true, "fencing_topology n1: a N2: a,b": true, "fencing_topology n1: a b N2: a,b": true, "fencing_topology n1: b,a N2: a,b": false,
		"fencing_topology N2: a,b": true, "fencing_topology n1: a,a N2: a,b": true, "fencing_topology pattern:.* a,b": false,
	} {
		why := strings.Join(dangers(edit{}, status.Preview{Old: old, Next: withPDUs(t, listsBoth, topology)}), "; ")
		if strings.Contains(why, "would shrink or no longer apply") != asks {
			t.Errorf("%q: the confirmation is %q", topology, why)
		}
	}
}

func TestOnlyTheDevicesOfANodesLevelsAreChecked(t *testing.T) {
	state := &cib.CIB{Configuration: *withPDUs(t, listsBoth, "fencing_topology n1: a N2: b")}
	for _, n := range state.Configuration.Nodes {
		state.Status.Nodes = append(state.Status.Nodes, &cib.NodeState{ID: n.ID, Uname: n.Uname, InCCM: "true", CRMD: "online", Join: "member"})
	}
	var got []string
	for _, k := range settings.Checks(state) {
		got = append(got, k.Device.ID+":"+k.Target)
	}
	if strings.Join(got, " ") != "a:n1 b:N2" {
		t.Errorf("the checks are %v", got)
	}
}
