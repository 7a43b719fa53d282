package executor

import (
	"maps"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/transition"
	"paceline/resources"
)

// A running resource is operated with the parameters that it was started with, even if the configuration has changed: a changed address is
// removed by its old value, and a deleted resource is stopped with the parameters that its agent needs. They come from the node's journal,
// so they survive a change of coordinator.

// checkLevel is OCF's monitor-specific parameter. It counts as the operation's own even if the coordinator does not list it in Own.
const checkLevel = "OCF_CHECK_LEVEL"

// asStarted returns a copy of an action with the agent, parameters and identity that its resource was started with, if that may be active
// on this node. Otherwise it returns a.
func (s *State) asStarted(a *transition.Action) *transition.Action {
	switch a.Operation {
	case resources.Stop, resources.Promote, resources.Demote, resources.Notify, resources.MigrateTo, resources.Monitor:
	default:
		return a
	}
	x := s.find(a.Resource)
	if x == nil || x.Action == a || x.Doubtful && len(a.Params)+len(a.Args) > 0 {
		return a
	}
	with := x.Action
	out := *a
	out.Agent, out.Args, out.Meta = with.Agent, with.Args, metaAsStarted(a.Meta, with.Meta)
	if len(with.Args) > 0 {
		out.Args = maps.Clone(with.Args)
		for name, v := range a.Args {
			if cib.IsMasked(name, with.Args[name]) {
				out.Args[name] = v
			}
		}
	}
	out.Params = map[string]string{}
	for name, v := range with.Params {
		if ordered, ok := a.Params[name]; ok && strings.Contains(v, cib.Mask) { // it was found by a probe without its credentials
			v = ordered
		}
		if !slices.Contains(with.Own, name) {
			out.Params[name] = v
		}
	}
	for name, v := range a.Params {
		if _, have := out.Params[name]; !have && (name == checkLevel || slices.Contains(a.Own, name)) {
			out.Params[name] = v
		}
	}
	if takesParameters(a) && !sameArguments(&out, a) {
		// The coordinator compares the digests with the configuration, and must see that they differ.
		out.Digest, out.RestartDigest = with.Digest, with.RestartDigest
	}
	if out.Agent == settings.RemoteAgent && a.Operation == resources.Monitor && a.IntervalMS == 0 {
		out.Params = a.Params // a lost remote node is looked for at its current address
	}
	return &out
}

// reprobeAsConfigured switches a probe that found nothing with the started parameters to the configured ones: an operator may have started
// that instance manually, and it must not be started again elsewhere. It reports whether a second probe is needed.
func (e *Executor) reprobeAsConfigured(j *job, out resources.Result) bool {
	a := j.asked
	if a == nil || out.TimedOut || out.Code != resources.NotRunning || sameArguments(a, j.action) {
		return false
	}
	entry := Entry{Kind: KindEnd, Resource: a.Resource, Operation: a.Operation, CallID: j.call, Reason: "the resource was started, but is not running"}
	e.j.note(entry)
	entry.Kind, entry.Numbers, entry.Action, entry.Anew, entry.Reason = KindBegin, &j.numbers, a, true, ""
	e.j.note(entry)
	e.mu.Lock()
	defer e.mu.Unlock()
	j.action, j.asked = a, nil
	return true
}

// sameArguments reports whether two actions have the same agent, parameters and arguments.
func sameArguments(a, b *transition.Action) bool {
	return a.Agent == b.Agent && maps.Equal(a.Params, b.Params) && maps.Equal(a.Args, b.Args)
}

// metaAsStarted returns an order's meta attributes, with the running instance's clone identity and any attributes that the order lacks.
func metaAsStarted(order, start map[string]string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, order)
	for name, v := range start {
		_, have := out[name]
		switch {
		case name == "clone", name == "globally_unique":
			out[name] = v
		case have, strings.HasPrefix(name, "notify_"), strings.HasPrefix(name, "migrate_"):
		case slices.Contains([]string{"timeout", "interval", "name", "on_node", "role", "on-fail", "start-delay"}, name):
		default:
			out[name] = v
		}
	}
	return out
}

// endsMonitoredState reports whether an operation ends the state that a recurring monitor expects: promoted, or active.
func endsMonitoredState(operation string, monitor *transition.Action) bool {
	switch operation {
	case resources.Demote:
		return monitor.TargetRC == int(resources.RunningPromoted)
	case resources.Stop, resources.MigrateTo:
		return monitor.TargetRC != int(resources.NotRunning)
	}
	return false
}

// announcedOperation returns the operation that a pre-notification announces for the notified instance itself, or "".
func announcedOperation(a *transition.Action) string {
	operation, early := strings.CutPrefix(a.Notify, "pre-")
	if a.Operation != resources.Notify || !early {
		return ""
	}
	names, nodes := strings.Fields(a.Meta["notify_"+operation+"_resource"]), strings.Fields(a.Meta["notify_"+operation+"_uname"])
	for i, name := range names {
		if i < len(nodes) && nodes[i] == a.Node && (name == a.Resource || cib.BaseID(name) == a.Resource) {
			return operation
		}
	}
	return ""
}

// announcement is an operation that a pre-notification has announced.
type announcement struct {
	operation string
	end       *time.Timer // when it fires, the operation counts as canceled
}

func (f *announcement) cancel() {
	if f != nil {
		f.end.Stop()
	}
}

// announce suspends the monitors whose expected state an announced operation will end; e.mu is held. All instances are notified before the
// operation begins, each within the same timeout as this one. If it has not begun by then, the monitors resume.
func (e *Executor) announce(r *resource, operation string, notification *transition.Action) {
	r.announced.cancel()
	f := &announcement{operation: operation}
	f.end = time.AfterFunc(2*notification.Budget()+transition.Grace, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		if r.announced == f {
			r.announced = nil
			e.pump(r)
		}
	})
	r.announced = f
}

// isSuspended reports whether a recurring monitor is skipped because its expected state has ended, or is about to; e.mu is held.
func (e *Executor) isSuspended(r *resource, monitor *transition.Action) bool {
	if r.announced != nil && endsMonitoredState(r.announced.operation, monitor) {
		return true
	}
	rests := false
	e.j.view(func(s *State) {
		if x := s.find(r.name); x != nil {
			rests = endsMonitoredState(x.Ended, monitor)
		}
	})
	return rests
}

// asStarted calls State.asStarted on the current state; e.mu is held.
func (e *Executor) asStarted(a *transition.Action) (out *transition.Action) {
	e.j.view(func(s *State) { out = s.asStarted(a) })
	return out
}
