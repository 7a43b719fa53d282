package scheduler

import (
	"slices"
	"strings"

	"paceline/agent/cib"
)

// A failure stays in the history until it is cleaned up, and every plan judges it again. Its record therefore gets the policy under which it was
// first judged. A later configuration can soften that policy or ask for a restart, but cannot stop a resource or fence a node for an old failure.

// policyAttribute has one of policyNames.
const policyAttribute = "paceline-on-fail"

// policyNames is indexed by onFail.
var policyNames = []string{"nothing", "ignore", "demote", "restart", "reset-remote", "restart-container", "migrate", "block", "stop", "standby", "fence"}

// limitPolicy returns the configured policy for a failure, limited by the recorded one. Without a recorded one, it notes the change that records it.
func (w *world) limitPolicy(k *record, configured onFail) onFail {
	for _, a := range k.op.Extra {
		if recorded := slices.Index(policyNames, a.Value); a.Name == policyAttribute && recorded >= 0 {
			return min(configured, max(onFail(recorded), failRestart))
		}
	}
	if name := k.rsc.nameOn(k.node); configured < failFence && !k.node.lost() && strings.HasPrefix(k.op.ID, name+"_last_") {
		update := &cib.RecordOp{NodeID: k.node.stat.ID, Resource: name, Record: *k.op, Amends: true}
		update.Record.Extra = append(slices.Clip(k.op.Extra), cib.Attr{Name: policyAttribute, Value: policyNames[configured]})
		w.policies = append(w.policies, cib.Change{RecordOp: update})
	}
	return configured
}
