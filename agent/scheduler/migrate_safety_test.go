package scheduler

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"paceline/agent/transition"
)

var migrationSeeds = flag.Uint64("migrations", 60, "number of seeds for TestRandomMigrations")

const (
	movingStorage = "primitive all ocf:test:fs\n"
	clonedStorage = "primitive fs ocf:test:fs\nclone all fs meta interleave=true\n"
)

var vmAgents = []string{"ocf:paceline:vm", "ocf:heartbeat:VirtualDomain", "ocf:test:container"}

func defineVM(id, agent string, migrates bool) string {
	return fmt.Sprintf("primitive %s %s params disk=/%[1]s meta allow-migrate=%[3]t\n", id, agent, migrates)
}

func onStorage(id string) string {
	return fmt.Sprintf("order after-%s Mandatory: all %[1]s\ncolocation on-%[1]s inf: %[1]s all\n", id)
}

func isSecondHalf(a *transition.Action) bool { return a.Operation == taskMigrateFrom }

// Each case prepares a situation. The next transition is then aborted before each of its actions in turn, and the cluster must recover safely.
func TestMigrationsAreSafeAtEveryAbort(t *testing.T) {
	for _, agent := range vmAgents {
		x := defineVM("x", agent, true)
		group := x + defineVM("y", agent, true) + "group g x y\n"
		for name, c := range map[string]struct {
			base, standby string
			prepare       func(w *vmWorld)
			live          bool // no VM may boot
		}{
			"storage stops on the source and starts on a third node": {x + clonedStorage + onStorage("x"), "n3",
				func(w *vmWorld) { w.configure("inf: n2", "n1") }, true},
			"the same for a group": {group + clonedStorage + onStorage("g"), "n3",
				func(w *vmWorld) { w.configure("inf: n2", "n1") }, true},
			"a group is ordered after another VM": {group + defineVM("z", agent, true) + clonedStorage + onStorage("g") + onStorage("z") +
				"order first Mandatory: z g\ncolocation with inf: z g\n", "", func(w *vmWorld) { w.configure("inf: n2", "n1") }, true},
			"a VM is ordered after a group, and swaps hosts with it": {group + defineVM("z", agent, true) +
				"order first Mandatory: g z\ncolocation apart -inf: z g\n", "n3", func(w *vmWorld) { w.configure("inf: n2", "n3") }, true},
			"a group's storage starts on the target": {group + clonedStorage + onStorage("g"), "n2",
				func(w *vmWorld) { w.configure("inf: n2", "") }, true},
			"a group's storage stops on the source and starts on the target": {group + clonedStorage + onStorage("g"), "n2",
				func(w *vmWorld) { w.configure("inf: n2", "n1") }, agent != "ocf:test:container"},
			"a group's storage moves": {group + movingStorage + onStorage("g"), "",
				func(w *vmWorld) { w.configure("inf: n2", "") }, false},
			"a migration is abandoned": {x + clonedStorage + onStorage("x"), "", func(w *vmWorld) {
				w.configure("inf: n2", "")
				w.step(mishap{drop: isSecondHalf})
				w.configure("inf: n3", "n2")
			}, false},
			"a migration times out after the guest has arrived": {x, "", func(w *vmWorld) {
				w.configure("inf: n2", "")
				w.step(mishap{vm: "x", half: taskMigrateTo, arrives: true})
				w.configure("inf: n3", "")
			}, false},
			"the source is refreshed halfway": {x, "", func(w *vmWorld) {
				w.configure("inf: n2", "")
				w.step(mishap{drop: isSecondHalf})
				w.refresh("x", "n1")
				w.configure("inf: n3", "")
			}, false},
			"an earlier migration to the target has failed": {x, "", func(w *vmWorld) {
				w.configure("inf: n2", "")
				w.step(mishap{vm: "x", half: taskMigrateFrom})
				w.configure("inf: n1", "")
				w.settle()
				w.configure("inf: n2", "")
				w.step(mishap{drop: isSecondHalf})
				w.configure("inf: n3", "")
			}, false},
			"the same, and the source is lost": {x, "", func(w *vmWorld) {
				w.configure("inf: n2", "")
				w.step(mishap{vm: "x", half: taskMigrateFrom})
				w.configure("inf: n1", "")
				w.settle()
				w.configure("inf: n2", "")
				w.step(mishap{drop: isSecondHalf})
				w.configure("inf: n3", "")
				w.cutOff("n1")
				w.step(mishap{drop: func(a *transition.Action) bool { return a.Kind != transition.KindFence }})
			}, false},
			"the source of an earlier failed migration is lost": {x, "", func(w *vmWorld) {
				w.configure("inf: n2", "")
				w.step(mishap{vm: "x", half: taskMigrateTo})
				w.settle()
				w.configure("inf: n3", "")
				w.step(mishap{drop: isSecondHalf})
				w.configure("inf: n2", "")
				w.cutOff("n1")
				w.step(mishap{drop: func(a *transition.Action) bool { return a.Kind != transition.KindFence }})
			}, false},
			"the target is refreshed halfway, and stops a group's storage": {group + clonedStorage + onStorage("g"), "", func(w *vmWorld) {
				w.configure("inf: n2", "")
				w.step(mishap{drop: isSecondHalf})
				w.refresh("x", "n2")
				w.configure("inf: n1", "n2")
			}, false},
			"a member that cannot follow its group loses its storage": {group + clonedStorage + onStorage("g"), "", func(w *vmWorld) {
				w.configure("inf: n2", "")
				w.step(mishap{vm: "y", half: taskMigrateTo, stays: true})
				w.configure("inf: n1", "n1")
			}, false},
		} {
			t.Run(agent+"/"+name, func(t *testing.T) {
				w := newVMWorld(t, c.base+"rsc_defaults failure-backoff=1h\n")
				w.configure("inf: n1", c.standby)
				w.settle()
				c.prepare(w)
				for id := range len(Plan(w.state, w.now).Graph.Actions) + 1 { // 0 drops nothing
					try := w.fork()
					try.step(mishap{drop: func(a *transition.Action) bool { return a.ID == id }})
					try.settle()
					booted := slices.ContainsFunc(try.log[len(w.log):], func(line string) bool {
						name, _, starts := strings.Cut(line, " start")
						return starts && slices.Contains(vmNames, name)
					})
					if id == 0 && c.live && (booted || try.guests["x"] != "n2") {
						try.fail("a VM was not live-migrated")
					}
				}
			})
		}
	}
}

// Three VMs that belong together are moved about, while migrations fail, nodes are lost and transitions are aborted at any point.
func TestRandomMigrations(t *testing.T) {
	for seed := range *migrationSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			w := newVMWorld(t, randomVMs(r))
			w.configure(oneOfThese(r, "100: ", "inf: ")+oneOfThese(r, vmNodes...), "")
			w.settle()
			for range 6 {
				disturbVMs(r, w)
				w.step(randomMishap(r))
			}
			w.configure("100: n1", oneOfThese(r, "", oneOfThese(r, vmNodes...))) // ends any maintenance
			w.now = w.now.Add(24 * time.Hour)                                    // targets are no longer skipped
			w.settle()
			w.rejoin()
			w.settle()
			if at := w.guests["x"]; at == "" || w.guests["y"] != at || w.guests["z"] != at {
				w.fail("the VMs end up on %v", w.guests)
			}
		})
	}
}

func oneOfThese[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func randomVMs(r *rand.Rand) string {
	text, agent := "", oneOfThese(r, vmAgents...)
	for _, id := range vmNames {
		text += defineVM(id, agent, r.IntN(8) > 0)
	}
	const colocated = "colocation a inf: y x\ncolocation b inf: z y\n"
	type shape struct{ text, tops string }
	together := oneOfThese(r,
		shape{"group g x y z\n", "g"},
		shape{"group g x y\ncolocation a inf: z g\norder o Mandatory: g z\n", "g z"},
		shape{"group g y z\ncolocation a inf: g x\norder o Mandatory: x g\n", "x g"},
		shape{colocated, "x y z"},
		shape{colocated + "order o Mandatory: x y z\n", "x y z"},
		shape{"colocation a inf: y x\ncolocation b inf: z x\n", "x y z"})
	text += together.text
	if storage := oneOfThese(r, "", movingStorage, clonedStorage, "primitive fs ocf:test:fs\ngroup base fs\nclone all base\n"); storage != "" {
		text += storage
		for id := range strings.FieldsSeq(together.tops) {
			text += onStorage(id)
		}
	}
	return text
}

func disturbVMs(r *rand.Rand, w *vmWorld) {
	if r.IntN(2) == 0 {
		w.configure(oneOfThese(r, "100: ", "inf: ")+oneOfThese(r, vmNodes...), oneOfThese(r, "", oneOfThese(r, vmNodes...)))
	}
	switch node, event := oneOfThese(r, vmNodes...), r.IntN(10); {
	case event == 0:
		w.cutOff(node)
	case event == 1:
		w.rejoin()
	case event == 2 && node != w.lost:
		w.refresh(oneOfThese(r, vmNames...), node)
	case event == 3:
		w.startMaintenance(node)
	}
}

func randomMishap(r *rand.Rand) mishap {
	refused := mishap{half: taskMigrateTo, stays: true}
	m := oneOfThese(r, refused, refused, refused, mishap{half: taskMigrateTo}, mishap{half: taskMigrateTo, arrives: true}, mishap{half: taskMigrateFrom})
	m.vm = oneOfThese(r, "", oneOfThese(r, vmNames...))
	if r.IntN(2) == 0 {
		m.drop = func(*transition.Action) bool { return r.IntN(5) == 0 }
	}
	return m
}
