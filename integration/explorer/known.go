package explorer

import "slices"

// Circumstance is something that the models have seen happen to a service since the cluster was last found in order.
type Circumstance string

// The circumstances by which known violations are recognized.
const (
	DemotedWithOldParameters Circumstance = "demoted while its parameters were outdated"
	ArrivedWithOldParameters Circumstance = "its parameters changed between the halves of a migration"
	ReplicaMonitorOnPrimary  Circumstance = "the monitor of the unpromoted role ran on its primary"
	RenamedInMaintenance     Circumstance = "renamed while it ran unmanaged"
	ChangedWhileNodeLeft     Circumstance = "changed by hand on a node that had left"
	ChangedInMaintenance     Circumstance = "changed by hand in maintenance"
	CleanedUpOffline         Circumstance = "acted on by a plan that lacked its record on an offline member, which a cleanup or refresh had erased"
	RecoveredDuringStart     Circumstance = "planned to be stopped while it had a recorded failure and a pending start"
	BesideForgotten          Circumstance = "acted on by a plan that lacked the record of a running service, which a cleanup or refresh had erased"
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
		"monitor-outlives-promotion", "a promotion that is planned during the first monitor of the replica does not cancel that monitor",
		[]Rule{RuleFalseFailure, RuleMonitors, RuleEndless, RuleFailuresRecur}, ReplicaMonitorOnPrimary,
	},
	{
		"renamed-in-maintenance", "the stop of the old name ends the service that was found running under the new name",
		[]Rule{RulePhantom, RuleFalseFailure}, RenamedInMaintenance,
	},
	{
		"no-probe-at-rejoin", "a node that rejoins in the same boot is not probed",
		[]Rule{RuleLeak, RuleTwice}, ChangedWhileNodeLeft,
	},
	{
		"no-probe-after-maintenance", "the end of maintenance probes nothing, and a promotion does not wait for the first monitors",
		[]Rule{RuleLeak, RuleTwice, RulePromotedMax}, ChangedInMaintenance,
	},
	{
		"cleanup-on-offline-node", "cleanup erases the only record that a service runs on a node that no probe can reach",
		[]Rule{RuleTwice, RulePromotedMax}, CleanedUpOffline,
	},
	{
		"restarted-after-recovery", "a pending start replaces the record of the stop that settled a failure, so the next plan recovers again",
		[]Rule{RuleRestarted, RuleEndless}, RecoveredDuringStart,
	},
	{
		"cleanup-frees-capacity", "cleanup and refresh erase the state of a running service, so it is placed again, and its place counts as free, until the probe returns",
		[]Rule{RuleCapacity, RuleApart, RuleNeedless, RuleBounce, RuleMovesTwice}, BesideForgotten,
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
