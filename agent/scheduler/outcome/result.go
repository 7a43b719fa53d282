package outcome

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/transition"
	"paceline/resources"
)

// Changes translates a result into the changes of the history and the fail counts. The forms of identifiers and
// attributes are those of Pacemaker's status section, so that its tools and our scheduler read them alike.
func Changes(c *cib.CIB, st *cib.NodeState, r transition.Result, now time.Time) []cib.Change {
	rsc := r.Resource
	switch r.Operation {
	case "cancel":
		interval := strconv.FormatInt(r.IntervalMS, 10)
		forget := cib.Change{ForgetOps: &cib.ForgetOps{NodeID: st.ID, Resource: rsc, Operation: resources.Monitor, IntervalMS: interval}}
		return append([]cib.Change{forget}, keepCall(st, rsc, func(op *cib.OpRecord) bool {
			return op.Operation != resources.Monitor || op.IntervalMS != interval
		})...)
	case "delete":
		return remove(st, rsc)
	case resources.Notify:
		return nil
	}
	f, h, failed := instance.On(st, rsc), &cib.ResourceHistory{ID: rsc, Agent: r.Agent}, IsFailure(r)
	if failed && isUnanswered(c, st, f, r) {
		unknown := mark(st, h, instance.ResumedNote, instance.UnansweredNote)
		if f.Last == nil {
			return []cib.Change{assume(st, h, &cib.OpRecord{}, resources.NotRunning)[0], unknown}
		}
		return []cib.Change{unknown}
	}
	if failed && isLate(c, st, r) {
		return recheck(st, h, f)
	}
	if failed && isUnwatched(c, st, f, r) {
		if r.Unasked {
			return nil
		}
		return []cib.Change{put(st, h, *f.Last, rsc+instance.StaleID)}
	}
	if failed && Probe(r) && f.Latest() == nil && r.RC != int(resources.NotInstalled) &&
		slices.ContainsFunc(c.Status.Nodes, func(other *cib.NodeState) bool { return isRunning(instance.On(other, rsc)) }) {
		f.State = instance.Stopped // on a node that has just booted or joined, the failure is no reason to disturb the healthy copy
	}
	var drop []string
	if Probe(r) && !r.Unasked {
		if f.Stale {
			drop = append(drop, rsc+instance.StaleID)
		}
		if old := f.Failure; !failed && old != nil && old.Key == OpKey(rsc, resources.Monitor, 0) && f.Last != nil && old.CallID == f.Last.CallID {
			drop = append(drop, old.ID) // the answer replaces the failure of the last probe
		}
		switch {
		case confirms(f, r), r.RC == int(resources.NotRunning) && f.Last != nil && (f.MigratedAway() || // that record names the target
			f.State == instance.Stopped && f.Last.Operation == resources.Stop && facts.Shutdown.Of(st) != ""): // shutdown-lock needs the stop
			return []cib.Change{put(st, h, *f.Last, rsc+instance.StaleID)}
		case !failed, isFailure(f.Last) && neverActive(f.Last):
			r.TargetRC = int(resources.NotRunning) // as in the record of any probe, or an unexpected role would read as a failure
		}
	}
	if code := resources.ExitCode(r.RC); r.Operation == resources.Monitor && r.IntervalMS == 0 && overstates(code, f) {
		r.RC, r.Status, r.ExitReason = int(resources.GenericError), cib.OpErrorHard, strings.TrimSuffix(fmt.Sprintf("%s: %s", code, r.ExitReason), ": ")
		if !f.WasStopped() {
			r.ExitReason += fmt.Sprintf("; it may still be running, so only if you have stopped it, run: paceline resource refresh %s %s", cib.BaseID(rsc), st.Uname)
		}
	}
	rec := opRecord(r)
	Define(c, st, rsc, r.Agent, r.Definition, &rec)
	if r.Stays {
		rec.SetRefusals(refusals(f, r, now))
	}
	var out, counts []cib.Change
	stopped := false
	switch {
	case failed:
		if f.Resumed && Probe(r) {
			rec.Extra = append(rec.Extra, instance.ResumedNote)
		}
		unmanaged := r.Operation == resources.Monitor && slices.Contains(settings.Unmanaged(c, st.Uname), cib.BaseID(rsc))
		if unmanaged {
			rec.Extra = append(rec.Extra, instance.UnmanagedNote)
		}
		failure := rec
		if failure.ID = rsc + instance.FailureID; r.Output != "" {
			failure.SetOutput(string(cib.Redactor(c.Secrets())([]byte(r.Output))))
		}
		out = append(out, put(st, h, failure))
		if !Probe(r) && !r.Stays && !unmanaged && !counted(f, r) {
			counts = countFailure(c, st, r, now)
		}
	case r.IntervalMS > 0:
		rec.ID = rec.Key
		out = append(out, put(st, h, rec))
	case r.Operation == resources.ReloadAgent:
		reloaded(f.Last, r, &rec)
	case instance.StateAfter(&rec) == instance.Stopped:
		stopped, out = true, reprobeOrigins(st, f.Last)
	case r.Unasked && r.Operation == resources.Monitor && f.Last != nil && f.Last.OpDigest == rec.OpDigest && f.Last.ForceRestart != "":
		rec.ForceRestart, rec.RestartDigest = f.Last.ForceRestart, f.Last.RestartDigest // without them, every change would restart the resource
	}
	for _, m := range f.Monitors {
		if instance.EndsMonitor(r.Operation, instance.ExpectedCode(m)) || stopped && !expects(m, resources.NotRunning) {
			drop = append(drop, m.ID)
		}
	}
	if r.IntervalMS == 0 {
		rec.ID = rsc + instance.LastID
		f.Carry(&rec)
		if r.Operation == resources.Monitor && nodeInMaintenance(c, st) {
			f.Hold(&rec)
		}
		if out = append(out, put(st, h, rec, drop...)); r.Operation != resources.MigrateTo {
			out = append(out, reprobeTarget(c, st, rsc)...)
		}
	}
	return append(out, counts...)
}

// overstates reports whether the exit code of a probe would say more than that the agent does not work on this node. "Not installed" would make an
// active instance count as stopped, and "not configured" would stop the copy on another node.
func overstates(code resources.ExitCode, f instance.Facts) bool {
	if code == resources.NotInstalled || code == resources.InvalidArgument {
		return f.MayBeActive() && !f.WasStopped() && (!isFailure(f.Last) || !neverActive(f.Last))
	}
	return code == resources.NotConfigured && f.WasStopped()
}

// confirms reports whether a probe has found an instance as an operation left it. The record of that operation stays, because it says more.
// A completed migration left nothing on its source, so a probe that finds the instance there replaces it.
func confirms(f instance.Facts, r transition.Result) bool {
	return isRunning(f) && f.Last.Operation != resources.Monitor && !f.MigratedAway() && r.Status == cib.OpDone && r.Digest == f.Last.OpDigest &&
		(r.RC == int(resources.OK) && f.State == instance.Started || r.RC == int(resources.RunningPromoted) && f.State == instance.Promoted)
}

// IsFailure reports whether a result is a failure of its resource. Any state that a probe finds is an answer.
func IsFailure(r transition.Result) bool {
	code := resources.ExitCode(r.RC)
	answers := code == resources.OK || code == resources.NotRunning || code == resources.RunningPromoted || Degraded(r)
	return !Succeeded(r) && (!Probe(r) || r.Status != cib.OpDone || !answers)
}

// reloaded turns the record of a reload into that of the operation that made the resource active, with the new parameters. A record of the
// reload itself would take the place of that one, and the next change would go unnoticed. last may be nil.
func reloaded(last *cib.OpRecord, r transition.Result, rec *cib.OpRecord) {
	rec.Key, rec.Operation = OpKey(r.Resource, resources.Start, 0), resources.Start
	if last == nil {
		return
	}
	switch last.Operation {
	case resources.Promote, resources.MigrateFrom, resources.Monitor:
		rec.Key, rec.Operation, rec.RC, rec.TransitionKey, rec.TransitionMagic = last.Key, last.Operation, last.RC, last.TransitionKey, last.TransitionMagic
	}
	if rec.ForceRestart == "" { // what needs a restart has not changed, or this was none
		rec.ForceRestart, rec.RestartDigest = last.ForceRestart, last.RestartDigest
	}
}

func opRecord(r transition.Result) cib.OpRecord {
	key := OpKey(r.Resource, r.Operation, r.IntervalMS)
	tkey := TransitionKey(r.Numbers, r.TargetRC)
	rec := cib.OpRecord{
		Key: key, Operation: r.Operation, IntervalMS: strconv.FormatInt(r.IntervalMS, 10),
		CallID: strconv.FormatInt(r.CallID, 10), RC: strconv.Itoa(r.RC), OpStatus: strconv.Itoa(r.Status),
		TransitionKey: tkey, TransitionMagic: fmt.Sprintf("%d:%d;%s", r.Status, r.RC, tkey), ExitReason: Bounded(r.ExitReason), OnNode: r.Node,
		LastRCChange: strconv.FormatInt((r.StartedMS+r.TookMS)/1000, 10), ExecTime: strconv.FormatInt(r.TookMS, 10),
		QueueTime: "0", OpDigest: r.Digest, RestartDigest: r.RestartDigest, ForceRestart: r.ForceRestart,
		MigrateSource: r.MigrateSource, MigrateTarget: r.MigrateTarget,
	}
	if r.IntervalMS == 0 {
		rec.SetEndTimeouts(r.StopTimeoutMS, r.DemoteTimeoutMS)
		rec.LastRun = strconv.FormatInt(r.StartedMS/1000, 10)
	}
	if r.Unstarted {
		rec.Extra = append(rec.Extra, cib.Attr{Name: cib.UnstartedAttribute, Value: "true"})
	}
	if r.Masked {
		rec.Extra = append(rec.Extra, cib.Attr{Name: cib.MaskedAttribute, Value: "true"})
	}
	return rec
}

// counted tells whether the failure of an order was counted before: the coordinator gave up waiting for its result, which
// has come after all.
func counted(f instance.Facts, r transition.Result) bool {
	op := f.Failure // what a recurring monitor sees later is another failure
	return !r.Unasked && op != nil && op.Operation == r.Operation && op.OpStatus == strconv.Itoa(cib.OpTimeout) && op.TransitionKey == TransitionKey(r.Numbers, r.TargetRC)
}

// fatalStart tells whether one failed start forbids the node until somebody cleans up: as start-failure-is-fatal says, and where it says
// nothing, only without failure-backoff, which means that what fails is tried again.
func fatalStart(c *cib.CIB, resource string) bool {
	s := settings.Of(&c.Configuration)
	if _, ok := s.Option("start-failure-is-fatal"); ok {
		return s.OptionTrue("start-failure-is-fatal", true)
	}
	base := cib.BaseID(resource)
	again := false
	s.Primitives(func(r *cib.Resource, ancestors []*cib.Resource) {
		if r.ID == base {
			v, _ := s.Meta(r, ancestors, "failure-backoff")
			ms, err := cib.ParseMilliseconds(v)
			again = err == nil && ms > 0
		}
	})
	return !again
}

// countFailure raises the fail count of an operation: to INFINITY for a failed stop, and for a failed start that forbids the node; by one for
// everything else.
func countFailure(c *cib.CIB, st *cib.NodeState, r transition.Result, now time.Time) []cib.Change {
	suffix := fmt.Sprintf("%s#%s_%d", r.Resource, r.Operation, r.IntervalMS)
	value := "INFINITY"
	if fatal := r.Operation == resources.Stop || r.Operation == resources.Start && fatalStart(c, r.Resource); !fatal {
		count := 0
		for p := range cib.Pairs(st.Attributes) {
			if p.Name == "fail-count-"+suffix {
				count, _ = cib.ParseScore(p.Value)
			}
		}
		if count < cib.Infinity-1 {
			value = strconv.Itoa(count + 1)
		}
	}
	when := strconv.FormatInt(now.Unix(), 10)
	return []cib.Change{
		cib.TransientChange(st.ID, "fail-count-"+suffix, &value),
		cib.TransientChange(st.ID, "last-failure-"+suffix, &when),
	}
}

// Succeeded reports whether the result is what was expected. A monitor that finds its resource degraded has succeeded: it runs.
func Succeeded(r transition.Result) bool {
	rc := resources.ExitCode(r.RC)
	if Degraded(r) {
		rc = map[resources.ExitCode]resources.ExitCode{resources.Degraded: resources.OK, resources.DegradedPromoted: resources.RunningPromoted}[rc]
	}
	return r.Status == cib.OpDone && int(rc) == r.TargetRC || r.Status == cib.OpCancelled && r.Operation == "cancel"
}

// Degraded reports whether a monitor found that its resource runs and is not as it should be. Nothing is done about it but to tell.
func Degraded(r transition.Result) bool {
	rc := resources.ExitCode(r.RC)
	return r.Operation == resources.Monitor && (rc == resources.Degraded || rc == resources.DegradedPromoted)
}

// Probe reports whether the result answers the question if a resource is active: no failure of it is one of the resource. What a node
// saw because of an event is none: the resource was active.
func Probe(r transition.Result) bool {
	return r.Operation == resources.Monitor && r.IntervalMS == 0 && r.Event == ""
}

// Bounded cuts a text that an agent or a device gave to what the CIB keeps, at a whole character.
func Bounded(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), ReasonMax)], "")
}
