package server

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/server/status"
	"paceline/agent/sys/lists"
	"paceline/ctl/crm"
)

// rack is the configuration of nodes that each have a BMC and several power supplies.
type rack struct {
	nodes    map[string]string     // the attribute "rack" of each node
	devices  map[string]string     // the target role of each device
	unlisted map[string]string     // a node that a device does not list
	topology map[string][][]string // by target, as the crm language writes it
}

func (r rack) parse(t *testing.T) (*cib.Configuration, string) {
	t.Helper()
	var text, topology strings.Builder
	for _, name := range slices.Sorted(maps.Keys(r.nodes)) {
		fmt.Fprintf(&text, "node %s: %[1]s attributes rack=%s\n", name, r.nodes[name])
	}
	for _, id := range slices.Sorted(maps.Keys(r.devices)) {
		hosts := strings.Join(lists.Without([]string{"n1", "n2", "n3", "n4"}, r.unlisted[id]), " ")
		fmt.Fprintf(&text, "primitive %s stonith:fence_x params pcmk_host_list=%q meta target-role=%s\n", id, hosts, r.devices[id])
	}
	for _, target := range slices.Sorted(maps.Keys(r.topology)) {
		if levels := lists.WithoutFunc(r.topology[target], func(l []string) bool { return len(l) == 0 }); len(levels) > 0 {
			topology.WriteString(" " + target)
			for _, l := range levels {
				topology.WriteString(" " + strings.Join(l, ","))
			}
		}
	}
	if topology.Len() > 0 {
		text.WriteString("fencing_topology" + topology.String())
	}
	c, err := crm.Parse(text.String())
	if err != nil {
		t.Fatalf("%v in:\n%s", err, &text)
	}
	return c, text.String()
}

// change makes one random change, and reports whether it passes through the confirmations. Joining and leaving do not.
func (r rack) change(rng *rand.Rand, supplies []string) (previewed bool) {
	node, device := fmt.Sprint("n", 1+rng.IntN(4)), supplies[rng.IntN(len(supplies))]
	targets := slices.Sorted(maps.Keys(r.topology))
	levels := r.topology[targets[rng.IntN(len(targets))]]
	at := rng.IntN(len(levels))
	switch rng.IntN(9) {
	case 0:
		delete(r.nodes, node)
		return false
	case 1:
		if r.nodes[node] == "" {
			r.nodes[node] = fmt.Sprint(rng.IntN(3))
		}
		return false
	case 2:
		if r.nodes[node] != "" {
			r.nodes[node] = fmt.Sprint(rng.IntN(3))
		}
	case 3:
		levels[at] = nil
	case 4:
		levels[at] = lists.Without(levels[at], device)
	case 5:
		r.devices[device] = []string{"Started", "Stopped"}[rng.IntN(2)]
	case 6:
		delete(r.devices, device)
		for _, levels := range r.topology {
			for i := range levels {
				levels[i] = lists.Without(levels[i], device)
			}
		}
	case 7: // a typing error
		if len(levels[at]) > 1 {
			levels[at] = append(slices.Clone(levels[at][1:]), levels[at][1])
		}
	case 8: // a node that has its own levels is recabled, and they are outdated
		if levels := r.topology[node+":"]; r.nodes[node] != "" && slices.Contains(slices.Concat(levels...), device) {
			r.unlisted[device] = node
			clear(levels)
		}
	}
	return true
}

// The oracle knows the wiring: a node is off only if its BMC or all of its power supplies are.
func TestNoUnconfirmedChangesLetSomePowerSuppliesConfirm(t *testing.T) {
	for seed := range uint64(1500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		supplies := []string{"a", "b", "c"}[:2+rng.IntN(2)]
		r := rack{nodes: map[string]string{"n1": "1", "n2": "2"}, devices: map[string]string{"bmc": "Started"}, unlisted: map[string]string{}, topology: map[string][][]string{}}
		joined := slices.Concat([]string{"ping"}[:rng.IntN(2)], supplies)
		for _, id := range joined {
			r.devices[id] = "Started"
		}
		for _, target := range [][]string{{"n1:", "n2:"}, {"attr:rack=1", "attr:rack=2"}, {"attr:rack=2"}, {"pattern:n[23]"}}[rng.IntN(4)] {
			r.topology[target] = [][]string{{"bmc"}, joined}[rng.IntN(2):]
		}
		old, before := r.parse(t)
		for range 12 {
			previewed := r.change(rng, supplies)
			next, after := r.parse(t)
			if previewed && len(dangers(edit{}, status.Preview{Old: old, Next: next})) > 0 {
				break
			}
			state := &cib.CIB{Configuration: *next}
			for node := range r.nodes {
				for _, l := range confirmingSets(state, node) {
					if !slices.Contains(l, "bmc") && len(lists.Without(supplies, l...)) > 0 {
						t.Fatalf("seed %d: %v confirms the fencing of %s after the change from\n%s\nto\n%s", seed, l, node, before, after)
					}
				}
			}
			old, before = next, after
		}
	}
}

// confirmingSets returns the levels of a node, or each usable device by itself if it has none.
func confirmingSets(c *cib.CIB, node string) [][]string {
	sets := settings.Levels(c, node)
	if sets == nil {
		for _, d := range settings.Devices(c) {
			if settings.MayReach(d, node) {
				sets = append(sets, []string{d.ID})
			}
		}
	}
	return sets
}
