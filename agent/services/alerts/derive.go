package alerts

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// derive returns the events between two consecutive states in reporting order: failures first, since they cause the rest. Position and time
// are not set.
func derive(before, after *cib.CIB) []Event {
	if before == nil || after == nil || before == after {
		return nil
	}
	var out []Event
	was := map[string]*cib.NodeState{}
	for _, n := range before.Status.Nodes {
		was[n.ID] = n
	}
	for _, n := range after.Status.Nodes {
		if old := was[n.ID]; old != n {
			out = append(out, operations(old, n)...)
			out = append(out, membershipEvents(old, n)...)
			out = append(out, attributes(after, old, n)...)
		}
	}
	return append(out, fencings(before.Status.Fencing, after.Status.Fencing)...)
}

// isMember parses in_ccm, which is a boolean or a timestamp.
func isMember(n *cib.NodeState) bool {
	if n == nil {
		return false
	}
	at, err := strconv.ParseInt(n.InCCM, 10, 64)
	return settings.True(n.InCCM, err == nil && at > 0)
}

func membershipEvents(old, n *cib.NodeState) []Event {
	if isMember(old) == isMember(n) || n.Uname == "" {
		return nil
	}
	e := Event{Kind: KindNode, Node: n.Uname, NodeID: n.ID, Severity: SeverityInfo, Detail: "member", Text: n.Uname + " is a member of the cluster"}
	if !isMember(n) {
		e.Detail, e.Text = "lost", n.Uname+" left the cluster"
		if n.Expected == "member" {
			e.Severity, e.Text = SeverityError, n.Uname+" is lost"
		}
		if n.Cause != "" {
			e.Text += ": " + n.Cause
		}
	}
	return []Event{e}
}

// operations returns the new results in a node's history, in call order.
func operations(old, n *cib.NodeState) []Event {
	type result struct {
		call int64
		Event
	}
	var list []result
	seen := map[string]bool{} // a failure is recorded twice, so that it outlives the next success
	before := historiesOf(old)
	for _, h := range n.Resources {
		was := before[h.ID]
		if was == h || h.IsCompact() {
			continue
		}
		for _, op := range h.Ops {
			key := identity(h.ID, op)
			if op.OpStatus == strconv.Itoa(cib.OpPending) || op.OpStatus == strconv.Itoa(cib.OpCancelled) || seen[key] || recorded(was, h.ID, key) {
				continue
			}
			seen[key] = true
			if e, ok := operation(n, h.ID, op); ok {
				e.Output = outputOf(h, key)
				list = append(list, result{instance.Call(op), e})
			}
		}
	}
	slices.SortStableFunc(list, func(a, b result) int { return cmp.Compare(a.call, b.call) })
	var out []Event
	for _, r := range list {
		out = append(out, r.Event)
	}
	return out
}

// outputOf returns the output of a failure, which only one of its records has.
func outputOf(h *cib.ResourceHistory, key string) string {
	for _, op := range h.Ops {
		if text := op.Output(); text != "" && identity(h.ID, op) == key {
			return text
		}
	}
	return ""
}

// historiesOf returns a node's histories by resource, without compact ones, which hold no event.
func historiesOf(n *cib.NodeState) map[string]*cib.ResourceHistory {
	out := map[string]*cib.ResourceHistory{}
	if n != nil {
		for _, h := range n.Resources {
			if !h.IsCompact() {
				out[h.ID] = h
			}
		}
	}
	return out
}

func identity(resource string, op *cib.OpRecord) string {
	return strings.Join([]string{resource, op.Operation, op.IntervalMS, op.CallID, op.RC, op.OpStatus, op.LastRCChange, op.TransitionKey}, "\x00")
}

func recorded(h *cib.ResourceHistory, resource, key string) bool {
	return h != nil && slices.ContainsFunc(h.Ops, func(op *cib.OpRecord) bool { return identity(resource, op) == key })
}

// operation converts a result to an event; false for a probe with the expected result, which every node start has for each resource.
func operation(n *cib.NodeState, resource string, op *cib.OpRecord) (Event, bool) {
	e := Event{
		Kind: KindResource, Severity: SeverityInfo, Node: n.Uname, NodeID: n.ID, Resource: resource, Operation: op.Operation,
		IntervalMS: cmp.Or(op.IntervalMS, "0"), TookMS: op.ExecTime, TargetRC: targetOf(op),
	}
	var err error
	if e.RC, err = strconv.Atoi(op.RC); err != nil {
		return e, false
	}
	if e.Status, err = strconv.Atoi(cmp.Or(op.OpStatus, "0")); err != nil {
		return e, false
	}
	probe := op.Operation == "monitor" && e.IntervalMS == "0"
	found := e.RC == 0 || e.RC == 7 || e.RC == 8 // running, not running or promoted: valid probe results
	expected := e.RC == e.TargetRC && e.Status == cib.OpDone
	e.Failed = !expected && (!probe || !found || e.Status != cib.OpDone)
	if probe && expected {
		return e, false
	}
	e.Detail = outcome(e)
	e.Text = fmt.Sprintf("%s of %s on %s: %s", op.Operation, resource, n.Uname, e.Detail)
	if e.Failed {
		e.Severity = SeverityError
		e.Text = fmt.Sprintf("%s of %s failed on %s: %s", op.Operation, resource, n.Uname, e.Detail)
		if op.ExitReason != "" {
			e.Text += " (" + op.ExitReason + ")"
		}
	}
	return e, true
}

// targetOf returns the expected exit status of an operation; 0 if its record names none.
func targetOf(op *cib.OpRecord) int {
	return max(instance.ExpectedCode(op), 0)
}

var statusWords = map[int]string{
	cib.OpTimeout: "timed out", cib.OpNotSupported: "not supported", cib.OpError: "error", cib.OpErrorHard: "error", cib.OpErrorFatal: "error",
	cib.OpNotInstalled: "not installed", cib.OpNotConnected: "no connection", cib.OpInvalid: "invalid parameters",
}

func outcome(e Event) string {
	if words := statusWords[e.Status]; words != "" && (e.RC <= 1 || e.Status == cib.OpTimeout) {
		return words
	}
	return api.RCText(e.RC)
}

// attributes returns the changed attributes of a member, except internal ones (#...).
func attributes(c *cib.CIB, old, n *cib.NodeState) []Event {
	if old == nil || !isMember(n) {
		return nil
	}
	s := settings.Of(&c.Configuration)
	was, is := s.Values(old.Attributes), s.Values(n.Attributes)
	names := slices.AppendSeq(slices.Collect(maps.Keys(was)), maps.Keys(is))
	var out []Event
	for _, name := range lists.SortUnique(names) {
		before, had := was[name]
		value, has := is[name]
		if had == has && before == value || strings.HasPrefix(name, "#") {
			continue
		}
		e := Event{Kind: KindAttribute, Severity: SeverityInfo, Node: n.Uname, NodeID: n.ID, Attribute: name, Value: value}
		e.Text = fmt.Sprintf("attribute %s of %s is %q", name, n.Uname, e.Value)
		if !has {
			e.Text = fmt.Sprintf("attribute %s of %s was deleted", name, n.Uname)
		}
		out = append(out, e)
	}
	return out
}

// fencings returns the fencings that have completed.
func fencings(before, after []*cib.FenceEvent) []Event {
	if slices.Equal(before, after) {
		return nil
	}
	type ended struct {
		target, action, state string
		started, completed    int64
	}
	key := func(f *cib.FenceEvent) ended { return ended{f.Target, f.Action, f.State, f.Started, f.Completed} }
	known := map[ended]bool{}
	for _, f := range before {
		known[key(f)] = true
	}
	var out []Event
	for _, f := range after {
		if f.State != "pending" && f.Action != "test" && !known[key(f)] {
			out = append(out, fencing(f))
		}
	}
	return out
}

func fencing(f *cib.FenceEvent) Event {
	e := Event{Kind: KindFencing, Severity: SeverityWarning, Node: f.Target, Operation: f.Action, Text: f.Target + " was fenced"}
	by := cmp.Or(f.Executor, f.Device, "the cluster")
	result := "OK"
	if f.Device == "manual" {
		e.Text = f.Target + " was manually confirmed to be off"
	} else if f.Executor != "" || f.Device != "" {
		e.Text += " by " + strings.TrimSpace(f.Executor+" "+f.Device)
	}
	if f.State != "ok" {
		e.Severity, e.RC, e.Failed, result = SeverityError, 1, true, cmp.Or(f.Detail, "failed")
		e.Text = "fencing of " + f.Target + " failed: " + result
	}
	e.Detail = fmt.Sprintf("Operation %s of %s by %s for %s: %s", f.Action, f.Target, by, cmp.Or(f.Origin, "coordinator"), result)
	return e
}
