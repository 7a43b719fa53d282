package scheduler

import (
	"slices"
	"strings"
	"testing"

	"paceline/agent/cib"
)

// Each host has capacity for two VMs. x and y belong together, and go to the host of z, which must make way.
func TestColocatedVMsKeepTheirCapacity(t *testing.T) {
	for _, agent := range vmAgents {
		text := "property placement-strategy=balanced\nrsc_defaults resource-stickiness=1\ncolocation with inf: y x\n" +
			"location second y 50: n2\nlocation third z 50: n2\n"
		for _, id := range vmNames {
			text += strings.TrimSuffix(defineVM(id, agent, true), "\n") + " utilization slots=1\n"
		}
		t.Run(agent, func(t *testing.T) {
			w := newVMWorld(t, text)
			w.configure("200: n1", "")
			w.settle()
			w.log = nil
			w.configure("200: n1", "n1")
			w.settle()
			if len(w.guests) != 3 || w.guests["x"] != w.guests["y"] ||
				slices.ContainsFunc(w.log, func(line string) bool { return strings.Contains(line, " start on ") }) {
				w.fail("a VM was stopped; the VMs end up on %v", w.guests)
			}
		})
	}
}

func TestResourceDoesNotTakeTheNodeOfARestartingRival(t *testing.T) {
	const rest = "\nprimitive b ocf:test:svc\nlocation la a 1000: n1\nlocation lb b 100: n1\ncolocation k -inf: b a"
	for meta, want := range map[string]string{"target-role=STOPPED paceline-restart=2100-01-01T00:00:00Z,": "b@n2", "target-role=Stopped": "b@n1"} {
		p := reconfigured(t, &cib.CIB{}, n1Online+"primitive a ocf:test:svc"+rest, n1Online+"primitive a ocf:test:svc meta "+meta+rest)
		if got := activeText(p); got != want {
			t.Errorf("with %s, active are %s", meta, got)
		}
	}
}
