package alerts

import (
	"slices"
	"strconv"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

// Receivers such as Alertmanager and PagerDuty keep an alert open until it is resolved. The queue therefore remembers the lost nodes,
// fencings and failed operations that it has reported, and reports the end of each with the labels that it began with. Findings have their
// own list.

// firingMax bounds that memory. Beyond it the oldest alert is forgotten, and its receiver has to close it.
const firingMax = 1000

// resolves reports whether the event ends an alert.
func (e Event) resolves() bool {
	return e.Gone || e.Kind == KindNode && e.Detail == "member" || e.Kind == KindResource && !e.Failed
}

// sameAlert reports whether two events have the same labels.
func (e Event) sameAlert(o Event) bool {
	return e.Kind == o.Kind && e.Node == o.Node && e.Resource == o.Resource && e.Operation == o.Operation && (e.Kind != KindFencing || e.Failed == o.Failed)
}

// recovers returns why the event ends an alert other than its own, or "".
func (e Event) recovers(open Event) string {
	switch {
	case open.Kind == KindFencing && e.Node == open.Node && e.resolves() && e.Kind == KindNode:
		return e.Node + " has rejoined"
	case open.Kind == KindFencing && open.Failed && e.Node == open.Node && e.Kind == KindFencing && !e.Failed:
		return e.Text
	case open.Kind != KindResource || e.Kind != KindResource || e.Resource != open.Resource || e.Failed:
		return ""
	case e.sameAlert(open), e.Operation == "promote", e.Operation == "migrate_from", e.Operation == "start" && open.Operation != "promote":
		return e.Operation + " succeeded on " + e.Node
	}
	return ""
}

// obsolete returns why an alert no longer applies to a state, or "". A fenced node loses its history, but its resources have not recovered
// by that.
func obsolete(open Event, c *cib.CIB) string {
	node := settings.StateOf(c, open.Node)
	switch {
	case node == nil:
		return open.Node + " was removed"
	case open.Kind != KindResource || !isMember(node):
		return ""
	}
	failed := func(op *cib.OpRecord) bool {
		return op.RC != strconv.Itoa(targetOf(op)) || op.OpStatus != "" && op.OpStatus != strconv.Itoa(cib.OpDone)
	}
	if h := historiesOf(node)[open.Resource]; h == nil || !slices.ContainsFunc(h.Ops, failed) {
		return "the failure was cleared"
	}
	return ""
}

// track updates the firing alerts with the events of a commit, which led to the state c. It returns the events, followed by one for each
// alert that they end indirectly. Events that end an alert get its start time.
func track(firing, events []Event, c *cib.CIB) (still, all []Event) {
	still, all = slices.Clone(firing), slices.Clone(events)
	end := func(why func(open Event) string) {
		still = slices.DeleteFunc(still, func(open Event) bool {
			reason := why(open)
			if reason != "" {
				all = append(all, resolution(open, reason))
			}
			return reason != ""
		})
	}
	for i, e := range events {
		own := slices.IndexFunc(still, e.sameAlert)
		if own >= 0 {
			all[i].Since = still[own].Time
		}
		switch {
		case e.Kind == KindAttribute:
		case !e.resolves() && own < 0:
			still = append(still, e)
		case e.Kind == KindNode && e.resolves() && own >= 0:
			still = slices.Delete(still, own, own+1)
		}
		end(e.recovers)
	}
	end(func(open Event) string { return obsolete(open, c) })
	all = slices.DeleteFunc(all, func(e Event) bool { return e.Gone && slices.ContainsFunc(still, e.sameAlert) }) // it failed again
	return still[max(len(still)-firingMax, 0):], all
}

// resolution makes the event that ends an alert.
func resolution(open Event, reason string) Event {
	e := open
	e.Gone, e.Since, e.Was, e.Severity, e.Hint = true, open.Time, open.Severity, SeverityInfo, ""
	e.Text = "resolved: " + open.Text
	if reason != "" {
		e.Text = "resolved (" + reason + "): " + open.Text
	}
	return e
}

// firingFor lists what is firing now, of what a receiver wants.
func (q *queue) firingFor(r *Receiver) []Event {
	out := slices.Clone(q.Firing)
	for _, f := range q.Open {
		out = append(out, f.event())
	}
	return slices.DeleteFunc(out, func(e Event) bool { return !r.Wants(e) })
}
