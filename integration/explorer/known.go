package explorer

import "slices"

// Circumstance is something that the models have seen happen to a service since the cluster was last found in order.
type Circumstance string

// The circumstances by which known violations are recognized.
const (
	DemotedWithOldParameters Circumstance = "demoted while its parameters were outdated"
	ArrivedWithOldParameters Circumstance = "its parameters changed between the halves of a migration"
	RenamedInMaintenance     Circumstance = "renamed while it ran unmanaged"
	BesideRenamed            Circumstance = "started on a node where a renamed service still ran under its old name"
	SessionStalled           Circumstance = "a node's session stalled for less than node-timeout"
)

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
		"demotion-hides-new-parameters", "a demotion runs with the old parameters but is recorded with the new digest, so the restart is forgotten",
		[]Rule{RuleEndless, RuleParameters}, DemotedWithOldParameters,
	},
	{
		"parameters-change-in-migration", "the target of a migration does not know the parameters with which the service runs, and uses the new ones",
		[]Rule{RuleFalseFailure, RuleTwice, RuleLeak, RuleParameters}, ArrivedWithOldParameters,
	},
	{
		"renamed-in-maintenance", "the stop of the old name ends the service that was found running under the new name",
		[]Rule{RulePhantom, RuleFalseFailure}, RenamedInMaintenance,
	},
	{
		"removed-group-stops-unordered", "what is removed, renamed or taken out of its clone is stopped without its former orderings",
		[]Rule{RuleRemovedOrder}, "",
	},
	{
		"removed-frees-capacity", "a removed or renamed resource loses its utilization, so its capacity counts as free before it has stopped",
		[]Rule{RuleCapacity}, BesideRenamed,
	},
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
