package explorer

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// feature is something that only some scenarios have, so that the rest goes further in the others (swarm testing).
type feature string

// features gives the share of the scenarios that have each feature.
var features = map[feature]float64{
	// resources
	"group": .7, "clone": .6, "promotable": .55, "unique": .15, "bundle": .12, "remote": .18, "tunnel": .25, "guest": .18, "migrate": .3, "template": .1, "vms": .08, "database": .05,
	// attributes
	"notify": .35, "ordered": .2, "few": .35, "onfail": .3, "expiry": .25, "threshold": .3, "priority": .15, "multiple": .1, "operations": .1,
	// constraints
	"sets": .25, "rules": .25, "dates": .08, "asymmetric": .15, "optional": .25, "anti": .25, "soft": .3, "members": .15, "attribute": .08,
	"discovery": .08, "ticket": .1, "references": .1, "influence": .1,
	// cluster options
	"utilization": .2, "nofencing": .1, "lock": .08, "optin": .05, "limits": .15, "health": .08, "levels": .12, "unfencing": .06, "patience": .15, "tuning": .12,
	// steps
	"pace": .5, "commands": .8, "modes": .4, "probes": .5, "edits": .5, "structure": .3, "fails": .45, "crashes": .45, "slow": .5, "power": .35,
	"daemons": .35, "neutral": .5, "byhand": .12, "offline": .12, "flapping": .1, "network": .2, "devices": .1, "busy": .1, "explain": .1,
}

// drawer makes one scenario.
type drawer struct {
	*rand.Rand
	seed        uint64
	text        strings.Builder
	nodes       []string // members, and remote and guest nodes
	members     int
	tops        []*top
	ids         map[string]string // by service: the ID of its primitive after the steps so far
	constraints []string
	tied        []*top // virtual machines and their storage, which have constraints of their own
	running     bool   // the configuration is complete, and steps are being drawn
}

// top is a resource that no other contains.
type top struct {
	id       string
	kind     topKind
	services []string
}

type topKind int

const (
	primitiveTop topKind = iota
	groupTop
	cloneTop
	promotableTop
	bundleTop
	guestTop
)

// Draw returns the scenario of a seed.
func Draw(seed uint64) Scenario {
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, 1)), seed: seed, ids: map[string]string{}}
	d.members = 2 + d.IntN(3)
	fmt.Fprintf(&d.text, "seed %d\nnodes %d\n", seed, d.members)
	d.configuration()
	d.running = true
	d.steps()
	s, err := Parse(d.text.String())
	if err != nil {
		panic(fmt.Sprintf("seed %d draws an invalid scenario: %v", seed, err))
	}
	return s
}

// has reports whether this scenario has a feature.
func (d *drawer) has(f feature) bool {
	share, known := features[f]
	if !known {
		panic("unknown feature " + f)
	}
	return rand.New(rand.NewPCG(d.seed, hashOf(0, string(f)))).Float64() < share
}

// with is true with probability p in the scenarios that have a feature.
func (d *drawer) with(f feature, p float64) bool { return d.has(f) && d.Float64() < p }

// word returns a space and one of the choices under the conditions of with, and otherwise nothing.
func (d *drawer) word(f feature, p float64, choices ...string) string {
	if d.with(f, p) {
		return " " + d.of(choices...)
	}
	return ""
}

func (d *drawer) of(choices ...string) string { return choices[d.IntN(len(choices))] }
func (d *drawer) oneIn(n int) bool            { return d.IntN(n) == 0 }
func (d *drawer) node() string                { return d.of(d.nodes...) }
func (d *drawer) member() string              { return d.of(d.nodes[:d.members]...) }
func (d *drawer) top() *top                   { return d.tops[d.IntN(len(d.tops))] }

func (d *drawer) conf(format string, args ...any) { fmt.Fprintf(&d.text, "conf "+format+"\n", args...) }

// do adds steps.
func (d *drawer) do(steps ...string) {
	for _, step := range steps {
		d.text.WriteString("do " + step + "\n")
	}
}

// words joins the words of a step.
func words(list ...string) string { return strings.Join(list, " ") }
