package coordinator

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/scheduler/outcome"
	"paceline/agent/transition"
	"paceline/resources"
)

// SendProbes hands a batch of probes to a node's executor. If there is no session, the runner answers with SessionDown.
type SendProbes struct {
	Node  string
	Order transition.ProbeOrder
}

// Probed is a node's answer to SendProbes.
type Probed struct {
	Node   string
	Answer transition.ProbeAnswer
}

func (SendProbes) effect() {}
func (Probed) event()      {}

func (c *Core) acceptsBatches(node string) bool { return c.isUp(node) && c.sessions[node].Batches }

// shareSlots makes the gates of a batch's probes take only the slots of that batch. There is one gate for each flight.
func shareSlots(gates []transition.Gate, flights []flight) {
	for i, f := range flights {
		if f.machine != nil {
			gates[i].Batch = f.machine.BatchOf(f.action)
		}
	}
}

// sendBatches sends the orders that belong to batches, and returns the others.
func (c *Core) sendBatches(now time.Time, orders []transition.Order) (single []transition.Order) {
	var actions []*transition.Action
	for i, o := range orders {
		if o.Batch == nil {
			single = append(single, o)
			continue
		}
		a := c.forExecutor(o.Action)
		a.Reason = "" // the same for nearly all, and of no use to the node
		if actions = append(actions, a); i+1 < len(orders) && orders[i+1].Batch == o.Batch {
			continue
		}
		o.Numbers.Action = 0
		order := transition.ProbeOrder{Numbers: o.Numbers, Width: o.Batch.Width, Window: transition.ProbeWindow, Actions: actions}
		c.emit(SendProbes{Node: o.Action.Node, Order: order})
		c.issued, actions = now, nil
	}
	return single
}

// probed handles the answer to a batch. It counts only for probes that are in flight: any other is planned again if it is still needed.
func (c *Core) probed(now time.Time, e Probed) {
	inFlight := func(action int) (transition.Numbers, *transition.Machine, *transition.Action) {
		n := e.Answer.Numbers
		n.Action = action
		if m, a := c.findInFlight(n); a != nil && a.Node == e.Node && m.BatchOf(action) != nil {
			return n, m, a
		}
		return n, nil, nil
	}
	for _, action := range e.Answer.Returned {
		if _, m, a := inFlight(action); a != nil {
			m.Return(action)
		}
	}
	results := make([]transition.Result, 0, len(e.Answer.Stopped))
	for _, p := range e.Answer.Stopped {
		if n, _, a := inFlight(p.Action); a != nil {
			r := outcome.ResultOf(a, n)
			r.Incarnation, r.CallID, r.RC = c.session(e.Node).Incarnation, p.CallID, int(resources.NotRunning)
			r.ExitReason, r.StartedMS, r.TookMS = p.ExitReason, p.StartedMS, p.TookMS
			results = append(results, r)
		}
	}
	for _, r := range c.recordCompact(e.Node, results) {
		c.reported(now, r)
	}
}

func (c *Core) compacts() bool { return c.cfg.Compacts != nil && c.cfg.Compacts(c.snap.CIB) }

func (c *Core) currentCompaction() *outcome.Compaction {
	c.compaction = c.compaction.For(c.snap.CIB)
	return c.compaction
}

// recordCompact commits the results of a node's probes in compact form where it can, and returns the others.
func (c *Core) recordCompact(node string, results []transition.Result) (rest []transition.Result) {
	st := c.stateOf(node)
	if len(results) == 0 || st == nil || !c.isServing(st) || !c.compacts() || results[0].Numbers.Revision < c.resumed {
		return results
	}
	results = slices.DeleteFunc(results, func(r transition.Result) bool {
		_, busy := c.recording[recordingKey(r)]
		if busy {
			rest = append(rest, r)
		}
		return busy
	})
	changes, compact, full := c.currentCompaction().Record(st, results)
	if rest = append(rest, full...); len(compact) == 0 {
		return rest
	}
	for _, r := range compact {
		c.session(node).unsettle(r.Resource)
	}
	m, _ := c.findInFlight(compact[0].Numbers)
	c.commitResults(compact, changes, func(_ time.Time, err error) {
		for _, r := range compact {
			if err == nil {
				m.Confirm(r.Numbers.Action)
			} else {
				m.Fail(r.Numbers.Action)
			}
		}
		if err == nil {
			c.say("debug", "probes found resources not running", "node", node, "count", len(compact))
		}
	})
	return rest
}

// convertProbes replaces a node's full records of probes that found nothing: those from before the cluster grew, or was upgraded.
func (c *Core) convertProbes(st *cib.NodeState, inv *outcome.Inventory) {
	if !slices.ContainsFunc(st.Resources, (*cib.ResourceHistory).IsCompactable) || !c.compacts() {
		return
	}
	if change := c.currentCompaction().Convert(st, inv); change != nil {
		c.commit(nil, *change)
	}
}
