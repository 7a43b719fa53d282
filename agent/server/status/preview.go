package status

import (
	"slices"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/resources/extension"
)

// Preview compares the configuration and plan before and after a change.
type Preview struct {
	Old, Next     *cib.Configuration
	Before, After Plan
	Exposed       map[string]bool // see Exposed; it may be nil
}

// Lost lists, in configuration order, the primitives that would keep running without the change, but run nowhere after it.
func (p Preview) Lost() []string {
	active, wanted, still := bases(p.Before.Active), bases(p.Before.Wanted), bases(p.After.Wanted)
	var out []string
	for _, r := range p.Old.Primitives() {
		if active[r.ID] && wanted[r.ID] && !still[r.ID] {
			out = append(out, r.ID)
		}
	}
	return out
}

// Demoted lists the primitives that would keep running after the change, but lose their last promoted instance.
func (p Preview) Demoted() []string {
	active, wanted, still, running := promotedIn(p.Before.Active), promotedIn(p.Before.Wanted), promotedIn(p.After.Wanted), bases(p.After.Wanted)
	return slices.DeleteFunc(lists.SortedKeys(active), func(id string) bool { return !wanted[id] || still[id] || !running[id] })
}

// Leaving describes the primitives, other than fence devices, that the change takes off a node: "web moves to node2", "db stops".
func (p Preview) Leaving(node string) []string {
	if node == "" {
		return nil
	}
	now, then := basesOn(p.Before.Active, node), basesOn(p.After.Wanted, node)
	places, held, still := map[string][]string{}, map[[2]string]bool{}, bases(p.After.Wanted)
	for _, b := range p.Before.Active {
		held[[2]string{BaseID(b.Resource), b.Node}] = true
	}
	for _, w := range p.After.Wanted {
		if Runs(w) && !held[[2]string{BaseID(w.Resource), w.Node}] {
			places[BaseID(w.Resource)] = append(places[BaseID(w.Resource)], w.Node)
		}
	}
	devices := settings.DeviceIDs(p.Old)
	var out []string
	for _, r := range p.Old.Primitives() {
		switch {
		case !now[r.ID] || then[r.ID] || slices.Contains(devices, r.ID):
		case len(places[r.ID]) > 0:
			out = append(out, r.ID+" moves to "+List(places[r.ID]))
		case still[r.ID]:
			out = append(out, r.ID+" keeps running on other nodes")
		default:
			out = append(out, r.ID+" stops")
		}
	}
	return out
}

// DisablesFencing reports whether the change removes fencing from a cluster that has resources.
func (p Preview) DisablesFencing() bool {
	return canFence(p.Old) && !canFence(p.Next) && len(p.Next.Primitives()) > 0
}

func canFence(c *cib.Configuration) bool {
	return settings.Of(c).OptionTrue("fencing-enabled", true) && len(settings.DeviceIDs(c)) > 0
}

func bases(list []Placement) map[string]bool {
	m := map[string]bool{}
	for _, p := range list {
		if Runs(p) {
			m[BaseID(p.Resource)] = true
		}
	}
	return m
}

// basesOn is bases for the placements on one node.
func basesOn(list []Placement, node string) map[string]bool {
	return bases(lists.Filter(list, func(p Placement) bool { return p.Node == node }))
}

// Differences describes the differences between two configurations.
func Differences(old, next *cib.Configuration) []api.Change {
	out := []api.Change{}
	for _, d := range cibxml.Diff(old, next) {
		out = append(out, api.Change{Object: d.Object, Kind: d.Kind, Text: d.String()})
	}
	return out
}

// NewProblems returns the warnings and errors that a change introduces. Existing problems block no change; the status shows them.
// Conflicts of devices only warn, so that two addresses can be swapped one at a time.
func NewProblems(old, next *cib.CIB) (warnings, faults []api.Problem) {
	known := lists.Set(cib.Validate(old))
	warnings = []api.Problem{}
	for _, p := range cib.Validate(next) {
		switch w := extension.ConfigurationProblem(p); {
		case known[p]:
		case w.Severity == api.SeverityError:
			faults = append(faults, w)
		default:
			warnings = append(warnings, w)
		}
	}
	return append(warnings, Added(deviceConflicts(old), deviceConflicts(next))...), append(faults, newJobFaults(&old.Configuration, &next.Configuration)...)
}

// Reboots describes the running virtual machines that the change would shut down and boot again, and those among the resources in
// interrupted.
func (p Preview) Reboots(interrupted ...string) (out []string) {
	s, active := settings.Of(p.Next), bases(p.Before.Active)
	for _, r := range p.Next.Primitives() {
		boots := func(a api.Action) bool { return a.Operation == "start" && a.Resource == r.ID }
		if a := s.Agent(r); (a == settings.VMAgent || a.Type == "VirtualDomain") && active[r.ID] &&
			(slices.Contains(interrupted, r.ID) || slices.ContainsFunc(p.After.Actions, boots) && !slices.ContainsFunc(p.Before.Actions, boots)) {
			out = append(out, "this reboots the virtual machine "+r.ID)
		}
	}
	return out
}
