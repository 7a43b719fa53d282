package explorer

import "slices"

// Circumstance is something that the models have seen happen to a service since the cluster was last found in order.
type Circumstance string

// SessionStalled is the circumstance of stall-stops-dependents.
const SessionStalled Circumstance = "a node's session stalled for less than node-timeout"

// Known is a fault of the product that is not fixed yet. It is listed so that it does not hide others, and must be as narrow as possible.
type Known struct {
	Name         string // testdata/known/NAME.txt shows it
	Cause        string
	Rules        []Rule       // that it violates
	Circumstance Circumstance // that the service of the violation must have; empty if the rule has no other cause
}

// KnownViolations lists the faults that are not fixed yet. To remove an entry, move its scenario from testdata/known to testdata.
var KnownViolations = []Known{
	{
		"stall-stops-dependents", "a node without a session counts as pending before node-timeout ends, which stops the dependents of its resources",
		[]Rule{RuleNeedless}, SessionStalled,
	},
}

// Known returns the entry of KnownViolations that explains a violation, or nil.
func (v *Violation) Known() *Known {
	for i, k := range KnownViolations {
		if slices.Contains(k.Rules, v.Rule) && (k.Circumstance == "" || slices.Contains(v.Circumstances, k.Circumstance)) {
			return &KnownViolations[i]
		}
	}
	return nil
}
