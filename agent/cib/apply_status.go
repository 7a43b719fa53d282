package cib

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// stateIndex returns the index of the state of the node with that ID, or -1.
func (c *CIB) stateIndex(id string) int {
	return slices.IndexFunc(c.Status.Nodes, func(n *NodeState) bool { return n.ID == id })
}

// replaceState replaces the state of the node with that ID by a changed copy, unless change returns an error.
func (c draft) replaceState(id, act string, change func(*NodeState) error) error {
	at := c.stateIndex(id)
	if at < 0 {
		return fmt.Errorf("%s: no state is recorded for node ID %q", act, id)
	}
	next := *c.Status.Nodes[at]
	if err := change(&next); err != nil {
		return err
	}
	c.Status.Nodes = with(c.Status.Nodes, at, &next)
	return nil
}

func (c draft) nodeStatus(ch *NodeStatus) error {
	if ch.ID == "" {
		return errors.New("set the state of a node: it has no ID")
	}
	at := c.stateIndex(ch.ID)
	next := NodeState{ID: ch.ID}
	if at >= 0 {
		next = *c.Status.Nodes[at]
	}
	for field, text := range map[*string]string{
		&next.Uname: ch.Uname, &next.InCCM: ch.InCCM, &next.CRMD: ch.CRMD, &next.Join: ch.Join, &next.Expected: ch.Expected,
		&next.Boot: ch.Boot, &next.Incarnation: ch.Incarnation, &next.Cause: ch.Cause, &next.Fenced: ch.Fenced,
	} {
		if *field = cmp.Or(text, *field); text == "-" {
			*field = ""
		}
	}
	next.Since = cmp.Or(ch.Since, next.Since)
	c.Status.Nodes = with(c.Status.Nodes, at, &next)
	return nil
}

func (c draft) clearNode(id string) error {
	at := c.stateIndex(id)
	if at < 0 {
		return errUnchanged
	}
	if n := c.Status.Nodes[at]; len(n.Resources)+len(n.Attributes)+len(n.Utilization) == 0 && !n.HasHistory {
		return errUnchanged
	}
	return c.replaceState(id, "clear a node", func(n *NodeState) error {
		n.Resources, n.Attributes, n.Utilization, n.HasHistory = nil, nil, nil, false
		return nil
	})
}

func (c draft) recordOp(ch *RecordOp) error {
	if ch.Resource == "" || ch.Record.ID == "" {
		return fmt.Errorf("record an operation of resource %q: the resource and the record ID are required", ch.Resource)
	}
	return c.replaceState(ch.NodeID, fmt.Sprintf("record operation %q", ch.Record.ID), func(n *NodeState) error {
		at := slices.IndexFunc(n.Resources, func(h *ResourceHistory) bool { return h.ID == ch.Resource })
		next := ResourceHistory{ID: ch.Resource}
		if at >= 0 {
			next = *n.Resources[at]
		}
		next.Agent = cmp.Or(ch.Agent, next.Agent)
		record := ch.Record
		next.Ops = without(next.Ops, func(r *OpRecord) bool { return slices.Contains(ch.Drop, r.ID) && r.ID != record.ID })
		same := slices.IndexFunc(next.Ops, func(r *OpRecord) bool { return r.ID == record.ID })
		next.Ops = with(next.Ops, same, &record)
		n.Resources = with(n.Resources, at, &next)
		n.HasHistory = true
		return nil
	})
}

func (c draft) forgetOps(ch *ForgetOps) error {
	matches := func(r *OpRecord) bool {
		return r.Operation == ch.Operation && (ch.IntervalMS == "" || ch.IntervalMS == cmp.Or(r.IntervalMS, "0"))
	}
	affected := func(h *ResourceHistory) bool {
		if ch.Resource != "" && h.ID != ch.Resource {
			return false
		}
		return ch.Operation == "" || slices.ContainsFunc(h.Ops, matches)
	}
	at := c.stateIndex(ch.NodeID)
	if at < 0 || !slices.ContainsFunc(c.Status.Nodes[at].Resources, affected) {
		return errUnchanged
	}
	return c.replaceState(ch.NodeID, "clear operation history", func(n *NodeState) error {
		var kept []*ResourceHistory
		for _, h := range n.Resources {
			if affected(h) {
				if ch.Operation == "" {
					continue
				}
				next := *h
				if next.Ops = without(h.Ops, matches); len(next.Ops) == 0 {
					continue // a resource without results is as unknown as one without an entry
				}
				h = &next
			}
			kept = append(kept, h)
		}
		n.Resources = kept
		return nil
	})
}

func (c draft) setTransient(ch *SetTransient) error {
	if ch.Name == "" {
		return fmt.Errorf("set a transient attribute of node ID %q: it has no name", ch.NodeID)
	}
	return c.replaceState(ch.NodeID, fmt.Sprintf("set transient attribute %q", ch.Name), func(n *NodeState) error {
		return changePair(&n.Attributes, ch.Value, "status-"+n.ID, FitID, ch.Name) // IDs made from the node's cannot clash
	})
}

func (c draft) setTicket(ch *SetTicket) error {
	if ch.ID == "" {
		return errors.New("set a ticket: it has no ID")
	}
	at := slices.IndexFunc(c.Status.Tickets, func(t *TicketState) bool { return t.ID == ch.ID })
	if ch.State == nil && at < 0 {
		return errUnchanged
	}
	if ch.State == nil {
		c.Status.Tickets = without(c.Status.Tickets, func(t *TicketState) bool { return t.ID == ch.ID })
		return nil
	}
	state := *ch.State
	state.ID = ch.ID
	c.Status.Tickets = with(c.Status.Tickets, at, &state)
	return nil
}

func (c draft) recordFence(event FenceEvent) error {
	if event.Target == "" || event.Action == "" {
		return fmt.Errorf("record the fencing of %q: the target and the action are required", event.Target)
	}
	for i, f := range slices.Backward(c.Status.Fencing) {
		if f.State == "pending" && f.Target == event.Target && f.Action == event.Action {
			c.Status.Fencing = with(c.Status.Fencing, i, &event)
			return nil
		}
	}
	c.Status.Fencing = with(c.Status.Fencing, -1, &event)
	if len(c.Status.Fencing) > FenceHistoryMax {
		c.Status.Fencing = forgetFence(c.Status.Fencing)
	}
	return nil
}

// forgetFence leaves out the oldest entry that is neither under way nor the newest success, or rehearsal, of its target: a fencing that fails for hours must
// not make the proofs forgotten that others worked.
func forgetFence(list []*FenceEvent) []*FenceEvent {
	kept := map[[2]string]bool{}
	oldest := 0
	for i, e := range slices.Backward(list) {
		key := [2]string{e.Target, e.Action}
		proof := (e.State == "ok" || e.Action == "test") && !kept[key]
		if proof || e.State == "pending" {
			kept[key] = kept[key] || proof
			continue
		}
		oldest = i
	}
	return slices.Concat(list[:oldest], list[oldest+1:])
}

func (c draft) setQuorum(ch *SetQuorum) error {
	quorum, dc := "0", cmp.Or(ch.DC, c.Header.DCUUID)
	if ch.HaveQuorum {
		quorum = "1"
	}
	if quorum == c.Header.HaveQuorum && dc == c.Header.DCUUID {
		return errUnchanged
	}
	c.Header.HaveQuorum, c.Header.DCUUID = quorum, dc
	return nil
}

func (c draft) setAccess(ch *SetAccess) error {
	if ch.ID == "" {
		return errors.New("set an access token: it has no ID")
	}
	list := without(c.Status.Access, func(t *AccessToken) bool {
		return t.ID == ch.ID || ch.Token != nil && t.Expires <= ch.Token.Created
	})
	if ch.Token != nil {
		if len(list) >= AccessTokensMax {
			return fmt.Errorf("set access token %s: the limit of %d tokens is reached", ch.ID, len(list))
		}
		token := *ch.Token
		token.ID = ch.ID
		list = with(list, -1, &token)
	}
	if len(list) == 0 && len(c.Status.Access) == 0 {
		return errUnchanged
	}
	c.Status.Access = list
	return nil
}
