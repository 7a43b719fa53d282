package invariants

import (
	"fmt"
	"slices"
)

// Rule is one promise.
type Rule struct {
	Name string // "S1 single activity"
	Says string // as a sentence
	new  func() check
}

// check judges facts; it keeps what it needs to know of those before.
type check func(f *Fact, r *verdict)

// verdict takes a judgement down.
type verdict struct {
	judged int
	broken string
}

// must judges: once for each fact that could break the rule.
func (v *verdict) must(ok bool, format string, args ...any) {
	v.judged++
	if !ok && v.broken == "" {
		v.broken = fmt.Sprintf(format, args...)
	}
}

// Finding is a rule that did not hold.
type Finding struct {
	Rule   string
	Detail string
	Fact   Fact
}

func (f *Finding) Error() string { return fmt.Sprintf("%s at %v: %s", f.Rule, f.Fact.At, f.Detail) }

// Auditor checks facts against all rules, in the order in which they happened. It is not safe for concurrent use.
type Auditor struct {
	rules  []Rule
	checks []check
	judged []int

	// The fact and the verdict at hand are kept here, so that See allocates nothing.
	fact    Fact
	verdict verdict
}

// New returns an Auditor that has seen nothing. Rules that are named are left out: those of which not all facts will come.
func New(without ...string) *Auditor {
	a := &Auditor{rules: slices.DeleteFunc(Rules(), func(r Rule) bool { return slices.Contains(without, r.Name) })}
	for _, r := range a.rules {
		a.checks = append(a.checks, r.new())
	}
	a.judged = make([]int, len(a.rules))
	return a
}

// See judges one fact; it returns the first rule that it breaks, or nil.
func (a *Auditor) See(f Fact) *Finding {
	var found *Finding
	a.fact = f
	for i, c := range a.checks {
		v := &a.verdict
		*v = verdict{}
		c(&a.fact, v)
		a.judged[i] += v.judged
		if v.broken != "" && found == nil {
			found = &Finding{Rule: a.rules[i].Name, Detail: v.broken, Fact: f}
		}
	}
	return found
}

// Judged returns how often each rule was put to the test, by its name. A rule that was never is not proved by silence.
func (a *Auditor) Judged() map[string]int {
	out := map[string]int{}
	for i, r := range a.rules {
		out[r.Name] = a.judged[i]
	}
	return out
}

// Rules lists all promises that facts can break.
func Rules() []Rule {
	return []Rule{
		{"S1 single activity", "a resource that is neither a clone instance nor safe-to-duplicate in a pair is never active on two nodes", singleActivity},
		{"S2 promoted within bounds", "no more instances are promoted than the configuration allows", promotedWithinBounds},
		{"S3 fencing before recovery", "resources of a node that lost power start elsewhere only after its fencing is committed, or the node is back", fencingBeforeRecovery},
		{"S5 no start without a lease", "a node whose lease has expired starts and promotes nothing", noStartWithoutLease},
		{"S6 rightful fencing", "a fence device is triggered only by an elected coordinator or by one of exactly two voters, and never by a node against itself", rightfulFencing},
		{"S6 no fencing after its order expired", "a fence device acts before its request expires, or not at all", noLateFencing},
		{"S7 one winner of a split", "of two partitioned nodes at most one is fenced, unless a device fails in the meantime or takes longer than ever before", oneWinner},
		{"S9 one commander per term", "each term has at most one leader", oneCommander},
		{"S9 orders of the newest term only", "an executor accepts no session or request from a term older than the newest it has seen", newestTermOnly},
		{"S10 committed changes are never lost", "no node ever has a different entry in place of one that another node considers committed", committedForEver},
		{"S15 order", "an ordered resource starts only after its predecessor has started, and stops before its predecessor stops; unmanaged resources count as started, " +
			"and an order does not bind an earlier plan", orderKept},
		{"S16 colocation and location", "once the cluster has settled, resources satisfy their colocation, anti-colocation and location constraints", placedAsAsked},
		{"S17 groups", "a resource in a group starts only on the node where the preceding resource was started", groupsArePrefixes},
		{"S17 clones within bounds", "no more clone instances are active, in total and per node, than the configuration allows; instances on nodes that are not members are not counted", clonesWithinBounds},
		{"S18 capacity", "the resources on a node, including those about to leave it, never exceed its capacity", withinCapacity},
		{"S19 hands off", "no operation acts on a resource that is unmanaged or in maintenance in the configuration it was planned for", handsOff},
		{"S20 one operation at a time", "on one node two operations of one resource never overlap", oneOperation},
		{"S21 results count once", "an operation's result is committed at most once", resultsCountOnce},
		{"S22 no resurrection", "once a stop, a deletion or a ban is committed, the coordinator requests no start from an older plan", noResurrection},
		{ticketRule, "a resource that depends on an automatic ticket is never active at two sites", ticketExclusive},
		{"S28 a fenced boot never returns", "a node that was confirmed fenced never rejoins without a reboot", fencedBootStaysOut},
		{"S29 bounded queues", "the queues on a node stay within their limits", boundedQueues},
		{"S35 no slot runs twice", "a job run is repeated only if the previous attempt failed or its node lost power", slotsOnce},
		{"S32 no needless kill", "no node is fenced while nothing is wrong", noNeedlessKill},
		{survivorRule, "a healthy node does not stop its own resources because another node has failed, however long the fencing takes", survivorKeepsRunning},
		{stopTimeoutRule, "no stop is killed before its configured timeout, unless a watchdog resets the node", stopGetsItsTimeout},
		{stopOrderRule, "on one node nothing is stopped while a dependent is active, also in a self-stop, and no dependent starts during that stop", dependentsStopFirst},
	}
}
