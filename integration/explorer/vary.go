package explorer

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// needsContext matches the steps that are valid only for a configuration that was drawn with them. A constraint could form a cycle, for example.
var needsContext = regexp.MustCompile(`edit (order|colocation|location|xml|tag|primitive \w+ \S+ params svc=\w+ op \S+ \S+\n|modgroup \w+ add)|neutral stall`)

// Vary returns a neighbor of a scenario: it has other durations, and perhaps another node, other pauses and more steps.
// The neighbors of a scenario that once violated a rule show whether its fix covers the related faults.
func Vary(base Scenario, seed uint64) Scenario {
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, 2)), seed: seed, ids: map[string]string{}, running: true}
	s := base
	s.Seed, s.Steps = seed, slices.Clone(base.Steps)
	if d.oneIn(2) {
		s.Seed = base.Seed
	}
	if d.oneIn(4) {
		s.Nodes = min(s.Nodes+1, nodesMax)
	}
	d.adopt(s)
	for range 1 + d.IntN(2) {
		d.text.Reset()
		if len(d.tops) > 0 && !d.oneIn(4) {
			d.sequence()
		}
		d.pause()
		if more, err := Parse(d.text.String()); err == nil && !needsContext.MatchString(d.text.String()) {
			s.Steps = slices.Insert(s.Steps, d.IntN(len(s.Steps)+1), more.Steps...)
		}
	}
	return s
}

// adopt reads the nodes and resources of a scenario, so that steps can be drawn for it.
func (d *drawer) adopt(s Scenario) {
	for d.members < s.Nodes {
		d.members++
		d.nodes = append(d.nodes, "n"+strconv.Itoa(d.members))
	}
	for _, line := range s.Configuration {
		fields := append(strings.Fields(line), "")
		t := &top{id: fields[1]}
		_, params, isService := strings.Cut(line, " svc=")
		kind, isParent := map[string]topKind{"group": groupTop, "clone": cloneTop, "bundle": bundleTop}[fields[0]]
		switch {
		case t.id == remoteNode:
			d.nodes = append(d.nodes, remoteNode)
		case isService:
			t.services = strings.Fields(params)[:1]
			d.ids[t.services[0]] = t.id
			if strings.Contains(line, "remote-node="+guestNode) {
				t.kind, d.nodes = guestTop, append(d.nodes, guestNode)
			}
		case isParent:
			if t.kind = kind; strings.Contains(line, "promotable=true") {
				t.kind = promotableTop
			}
			for _, child := range fields[2:] {
				if i := slices.IndexFunc(d.tops, func(other *top) bool { return other.id == child }); i >= 0 {
					t.services = append(t.services, d.tops[i].services...)
					d.tops = slices.Delete(d.tops, i, i+1)
				}
			}
		}
		if len(t.services) > 0 {
			d.tops = append(d.tops, t)
		}
	}
}
