package simulation

import (
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/invariants"
)

// renamedMark ends the second name of a node. A node goes from one to the other and back.
const renamedMark = "-new"

// machine is the first name of a node, by which the facts tell machines apart whatever they are called.
func machine(name string) string { return strings.TrimSuffix(name, renamedMark) }

// judged is the configuration that the rules judge by, with machines in the place of names. What names a node that the
// configuration does not have holds nowhere.
func judged(c *cib.CIB) *invariants.Config {
	out := invariants.ConfigOf(c)
	known := map[string]string{invariants.Everywhere: invariants.Everywhere}
	for _, n := range c.Configuration.Nodes {
		known[n.Uname] = machine(n.Uname)
	}
	for resource, nodes := range out.Barred {
		barred := map[string]bool{}
		for name := range nodes {
			if m, ok := known[name]; ok {
				barred[m] = true
			}
		}
		out.Barred[resource] = barred
	}
	for name, room := range out.Room {
		if m := known[name]; m != name {
			delete(out.Room, name)
			out.Room[m] = room
		}
	}
	return out
}

// nodeRenamed has a daemon end and start under another name, while what it started runs on, or after a reboot.
func (w *world) nodeRenamed() bool {
	n := w.any()
	if !n.up {
		return false
	}
	next := n.name + renamedMark
	if machine(n.name) != n.name {
		next = machine(n.name)
	}
	w.say("%s is called %s from now on", n.name, next)
	n.renamed = true
	if w.chance(0.5) {
		w.powerOff(n, "a reboot under another name")
		n.name = next
		w.powerOn(n, w.between(time.Second, 5*time.Second))
		return true
	}
	n.stop()
	n.name = next
	w.revive(n, w.between(50*time.Millisecond, 4*time.Second))
	return true
}
