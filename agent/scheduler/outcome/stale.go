package outcome

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
	"paceline/agent/transition"
	"paceline/resources"
)

// Reprobe returns the change that marks an instance as stale and deletes the given records. Its state stands until the probe has answered.
// A compact record is deleted instead, so that the answer can be compact too.
func Reprobe(st *cib.NodeState, h *cib.ResourceHistory, drop ...string) cib.Change {
	if h.IsCompact() {
		return cib.Change{ForgetOps: &cib.ForgetOps{NodeID: st.ID, Resource: h.ID, Operation: resources.Monitor, IntervalMS: "0"}}
	}
	var notes []cib.Attr
	if (st.Expected == "down" || isLeavingRemote(st)) && instance.On(st, h.ID).Unanswered { // a released daemon may still report, but takes no probe
		notes = append(notes, instance.UnansweredNote)
	}
	return put(st, h, cib.OpRecord{ // a canceled notification, which a coordinator of an earlier release ignores
		ID: h.ID + instance.StaleID, Operation: resources.Notify, IntervalMS: "0", CallID: "0", RC: "0", OpStatus: strconv.Itoa(cib.OpCancelled),
		ExitReason: "not an operation: a probe is due", Extra: notes,
	}, drop...)
}

// isLeavingRemote reports whether a remote node is shutting down. It needs no release, so it may be gone before the next probe.
func isLeavingRemote(st *cib.NodeState) bool { return st.Expected == "" && facts.ShuttingDown(st) }

func put(st *cib.NodeState, h *cib.ResourceHistory, record cib.OpRecord, drop ...string) cib.Change {
	return cib.Change{RecordOp: &cib.RecordOp{NodeID: st.ID, Resource: h.ID, Agent: h.Agent, Record: record, Drop: drop}}
}

// Resumed returns the changes with which the cluster resumes responsibility for the given primitives on a node, or for all if only is nil.
// Fence devices and connections exist only inside the daemon, so they cannot have changed unobserved. A lost connection is made again,
// or stopped if it was deleted.
func Resumed(c *cib.CIB, st *cib.NodeState, only map[string]bool) (changes []cib.Change) {
	for _, h := range st.Resources {
		if only != nil && !only[cib.BaseID(h.ID)] || h.Agent.Class == "stonith" {
			continue
		}
		f := instance.Of(h)
		replaced := f.Failure != nil && slices.Contains(f.Failure.Extra, instance.UnmanagedNote) && (!isFailure(f.Last) || f.Last.Operation == resources.Monitor)
		if replaced && h.Agent == settings.RemoteAgent {
			node, _ := settings.RemoteNodeByName(c, h.ID)
			replaced = !node.Former
		}
		if replaced {
			changes = append(changes, dropFailure(st, h)...)
		}
		if (replaced || !f.Stale || f.Unanswered && !isLeavingRemote(st)) && h.Agent != settings.RemoteAgent {
			changes = append(changes, mark(st, h, instance.ResumedNote))
		}
	}
	return changes
}

// ResumedAfter returns the change that keeps an instance stale after a probe that was ordered before the cluster resumed responsibility.
func ResumedAfter(st *cib.NodeState, probe transition.Result) []cib.Change {
	return []cib.Change{mark(st, &cib.ResourceHistory{ID: probe.Resource, Agent: probe.Agent}, instance.ResumedNote)}
}

// mark is Reprobe with notes.
func mark(st *cib.NodeState, h *cib.ResourceHistory, notes ...cib.Attr) cib.Change {
	change := Reprobe(st, h)
	if change.RecordOp != nil {
		change.RecordOp.Record.Extra = append(change.RecordOp.Record.Extra, notes...)
	}
	return change
}

// Abandon returns the changes for a pending operation that its node does not carry out, or whose result is lost; none if nothing is pending.
// stays says that it is a migration which is known not to have reached its target.
func Abandon(c *cib.CIB, st *cib.NodeState, h *cib.ResourceHistory, stays bool) []cib.Change {
	f := instance.Of(h)
	if f.Pending == nil {
		return nil
	}
	rc := resources.NotRunning
	if f.State != instance.Stopped || f.Pending.Operation == resources.MigrateFrom { // migrate_to has brought it
		rc = activeCode(f.Pending)
	}
	changes := assume(st, h, f.Pending, rc)
	if stays {
		return changes
	}
	return append(changes, reprobeTarget(c, st, h.ID)...)
}

// Retried returns the changes for a failure that is not recorded, because the operation is to be repeated after a probe.
func Retried(c *cib.CIB, st *cib.NodeState, r transition.Result) []cib.Change {
	if r.Operation == resources.Monitor {
		return recheck(st, &cib.ResourceHistory{ID: r.Resource, Agent: r.Agent}, instance.On(st, r.Resource))
	}
	return Abandon(c, st, instance.History(st, r.Resource), false)
}

// activeCode returns the exit code of a monitor for the highest role that an operation may have left.
func activeCode(op *cib.OpRecord) resources.ExitCode {
	if instance.MayBePromoted(op) {
		return resources.RunningPromoted
	}
	return resources.OK
}

// assume replaces the last operation by a stale state that was not observed, with the definition in the record from. It is stored as a probe
// that no transition has ordered.
func assume(st *cib.NodeState, h *cib.ResourceHistory, from *cib.OpRecord, rc resources.ExitCode, drop ...string) []cib.Change {
	record := cib.OpRecord{
		ID: h.ID + instance.LastID, Key: OpKey(h.ID, resources.Monitor, 0), Operation: resources.Monitor, IntervalMS: "0",
		CallID: strconv.FormatInt(NewestCall(st, h.ID), 10), RC: strconv.Itoa(int(rc)), OpStatus: strconv.Itoa(cib.OpDone),
		TransitionKey: TransitionKey(transition.Numbers{Action: assumedAction}, int(rc)),
		OpDigest:      from.OpDigest, RestartDigest: from.RestartDigest, ForceRestart: from.ForceRestart,
		Extra: lists.WithoutFunc(from.Extra, func(a cib.Attr) bool { return a.Name == cib.RefusalsAttribute || a == instance.ResumedNote }),
	}
	instance.On(st, h.ID).Carry(&record)
	return []cib.Change{put(st, h, record), Reprobe(st, h, drop...)}
}

// assumedAction is the action number of the records of assume.
const assumedAction = -1

// IsAssumed reports whether a record is not the result of an operation, but the state that is assumed until a probe has answered.
func IsAssumed(op *cib.OpRecord) bool {
	return strings.HasPrefix(op.TransitionKey, strconv.Itoa(assumedAction)+":")
}

// ConvertNotes returns the changes that turn a node's cib.UnprobedAttribute notes into stale states.
func ConvertNotes(st *cib.NodeState) (changes []cib.Change) {
	for p := range cib.Pairs(st.Attributes) {
		name, isNote := strings.CutPrefix(p.Name, cib.UnprobedAttribute)
		if !isNote {
			continue
		}
		changes = append(changes, cib.TransientChange(st.ID, p.Name, nil))
		var kept cib.RecordOp
		if json.Unmarshal([]byte(p.Value), &kept) == nil && instance.History(st, name) == nil && NewestCall(st, name) > 0 {
			rc, _ := strconv.Atoi(kept.Record.RC)
			changes = append(changes, assume(st, &cib.ResourceHistory{ID: name, Agent: kept.Agent}, &kept.Record, resources.ExitCode(rc))...)
		}
	}
	return changes
}

func expects(op *cib.OpRecord, rc resources.ExitCode) bool {
	return instance.ExpectedCode(op) == int(rc)
}
