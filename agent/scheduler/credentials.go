package scheduler

import (
	"slices"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/transition"
)

// A remote node is less trusted than a member, but every resource is probed there. It gets the plain-text credentials of only those
// resources that the location constraints allow on it. Those may be running there already, and their probes may need them.

// noteExclusions records the remote nodes from which the location constraints exclude each resource. It runs before the scores include
// temporary reasons, such as failures or a target role.
func (w *world) noteExclusions() {
	for _, n := range w.nodes {
		if !n.remote() || n.bundle {
			continue
		}
		for _, r := range w.all {
			deleted := n.conn != nil && n.conn.removed && !r.isRunningOn(n) // its bans may have been deleted with it
			if r.primitive() && (deleted || r.excludedFrom(n)) {
				r.withheldFrom.add(n)
			}
		}
	}
}

// excludedFrom tells whether a primitive is banned from a node, or follows an earlier member of its group that is.
func (r *rsc) excludedFrom(n *node) bool {
	return r.at(n) <= banned || r.parent.isGroup() && r.parent.colocated && slices.ContainsFunc(r.earlierMembers(), func(k *rsc) bool { return k.at(n) <= banned })
}

// withholdCredentials masks the credentials in an operation on a remote node that may not run the resource. That includes a stop, which the
// node can cause by reporting the resource as active. If it was started there before the ban, the executor has the parameters of that start,
// but not those of the operation itself.
//
// References to secrets and switches such as use_password=true stay: they reveal nothing, and an agent may reject a mask in their place.
func withholdCredentials(t *transition.Action, a *action) {
	if !a.rsc.withheldFrom.has(a.node) || a.is(taskStart, taskMigrateFrom, taskReload) {
		return
	}
	for name, value := range t.Params {
		if slices.Contains(t.Own, name) && a.rsc.isRunningOn(a.node) {
			continue
		}
		if _, err := cib.ParseBool(value); err != nil && !strings.HasPrefix(value, "secret:") {
			t.Params[name] = cib.MaskValue(name, value)
		}
	}
}

// sparingNode limits the response to a failure with masked or missing credentials, which says nothing about the node's health. After a failed stop the
// resource is blocked, and still counts as active there.
func (h *record) sparingNode(fail onFail) onFail {
	switch {
	case fail != failFence && fail != failStandby, !slices.Contains(h.op.Extra, cib.Attr{Name: cib.MaskedAttribute, Value: "true"}):
		return fail
	case !h.node.remote() && !h.probe() && !h.unstarted(): // on a member, only these are marked for a missing secret
		return fail
	case h.task == taskStop:
		return failBlock
	}
	return failRestart
}

// Withholds reports whether an instance's credentials are withheld from a remote node, because the location constraints exclude it.
func (r *Result) Withholds(instance, node string) bool {
	if r.world == nil {
		return false
	}
	x, n := r.world.byRsc[instance], r.world.byName[node]
	return x != nil && n != nil && x.withheldFrom.has(n)
}
