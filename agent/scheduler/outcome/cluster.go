package outcome

import (
	"strconv"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/facts"
	"paceline/agent/cib/instance"
	"paceline/agent/transition"
	"paceline/fencing"
)

// Shutdown is the coordinator's own action that lets a node go.
const Shutdown = "do_shutdown"

// Fenced returns what a confirmed fencing of the node of a state in c means. After off and reboot nothing that was known
// of the node holds any more, and it is down; what was migrating away from it is looked for where it went. After on
// (unfencing) the node is noted as having its access back, until it is down the next time.
func Fenced(c *cib.CIB, st *cib.NodeState, action string, now time.Time) []cib.Change {
	if st == nil {
		return nil
	}
	at := strconv.FormatInt(now.Unix(), 10)
	if action == fencing.On {
		return []cib.Change{facts.Unfenced.Set(st.ID, at)}
	}
	return append(Cleared(c, st),
		cib.Change{NodeStatus: &cib.NodeStatus{
			ID: st.ID, Uname: st.Uname, InCCM: "false", CRMD: "offline", Join: "down", Expected: "down",
			Fenced: at, Since: now.UnixMilli(), Cause: FencedCause(action),
		}})
}

// FencedCause is the recorded cause of a node that was fenced with the action.
func FencedCause(action string) string { return "fenced (" + action + ")" }

// Cleared returns the changes for a node that was powered off: only its identity and the verdicts on its fence devices hold.
// The targets of its migrations are probed.
func Cleared(c *cib.CIB, source *cib.NodeState) []cib.Change {
	out := []cib.Change{{ClearNode: &cib.ClearNode{ID: source.ID}}}
	out = append(out, facts.Machine.Update(&cib.NodeState{ID: source.ID}, facts.Machine.Of(source))...)
	for _, v := range facts.Lasting(c) {
		if v.Node.ID == source.ID {
			out = append(out, facts.Text(v.Key).Set(source.ID, v.Value))
		}
	}
	for _, h := range source.Resources {
		if op := instance.Of(h).Latest(); op != nil && op.MigrateTarget != "" {
			out = append(out, reprobeTarget(c, source, h.ID)...)
		}
	}
	return out
}

// ClusterChanges returns what an action of the coordinator's own does; known is false for one that nobody knows.
func ClusterChanges(st *cib.NodeState, a *transition.Action, now time.Time) (changes []cib.Change, known bool) {
	switch a.Operation {
	case Shutdown: // a released node disarms its watchdog, also under unmanaged resources
		changes = []cib.Change{{NodeStatus: &cib.NodeStatus{
			ID: st.ID, Uname: st.Uname, Join: "down", Expected: "down", CRMD: "offline", Since: now.UnixMilli(), Cause: "left gracefully",
		}}, facts.PresumedDead.Clear(st.ID)}
		if facts.LeftAlone.Has(st) || len(StillActive(st)) > 0 { // an idle one may die before it has given up its vote
			changes = append(changes, facts.Pill.Clear(st.ID))
		}
		return changes, true
	case "clear_failcount":
		return Expire(st, a.Resource), true
	case "lrm_delete":
		return remove(st, inHistory(st, a.Resource)), true
	}
	return nil, false
}

// Expire returns the changes that delete the failure and the fail counts of a resource on a node.
func Expire(st *cib.NodeState, resource string) []cib.Change {
	name := inHistory(st, resource)
	changes := append(clearFailures(st, resource), clearRecord(st, name)...)
	if last := instance.On(st, name).Last; isFailure(last) && isStopped(last) { // a rejected probe would go on banning the node
		changes = append(changes, Reprobe(st, instance.History(st, name)))
	}
	return changes
}
