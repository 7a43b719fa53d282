package ocftools

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/beevik/etree"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/cib/settings"
)

// exitNames are the names of agents' exit codes.
var exitNames = map[string]string{
	"0": "ok", "1": "error", "2": "invalid parameter", "3": "unimplemented feature", "4": "insufficient privileges", "5": "not installed",
	"6": "not configured", "7": "not running", "8": "promoted", "9": "promoted (failed)", "190": "degraded", "191": "promoted (degraded)",
}

// statusNames are the names of execution statuses.
var statusNames = map[string]string{
	"-1": "pending", "0": "complete", "1": "Cancelled", "2": "Timed Out", "3": "NOT SUPPORTED", "4": "Error", "7": "Not installed",
}

// formatUnixTime formats Unix seconds as crm_mon does, or returns "" if there are none.
func formatUnixTime(seconds string) string {
	n, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil || n == 0 {
		return ""
	}
	return time.Unix(n, 0).Local().Format(monTime)
}

// history lists the operations of each node.
func (m *monCall) history(c *cib.CIB) *etree.Element {
	list, configured := element("node_history"), c.Configuration.ResourcesByID()
	for _, n := range c.Status.Nodes {
		if filteredOut(m.node, n.Uname) || len(n.Resources) == 0 {
			continue
		}
		node := addElement(list, "node", "name", n.Uname)
		for _, h := range n.Resources {
			if filteredOut(m.resource, cib.BaseID(h.ID)) || len(h.Ops) == 0 {
				continue
			}
			r := configured[cib.BaseID(h.ID)]
			e := element("resource_history", "id", h.ID, "orphan", r == nil, "migration-threshold", "1000000")
			if r != nil {
				if v, ok := valueIn("migration-threshold", r.Meta, c.Configuration.RscDefaults); ok {
					e.CreateAttr("migration-threshold", v)
				}
			}
			if n := failures(attributesOf(n), h.ID, ""); n != "0" {
				e.CreateAttr("fail-count", strings.Replace(n, "INFINITY", strconv.Itoa(cib.Infinity), 1))
			} else if !m.show["operations"] {
				continue
			}
			if node.AddChild(e); !m.show["operations"] {
				continue
			}
			ops := slices.Clone(h.Ops)
			slices.SortStableFunc(ops, func(a, b *cib.OpRecord) int { return cmp.Compare(instance.Call(a), instance.Call(b)) })
			for _, op := range ops {
				e.AddChild(operation(op))
			}
		}
	}
	return list
}

func attributesOf(n *cib.NodeState) []api.Attribute {
	var out []api.Attribute
	for p := range cib.Pairs(n.Attributes) {
		out = append(out, api.Attribute{Name: p.Name, Value: p.Value})
	}
	return out
}

func operation(op *cib.OpRecord) *etree.Element {
	at := formatUnixTime(cmp.Or(op.LastRCChange, op.LastRun))
	return element("operation_history", "call", cmp.Or(op.CallID, "0"), "task", op.Operation,
		"rc", cmp.Or(op.RC, "193"), "rc_text", cmp.Or(exitNames[op.RC], "unknown"),
		unless(op.IntervalMS == "" || op.IntervalMS == "0", "interval"), op.IntervalMS+"ms", unless(at == "", "last-rc-change"), at,
		"exec-time", cmp.Or(op.ExecTime, "0")+"ms", "queue-time", cmp.Or(op.QueueTime, "0")+"ms")
}

// failures lists the failed operations that have not been cleaned up.
func (m *monCall) failures(s *api.Status) *etree.Element {
	list := element("failures")
	for _, f := range s.Failures {
		if filteredOut(m.node, f.Node) || filteredOut(m.resource, cib.BaseID(f.Resource)) {
			continue
		}
		addElement(list, "failure", "op_key", fmt.Sprintf("%s_%s_%d", f.Resource, f.Operation, f.IntervalMS), "node", f.Node,
			"exitstatus", cmp.Or(exitNames[fmt.Sprint(f.RC)], f.RCText), "exitreason", f.Reason, "exitcode", f.RC, "call", "0",
			"status", f.Status, "last-rc-change", f.When.UTC().Format("2006-01-02 15:04:05Z"), "queued", "0", "exec", "0",
			"interval", f.IntervalMS, "task", f.Operation)
	}
	return list
}

func fenceHistory(s *api.Status) *etree.Element {
	list := element("fence_history", "status", "0")
	for _, f := range s.Fencing.Pending {
		addElement(list, "fence_event", "status", "pending", "action", f.Action, "target", f.Target,
			"client", "paceline", "origin", s.Coordinator)
	}
	for _, f := range s.Fencing.Last {
		state := "success"
		if !f.OK {
			state = "failed"
		}
		addElement(list, "fence_event", "status", state, "action", f.Action, "target", f.Target, "client", "paceline",
			"origin", cmp.Or(f.Origin, s.Coordinator), "delegate", f.Executor, "completed", f.Completed.UTC().Format("2006-01-02 15:04:05Z"),
			unless(f.Detail == "" || f.OK, "exit-reason"), f.Detail)
	}
	return list
}

func tickets(c *cib.CIB) *etree.Element {
	list := element("tickets")
	for _, t := range c.Status.OwnTickets() {
		state, at := "revoked", formatUnixTime(t.LastGranted)
		if settings.True(t.Granted, false) {
			state = "granted"
		}
		addElement(list, "ticket", "id", t.ID, "status", state, "standby", cmp.Or(t.Standby, "false"), unless(at == "", "last-granted"), at)
	}
	return list
}

// bans lists the constraints that keep a resource off a node.
func (m *monCall) bans(c *cib.CIB) *etree.Element {
	list := element("bans")
	for _, k := range c.Configuration.Constraints {
		l := k.Location
		if l == nil || l.Node == "" || filteredOut(m.node, l.Node) || filteredOut(m.resource, l.Resource) {
			continue
		}
		if score, err := cib.ParseScore(l.Score); err == nil && score < 0 {
			promoted := l.Role == "Promoted" || l.Role == "Master"
			addElement(list, "ban", "id", l.ID, "resource", l.Resource, "node", l.Node, "weight", score,
				"promoted-only", promoted, "master_only", promoted)
		}
	}
	return list
}
