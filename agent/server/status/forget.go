package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/sys/lists"
)

// ForgetAll returns the changes that clear the failures of the wanted resources (empty: all) and have them probed, and the number of instances.
// It skips offline nodes, unless the node and the resources are named.
func ForgetAll(c *cib.CIB, node string, wanted map[string]bool) (batch []cib.Change, forgotten int) {
	all, refresh := len(wanted) == 0, outcome.Release
	if all {
		refresh = outcome.Cleanup
	} else if node != "" {
		refresh = outcome.ReleaseOn
	}
	for _, ns := range c.Status.Nodes {
		if node != "" && ns.Uname != node || !since(ns.InCCM) && (all || node == "") {
			continue
		}
		for _, h := range ns.Resources {
			if !selects(wanted, h.ID) {
				continue
			}
			if changes := refresh(c, ns, h); len(changes) > 0 {
				batch, forgotten = append(batch, changes...), forgotten+1
			}
		}
		for _, name := range transientNames(ns) {
			if res, ok := failAttribute(name); ok && selects(wanted, res) {
				batch = append(batch, cib.TransientChange(ns.ID, name, nil))
			}
		}
	}
	return batch, forgotten
}

// SetFailcount returns the changes that set a primitive's fail count on a node, and a description. The default operation is the first
// monitor.
func SetFailcount(c *cib.CIB, resource *cib.Resource, id string, r api.FailcountRequest, now time.Time) ([]cib.Change, string, error) {
	if resource.Kind != cib.KindPrimitive {
		return nil, "", api.Errorf(api.CodeRefused, "", "%s is a %s: only its primitives have fail counts", resource.ID, resource.Kind).
			WithHint("use one of: %s", List(Primitives(resource)))
	}
	n, err := cib.ParseScore(*r.Value)
	if err != nil || n < 0 {
		return nil, "", api.Errorf(api.CodeUsage, "", "invalid fail count %q", *r.Value).WithHint("use a number or INFINITY")
	}
	ns := c.NodeState(r.Node)
	if ns == nil {
		return nil, "", api.Errorf(api.CodeRefused, "", "no state is recorded for node %q yet", r.Node)
	}
	op, interval := r.Operation, r.Interval
	if op == "" {
		op = "monitor"
		for _, o := range resource.Operations.Ops {
			if o.Name == "monitor" {
				interval = o.Interval
				break
			}
		}
	}
	ms, err := cib.ParseMilliseconds(cmp.Or(interval, "0"))
	if err != nil {
		return nil, "", api.Errorf(api.CodeUsage, "", "invalid interval %q", interval)
	}
	name := fmt.Sprintf("%s#%s_%d", id, op, ms)
	value := cib.FormatScore(n)
	batch := []cib.Change{
		cib.TransientChange(ns.ID, "fail-count-"+name, &value),
		cib.TransientChange(ns.ID, "last-failure-"+name, new(fmt.Sprint(now.Unix()))),
	}
	return batch, fmt.Sprintf("%s: fail count of %s on %s is %s", id, op, ns.Uname, value), nil
}

// DropFailcounts returns the changes that delete a resource's fail counts, and a description; both are empty if there are none.
func DropFailcounts(c *cib.CIB, id string, r api.FailcountRequest) (batch []cib.Change, text string) {
	var where []string
	for _, ns := range c.Status.Nodes {
		if r.Node != "" && ns.Uname != r.Node {
			continue
		}
		for _, name := range transientNames(ns) {
			res, ok := failAttribute(name)
			if !ok || res != id && BaseID(res) != id || r.Operation != "" && !strings.Contains(name, "#"+r.Operation+"_") {
				continue
			}
			where = lists.AppendNew(where, ns.Uname)
			batch = append(batch, cib.TransientChange(ns.ID, name, nil))
		}
	}
	if len(batch) == 0 {
		return nil, ""
	}
	return batch, id + ": fail count deleted on " + List(where)
}

// ForgetFailures returns the changes that clear failures and fail counts, and have the failed instances probed. kept names the failures that
// stay, because their node is offline and may still run the instance.
func ForgetFailures(c *cib.CIB, node string, wanted map[string]bool) (batch []cib.Change, names, kept []string) {
	failed := map[[2]string]bool{}
	for _, f := range recorded(c) {
		failed[[2]string{f.Node, f.instance}] = true
	}
	for _, ns := range c.Status.Nodes {
		if node != "" && ns.Uname != node {
			continue
		}
		for _, h := range ns.Resources {
			if !selects(wanted, h.ID) || !failed[[2]string{ns.Uname, h.ID}] {
				continue
			}
			if changes := outcome.Cleanup(c, ns, h); len(changes) > 0 {
				batch, names = append(batch, changes...), append(names, h.ID+" on "+ns.Uname)
			} else {
				kept = append(kept, h.ID+" on "+ns.Uname)
			}
		}
		for _, name := range transientNames(ns) {
			res, ok := failAttribute(name)
			if !ok || !selects(wanted, res) || slices.Contains(kept, res+" on "+ns.Uname) {
				continue
			}
			batch = append(batch, cib.TransientChange(ns.ID, name, nil))
			if !failed[[2]string{ns.Uname, res}] && strings.HasPrefix(name, "fail-count-") {
				names = append(names, "fail count of "+res+" on "+ns.Uname)
			}
		}
	}
	return batch, names, kept
}

// selects reports whether an instance is among the wanted resources. An empty set selects all.
func selects(wanted map[string]bool, instance string) bool {
	return len(wanted) == 0 || wanted[instance] || wanted[BaseID(instance)]
}
