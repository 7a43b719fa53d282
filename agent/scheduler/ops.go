package scheduler

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sys/lists"
)

// Names of operations, in the words of resource agents.
const (
	taskMonitor     = "monitor"
	taskStart       = "start"
	taskStop        = "stop"
	taskPromote     = "promote"
	taskDemote      = "demote"
	taskNotify      = "notify"
	taskMigrateTo   = "migrate_to"
	taskMigrateFrom = "migrate_from"
	taskReload      = "reload-agent"
	taskCancel      = "cancel"
	taskClear       = "clear_failcount"
	taskDelete      = "delete"
	taskUnlock      = "lrm_delete" // forgets the history that holds a shutdown lock

	// Pseudo operations of collections: the moments when the first begins and the last has ended.
	taskRunning  = "running"
	taskStopped  = "stopped"
	taskPromoted = "promoted"
	taskDemoted  = "demoted"
)

// raises reports whether a task is a start or a promotion.
func raises(task string) bool { return task == taskStart || task == taskPromote }

// lowers reports whether a task is a stop or a demotion.
func lowers(task string) bool { return task == taskStop || task == taskDemote }

// op returns the configured operation of that name and interval, or nil. A disabled one is not returned.
func (r *rsc) op(name string, interval int64) *cib.Op {
	for _, op := range r.ops {
		if op.Name == name && opInterval(op) == interval && opEnabled(op) {
			return op
		}
	}
	return nil
}

func opEnabled(op *cib.Op) bool { return op.Enabled == "" || settings.True(op.Enabled, true) }

// opMeta returns the meta values of an operation: what its element says, its meta attributes, and the defaults.
func (w *world) opMeta(r *rsc, task string, interval int64) map[string]string {
	op := r.anyOp(task, interval)
	out := map[string]string{}
	probe := task == taskMonitor && interval == 0
	if op != nil {
		for _, f := range []struct{ name, value string }{
			{"timeout", op.Timeout}, {"on-fail", op.OnFail}, {"role", op.Role}, {"start-delay", op.StartDelay},
			{"interval-origin", op.IntervalOrigin}, {"record-pending", op.RecordPending}, {"requires", op.Requires},
			{"enabled", op.Enabled},
		} {
			if f.value != "" {
				out[f.name] = f.value
			}
		}
		for _, a := range op.Extra {
			if _, have := out[a.Name]; !have {
				out[a.Name] = a.Value
			}
		}
		w.valuesInto(out, op.Meta, scope{agent: &r.agent, op: &opScope{task, interval}})
	} else if probe {
		if v := w.probeTimeout(r); v != "" {
			out["timeout"] = v
		}
	}
	w.valuesInto(out, w.cib.Configuration.OpDefaults, scope{agent: &r.agent, op: &opScope{task, interval}})
	if r.isDevice() && (task == taskStart || task == taskMonitor) {
		// A device is started by its monitor, and has a time-out of its own for that.
		if own := w.paramsOn(r, nil)["pcmk_monitor_timeout"]; own != "" {
			out["timeout"] = own
		}
	}
	if d := settings.DefaultTimeout(r.agent, task); out["timeout"] == "" && d != settings.OperationTimeout {
		out["timeout"] = strconv.FormatInt(d.Milliseconds(), 10) + "ms"
	}
	return out
}

// probeTimeout returns the timeout of a probe without one of its own: that of the most frequent monitor. A promotable instance that is probed
// again may be in either role, so it gets the longest.
func (w *world) probeTimeout(r *rsc) string {
	monitors := lists.WithoutFunc(r.ops, func(op *cib.Op) bool { return op.Name != taskMonitor || !opEnabled(op) || opInterval(op) == 0 })
	if len(monitors) == 0 {
		return ""
	}
	meta := func(op *cib.Op) map[string]string { return w.opMeta(r, taskMonitor, opInterval(op)) }
	if r.promotable() && r.stale != nil {
		return meta(slices.MaxFunc(monitors, func(a, b *cib.Op) int { return cmp.Compare(w.timeoutOf(meta(a)), w.timeoutOf(meta(b))) }))["timeout"]
	}
	m := slices.MinFunc(monitors, func(a, b *cib.Op) int { return cmp.Compare(opInterval(a), opInterval(b)) })
	return cmp.Or(m.Timeout, w.values(m.Meta, scope{})["timeout"])
}

// onFailText is what the configuration says of failures of an operation, as it stands there.
func (w *world) onFailText(r *rsc, task string, interval int64) string {
	return w.opMeta(r, task, interval)["on-fail"]
}

// timeoutOf returns an operation's time-out in milliseconds.
func (w *world) timeoutOf(meta map[string]string) int64 {
	if v, ok := meta["timeout"]; ok {
		ms, err := cib.ParseMilliseconds(v)
		if err == nil && ms > 0 {
			return ms
		}
	}
	return defaultTimeoutMS
}

// paramsOn returns the instance attributes that hold on a node.
func (w *world) paramsOn(r *rsc, n *node) map[string]string {
	out := map[string]string{}
	// r.params is in order of precedence; each part was ordered by score before.
	for i := range r.params {
		w.valuesInto(out, r.params[i:i+1], scope{node: n, agent: &r.agent})
	}
	return out
}

// digestParams are the parameters that an operation's digest covers.
func (w *world) digestParams(r *rsc, n *node, task string, interval int64) map[string]string {
	p := w.paramsOn(r, n)
	if op := r.op(task, interval); op != nil {
		w.valuesInto(p, op.Params, scope{node: n, agent: &r.agent})
	}
	for k := range p {
		if strings.HasPrefix(k, "CRM_meta_") {
			delete(p, k)
		}
	}
	if h := containerHost(r, task); h != nil && p["addr"] == hostAddress {
		p["addr"] = h.name
	}
	if interval > 0 {
		p["CRM_meta_timeout"] = strconv.FormatInt(w.timeoutOf(w.opMeta(r, task, interval)), 10)
	}
	return p
}
