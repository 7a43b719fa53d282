package scheduler

import (
	"maps"
	"slices"
	"strings"

	"paceline/agent/cib"
)

// checkParameters finds what runs with other parameters, or by another agent, than it is configured with now.
func (w *world) checkParameters() {
	for _, r := range w.all {
		if !r.primitive() || r.removed {
			continue
		}
		for _, n := range r.running {
			if n.checked() || r.migratable && !n.lost() && r.defining(n) != nil { // a migration would keep the old parameters
				w.checkOn(r, n)
			}
		}
	}
}

// checked tells whether what runs on a node is compared with its definition: it is not where everything is to leave.
func (n *node) checked() bool { return n.usable() || n.online && n.maintenance }

// noteAgent notes history that another agent left under the same name: it has to be forgotten.
func (r *rsc) noteAgent(n *node, a cib.Agent) {
	if r.removed || !n.online || a.Type == "" || a == r.agent {
		return
	}
	r.otherAgent, r.formerAgent = append(r.otherAgent, n), a
	if r.isRunningOn(n) {
		r.restart, r.restartWhy = true, "its agent changed"
	}
}

// checkOn compares the digests of what runs on a node with those of the configuration.
func (w *world) checkOn(r *rsc, n *node) {
	list := sinceStop(r, n)
	if i := slices.IndexFunc(list, func(k *record) bool { return k.task == taskStart && k.status == cib.OpPending }); i >= 0 {
		list = list[i:] // what was before tells nothing of what is being started
	}
	for i, k := range list {
		switch {
		case k.interval > 0 && r.op(k.task, k.interval) == nil:
			r.changedOn.add(n)
		case k.refused(): // it has replaced the record of the start; a reload since has a record of its own
			if !slices.ContainsFunc(list[i+1:], func(later *record) bool { return later.interval == 0 }) {
				w.checkStarted(r, n, k)
			}
		case k.failed && (k.task != taskMonitor || k.op.OpDigest == ""):
		case k.interval > 0:
			w.checkRecurring(r, n, k)
		case k.probe() && slices.ContainsFunc(list[i:], func(later *record) bool { return later.task == taskStart }):
			// What it found has ended; the record of that stop gave way to the start's.
		case k.task == taskStart, k.task == taskPromote, k.task == taskDemote, k.task == taskMigrateFrom, k.probe() && k.rc != rcNotRunning:
			w.checkStarted(r, n, k)
		}
	}
}

// sinceStop lists the history of an instance on a node after its last stop.
func sinceStop(r *rsc, n *node) []*record {
	var out []*record
	for _, k := range r.hist.on(n) {
		if k.task == taskStop && k.status == cib.OpDone {
			out = nil
			continue
		}
		out = append(out, k)
	}
	return out
}

// recurrence identifies a recurring operation of an instance.
type recurrence struct {
	node     *node
	interval int64
}

func (w *world) checkRecurring(r *rsc, n *node, k *record) {
	if !r.ranWith(w.digestParams(r, n, k.task, k.interval), k.op) {
		r.changedOn.add(n)
		if r.reschedule == nil {
			r.reschedule = map[recurrence]bool{}
		}
		r.reschedule[recurrence{n, k.interval}] = true
	} else if k.task == taskMonitor { // the latest result decides: a failure does not replace the last success
		delete(r.reschedule, recurrence{n, k.interval})
	}
}

func (w *world) checkStarted(r *rsc, n *node, k *record) {
	now := w.digestParams(r, n, k.task, 0)
	if r.ranWith(now, k.op) {
		return
	}
	r.changedOn.add(n)
	if !r.startPending && r.canReload(now, k.op) { // only what is started can be asked
		r.reloadOn.add(n)
		return
	}
	r.restart, r.restartWhy = true, "its parameters changed"
	if k.op.OpDigest == "" {
		r.restartWhy = "there is no record of the parameters it was started with"
	}
}

// ranWith tells whether an operation was done with these parameters. Containers of bundles in which no primitive runs were once started
// without a command that monitors them.
func (r *rsc) ranWith(now map[string]string, op *cib.OpRecord) bool {
	if cib.ParametersDigest(now) == op.OpDigest || sameButSecrets(now, op) {
		return true
	}
	if !r.parent.isBundle() || r.parent.bundle.inner != nil || now["monitor_cmd"] == "" {
		return false
	}
	before := maps.Clone(now)
	delete(before, "monitor_cmd")
	return cib.ParametersDigest(before) == op.OpDigest
}

// canReload tells whether an agent can be asked to reload changed parameters: the others, which force a restart, are as they were. An agent
// that listed none has all of them covered; parameters that the start has for itself force a restart in any case.
func (r *rsc) canReload(now map[string]string, op *cib.OpRecord) bool {
	if op.RestartDigest == "" {
		return false
	}
	if start := r.op(taskStart, 0); start != nil && len(start.Params) > 0 {
		return false
	}
	if op.ForceRestart == "" {
		return cib.ParametersDigest(now) == op.RestartDigest
	}
	return cib.RestartDigest(now, op.ForceRestart) == op.RestartDigest
}

// sameButSecrets tells whether parameters differ in nothing but secrets that were blanked out of a saved state.
func sameButSecrets(params map[string]string, op *cib.OpRecord) bool {
	isBlanked := func(v string) bool { return v != "" && strings.Trim(v, "*") == "" }
	if op.SecureDigest == "" || !slices.ContainsFunc(slices.Collect(maps.Values(params)), isBlanked) {
		return false
	}
	rest := maps.Clone(params)
	maps.DeleteFunc(rest, func(name, _ string) bool {
		return name == "CRM_meta_timeout" || strings.HasPrefix(name, "pcmk_") || slices.Contains(strings.Fields(op.SecureParams), name)
	})
	return cib.ParametersDigest(rest) == op.SecureDigest
}

// actForget cleans up after an instance: history of what is no longer configured, fail counts that have expired.
func (w *world) actForget(r *rsc) {
	for _, n := range w.nodes {
		if !n.operable() || n.shutdown && n.conn != nil && n.conn.meta["container"] != "" {
			continue // the fail counts of a guest, configured or removed, end with it
		}
		w.clearFailures(r, n)
	}
	for _, n := range r.otherAgent {
		if source := r.migrationSource(n); source != nil && !r.isRunningOn(n) && !needsAny(r, taskStop, source) {
			continue // until the source stops, the next probe would use the former agent again
		}
		if (r.next == roleStopped || !r.managed) && r.isRunningOn(n) || n.maintenance && r.defining(n) != nil {
			continue // it stops first, or stays known as running or held while it is unmanaged
		}
		w.forget(r, n, "its agent changed")
	}
	if r.removed && w.opts.stopRemoved && !w.opts.maintenance && !r.failed { // what failed is stopped first, and forgotten by the next plan
		w.forgetRemoved(r)
	}
}

// migrationSource returns the node whose last operation on r is a migration to a target; nil if there is none.
func (r *rsc) migrationSource(target *node) *node {
	for _, n := range r.hist.nodes {
		if op := r.defining(n); op != nil && op.Operation == taskMigrateTo && op.MigrateTarget == target.name && len(op.Refusals()) == 0 {
			return n
		}
	}
	return nil
}

// knownOn tells whether there is history of this very instance on a node.
func (r *rsc) knownOn(n *node) bool { return len(r.hist.on(n)) > 0 }

// forget deletes the history of an instance on a node.
func (w *world) forget(r *rsc, n *node, why string) {
	a := w.action(r, taskDelete, n, 0)
	a.require(why)
	for _, stop := range r.acting(taskStop) {
		w.order(stop, a, flagIf(stop.node == n || !r.removed && stop.node == r.migrationSource(n), needsFirst))
	}
	w.orderAfter(a, r.acting(taskStart), 0)
	if c := r.inClone(); c != nil && r.filler {
		w.order(w.action(c, taskStopped, nil, 0), a, 0)
	}
}

func (w *world) forgetRemoved(r *rsc) {
	if n := w.byName[r.id]; n != nil && n.kind == kindGuest && len(n.running) > 0 {
		return // only its connection ties a former guest to its container, and the node that holds the connection may be lost
	}
	for _, n := range r.hist.nodes {
		sends := func(m *node) bool { // only n's history shows that nothing has arrived
			return (m.lost() || m.maintenance || m == r.migrationSource(n)) && slices.ContainsFunc(r.hist.on(m), func(k *record) bool { return k.op.MigrateTarget == n.name })
		}
		if slices.ContainsFunc(r.hist.nodes, sends) || !n.checked() || !r.managed && r.isRunningOn(n) || n.maintenance && r.defining(n) != nil { // the source of a migration has yet to stop it
			continue
		}
		w.forget(r, n, "it is no longer configured")
	}
}
