package scheduler

import (
	"strings"
	"testing"
	"time"
)

// The VMs' host is drained while their only target rejects one of them, or has yet to start their storage.
func TestVMsWaitForTheirMigration(t *testing.T) {
	vms := "rsc_defaults failure-backoff=1h\n" + defineVM("x", vmAgents[0], true) + defineVM("y", vmAgents[0], true) +
		"location not-x x -inf: n3\nlocation not-y y -inf: n3\n"
	for _, storage := range []string{clonedStorage, "primitive fs ocf:test:fs\ngroup base fs\nclone all base\n"} {
		for _, shape := range []string{
			"location also y 100: n1\n" + onStorage("x") + onStorage("y"),
			"colocation with inf: y x\n" + onStorage("x") + onStorage("y"),
			"colocation with inf: y x\norder o Mandatory: x y\n" + onStorage("x") + onStorage("y"),
			"group g x y\n" + onStorage("g"),
		} {
			for rejected, standby := range map[string]string{"": "n2", "x": "", "y": ""} {
				t.Run(rejected, func(t *testing.T) {
					w := newVMWorld(t, vms+storage+shape)
					w.configure("100: n1", standby)
					w.settle()
					booted := len(w.log)
					w.configure("100: n1", "n1")
					w.step(mishap{vm: rejected, half: taskMigrateTo, stays: true})
					w.settle()
					for _, end := range []string{"rsc_defaults off: target-role=Stopped\n", "rsc_ticket needs site: all loss-policy=stop\n"} {
						try := w.fork()
						try.base += end
						try.configure("100: n1", "n1")
						if try.settle(); len(try.guests) > 0 || try.storage["n1"] {
							try.fail("the wait outlasts %s", end)
						}
					}
					w.now = w.now.Add(24 * time.Hour)
					w.settle()
					log := strings.Join(w.log[booted:], "\n")
					if strings.Contains(log, "x start") || strings.Contains(log, "y start") || w.guests["x"] != "n2" || w.guests["y"] != "n2" || w.storage["n1"] {
						w.fail("n1 was not drained by live migrations")
					}
				})
			}
		}
	}
}

func TestVMDoesNotWaitForStorageThatMustStopFirst(t *testing.T) {
	w := newVMWorld(t, defineVM("x", vmAgents[0], true)+"primitive fs ocf:test:fs\nclone all fs meta clone-max=1\n"+onStorage("x"))
	w.configure("100: n1", "")
	w.settle()
	w.configure("100: n1", "n1")
	if w.settle(); w.storage["n1"] || w.guests["x"] == "" {
		w.fail("n1 was not drained")
	}
}

func TestARejectedVMWaitsForALostTarget(t *testing.T) {
	w := newVMWorld(t, "rsc_defaults failure-backoff=1h\n"+defineVM("x", vmAgents[0], true)+"location not-x x -inf: n3\n")
	w.configure("100: n1", "")
	w.settle()
	booted := len(w.log)
	w.configure("100: n1", "n1")
	w.step(mishap{vm: "x", half: taskMigrateTo, stays: true})
	w.cutOff("n2")
	w.settle()
	w.now = w.now.Add(24 * time.Hour)
	w.settle()
	w.rejoin()
	if w.settle(); strings.Contains(strings.Join(w.log[booted:], "\n"), "x start") || w.guests["x"] != "n2" {
		w.fail("x has not migrated live")
	}
}
