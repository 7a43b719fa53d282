package coordinator

import (
	"fmt"
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/resources"
)

// reported takes a result in: exactly once, and as what it is. A result of an order in flight moves the transition on;
// any other - late, unasked - is still the truth about its node, is recorded, and leads to a new plan.
func (c *Core) reported(now time.Time, r transition.Result) {
	c.session(r.Node).unsettle(r.Resource)
	st := c.stateOf(r.Node)
	if st == nil || st.Incarnation != "" && r.Incarnation != "" && st.Incarnation != r.Incarnation && st.Boot != c.session(r.Node).Boot {
		c.sayOf(r, "warn", "dropped a result from a node that is not a member")
		return
	}
	if c.later(r, func(now time.Time) { c.reported(now, r) }) {
		return
	}
	if known(st, r) {
		c.ack(r)
		return
	}
	var action *transition.Action
	if !r.Unasked {
		_, action = c.findInFlight(r.Numbers)
	}
	if r.Status == cib.OpCancelled && r.Operation != "cancel" {
		c.neverRan(st, r, action)
		return
	}
	if action == nil && outdated(st, r) {
		c.ack(r)
		c.replan(describe(r))
		return
	}
	c.record(now, r, action)
}

// ack tells a node that it need not repeat a result.
func (c *Core) ack(r transition.Result) {
	if r.CallID > 0 {
		c.emit(Ack{Node: r.Node, CallID: r.CallID})
	}
}

func recordingKey(r transition.Result) string { return r.Node + "/" + r.Resource }

// later puts off what a result of a resource means while another one is being committed. Judged by the state before that one,
// two failures would count as one, and a repeated one as two. The source of a migration also waits for its target, where the resource
// would otherwise be assumed active over the record of its stop.
func (c *Core) later(r transition.Result, then func(now time.Time)) bool {
	key := recordingKey(r)
	waiting, busy := c.recording[key]
	if left := outcome.Departure(c.stateOf(r.Node), r.Resource); left != nil && !busy {
		key = left.MigrateTarget + "/" + r.Resource
		waiting, busy = c.recording[key]
	}
	if busy {
		c.recording[key] = append(waiting, then)
	}
	return busy
}

// neverRan takes in that a node did not carry an order out. Nothing may be concluded about the resource, and least of all
// that a stop failed: the intent is forgotten, so that the resource is probed, and the plan is made again. Only a canceled migration
// with Stays proves something: that its target has no copy.
func (c *Core) neverRan(st *cib.NodeState, r transition.Result, action *transition.Action) {
	text := fmt.Sprintf("%s of %s on %s was not executed%s", r.Operation, r.Resource, r.Node, because(r.ExitReason))
	m, _ := c.findInFlight(r.Numbers)
	done := func(_ time.Time, err error) {
		if err == nil {
			c.ack(r)
		}
		if action != nil {
			m.Fail(action.ID)
		}
		c.sayOf(r, "warn", text)
		c.replan(text)
	}
	if batch := outcome.Abandon(c.snap.CIB, st, instance.History(st, r.Resource), r.Stays); len(batch) > 0 {
		c.commit(done, batch...)
		return
	}
	done(time.Time{}, nil)
}

// stateOf returns the state of who answers by that name: it may be known by another one still.
func (c *Core) stateOf(node string) *cib.NodeState {
	if s := c.sessions[node]; s != nil && s.ID != "" {
		for _, st := range c.snap.CIB.Status.Nodes {
			if st.ID == s.ID {
				return st
			}
		}
	}
	return c.stateByName(node)
}

func (c *Core) stateByName(node string) *cib.NodeState { return settings.StateOf(c.snap.CIB, node) }

// known reports whether the result is recorded already, or is from before one that is recorded, or before what is committed as
// under way: on a node one operation of a resource runs after the other, and they are reported in that order, so it was
// recorded before, and the node repeats it because the acknowledgement was lost. To record it again would put it in the
// place of what is newer - a start in flight would look like a stop that is done - and count it twice.
func known(st *cib.NodeState, r transition.Result) bool {
	return r.CallID > 0 && r.CallID <= outcome.NewestCall(st, r.Resource)
}

// outdated reports whether a search found what was there before an operation that is committed as under way: a node that has just started
// looks by itself, and may say so late. In the place of the intent it would hide that a start or promotion can still succeed, and the next
// coordinator might do the same elsewhere.
func outdated(st *cib.NodeState, r transition.Result) bool {
	if op := instance.On(st, r.Resource).Pending; op != nil && outcome.Probe(r) {
		switch op.Operation {
		case resources.Start, resources.MigrateFrom:
			return r.RC == int(resources.NotRunning)
		case resources.Promote:
			return r.RC == int(resources.OK)
		}
	}
	return false
}

// record commits a result and then moves the transition on, if the result is that of its action.
func (c *Core) record(now time.Time, r transition.Result, action *transition.Action) {
	st := c.stateOf(r.Node)
	m, _ := c.findInFlight(r.Numbers)
	if st == nil {
		if action != nil {
			m.Fail(action.ID)
			c.replan(fmt.Sprintf("%s has no state", r.Node))
		}
		return
	}
	if action != nil { // of a node that does not repeat them
		r.StopTimeoutMS, r.DemoteTimeoutMS, r.Definition = action.StopTimeoutMS, action.DemoteTimeoutMS, action.Definition

	}
	good, premature := outcome.Succeeded(r), c.isPremature(st, r)
	stale := outcome.ReprobeFound(c.snap.CIB, st, r)
	recorded := func(now time.Time, err error) {
		if err != nil {
			if action != nil {
				m.Fail(action.ID)
			}
			return
		}
		c.ack(r)
		text := describe(r)
		switch {
		case action != nil && premature:
			m.Fail(action.ID)
			c.resume(text)
		case action != nil && (good || r.Operation == resources.Notify):
			// A notification asks for nothing. If one that failed held up what comes after it, the next plan would ask for the
			// same again: many agents answer that they do not know the operation.
			if good && connects(r) {
				c.remotes.waiting[r.Resource] = append(c.remotes.waiting[r.Resource], pendingConnect{m, action.ID})
				break
			}
			m.Confirm(action.ID)
		case action != nil:
			m.Fail(action.ID)
			c.noteFailure(action)
			c.replan(text)
		default:
			c.afresh()
			c.replan(text)
		}
		if r.Operation == "delete" && c.snap.CIB.Configuration.Resource(cib.BaseID(r.Resource)) != nil {
			c.resume(text) // its agent has changed, and the new one must probe before a start
		}
		if len(stale) > 0 {
			c.replan(text)
		}
		switch {
		case good && outcome.Forced(r.Operation, r.ExitReason):
			text = r.Resource + " on " + r.Node + " was " + r.ExitReason
			c.sayOf(r, "warn", text)
			c.happened(HappenedFailure, now, r.Node, r.Resource, text)
		case good && outcome.Degraded(r):
			c.sayOf(r, "warn", text)
		case good:
			c.sayOf(r, "debug", text, "took", r.TookMS)
		case !outcome.IsFailure(r) && r.RC != int(resources.NotRunning):
			c.say("info", r.Resource+" was found running on "+r.Node)
		case !outcome.IsFailure(r) && (!r.Unasked || !outcome.IsConfigured(c.snap.CIB, &cib.ResourceHistory{ID: r.Resource, Agent: r.Agent})):
			c.say("info", r.Resource+" was found stopped on "+r.Node)
		default:
			c.sayOf(r, "warn", text, "rc", r.RC, "reason", r.ExitReason)
			c.happened(HappenedFailure, now, r.Node, r.Resource, text)
		}
	}
	changes := slices.Concat(outcome.Changes(c.snap.CIB, st, r, now), outcome.Rejected(c.snap.CIB, r), stale)
	if c.retriesConnection(now, r) {
		changes = outcome.Retried(c.snap.CIB, st, r)
	} else if premature && outcome.IsFailure(r) {
		changes = nil // it may be the operator's work
	} else if premature {
		changes = append(changes, outcome.ResumedAfter(st, r)...)
	}
	if len(changes) == 0 { // of a notification nothing is kept
		recorded(now, nil)
		return
	}
	c.commitResults([]transition.Result{r}, changes, recorded)
}

// commitResults commits the changes for some results. What arrives for their resources meanwhile is handled after then; see later.
func (c *Core) commitResults(results []transition.Result, changes []cib.Change, then func(time.Time, error)) {
	for _, r := range results {
		c.recording[recordingKey(r)] = nil
	}
	c.commit(func(now time.Time, err error) {
		var waiting []func(time.Time)
		for _, r := range results {
			key := recordingKey(r)
			waiting = append(waiting, c.recording[key]...)
			delete(c.recording, key)
			c.noteHistory(r)
		}
		then(now, err)
		for _, next := range waiting {
			next(now)
		}
	}, changes...)
}

// describe says in a sentence part what happened.
func describe(r transition.Result) string {
	what := fmt.Sprintf("%s of %s on %s", r.Operation, r.Resource, r.Node)
	if r.Operation == resources.Monitor && r.IntervalMS > 0 {
		what = fmt.Sprintf("monitor (every %v) of %s on %s", time.Duration(r.IntervalMS)*time.Millisecond, r.Resource, r.Node)
	}
	if outcome.Degraded(r) {
		return fmt.Sprintf("%s is running on %s, but degraded%s", r.Resource, r.Node, because(r.ExitReason))
	}
	if outcome.Succeeded(r) {
		return what + " succeeded"
	}
	if r.Status == cib.OpTimeout {
		return what + " timed out" + because(r.ExitReason)
	}
	return fmt.Sprintf("%s returned %d (%s)%s", what, r.RC, resources.ExitCode(r.RC), because(r.ExitReason))
}

func because(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}

// sayOf logs a message about a result.
func (c *Core) sayOf(r transition.Result, level, text string, attrs ...any) {
	c.say(level, text, append([]any{"node", r.Node, "res", r.Resource, "op", r.Operation}, attrs...)...)
}
