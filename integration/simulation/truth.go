package simulation

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"

	"paceline/agent/cib"
	"paceline/agent/cib/instance"
	"paceline/agent/invariants"
	"paceline/agent/scheduler/outcome"
)

// fact tells the auditor what truly happened, at this moment.
func (w *world) fact(f invariants.Fact) {
	f.At = w.now
	f.Node, f.Target = machine(f.Node), machine(f.Target)
	for i, name := range f.Voters {
		f.Voters[i] = machine(name)
	}
	if w.opt.Watch != nil {
		w.opt.Watch(f)
	}
	if found := w.auditor.See(f); found != nil {
		w.violate(found.Rule, "%s", found.Detail)
	}
	w.spring(f)
}

// told turns what a commit changes into facts.
func (w *world) told(c *cib.CIB, ch *cib.Change) {
	type call struct {
		node, resource, operation string
		interval                  string
	}
	seen := map[call]bool{} // one result makes several records
	var walk func(ch *cib.Change)
	walk = func(ch *cib.Change) {
		for i := range ch.Batch {
			walk(&ch.Batch[i])
		}
		if s := ch.NodeStatus; s != nil {
			n := w.byID(s.ID)
			if s.Fenced != "" && s.Fenced != "-" {
				if st := c.NodeState(s.ID); st != nil {
					w.fact(invariants.Fact{Kind: invariants.Fenced, Node: n.name, Boot: st.Boot})
				}
			}
			if s.Join == "member" {
				w.fact(invariants.Fact{Kind: invariants.Member, Node: n.name, Boot: s.Boot})
				delete(w.begun, n.name) // if it is lost again, that is another loss
			} else if s.Join != "" {
				w.fact(invariants.Fact{Kind: invariants.Outside, Node: n.name})
			}
		}
		if ch.RecordStopped != nil {
			w.out.Compacted++
		}
		if ch.SetTicket != nil {
			w.recordLostRun(ch.SetTicket)
		}
		if r := ch.RecordOp; r != nil {
			number := instance.Call(&r.Record)
			k := call{r.NodeID, r.Resource, r.Record.Operation, r.Record.IntervalMS}
			if r.Resource == "power" && r.Record.Operation == "start" && r.Record.RC == "0" {
				w.after(2*heartbeat, func() { w.takes.measured = w.takes.measured || w.connected() })
			}
			if forgets(c, r) || redefines(c, r) || outcome.IsAssumed(&r.Record) {
				return
			}
			if number > 0 && r.Record.OpStatus != fmt.Sprint(cib.OpTimeout) && !seen[k] {
				seen[k] = true
				interval, _ := strconv.ParseInt(r.Record.IntervalMS, 10, 64)
				w.fact(invariants.Fact{Kind: invariants.Recorded, Node: w.byID(r.NodeID).name, Resource: r.Resource, Operation: r.Record.Operation, Interval: interval, Call: number})
			}
		}
	}
	walk(ch)
}

// nameless is a record without the names of nodes, which change with them.
func nameless(op cib.OpRecord) cib.OpRecord {
	op.OnNode, op.MigrateSource, op.MigrateTarget = "", "", ""
	return op
}

// forgets says that a record is only written back as it was, to drop a failure or a stale mark beside it, or because a node is called otherwise:
// no result is counted.
func forgets(c *cib.CIB, r *cib.RecordOp) bool {
	st := c.NodeState(r.NodeID)
	renames := r.Record.MigrateSource+r.Record.MigrateTarget != "" && len(r.Drop) == 0
	if st == nil || !renames && !slices.Contains(r.Drop, r.Resource+instance.FailureID) && !slices.Contains(r.Drop, r.Resource+instance.StaleID) {
		return false
	}
	for _, h := range st.Resources {
		for _, op := range h.Ops {
			if h.ID == r.Resource && reflect.DeepEqual(nameless(*op), nameless(r.Record)) {
				return true
			}
		}
	}
	return false
}

// redefines reports whether a record is written back only to update the definition or the failure policy in it.
func redefines(c *cib.CIB, r *cib.RecordOp) bool {
	h := instance.History(c.NodeState(r.NodeID), r.Resource)
	return h != nil && slices.ContainsFunc(h.Ops, func(op *cib.OpRecord) bool {
		next := r.Record
		next.Extra = op.Extra
		return !slices.Equal(op.Extra, r.Record.Extra) && reflect.DeepEqual(*op, next)
	})
}
