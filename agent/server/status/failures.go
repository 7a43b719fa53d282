package status

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/sys/lists"
)

// failure is a Failure with the name of the instance it happened to.
type failure struct {
	api.Failure
	instance string
	call     int64
	absent   bool // a probe found no agent
	harmless bool // the resource runs on as before: a node did not take it by live migration
}

// failures lists what failed and is neither cleaned up nor expired, in the order of nodes and histories; of several
// records of one operation the newest. That a node lacks an agent which others have is no failure.
func failures(c *cib.CIB) []failure {
	var somewhere map[string]bool // asked for only where something failed
	return slices.DeleteFunc(recorded(c), func(f failure) bool {
		if f.absent && somewhere == nil {
			somewhere = installedSomewhere(c)
		}
		return f.absent && somewhere[f.instance]
	})
}

// Failures lists what failed and is neither cleaned up nor expired, as people are told it.
func Failures(c *cib.CIB) []api.Failure {
	var out []api.Failure
	for _, f := range failures(c) {
		out = append(out, f.Failure)
	}
	return out
}

// recorded is failures with what keeps a resource from a node without being one.
func recorded(c *cib.CIB) []failure {
	var out []failure
	for _, ns := range c.Status.Nodes {
		var counts map[string]string
		for _, h := range ns.Resources {
			newest := map[string]int{}
			for _, op := range h.Ops {
				f, ok := failed(op)
				if !ok {
					continue
				}
				if counts == nil {
					counts = failCounts(ns)
				}
				f.Resource, f.Node, f.instance = BaseID(h.ID), ns.Uname, h.ID
				f.absent = f.absent && !instance.Of(h).Uninstalled()
				f.Count = cmp.Or(counts[h.ID], counts[f.Resource])
				key := f.Operation + " " + strconv.FormatInt(f.IntervalMS, 10)
				if i, seen := newest[key]; seen {
					if f.call > out[i].call || f.call == out[i].call && f.Output != "" { // only one of its records has the output
						out[i] = f
					}
					continue
				}
				newest[key] = len(out)
				out = append(out, f)
			}
		}
	}
	return out
}

// installedSomewhere tells of which resources some node has the agent: that others have not is no failure, it just cannot
// run there. An agent that nobody has is a mistake that people have to hear of.
func installedSomewhere(c *cib.CIB) map[string]bool {
	found := map[string]bool{}
	for _, h := range c.Status.Histories() {
		for _, op := range h.Ops {
			if f, ok := failed(op); (!ok || !f.absent) && op.OpStatus != "-1" {
				found[h.ID] = true
			}
		}
	}
	return found
}

// failed says whether a record is a failure, and describes it.
func failed(op *cib.OpRecord) (failure, bool) {
	var f failure
	rc, err := strconv.Atoi(op.RC)
	if err != nil {
		return f, false
	}
	status, err := strconv.Atoi(cmp.Or(op.OpStatus, "0"))
	if err != nil || status == cib.OpPending || status == cib.OpCancelled {
		return f, false
	}
	interval := number64(op.IntervalMS) // no interval: a one-off operation
	probe := op.Operation == "monitor" && interval == 0
	if probe && status <= cib.OpDone && (rc == 0 || rc == 7 || rc == 8) && !strings.HasSuffix(op.ID, "_last_failure_0") {
		return f, false // a probe tells what is; nothing of it is a failure, unless an event had told of one
	}
	target := instance.ExpectedCode(op)
	switch {
	case status == cib.OpDone && rc == target:
		return f, false
	case probe && (rc == 5 || status == cib.OpNotInstalled):
		f.absent = true
	case status == cib.OpDone && (rc == 190 || rc == 191):
		return f, false // degraded, and running
	case status == cib.OpDone && target < 0 && (rc == 0 || rc == 8):
		return f, false
	}
	f.call = instance.Call(op) // none: older than all that have one
	f.Operation, f.IntervalMS, f.RC, f.RCText = op.Operation, interval, rc, api.RCText(rc)
	f.Output = op.Output()
	f.Status, f.Reason, f.harmless = statusTexts[status], op.ExitReason, len(op.Refusals()) > 0
	if t := number64(op.LastRCChange); t > 0 {
		f.When = time.Unix(t, 0)
	}
	return f, true
}

var statusTexts = map[int]string{
	cib.OpDone: "complete", cib.OpTimeout: "timed out", cib.OpNotSupported: "not supported", cib.OpError: "error",
	cib.OpErrorHard: "error (no retry on this node)", cib.OpErrorFatal: "error (no retry anywhere)",
	cib.OpNotInstalled: "not installed", cib.OpNotConnected: "not connected", cib.OpInvalid: "invalid",
}

// failCounts sums the fail counts of a node by resource instance.
func failCounts(ns *cib.NodeState) map[string]string {
	sums := map[string]int{}
	for p := range cib.Pairs(ns.Attributes) {
		res, ok := failAttribute(p.Name)
		if !ok || !strings.HasPrefix(p.Name, "fail-count-") {
			continue
		}
		if n, err := cib.ParseScore(p.Value); err == nil {
			sums[res] = cib.AddScores(sums[res], n)
		}
	}
	out := map[string]string{}
	for res, n := range sums {
		out[res] = cib.FormatScore(n)
	}
	return out
}

// failAttribute says whose failure a transient attribute records: "fail-count-web#monitor_10000" is of web.
func failAttribute(name string) (resource string, ok bool) {
	for _, prefix := range []string{"fail-count-", "last-failure-"} {
		if rest, found := strings.CutPrefix(name, prefix); found {
			resource, _, _ = strings.Cut(rest, "#")
			return resource, resource != ""
		}
	}
	return "", false
}

// transientNames lists the names of a node's transient attributes, sorted, each once.
func transientNames(ns *cib.NodeState) []string {
	var out []string
	for p := range cib.Pairs(ns.Attributes) {
		out = append(out, p.Name)
	}
	return lists.SortUnique(out)
}

// NewFailures lists what failed between two states.
func NewFailures(before, after *cib.CIB) []api.Failure {
	known := map[failure]bool{}
	for _, f := range failures(before) {
		f.Count = ""
		known[f] = true
	}
	var out []api.Failure
	for _, f := range failures(after) {
		shown := f.Failure
		f.Count = ""
		if !known[f] {
			out = append(out, shown)
		}
	}
	return out
}
