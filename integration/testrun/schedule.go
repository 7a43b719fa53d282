package main

import (
	"context"
	"errors"
	"maps"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"paceline/integration/lab"
)

// labPackages is the prefix of the packages whose tests wait for slots.
const labPackages = "paceline/integration/e2e/"

// slowest lists the packages that start before the other unit tests, so that none of them is left running alone at the end.
var slowest = []string{
	"paceline/agent/daemon", "paceline/resources/agents/postgres", "paceline/resources/agents/vm", "paceline/integration/model", "paceline/integration/simulation",
}

// A lane is a list of go test commands. Lanes run side by side.
type lane struct {
	commands [][]string // packages and flags
	width    int        // how many of them run at once
	slots    int        // how many of the machine's slots the lane holds
}

// divide separates the lab tests from the others, which it puts in the order in which they start.
func divide(packages []string) (unit, e2e []string) {
	var first []string
	for _, p := range packages {
		switch {
		case strings.HasPrefix(p, labPackages):
			e2e = append(e2e, p)
		case slices.Contains(slowest, p):
			first = append(first, p)
		default:
			unit = append(unit, p)
		}
	}
	return append(first, unit...), e2e
}

// unitWidth is how many packages of unit tests run at once. Some of them mostly wait.
var unitWidth = runtime.NumCPU() + 1

// allLanes returns the lanes of all tests. The lab tests start at once, and then wait for slots.
func allLanes(ctx context.Context) ([]lane, error) {
	packages, err := goOutput(ctx, "list", "./...")
	if err != nil {
		return nil, err
	}
	unit, e2e := divide(strings.Fields(packages))
	return []lane{
		{width: 1, slots: lab.MachineSlots().Count / 2, commands: [][]string{append(unit, "-p", strconv.Itoa(unitWidth))}},
		{width: 1, commands: [][]string{append(e2e, "-p", strconv.Itoa(len(e2e)), "-parallel", "1000")}},
	}, nil
}

// lanesOf returns lanes that run the given tests and subtests, and no others.
func lanesOf(tests []string) []lane {
	patterns := map[string][]string{}
	for _, test := range tests {
		pkg, name, _ := strings.Cut(test, " ")
		pkg = "paceline/" + pkg
		patterns[pkg] = append(patterns[pkg], "^"+strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^")+"$")
	}
	commands := func(packages []string, flags ...string) (all [][]string) {
		for _, p := range packages {
			all = append(all, append([]string{p, "-run", strings.Join(patterns[p], "|")}, flags...))
		}
		return all
	}
	unit, e2e := divide(slices.Sorted(maps.Keys(patterns)))
	return []lane{
		{width: unitWidth, slots: lab.MachineSlots().Count / 2, commands: commands(unit)},
		{width: len(e2e), commands: commands(e2e, "-parallel", "1000")},
	}
}

// runLanes runs the lanes with the given flags of go test.
func (r *run) runLanes(ctx context.Context, lanes []lane, flags []string) error {
	if dir := lab.MemoryDir(); dir != "" && os.Getenv("TMPDIR") == "" {
		r.env = append(r.env, "TMPDIR="+dir)
	}
	flags = append([]string{"-vet=off", "-count=1", "-timeout=60m"}, flags...)
	var all errgroup.Group
	for _, l := range lanes {
		release, err := lab.MachineSlots().Reserve(ctx, l.slots) // before the lab tests start and take them
		if err != nil {
			return errors.Join(err, all.Wait())
		}
		all.Go(func() error {
			defer release()
			var commands errgroup.Group
			commands.SetLimit(l.width)
			for _, command := range l.commands {
				commands.Go(func() error { return r.goTest(ctx, slices.Concat(flags, command)) })
			}
			return commands.Wait()
		})
	}
	return all.Wait()
}
