package command

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/ctl/render"
	"paceline/resources/extension"
)

// operation is one record of the history of operations.
type operation struct {
	Resource   string    `json:"resource"` // the instance
	Node       string    `json:"node"`
	Operation  string    `json:"operation"`
	IntervalMS int64     `json:"interval_ms"`
	Call       string    `json:"call"`
	RC         string    `json:"rc"`
	Status     string    `json:"status"`
	Changed    time.Time `json:"changed,omitzero"` // when the result last changed
	ExecMS     string    `json:"exec_ms,omitempty"`
	QueueMS    string    `json:"queue_ms,omitempty"`
	Reason     string    `json:"reason,omitempty"`
}

// operationsOf lists what is known of operations, in the order of nodes and calls. Empty names mean all.
func operationsOf(c *cib.CIB, resources []string, node string) []operation {
	out := []operation{}
	for _, ns := range c.Status.Nodes {
		if node != "" && ns.Uname != node {
			continue
		}
		first := len(out)
		for _, h := range ns.Resources {
			if len(resources) > 0 && !slices.Contains(resources, h.ID) && !slices.Contains(resources, cib.BaseID(h.ID)) {
				continue
			}
			for _, op := range h.Ops {
				o := operation{
					Resource: h.ID, Node: ns.Uname, Operation: op.Operation, Call: op.CallID, RC: op.RC,
					Status: cmp.Or(opStatusNames[op.OpStatus], "status "+op.OpStatus), ExecMS: op.ExecTime, QueueMS: op.QueueTime, Reason: op.ExitReason,
				}
				o.IntervalMS, _ = strconv.ParseInt(op.IntervalMS, 10, 64) // none: a one-off operation
				if t, err := strconv.ParseInt(op.LastRCChange, 10, 64); err == nil && t > 0 {
					o.Changed = time.Unix(t, 0).UTC()
				}
				out = append(out, o)
			}
		}
		slices.SortStableFunc(out[first:], func(a, b operation) int { return callNumber(a.Call) - callNumber(b.Call) })
	}
	return out
}

func callNumber(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0
	}
	return n
}

var opStatusNames = map[string]string{
	"": "complete", "-1": "pending", "0": "complete", "1": "cancelled", "2": "timed out", "3": "not supported", "4": "error",
	"5": "error (no retry on this node)", "6": "error (no retry anywhere)", "7": "not installed", "8": "not connected", "9": "invalid",
}

var resourceOperationsCommand = command{
	path: "resource operations", short: "show the last known results of operations", run: runOperations,
	args:     []arg{optionalResourceArg, optionalNodeArg},
	flags:    onlyJSON,
	examples: []string{"paceline resource operations", "paceline resource operations web node2"},
}

func runOperations(in *invocation) error {
	state, err := in.state()
	if err != nil {
		return err
	}
	var wanted []string
	if id := in.arg(0); id != "" {
		if wanted = inside(&state.CIB.Configuration, id); len(wanted) == 0 {
			return noResource(id, state.CIB.Configuration.ResourceIDs())
		}
	}
	if node := in.arg(1); node != "" && state.CIB.NodeByName(node) == nil {
		return noNode(&state.CIB.Configuration, node)
	}
	list := operationsOf(state.CIB, wanted, in.arg(1))
	if in.json() {
		return in.writeJSON(struct {
			Schema     int         `json:"schema"`
			Operations []operation `json:"operations"`
		}{api.Schema, list})
	}
	return writeOperations(in.Out, list)
}

func writeOperations(out io.Writer, list []operation) error {
	w := extension.Table(out)
	io.WriteString(w, "RESOURCE\tNODE\tOPERATION\tCALL\tRESULT\tCHANGED\tEXEC\n")
	for _, o := range list {
		op := o.Operation
		if o.IntervalMS > 0 {
			op += " every " + (time.Duration(o.IntervalMS) * time.Millisecond).String()
		}
		result := o.Status
		if o.RC != "0" && o.Status == "complete" {
			result = "rc " + o.RC
			if rc, err := strconv.Atoi(o.RC); err == nil {
				result = api.RCText(rc)
			}
		}
		result += render.Prefixed(": ", o.Reason)
		exec := "-"
		if o.ExecMS != "" {
			exec = o.ExecMS + "ms"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", o.Resource, o.Node, op, o.Call, result, render.Moment(o.Changed), exec)
	}
	return w.Flush()
}

// inside lists the primitives in a resource, or the resource itself if it contains none.
func inside(c *cib.Configuration, id string) []string {
	r := c.Resource(id)
	if r == nil {
		return nil
	}
	if len(r.Children) == 0 {
		return []string{id}
	}
	var out []string
	for _, child := range r.Children {
		out = append(out, inside(c, child.ID)...)
	}
	return out
}

func noNode(c *cib.Configuration, name string) error {
	return notThere("find node "+name, "node", name, "known nodes: "+strings.Join(c.NodeNames(), ", "))
}

// failcount is one fail count that is not zero.
type failcount struct {
	Resource   string    `json:"resource"`
	Node       string    `json:"node"`
	Operation  string    `json:"operation,omitempty"`
	IntervalMS string    `json:"interval_ms,omitempty"`
	Count      string    `json:"count"`
	Last       time.Time `json:"last,omitzero"`
}

func failcountsOf(c *cib.CIB, resources []string, node string) []failcount {
	out := []failcount{}
	for _, ns := range c.Status.Nodes {
		if node != "" && ns.Uname != node {
			continue
		}
		last := map[string]time.Time{}
		for p := range cib.Pairs(ns.Attributes) {
			if t, err := strconv.ParseInt(p.Value, 10, 64); err == nil {
				last[p.Name] = time.Unix(t, 0).UTC()
			}
		}
		for p := range cib.Pairs(ns.Attributes) {
			rest, ok := strings.CutPrefix(p.Name, "fail-count-")
			if !ok {
				continue
			}
			id, op, _ := strings.Cut(rest, "#")
			if len(resources) > 0 && !slices.Contains(resources, id) && !slices.Contains(resources, cib.BaseID(id)) {
				continue
			}
			f := failcount{Resource: id, Node: ns.Uname, Count: p.Value, Last: last["last-failure-"+rest]}
			f.Operation, f.IntervalMS, _ = strings.CutLast(op, "_")
			out = append(out, f)
		}
	}
	return out
}

var resourceFailcountCommand = command{
	path: "resource failcount", short: "show, set or delete the fail counts of a resource", run: runFailcount,
	long: "Usage: failcount RESOURCE show [NODE], set NODE VALUE [OPERATION [INTERVAL]], or delete [NODE [OPERATION]].",
	args: []arg{resourceArg, optionalChoice("ACTION", "show", "set", "delete"),
		optionalNodeArg, optionalArg("VALUE"), optionalArg("OPERATION"), optionalArg("INTERVAL")},
	flags:    writes,
	examples: []string{"paceline resource failcount web show node2", "paceline resource failcount web delete node2", "paceline resource failcount web set node2 3"},
}

// runFailcount shows, sets or deletes fail counts: RESOURCE [show|set|delete] [NODE] [VALUE] [OPERATION] [INTERVAL].
func runFailcount(in *invocation) error {
	id, act := in.arg(0), cmp.Or(in.arg(1), "show")
	rest := in.args[min(2, len(in.args)):]
	at := func(i int) string { return in.arg(2 + i) }
	change := func(req api.FailcountRequest) error {
		return in.change("", func(yes bool) (*api.ChangeReply, error) {
			req.DryRun, req.Yes, req.Wait = in.isDryRun(), yes, in.waitLimit()
			return in.api.Failcount(in.ctx, id, req)
		})
	}
	switch {
	case act == "show" && len(rest) <= 1:
		return in.showFailcount(id, at(0))
	case act == "delete" && len(rest) <= 3:
		return change(api.FailcountRequest{Node: at(0), Operation: at(1), Interval: at(2)})
	case act == "set" && len(rest) >= 2 && len(rest) <= 4:
		return change(api.FailcountRequest{Node: at(0), Value: &rest[1], Operation: at(2), Interval: at(3)})
	}
	return usagef("paceline resource failcount: invalid arguments %q", strings.Join(in.args[1:], " ")).
		withHint("failcount RESOURCE show [NODE] | set NODE VALUE [OPERATION [INTERVAL]] | delete [NODE [OPERATION]]")
}

func (in *invocation) showFailcount(id, node string) error {
	state, err := in.state()
	if err != nil {
		return err
	}
	wanted := inside(&state.CIB.Configuration, cib.BaseID(id))
	if len(wanted) == 0 {
		return noResource(id, state.CIB.Configuration.ResourceIDs())
	}
	if node != "" && state.CIB.NodeByName(node) == nil {
		return noNode(&state.CIB.Configuration, node)
	}
	list := failcountsOf(state.CIB, wanted, node)
	if in.json() {
		return in.writeJSON(struct {
			Schema     int         `json:"schema"`
			Failcounts []failcount `json:"failcounts"`
		}{api.Schema, list})
	}
	if len(list) == 0 {
		in.printf("%s has not failed%s: fail count 0\n", id, render.Prefixed(" on ", node))
	}
	for _, f := range list {
		text := fmt.Sprintf("%s on %s: fail count %s", f.Resource, f.Node, f.Count)
		if f.Operation != "" {
			text += " (" + f.Operation
			if f.IntervalMS != "0" {
				text += ", interval " + f.IntervalMS + "ms"
			}
			text += ")"
		}
		in.printf("%s%s\n", text, render.PrefixedMoment(", last ", f.Last))
	}
	return nil
}
