package explorer

import (
	"fmt"
	"slices"
	"time"

	"paceline/agent/cib"
)

// Rule names what an oracle demands.
type Rule string

// The rules, by the file that checks them.
const (
	RulePanic Rule = "panic" // nothing panics

	// oracle_plan.go
	RuleUnordered Rule = "unordered" // a start or promotion follows all probes, stops and demotions of its resource
	RuleLoop      Rule = "loop"      // constraints without a cycle yield no ordering loop

	// oracle_operation.go
	RuleTwice        Rule = "twice"         // a service never runs twice
	RulePromotedMax  Rule = "promoted-max"  // no more instances are promoted than allowed
	RuleCapacity     Rule = "capacity"      // a start fits into the capacity of its node
	RuleOverlap      Rule = "overlap"       // a service with two names is not stopped twice at once
	RuleHandsOff     Rule = "hands-off"     // nothing acts on what is unmanaged
	RuleSelfStop     Rule = "self-stop"     // a node that reaches the coordinator acts only on orders
	RuleUnfenced     Rule = "unfenced"      // what requires unfencing starts only after it
	RuleFenced       Rule = "fenced"        // no healthy node is fenced
	RuleFalseFailure Rule = "false-failure" // a recorded failure was injected

	// oracle_order.go
	RuleStartOrder   Rule = "start-order"   // a start or promotion follows what it is ordered after
	RuleStopOrder    Rule = "stop-order"    // a stop or demotion follows those of its dependents
	RuleRemovedOrder Rule = "removed-order" // so does the stop of what was removed or renamed
	RuleStorage      Rule = "storage"       // a virtual machine never runs on a node without what it is colocated with and ordered after

	// oracle_overlap.go
	RuleSerialized   Rule = "serialized"    // serialized starts do not overlap
	RuleApart        Rule = "apart"         // a start follows the stop of what it must not share a node with
	RuleLateRecovery Rule = "late-recovery" // recovery does not wait for unrelated operations

	// oracle_rest.go
	RulePhantom    Rule = "phantom"    // what the status shows runs
	RuleLeak       Rule = "leak"       // what runs is in the status
	RuleMonitors   Rule = "monitors"   // each instance has the monitor of its role
	RuleParameters Rule = "parameters" // each instance has its configured parameters
	RulePlacement  Rule = "placement"  // instance counts, target roles, bans, colocations and orderings hold
	RuleStaysDown  Rule = "stays-down" // what would run in a new cluster runs

	// oracle_episode.go
	RuleNeedless   Rule = "needless"    // a neutral step starts and stops nothing
	RuleBounce     Rule = "bounce"      // one step restarts nothing in place without a cause
	RuleMovesTwice Rule = "moves-twice" // one step moves nothing twice
	RuleRestarted  Rule = "restarted"   // a successful start is not followed by a restart without a new cause

	// session.go
	RuleStalePolicy Rule = "stale-policy" // what a node would leave alone in a partition follows the committed state

	// settle.go
	RuleEndless       Rule = "endless"        // no operation repeats more than repeatMax times without a new cause
	RuleStuck         Rule = "stuck"          // the coordinator becomes idle
	RuleUnused        Rule = "unused"         // a remote or guest node is online while a member is connected to it
	RuleFailuresRecur Rule = "failures-recur" // without faults, a cleanup ends all failures
)

// Violation is the first breach of a rule in a run.
type Violation struct {
	Rule   Rule
	Detail string
	Input  *cib.CIB // what the offending plan was made from
	At     time.Time
}

func (v *Violation) String() string { return fmt.Sprintf("%s: %s", v.Rule, v.Detail) }

// violate ends the run.
func (w *world) violate(rule Rule, input *cib.CIB, format string, args ...any) {
	if w.violation != nil || w.ctx.Err() != nil || slices.Contains(w.options.Ignore, rule) {
		return
	}
	v := &Violation{Rule: rule, Detail: fmt.Sprintf(format, args...), Input: input, At: time.Now()}
	w.logf("VIOLATION %s", v)
	w.violation = v
}
