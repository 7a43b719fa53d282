package crm

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// An update that replaces everything equals the parsed text, so no line undoes another.
func TestEveryLineOfAnUpdateTakesEffect(t *testing.T) {
	const devices = "primitive a stonith:fence_x\nprimitive b stonith:fence_x\n"
	lines := []string{
		"fencing_topology n1: a,b", "fencing_topology n2: b a", "fencing_topology pattern:n3.* a",
		`xml <fencing-level id="late" target="n4" index="3" devices="a"/>`,
		"property cluster-name=one", "property stonith-enabled=true", "rsc_defaults resource-stickiness=1", "rsc_defaults priority=2",
		"node n1 attributes rack=1", "node n2 attributes rack=2",
	}
	base, err := Parse(devices + "fencing_topology n1: a n9: b")
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(100) {
		rng, drawn := rand.New(rand.NewPCG(seed, 1)), slices.Clone(lines)
		rng.Shuffle(len(drawn), func(i, j int) { drawn[i], drawn[j] = drawn[j], drawn[i] })
		text := devices + strings.Join(drawn, "\n")
		want, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		got, _, err := Update(base, text)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: the update gives %+v (%v), want %+v", seed, got, err, want)
		}
	}
}
